import { readFileSync } from 'node:fs';
import { parse, stringify } from 'yaml';
import { type Inspection, inspectionOf } from '../../../src/checks/inspect/index.ts';
import { staticPodComponents } from '../../../src/desired/components.ts';
import { paths } from '../../../src/desired/paths.ts';
import type { InspectionFacts } from '../../../src/facts/inspection.ts';
import { manifestPaths, type StaticPod } from '../../../src/facts/survey/cluster.ts';
import { namedFiles } from '../../../src/facts/survey/machine.ts';
import type { SeenMachine, Survey, SurveyedMachine } from '../../../src/facts/survey/types.ts';
import { hostId } from '../../../src/model/ids.ts';
import { parseCertificate } from '../../../src/model/x509.ts';
import { createIssuer } from '../../../src/pki/issuer.ts';
import type { MemberStatus } from '../../../src/ports/etcd-admin.ts';
import { argumentsDigest } from '../../../src/state/control-plane/arguments-digest.ts';
import { file, machineFacts, nodeFact } from '../../../src/testing/views/facts.ts';
import { plainKubeletConfiguration } from '../adoption/plain-kubeadm.ts';

// These surveys are made by hand, for layouts that the simulation does not have. Their manifests come from a dry run of the real kubeadm.

export const NOW = '2026-11-21T10:15:00.000Z';
export const PKI = paths.pkiDirectory;
const DAY_S = 86_400;

function issuerAt(days: number) {
  const now = () => new Date(Date.parse(NOW) + days * DAY_S * 1000);
  return createIssuer({ clock: { now, monotonicMs: () => 0, sleep: () => Promise.resolve() } });
}

/** Returns a CA of ten years that expires in so many days. */
export function caFor(days: number) {
  const spec = { commonName: 'kubernetes', algorithm: 'ecdsa-p256', validitySeconds: 3650 * DAY_S } as const;
  return issuerAt(days - 3650).createCa(spec);
}

const ca = await caFor(1500);

/** Returns a certificate of one year that expires in so many days. */
export async function leafFor(days: number, dns: readonly string[] = []): Promise<string> {
  const spec = { commonName: 'leaf', ekus: [], dns, ips: [], algorithm: 'ecdsa-p256' } as const;
  return (await issuerAt(days - 365).issue({ ...spec, validitySeconds: 365 * DAY_S }, ca)).certificate;
}

/** Returns a certificate that was issued so many days ago, and begins with its CA, as kubeadm's kubeconfigs do. */
export async function datedLikeCa(daysAgo: number, validityDays = 365): Promise<string> {
  const spec = { commonName: 'leaf', ekus: [], dns: [], ips: [], algorithm: 'ecdsa-p256' } as const;
  const backdateSeconds =
    (Date.parse(NOW) - Date.parse(parseCertificate(ca.certificate).notBefore)) / 1000 - daysAgo * DAY_S;
  const times = { validitySeconds: validityDays * DAY_S, backdateSeconds };
  return (await issuerAt(-daysAgo).issue({ ...spec, ...times }, ca)).certificate;
}

const [server, admin, member, kubelet] = await Promise.all([leafFor(200), leafFor(200), leafFor(200), leafFor(120)]);

// biome-ignore lint/suspicious/noExplicitAny: a person may write anything into these files
type Edited = any;

interface Machine extends Omit<SurveyedMachine, 'seen' | 'node'> {
  node?: Edited;
  seen: Omit<SeenMachine, 'manifests' | 'certificates' | 'files' | 'servers'> & {
    manifests: Map<string, string>;
    certificates: Map<string, string>;
    servers: Map<string, string>;
    files: Map<string, ReturnType<typeof file>>;
  };
  /** The status of its etcd member; null if the member refuses connections. */
  member?: MemberStatus | null;
  unseen?: string;
  /** The files that a manifest names, and that the machine lacks. The CAs' keys are in `seen.files`. */
  lacks?: readonly string[];
}

/** A cluster whose parts a test may change before it calls {@link reportOf}. */
export interface Cluster {
  machines: Machine[];
  config: Edited;
  kubeletConfig: Edited;
  system: Edited[];
  /** The reason why the API cannot be read. */
  apiDown?: string;
  survey?: (survey: Survey) => void;
  facts?: Partial<InspectionFacts>;
}

function machine(name: string, n: number, role: Machine['role']): Machine {
  const address = `10.0.0.${11 + n}`;
  const isServer = role === 'control-plane';
  const manifest = (pod: string) =>
    readFileSync(new URL(`kubeadm-1.36/${pod}.yaml`, import.meta.url), 'utf8')
      .replaceAll('10.0.0.11', address)
      .replaceAll('cp-0', name)
      .replace('- etcd\n', '- etcd\n    - --initial-cluster-state=existing\n');
  const ofServer = {
    [`${PKI}/apiserver.crt`]: server,
    [`${PKI}/etcd/server.crt`]: member,
    '/etc/kubernetes/admin.conf': admin,
    '/etc/kubernetes/controller-manager.conf': admin,
  };
  const certificates = {
    [`${PKI}/ca.crt`]: ca.certificate,
    '/var/lib/kubelet/pki/kubelet-client-current.pem': kubelet,
    ...(isServer && ofServer),
  };
  const status = { conditions: [{ type: 'Ready', status: 'True' }], nodeInfo: { kubeletVersion: 'v1.36.3' } };
  const sizes = {
    dbSizeBytes: 2 ** 25,
    dbSizeInUseBytes: 2 ** 24,
    raftTerm: '1',
    raftIndex: '1',
    raftAppliedIndex: '1',
  };
  const ids = { memberId: `a${n}`, clusterId: 'c1', leaderId: 'a0' };
  return {
    id: hostId(name),
    address,
    role,
    node: { apiVersion: 'v1', kind: 'Node', metadata: { name, annotations: {} }, status },
    ...(isServer && { member: { ...ids, ...sizes, version: '3.5.21', isLearner: false, errors: [] } }),
    seen: {
      machine: machineFacts({ machineId: name, hostname: name }),
      record: { is: 'absent' },
      node: nodeFact(),
      kubelet: undefined,
      tools: new Map([['kubeadm', { path: '/usr/bin/kubeadm', version: '1.36.3', stamp: '' }]]),
      runtime: { is: 'absent' },
      manifests: new Map(isServer ? Object.entries(manifestPaths).map(([pod, path]) => [path, manifest(pod)]) : []),
      kubeletConfig: { path: paths.nodeKubeletConfig, text: stringify(plainKubeletConfiguration) },
      servers: new Map([['kubelet', 'https://api.example.com:6443']]),
      certificates: new Map(Object.entries(certificates)),
      files: new Map(isServer ? ['ca', 'front-proxy-ca', 'etcd/ca'].map((key) => [`${PKI}/${key}.key`, file()]) : []),
      etcd: null,
      etcdClusterId: isServer ? 'c1' : null,
      jobs: [],
    },
  };
}

/** Returns a healthy cluster with stacked etcd and two workers, exactly as kubeadm's ConfigMaps describe it. */
export function plainCluster(controlPlanes = 3): Cluster {
  return {
    machines: [
      ...Array.from({ length: controlPlanes }, (_, n) => machine(`cp-${n}`, n, 'control-plane')),
      ...[0, 1].map((n) => machine(`worker-${n}`, 10 + n, 'worker')),
    ],
    config: {
      apiVersion: 'kubeadm.k8s.io/v1beta4',
      kind: 'ClusterConfiguration',
      apiServer: {},
      certificatesDir: PKI,
      clusterName: 'kubernetes',
      controlPlaneEndpoint: 'api.example.com:6443',
      etcd: { local: { dataDir: '/var/lib/etcd' } },
      imageRepository: 'registry.k8s.io',
      networking: { dnsDomain: 'cluster.local', podSubnet: '10.244.0.0/16', serviceSubnet: '10.96.0.0/12' },
    },
    kubeletConfig: structuredClone(plainKubeletConfiguration),
    system: [],
  };
}

/** Returns the machines whose names begin with this text. */
export function on({ machines }: Cluster, prefix: string): Machine[] {
  return machines.filter(({ id }) => id.startsWith(prefix));
}

/** Edits a static pod. `change` gets its first container, and the whole pod. */
export function edit(machines: readonly Machine[], pod: StaticPod, change: (own: Edited, pod: Edited) => void): void {
  for (const { seen } of machines) {
    const fields = parse(seen.manifests.get(manifestPaths[pod]) ?? '');
    change(fields.spec.containers[0], fields);
    seen.manifests.set(manifestPaths[pod], stringify(fields));
  }
}

/** Gives a static pod these flags. A flag without `=` is removed. */
export function setFlags(machines: readonly Machine[], pod: StaticPod, ...flags: readonly string[]): void {
  const names = flags.map((flag) => flag.split('=')[0]);
  edit(machines, pod, (own) => {
    const kept = own.command.filter((word: string) => !names.includes(word.split('=')[0]));
    own.command = [...kept, ...flags.filter((flag) => flag.includes('='))];
  });
}

export function replaceInManifests({ machines }: Cluster, old: string, text: string): void {
  for (const { seen } of machines)
    for (const [path, manifest] of seen.manifests) seen.manifests.set(path, manifest.replaceAll(old, text));
}

export function setKubelet(machines: readonly Machine[], fields: object): void {
  for (const { seen } of machines)
    seen.kubeletConfig = {
      path: paths.nodeKubeletConfig,
      text: stringify({ ...plainKubeletConfiguration, ...fields }),
    };
}

function surveyOf({ machines, config, kubeletConfig, system, apiDown }: Cluster): Survey {
  const known = <T>(value: T) => ({ is: 'known', value, at: NOW }) as const;
  const members = machines.filter((one) => one.member !== undefined);
  const listed = members.map(({ id, address }, n) => ({
    id: `a${n}`,
    name: id,
    peerUrls: [`https://${address}:2380`],
    clientUrls: [`https://${address}:2379`],
    isLearner: false,
  }));
  const running = ({ seen }: Machine) =>
    new Map(staticPodComponents.map((pod) => [pod, [argumentsDigest(seen.manifests.get(manifestPaths[pod]) ?? '')]]));
  const texts = { kubeadmConfig: config && stringify(config), kubeletConfig: stringify(kubeletConfig) };
  const nodes = machines.flatMap(({ node }) => node ?? []);
  return {
    at: NOW,
    machines: machines.map((one) => {
      const { id, address, role, node, seen, unseen } = one;
      const componentArguments = new Map([...running(one), ...seen.node.componentArguments]);
      const named = namedFiles(seen.manifests).filter(
        ({ path }) => path !== `${PKI}/ca.key` && !one.lacks?.includes(path),
      );
      const files = new Map([...named.map(({ path }) => [path, file()] as const), ...seen.files]);
      const value = { ...seen, files, node: { ...seen.node, componentArguments } };
      const fact = unseen === undefined ? known(value) : ({ is: 'unknown', because: unseen } as const);
      return { id, address, role, ...(apiDown === undefined && { node }), seen: fact };
    }),
    api:
      apiDown === undefined
        ? known({ through: hostId('cp-0'), ...texts, kubeProxyConfig: null, nodes, system })
        : { is: 'unknown', because: apiDown },
    members: members.map(({ id, address, member: value }) => ({
      host: id,
      clientUrl: `https://${address}:2379`,
      status: value ? { is: 'ok', value, tookMs: 1 } : { is: 'failed', reason: 'refused', message: 'no connection' },
      members: value ? listed : [],
      alarms: [],
    })),
    borrowed: [{ host: hostId('cp-0'), path: '/etc/kubernetes/admin.conf' }],
  };
}

export function reportOf(cluster: Cluster): Inspection {
  const survey = surveyOf(cluster);
  cluster.survey?.(survey);
  const servers = cluster.machines.filter(({ role, unseen }) => role === 'control-plane' && unseen === undefined);
  const ready = { is: 'ok', ready: true, failing: [], version: 'v1.36.3' } as const;
  return inspectionOf({
    survey,
    login: { hosts: ['admin@10.0.0.11'], flags: [] },
    managed: { unread: 'this survey was made by hand' },
    status: { unread: 'this survey was made by hand' },
    servers: new Map(cluster.apiDown === undefined ? servers.map(({ id }) => [id, ready]) : []),
    served: servers.map(({ id, seen }) => ({
      host: id,
      server: 'kube-apiserver',
      pem: seen.certificates.get(`${PKI}/apiserver.crt`) ?? null,
    })),
    cronJobs: { is: 'known', value: [], at: NOW },
    grants: cluster.apiDown === undefined ? [] : null,
    lastingTokens: cluster.apiDown === undefined ? [] : null,
    ...cluster.facts,
  });
}

/** Returns a cluster that several people have edited over the years. */
export async function inheritedCluster(): Promise<Cluster> {
  const cluster = plainCluster();
  const [servers, soon] = [on(cluster, 'cp'), await leafFor(23, ['k8s.example.com'])];
  for (const { seen } of servers) seen.certificates.set(`${PKI}/apiserver.crt`, soon);
  setFlags(servers, 'etcd', '--initial-cluster-state');
  setFlags(servers, 'kube-apiserver', '--encryption-provider-config=/etc/kubernetes/enc/enc.yaml');
  edit(servers, 'kube-apiserver', (own, pod) => {
    own.volumeMounts.push({ name: 'enc', mountPath: '/etc/kubernetes/enc' });
    pod.spec.volumes.push({ name: 'enc', hostPath: { path: '/etc/kubernetes/enc' } });
  });
  setFlags(on(cluster, 'cp-1'), 'kube-scheduler', '--bind-address=0.0.0.0');
  setKubelet(on(cluster, 'worker-0'), { maxPods: 200 });
  for (const worker of on(cluster, 'worker-1')) worker.unseen = 'worker-1 does not answer';
  return cluster;
}
