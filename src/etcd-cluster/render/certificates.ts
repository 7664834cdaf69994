import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import { goDurationSeconds } from '../../config/fields/duration.ts';
import { parseIp } from '../../model/ip.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { dnsNames, metadataOf, objectNames, serviceNames } from './names.ts';
import { KEELSON, type TlsForm } from './tls-form.ts';

const apiVersion = 'cert-manager.io/v1';
const privateKey = { algorithm: 'ECDSA', size: 256 };
/** The maximum length of a common name in X.509. */
const MAX_COMMON_NAME = 64;

/** A certificate that the etcd members use, whether keelson or cert-manager issues it. */
export interface SetLeaf {
  name: string;
  /** The Secret with the certificate, its key and its CA. */
  secret: string;
  dnsNames: readonly string[];
  ipAddresses?: readonly string[];
  issuer: string;
}

/** Returns the certificates that the members need; none without TLS. */
export function leavesOf(config: EtcdClusterConfig, { clients, peers, issuers }: TlsForm): SetLeaf[] {
  const [issuer, other] = issuers;
  if (issuer === undefined) return [];
  const names = objectNames(config);
  const inner = { dnsNames: dnsNames(config) };
  return [
    ...(peers === 'plain' ? [] : [{ ...names.peerCertificate, ...inner, issuer }]),
    ...(clients === 'plain' ? [] : [{ ...names.clientCertificate, ...clientNames(config), issuer }]),
    ...(other === undefined ? [] : [{ ...names.otherCertificate, ...inner, issuer: other }]),
  ];
}

/** Returns the Secrets of the certificates, without their data. */
export function secretObjects(config: EtcdClusterConfig, tls: TlsForm): KubeObject[] {
  const names = leavesOf(config, tls).map(({ secret }) => secret);
  const { secret } = objectNames(config).ca;
  return [...(hasAuthority(config, tls) ? [secret] : []), ...names].map((name) => secretObject(config, name));
}

export function secretObject(config: EtcdClusterConfig, name: string): KubeObject {
  return { apiVersion: 'v1', kind: 'Secret', metadata: metadataOf(config, name) };
}

/** Returns the ConfigMap with a CA bundle. In the pods' certificate volumes, the bundle replaces the `ca.crt` from the Secret. */
export function trustObject(config: EtcdClusterConfig, bundle: string): KubeObject {
  const metadata = metadataOf(config, objectNames(config).trust);
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { 'ca.crt': bundle } };
}

/** Returns the objects for cert-manager; none when it issues no certificates. */
export function certificateObjects(config: EtcdClusterConfig, tls: TlsForm): KubeObject[] {
  const leaves = leavesOf(config, tls).filter(({ issuer }) => issuer !== KEELSON);
  return [
    ...(hasAuthority(config, tls) ? authority(config) : []),
    ...leaves.map((leaf) => certificateOf(config, leaf)),
  ];
}

/** Whether one of the issuers is the CA that keelson creates in cert-manager. */
function hasAuthority(config: EtcdClusterConfig, { issuers }: TlsForm): boolean {
  return issuers.includes(`Issuer/${objectNames(config).ca.name}`);
}

/**
 * Returns a self-signed CA, and the issuer that signs with it. A self-signed issuer alone is not enough: each certificate would be its own CA, so members would
 * not trust each other.
 */
function authority(config: EtcdClusterConfig): KubeObject[] {
  const { ca, selfSigned } = objectNames(config);
  return [
    { apiVersion, kind: 'Issuer', metadata: metadataOf(config, selfSigned), spec: { selfSigned: {} } },
    {
      apiVersion,
      kind: 'Certificate',
      metadata: metadataOf(config, ca.name),
      spec: {
        secretName: ca.secret,
        secretTemplate: { labels: metadataOf(config, ca.name).labels },
        isCA: true,
        commonName: `${config.metadata.namespace}-${ca.name}`.slice(0, MAX_COMMON_NAME),
        duration: config.spec.tls.caValidity,
        // The CA keeps its key when it is renewed. etcd loads the CA only at startup, and with the same key it still trusts certificates that the renewed CA
        // signs.
        privateKey: { ...privateKey, rotationPolicy: 'Never' },
        issuerRef: { name: selfSigned, kind: 'Issuer' },
      },
    },
    { apiVersion, kind: 'Issuer', metadata: metadataOf(config, ca.name), spec: { ca: { secretName: ca.secret } } },
  ];
}

/**
 * Returns the names and IP addresses for the certificate of the client port. Only this certificate has IP addresses: in a peer certificate, etcd would compare
 * them with the address of the connecting pod, which changes.
 */
function clientNames(config: EtcdClusterConfig): Pick<SetLeaf, 'dnsNames' | 'ipAddresses'> {
  const { access, tls } = config.spec;
  const { serverCertSANs } = tls;
  const service = access === undefined ? [] : serviceNames(config, objectNames(config).clientService);
  return {
    dnsNames: [...dnsNames(config), ...service, 'localhost', ...serverCertSANs.filter((san) => parseIp(san) === null)],
    ipAddresses: ['127.0.0.1', '::1', ...serverCertSANs.filter((san) => parseIp(san) !== null)],
  };
}

function certificateOf(config: EtcdClusterConfig, { name, secret, issuer, ...names }: SetLeaf): KubeObject {
  const { validity } = config.spec.tls;
  const [kind, issuerName] = issuer.split('/');
  return {
    apiVersion,
    kind: 'Certificate',
    metadata: metadataOf(config, name),
    spec: {
      secretName: secret,
      secretTemplate: { labels: metadataOf(config, name).labels },
      commonName: config.metadata.name,
      ...names,
      // Members are also clients of each other, and etcd connects to itself with its server certificate.
      usages: ['digital signature', 'key encipherment', 'server auth', 'client auth'],
      duration: validity,
      renewBefore: `${Math.floor(goDurationSeconds(validity) / 3)}s`,
      privateKey: { ...privateKey, rotationPolicy: 'Always' },
      issuerRef: { name: issuerName, kind },
    },
  };
}
