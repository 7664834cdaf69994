import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { PodShape } from '../../model/kube-shapes.ts';
import { objectNames } from './names.ts';

/**
 * Whether a port uses TLS.
 *
 * On the client port, `both` means that clients can connect with or without TLS. On the peer port, `both` means that a member listens without TLS, but has a
 * certificate with which it can connect to members that require TLS.
 */
export type TlsMode = 'plain' | 'both' | 'tls';

/** The members' TLS settings at one moment: the mode of each port, and the issuers. */
export interface TlsForm {
  clients: TlsMode;
  peers: TlsMode;
  /**
   * The issuers of the certificates, such as `Issuer/etcd-ca` or `keelson`; empty without TLS. The first one issues the members' certificates. The second one,
   * if any, is only trusted. The same issuer is listed twice while its CA is being replaced.
   */
  issuers: readonly string[];
}

/** The pod annotation that lists the issuers. A change of it replaces the pods, which is needed because members load their trusted CAs only at startup. */
export const ISSUERS = 'keelson.dev/issuers';
const AND = ' + ';

/** The issuer name for certificates that keelson issues itself, with the CA in the vault. */
export const KEELSON = 'keelson';

/** The name of the members' container. */
export const ETCD = 'etcd';

/** Whether the issuer's CA is being replaced. `issuers` then lists that issuer twice, and members trust both the old and the new CA. */
export function isSameIssuerTwice({ issuers: [issuer, other] }: TlsForm): boolean {
  return issuer !== undefined && issuer === other;
}

/** Returns the TLS settings that etcd.yaml asks for. Members have them after the last stage of a TLS change. */
export function wantedForm(config: EtcdClusterConfig): TlsForm {
  const { clients, peers } = config.spec.tls;
  return {
    clients: clients === 'both' ? 'both' : speech(clients),
    peers: speech(peers),
    issuers: clients === false && !peers ? [] : [issuerOf(config)],
  };
}

function issuerOf(config: EtcdClusterConfig): string {
  const { issuer } = config.spec.tls;
  if (issuer === 'keelson') return KEELSON;
  return issuer === 'certManager' ? `Issuer/${objectNames(config).ca.name}` : `${issuer.kind}/${issuer.name}`;
}

function speech(isOn: boolean): TlsMode {
  return isOn ? 'tls' : 'plain';
}

/** Returns the TLS settings of a pod, from its arguments. */
export function formOfPod(pod: KubeObject): TlsForm {
  return formOf(pod as PodShape);
}

export function formOfSet({ spec }: KubeObject): TlsForm {
  return formOf((spec as { template: PodShape }).template);
}

function formOf({ metadata, spec }: PodShape): TlsForm {
  // A service mesh may add its container before etcd's, so the container is found by name.
  const args = spec?.containers?.find(({ name }) => name === ETCD)?.args ?? [];
  const issuers = metadata?.annotations?.[ISSUERS]?.split(AND) ?? [];
  const schemes = (flag: string): string[] => {
    const value = args.find((argument) => argument.startsWith(`--${flag}=`))?.slice(flag.length + 3) ?? '';
    return value.split(',').map((url) => url.split(':')[0] ?? '');
  };
  const clients = schemes('listen-client-urls');
  const hasCertificate = args.some((argument) => argument.startsWith('--peer-cert-file='));
  return {
    clients: clients.length > 1 ? 'both' : speech(clients.includes('https')),
    peers: schemes('listen-peer-urls').includes('https') ? 'tls' : hasCertificate ? 'both' : 'plain',
    issuers,
  };
}

/**
 * Returns the TLS settings that the members have, or are about to get. Normally these are the StatefulSet's settings. If they are incompatible with the running
 * pods, for example because somebody has applied older manifests, the settings of a pod are returned instead.
 */
export function presentForm(ofSet: TlsForm, ofPods: readonly TlsForm[]): TlsForm {
  return [ofSet, ...ofPods].find((one) => ofPods.every((other) => areCompatible(one, other))) ?? ofSet;
}

/** Whether members with these two TLS settings can connect to each other, and serve the same clients. */
function areCompatible(one: TlsForm, other: TlsForm): boolean {
  const speak = (a: TlsMode, b: TlsMode) => a === b || a === 'both' || b === 'both';
  // Whether one member trusts the certificate of another. A member trusts every issuer in its `issuers`. Its own certificate comes from `issuers[0]`.
  const trusts = ({ issuers }: TlsForm, { issuers: [issuer] }: TlsForm) =>
    issuers.length === 0 || issuer === undefined || issuers.includes(issuer);
  return speak(one.clients, other.clients) && speak(one.peers, other.peers) && trusts(one, other) && trusts(other, one);
}

/** Returns the pod annotation that lists the certificate issuers. Without TLS, the result is empty. */
export function issuersNote({ issuers }: TlsForm): Readonly<Record<string, string>> {
  return issuers.length === 0 ? {} : { [ISSUERS]: issuers.join(AND) };
}

/**
 * Returns the next stage of the change from the current TLS settings to the configured ones. All members complete one stage before the next begins.
 * To switch TLS on or off, a port first gets the intermediate mode `both`. A direct switch would fail, because members without TLS and members that require TLS
 * cannot connect to each other.
 * `isCaNew` says that the issuer's CA has changed since it issued the members' certificates.
 */
export function nextForm(now: TlsForm, wanted: TlsForm, isCaNew: boolean): TlsForm {
  const clients = between(now.clients, wanted.clients);
  const peers = between(now.peers, wanted.peers);
  const issuers = clients === 'plain' && peers === 'plain' ? [] : nextIssuers(now.issuers, wanted.issuers, isCaNew);
  return { clients, peers, issuers };
}

/** Returns the issuers for the next stage. Members first trust the new issuer's CA, then get certificates from it, and finally stop trusting the old CA. */
function nextIssuers(now: readonly string[], [wanted]: readonly string[], isCaNew: boolean): readonly string[] {
  const [present, other] = now;
  if (wanted === undefined || present === undefined) return wanted === undefined ? now : [wanted];
  if (present === wanted) return isCaNew ? [wanted, wanted] : [wanted];
  return other === wanted ? [wanted, present] : [present, wanted];
}

function between(now: TlsMode, wanted: TlsMode): TlsMode {
  return now === wanted || now === 'both' ? wanted : 'both';
}

export function sameForm(one: TlsForm, other: TlsForm): boolean {
  return one.clients === other.clients && one.peers === other.peers && one.issuers.join() === other.issuers.join();
}
