import { createDecipheriv } from 'node:crypto';
import { stringify } from 'yaml';
import { parseEndpoint } from '../../config/fields/address.ts';
import { certificatesFor } from '../../desired/certificates.ts';
import { parseIp } from '../../model/ip.ts';
import { Secret } from '../../model/secret.ts';
import { certificatesIn } from '../../model/trusted.ts';
import { tryParseCertificate } from '../../model/x509.ts';
import { type HandlerWorld, seconds } from './handler.ts';
import { KUBERNETES_CA } from './kube.ts';
import type { KubeStore } from './kube-store.ts';
import { patchedPod, simulateKubeadm } from './kubeadm.ts';
import { wholeManifest } from './kubeadm-components.ts';
import {
  type ClusterDocument,
  type LocalEndpoint,
  type Patches,
  type Registration,
  readKubeadmConfig,
} from './kubeadm-config.ts';
import { hasLocalSocket, INSTANCE_CONFIG, instanceConfig, kubeletConfigOf } from './kubeadm-kubelet.ts';
import { authorityOn, leafTerms, sinceBeginOf } from './kubeadm-signing.ts';
import { KUBELET_CERTIFICATE, KUBELET_CONFIG, kubeconfigText } from './kubelet.ts';
import type { SimMachine } from './machine.ts';
import { control, KUBELET_FLAGS } from './systemd.ts';
import { etcdTagOf, writtenFlags } from './versions.ts';

/** The machine on which kubeadm runs, and the simulation around it. */
export interface Place {
  m: SimMachine;
  world: HandlerWorld;
}

export const PKI = '/etc/kubernetes/pki';
const SHARED = ['ca.crt', 'ca.key', 'front-proxy-ca.crt', 'front-proxy-ca.key', 'sa.key', 'sa.pub'];
const ETCD_SHARED = ['etcd/ca.crt', 'etcd/ca.key'];

/** Makes the CAs and the service accounts' keys. Existing ones are kept. */
export function authorities(at: Place, cluster: ClusterDocument): void {
  const now = seconds(at.world);
  for (const file of shared(cluster).filter((f) => f.endsWith('.key'))) {
    const base = `${PKI}/${file.replace(/\.key$/, '')}`;
    if (at.m.files.has(`${base}.key`)) continue;
    at.world.kube.issue(at.m, base, '', now);
    if (file === 'sa.key') at.m.putFile(`${base}.pub`, `public half of ${base} on ${at.m.id}\n`, '600', now);
  }
}

export const LEAVES = [
  ['apiserver', 'ca'],
  ['apiserver-kubelet-client', 'ca'],
  ['front-proxy-client', 'front-proxy-ca'],
] as const;

/** Writes one of `LEAVES`. If the CA is a fake, so is the leaf, and no promise is returned. */
export function issueLeaf(
  at: Place,
  cluster: ClusterDocument | undefined,
  base: string,
  ca: string,
  chain = '',
): Promise<void> | null {
  const authority = authorityOn(at.m, `${PKI}/${ca}`);
  if (authority === null) {
    const certificate = at.m.files.get(`${PKI}/${ca}.crt`)?.content ?? '';
    at.world.kube.issue(at.m, `${PKI}/${base}`, certificate, seconds(at.world), chain);
    return null;
  }
  const names = base === 'apiserver' ? serverNames(at, cluster) : [];
  const ips = names.filter((name) => parseIp(name) !== null);
  const leaf = {
    commonName: base,
    ekus: [base === 'apiserver' ? 'serverAuth' : 'clientAuth'],
    dns: names.filter((name) => !ips.includes(name)),
    ips,
    ...leafTerms(cluster),
  } as const;
  return at.world.issue(leaf, authority).then((pair) => {
    put(at, `${PKI}/${base}.key`, Secret.valueOf(pair.key));
    put(at, `${PKI}/${base}.crt`, `${pair.certificate}${chain}`, '644');
  });
}

function serverNames({ m }: Place, cluster: ClusterDocument | undefined): string[] {
  const endpoint = parseEndpoint(cluster?.controlPlaneEndpoint ?? '')?.host ?? [];
  return [...new Set([m.id, m.address, endpoint, cluster?.apiServer?.certSANs ?? []].flat())];
}

/** Creates the missing leaf certificates. */
export function* leaves(
  at: Place,
  cluster: ClusterDocument,
  name: string,
  address = at.m.address,
): Generator<Promise<void>, void> {
  const { files } = at.m;
  for (const [base, ca] of LEAVES) {
    if (files.has(`${PKI}/${base}.crt`) && files.has(`${PKI}/${base}.key`)) continue;
    const issued = issueLeaf(at, cluster, base, ca);
    if (issued !== null) yield issued;
  }
  const { etcd } = cluster;
  if (etcd?.external !== undefined) return;
  const { serverCertSANs: server = [], peerCertSANs: peer = [] } = etcd?.local ?? {};
  const ca = authorityOn(at.m, `${PKI}/etcd/ca`);
  for (const { certPath, keyPath, ...spec } of certificatesFor({ name, address }, { server, peer })) {
    if (files.has(certPath) && files.has(keyPath)) continue;
    if (ca === null) throw new Error(`${at.m.id} has no CA that can sign ${certPath}`);
    yield at.world.issue({ ...spec, ...leafTerms(cluster) }, ca).then((pair) => {
      put(at, keyPath, Secret.valueOf(pair.key));
      put(at, certPath, pair.certificate, '644');
    });
  }
}

/** Returns the error of `kubeadm join` for an existing certificate of etcd that lacks a configured SAN; null if there is none. `kubeadm init` does not check this. */
export function lackingSan({ m }: Place, { etcd }: ClusterDocument, name: string, address = m.address): string | null {
  const { serverCertSANs: server = [], peerCertSANs: peer = [] } = etcd?.local ?? {};
  for (const { certPath, dns, ips } of certificatesFor({ name, address }, { server, peer })) {
    const found = tryParseCertificate(m.files.get(certPath)?.content ?? '');
    const lacking = found && [...dns, ...ips].find((san) => ![...found.dns, ...found.ips].includes(san));
    if (lacking) return `error: certificate ${certPath} is invalid: x509: certificate is not valid for ${lacking}`;
  }
  return null;
}

/**
 * Writes the kubeconfigs that are missing. kubeadm writes only the first CA of the machine into them, unless `trusted` replaces it. Those of administrators name
 * the endpoint. `renewed` lists those for which `kubeadm certs renew` follows.
 */
export async function kubeconfigs(
  at: Place,
  cluster: ClusterDocument | undefined,
  name: string,
  server: string,
  first: boolean | 'only super-admin',
  { trusted = '', endpoint = server, renewed = [] as readonly string[] } = {},
): Promise<void> {
  const cas = at.m.files.get(KUBERNETES_CA)?.content ?? '';
  const ca = trusted || (certificatesIn(cas)[0] ?? cas);
  const files: readonly (readonly [file: string, user: string])[] = [
    ['admin', 'kubernetes-admin'],
    ...(first === false ? [] : [['super-admin', 'kubernetes-super-admin'] as const]),
    ...(first === true ? [['kubelet', `system:node:${name}`] as const] : []),
    ['controller-manager', 'system:kube-controller-manager'],
    ['scheduler', 'system:kube-scheduler'],
  ];
  const missing = files.filter(([file]) => !at.m.files.has(`/etc/kubernetes/${file}.conf`));
  for (const [file, user] of missing)
    put(at, `/etc/kubernetes/${file}.conf`, kubeconfigText(user, file.endsWith('admin') ? endpoint : server, ca));
  if (first === true) put(at, KUBELET_CERTIFICATE, `of system:node:${name}\n`);
  const authority = authorityOn(at.m, `${PKI}/ca`);
  if (authority === null) return;
  const signed = missing
    .filter(([file]) => file !== 'kubelet')
    .map(async ([file, commonName]) => {
      const begin = renewed.includes(file) ? {} : { backdateSeconds: sinceBeginOf(cas, at.world.wallMs()) };
      const leaf = { commonName, ekus: ['clientAuth'], dns: [], ips: [], ...leafTerms(cluster), ...begin } as const;
      const { certificate } = await at.world.issue(leaf, authority);
      const path = `/etc/kubernetes/${file}.conf`;
      const text = at.m.files.get(path)?.content;
      if (text !== undefined) put(at, path, `${text}  user:\n    client-certificate-data: ${btoa(certificate)}\n`);
    });
  await Promise.all(signed);
}

export function startKubelet(
  at: Place,
  config: string,
  registration: Registration,
  registersTaints: boolean,
  patches: Patches | undefined,
): void {
  const { m, world } = at;
  const kubeadm = m.program('kubeadm')?.version ?? '';
  control(m, 'stop', 'kubelet.service', world.wallMs());
  put(at, KUBELET_CONFIG, kubeletConfigOf(m, kubeadm, config, patches?.directory), '644');
  if (hasLocalSocket(kubeadm)) put(at, INSTANCE_CONFIG, instanceConfig(), '644');
  put(at, KUBELET_FLAGS, flagsFileOf(at, registration, registersTaints), '644');
  control(m, 'restart', 'kubelet.service', world.wallMs());
  world.kube.settle();
}

/** Returns the kubeadm-flags.env that the machine's kubeadm writes. */
export function flagsFileOf(at: Place, registration: Registration, registersTaints: boolean): string {
  const { m } = at;
  const kubeadm = m.program('kubeadm')?.version ?? '';
  const { taints = [], kubeletExtraArgs = [] } = registration;
  const ofKubeadm = writtenFlags(kubeadm);
  const name = nameOf(at, registration);
  const flags = [
    ...ofKubeadm,
    ...kubeletExtraArgs.map((arg) => `--${arg.name}=${arg.value}`),
    // kubeadm adds this flag only if the names differ.
    ...(name === (m.hostname ?? m.id) || kubeletExtraArgs.some((arg) => arg.name === 'hostname-override')
      ? []
      : [`--hostname-override=${name}`]),
    ...(registersTaints && taints.length > 0
      ? [`--register-with-taints=${taints.map(({ key, value = '', effect }) => `${key}=${value}:${effect}`).join(',')}`]
      : []),
  ];
  return `KUBELET_KUBEADM_ARGS="${flags.join(' ')}"\n`;
}

export function mark(store: KubeStore, name: string, { taints }: Registration): void {
  const node = store.find({ apiVersion: 'v1', kind: 'Node', name });
  if (node === undefined) return;
  const spec = node.spec as { taints?: readonly { key: string; effect: string }[] };
  const wanted = taints ?? [{ key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' }];
  const missing = wanted.filter((w) => !(spec.taints ?? []).some((t) => t.key === w.key && t.effect === w.effect));
  const labels = {
    ...node.metadata.labels,
    'node-role.kubernetes.io/control-plane': '',
    'node.kubernetes.io/exclude-from-external-load-balancers': '',
  };
  store.put(
    {
      ...node,
      metadata: { ...node.metadata, labels },
      spec: { ...spec, taints: [...(spec.taints ?? []), ...missing] },
    },
    'kubeadm',
  );
}

/** Decrypts the certificates in the `kubeadm-certs` Secret, and writes them to the machine. Returns false when the Secret is missing or the key is wrong. */
export function download(at: Place, store: KubeStore, certificateKey: string): boolean {
  const ref = { apiVersion: 'v1', kind: 'Secret', namespace: 'kube-system', name: 'kubeadm-certs' };
  const files = store.find(ref)?.data as Readonly<Record<string, string>> | undefined;
  if (files === undefined) return false;
  const key = Buffer.from(certificateKey, 'hex');
  for (const [name, encrypted] of Object.entries(files)) {
    const text = decrypted(Buffer.from(encrypted, 'base64'), key);
    if (text === null) return false;
    const path = `${PKI}/${name.replace(/^etcd-ca/, 'etcd/ca')}`;
    if (!at.m.files.has(path)) put(at, path, text, name.endsWith('.key') ? '600' : '644');
  }
  return true;
}

function decrypted(bytes: Buffer, key: Buffer): string | null {
  try {
    const decipher = createDecipheriv('aes-256-gcm', key, bytes.subarray(0, 12));
    decipher.setAuthTag(bytes.subarray(-16));
    return Buffer.concat([decipher.update(bytes.subarray(12, -16)), decipher.final()]).toString();
  } catch {
    return null;
  }
}

export function shared({ etcd }: ClusterDocument): readonly string[] {
  return etcd?.external === undefined ? [...SHARED, ...ETCD_SHARED] : SHARED;
}

const SETTINGS: Readonly<Record<string, 'apiServer' | 'controllerManager'>> = {
  'kube-apiserver': 'apiServer',
  'kube-controller-manager': 'controllerManager',
};

/** Returns the manifest that the machine's kubeadm writes for a component of the control plane. */
export function componentManifest(
  { m, world }: { m: SimMachine; world: Pick<HandlerWorld, 'kube'> },
  name: string,
  cluster: ClusterDocument,
  { advertiseAddress: address = m.address, bindPort: port = 6443 }: LocalEndpoint = {},
  patches: readonly string[] = [],
): string {
  const { wholeManifests } = world.kube;
  const made = wholeManifests ? wholeManifest(name, cluster, { address, port }) : shortManifest(name, cluster, port);
  return patchedPod(made, patches, wholeManifests);
}

function shortManifest(name: string, cluster: ClusterDocument, port: number): string {
  const servers = cluster.etcd?.external?.endpoints.join(',') ?? 'https://127.0.0.1:2379';
  const own =
    name === 'kube-apiserver' ? [`--etcd-servers=${servers}`, `--secure-port=${port}`] : ['--leader-elect=true'];
  const { extraArgs = [], extraVolumes = [] } = cluster[SETTINGS[name] ?? 'scheduler'] ?? {};
  const command = [name, ...own, ...extraArgs.map((argument) => `--${argument.name}=${argument.value}`)];
  const image = `registry.k8s.io/${name}:${cluster.kubernetesVersion ?? ''}`;
  const pod = { name, namespace: 'kube-system' };
  // Only keelson's own volumes are simulated. The recorded clusters in test/released have manifests without any.
  const kept = extraVolumes.filter((volume) => volume.name.startsWith('keelson-'));
  const volumeMounts = kept.map((volume) => ({ name: volume.name, mountPath: volume.mountPath }));
  const volumes = kept.map((volume) => ({ name: volume.name, hostPath: { path: volume.hostPath } }));
  const container = { command, image, name };
  const spec =
    kept.length === 0 ? { containers: [container] } : { containers: [{ ...container, volumeMounts }], volumes };
  return stringify({ apiVersion: 'v1', kind: 'Pod', metadata: pod, spec });
}

/**
 * Returns etcd's manifest as the machine's kubeadm would generate it. It lists only this member and sets no `initial-cluster-state`, so the member bootstraps a
 * new cluster.
 */
export function etcdManifest(
  { m, world }: { m: SimMachine; world: Pick<HandlerWorld, 'kube'> },
  { etcd, imageRepository }: ClusterDocument,
  name: string,
  address: string,
  patches: readonly string[],
): string {
  const documents = [
    { kind: 'InitConfiguration', localAPIEndpoint: { advertiseAddress: address }, nodeRegistration: { name } },
    { kind: 'ClusterConfiguration', imageRepository, etcd: { local: { dataDir: '/var/lib/etcd', ...etcd?.local } } },
  ];
  const config = documents.map((document) => stringify(document)).join('---\n');
  return patchedPod(
    simulateKubeadm(config, etcdTagOf(m.program('kubeadm')?.version ?? '')),
    patches,
    world.kube.wholeManifests,
  );
}

/** Returns the patches for one component, from the patch directory that the kubeadm configuration names. */
export function patchesFor({ m }: Place, patches: Patches | undefined, target: string): readonly string[] {
  const { directory } = patches ?? {};
  if (directory === undefined) return [];
  const files = m.children(directory).filter((path) => path.startsWith(`${directory}/${target}`));
  return files.sort().map((path) => m.files.get(path)?.content ?? '');
}

export function clusterConfigurationIn(store: KubeStore): ClusterDocument | null {
  const text = data(store, 'kubeadm-config', 'ClusterConfiguration');
  return text === undefined ? null : (readKubeadmConfig(text).config?.of('ClusterConfiguration') ?? null);
}

export function kubeletConfigurationIn(store: KubeStore): string | undefined {
  return data(store, 'kubelet-config', 'kubelet');
}

function data(store: KubeStore, name: string, key: string): string | undefined {
  const found = store.find({ apiVersion: 'v1', kind: 'ConfigMap', namespace: 'kube-system', name });
  return (found?.data as Readonly<Record<string, string>> | undefined)?.[key];
}

export function registered(store: KubeStore, name: string): boolean {
  return store.find({ apiVersion: 'v1', kind: 'Node', name }) !== undefined;
}

export function nameOf({ m }: Place, { name }: Registration): string {
  return name ?? m.hostname ?? m.id;
}

export function put({ m, world }: Place, path: string, content: string, mode = '600'): void {
  m.putFile(path, content, mode, seconds(world));
}
