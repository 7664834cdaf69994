import { goDurationSeconds } from '../../config/fields/duration.ts';
import { staticPodComponents } from '../../desired/components.ts';
import { isReady } from '../../etcd-cluster/facts/conditions.ts';
import { urlHost } from '../../model/ip.ts';
import { publicKeySha256 } from '../../model/x509.ts';
import type { CommandResult } from '../../ports/host.ts';
import { args, type Command, type HandlerWorld, ok, type Pause, said, stdin, type Work } from './handler.ts';
import { KUBERNETES_CA, tokenLives } from './kube.ts';
import type { KubeStore } from './kube-store.ts';
import {
  type ClusterDocument,
  type JoinDocument,
  type KubeadmConfig,
  type Registration,
  readKubeadmConfig,
} from './kubeadm-config.ts';
import { completeInit } from './kubeadm-inert.ts';
import { annotate, hasLocalSocket } from './kubeadm-kubelet.ts';
import { asWrittenByInit, clusterInfo, madeByInit } from './kubeadm-objects.ts';
import {
  authorities,
  clusterConfigurationIn,
  componentManifest,
  download,
  etcdManifest,
  kubeconfigs,
  kubeletConfigurationIn,
  lackingSan,
  leaves,
  mark,
  nameOf,
  PKI,
  type Place,
  patchesFor,
  put,
  registered,
  shared,
  startKubelet,
} from './kubeadm-phases.ts';
import type { KubeadmPlace } from './kubeadm-places.ts';
import {
  commonChecks,
  controlPlaneChecks,
  type FailedCheck,
  joinChecks,
  MANIFESTS,
  preflightText,
  withoutIgnored,
} from './kubeadm-preflight.ts';
import { BOOTSTRAP, KUBECONFIG, kubeconfigText } from './kubelet.ts';
import type { SimMachine } from './machine.ts';
import { control } from './systemd.ts';

/** Records the checkpoint that kubeadm has reached. Returns `ms`, the pause before kubeadm continues. */
function after({ m }: Place, place: KubeadmPlace, ms: number): number {
  m.kubeadmAt = place;
  return ms;
}

const WAIT_MS = 4 * 60_000;
const POLL_MS = 500;

/** Simulates `kubeadm init` or `kubeadm join`. The configuration comes from the command's stdin. */
export function* runKubeadm(m: SimMachine, command: Command, world: HandlerWorld): Work {
  const [verb = '', , skipped = ''] = args(command);
  if (m.program('kubeadm') === null) return said(127, 'sh: kubeadm: not found');
  const { config } = readKubeadmConfig(stdin(command));
  if (config === null) return said(1, 'error: no kind of that name is registered');
  const at = { m, world };
  yield 300;
  if (verb !== 'join') return yield* init(at, config);
  return yield* join(at, config, skipped === '' ? 'whole' : /\bpreflight\b/.test(skipped) ? 'end' : 'beginning');
}

function* init(at: Place, config: KubeadmConfig): Work {
  const { m, world } = at;
  const own = config.of('InitConfiguration');
  const cluster = config.of('ClusterConfiguration');
  if (own === undefined || cluster === undefined) return said(1, 'error: no InitConfiguration or ClusterConfiguration');
  const registration = own.nodeRegistration ?? {};
  const { advertiseAddress = m.address, bindPort = 6443 } = own.localAPIEndpoint ?? {};
  const server = `${urlHost(advertiseAddress)}:${bindPort}`;
  const failed = withoutIgnored(
    [...controlPlaneChecks(m, world, cluster, bindPort), ...commonChecks(m, world)],
    registration,
  );
  if (failed.length > 0) return preflight(failed);

  yield after(at, 'preflight', 500);
  authorities(at, cluster);
  yield after(at, 'authorities', 300);
  yield* leaves(at, cluster, nameOf(at, registration), advertiseAddress);
  yield after(at, 'certificates', 300);
  const given = cluster.controlPlaneEndpoint ?? server;
  const endpoint = /:\d+$/.test(given) ? given : `${given}:${bindPort}`;
  yield kubeconfigs(at, cluster, nameOf(at, registration), server, true, { endpoint });
  yield after(at, 'kubeconfigs', 100);
  if (cluster.etcd?.external === undefined) {
    const patches = patchesFor(at, own.patches, 'etcd');
    put(at, `${MANIFESTS}/etcd.yaml`, etcdManifest(at, cluster, nameOf(at, registration), advertiseAddress, patches));
    yield after(at, 'etcd-manifest', 200);
  }
  for (const name of staticPodComponents) {
    yield 100;
    const pod = componentManifest(at, name, cluster, own.localAPIEndpoint, patchesFor(at, own.patches, name));
    put(at, `${MANIFESTS}/${name}.yaml`, pod);
  }
  yield after(at, 'manifests', 200);
  startKubelet(at, config.text('KubeletConfiguration'), registration, false, own.patches);
  yield after(at, 'kubelet', 100);

  const store = yield* until(() => world.kube.reach(m, server));
  if (store === null)
    return said(
      1,
      'error: error execution phase wait-control-plane: failed while waiting for the control plane to start',
    );
  yield after(at, 'api-server', 100);
  for (const object of madeByInit(config, at.m, world.wallMs(), endpoint)) {
    yield 150;
    if (object.kind === 'Node') yield* until(() => (registered(store, object.metadata.name) ? true : null));
    // The API server or its etcd may have gone down during the pause.
    if (world.kube.reach(m, server) !== store)
      return said(1, `error: could not create ${object.kind} ${object.metadata.name}`);
    if (object.kind === 'Node') mark(store, object.metadata.name, registration);
    else store.put(asWrittenByInit(store, object), 'kubeadm');
    if (object.kind === 'Deployment' || object.kind === 'DaemonSet') completeInit(store);
    if (object.kind === 'Node') noteSocket(m, store, object.metadata.name);
    if (m.kubeadmAt === 'api-server') yield after(at, 'first-object', 50);
  }
  yield after(at, 'last-object', 300);
  return ok('Your Kubernetes control-plane has initialized successfully!\n');
}

/** The state of `kubeadm join` after it has discovered the cluster. */
interface Joining {
  at: Place;
  own: JoinDocument;
  registration: Registration;
  store: KubeStore;
  ca: string;
  cluster: ClusterDocument;
  name: string;
  /** The cluster's shared API endpoint. This machine's kubelet may use a different address, which is in `server`. */
  endpoint: string;
  server: string;
}

/** Simulates `kubeadm join`. An additional control plane joins in two parts (`beginning` and `end`), and keelson adds its etcd member between them. */
function* join(at: Place, config: KubeadmConfig, part: 'whole' | 'beginning' | 'end'): Work {
  const { m, world } = at;
  const own = config.of('JoinConfiguration');
  const discovery = own?.discovery?.bootstrapToken;
  if (own === undefined || discovery === undefined)
    return said(1, 'error: no JoinConfiguration with a bootstrap token');
  const registration = own.nodeRegistration ?? {};
  const endpoint = discovery.apiServerEndpoint ?? '';
  const token = discovery.token ?? '';
  const failed = part === 'end' ? [] : joinChecks(m, world, own.controlPlane !== undefined);
  const refused = withoutIgnored(failed, registration);
  if (refused.length > 0) return preflight(refused);
  yield after(at, 'preflight', 100);

  let why = '';
  const store = yield* until(
    () => {
      const found = world.kube.reach(m, endpoint);
      why =
        found === null
          ? `failed to request the cluster-info ConfigMap: dial tcp ${endpoint}: connect: connection refused`
          : `could not find a JWS signature in the cluster-info ConfigMap for token ID "${token.split('.')[0]}"`;
      return found !== null && tokenLives(found, token) ? found : null;
    },
    goDurationSeconds(own.timeouts?.discovery ?? '5m') * 1000,
  );
  if (store === null)
    return said(1, `error: error execution phase preflight: couldn't validate the identity of the API Server: ${why}`);
  const ca = clusterInfo(store);
  const hash = `sha256:${publicKeySha256(ca ?? '')}`;
  if (ca === null || !(discovery.caCertHashes ?? []).includes(hash))
    return said(
      1,
      `error: couldn't validate the identity of the API Server: none of the public keys "${hash}" are pinned`,
    );
  const cluster = clusterConfigurationIn(store);
  if (cluster === null) return said(1, 'error: failed to get the config map kubeadm-config');
  yield after(at, 'discovery', 100);
  const { advertiseAddress = m.address, bindPort = 6443 } = own.controlPlane?.localAPIEndpoint ?? {};
  const server = own.controlPlane === undefined ? endpoint : `${urlHost(advertiseAddress)}:${bindPort}`;
  const joining = { at, own, registration, store, ca, cluster, name: nameOf(at, registration), endpoint, server };
  const problem = part === 'end' ? null : yield* prepareNode(joining, token);
  if (problem !== null) return problem;
  return part === 'beginning' ? ok() : yield* becomeNode(joining);
}

/** Runs the first part of a join, up to the start of the kubelet. Returns null on success, otherwise the result of the failed command. */
function* prepareNode(joining: Joining, token: string): Generator<Pause, CommandResult | null> {
  const { at, own, registration, store, ca, cluster, name, endpoint, server } = joining;
  const { m, world } = at;
  const { controlPlane } = own;
  if (controlPlane !== undefined) {
    if (cluster.controlPlaneEndpoint === undefined)
      return said(1, 'error: a cluster without a stable controlPlaneEndpoint address takes no further control plane');
    const checks = controlPlaneChecks(m, world, cluster, controlPlane.localAPIEndpoint?.bindPort);
    const refused = withoutIgnored(checks, registration);
    if (refused.length > 0) return preflight(refused);
    if (controlPlane.certificateKey !== undefined && !download(at, store, controlPlane.certificateKey))
      return said(
        1,
        'error: error execution phase control-plane-prepare/download-certs: error downloading certs: error downloading the secret: Secret "kubeadm-certs" was not found in the "kube-system" Namespace. This Secret might have expired.',
      );
    const lacking = shared(cluster).filter((file) => !m.files.has(`${PKI}/${file}`));
    if (lacking.length > 0) return said(1, `error: failure loading certificate: ${lacking.join(', ')}`);
    yield after(at, 'download', 300);
    const invalid = lackingSan(at, cluster, name, controlPlane.localAPIEndpoint?.advertiseAddress);
    if (invalid !== null) return said(1, invalid);
    yield* leaves(at, cluster, name, controlPlane.localAPIEndpoint?.advertiseAddress);
    yield kubeconfigs(at, cluster, name, server, false, { endpoint });
    yield after(at, 'certificates', 200);
  }
  const node = store.find({ apiVersion: 'v1', kind: 'Node', name });
  if (node !== undefined && isReady(node))
    return said(1, `error: a Node with name "${name}" and status "Ready" already exists in the cluster`);
  const kubelet = kubeletConfigurationIn(store);
  if (kubelet === undefined) return said(1, 'error: failed to get the config map kubelet-config');
  put(at, BOOTSTRAP, kubeconfigText('tls-bootstrap-token-user', server, ca, token));
  yield after(at, 'bootstrap-kubeconfig', 100);
  if (!m.files.has(KUBERNETES_CA)) put(at, KUBERNETES_CA, ca, '644');
  yield 100;
  startKubelet(at, kubelet, registration, controlPlane === undefined, own.patches);
  yield after(at, 'kubelet', 100);
  return null;
}

function* becomeNode({ at, own, registration, cluster, name, server }: Joining): Work {
  const { m, world } = at;
  if (own.controlPlane !== undefined) yield* startComponents(at, cluster, own);
  const there = yield* until(() => {
    const store = world.kube.reach(m, server);
    return m.files.has(KUBECONFIG) && store !== null && registered(store, name) ? store : null;
  });
  if (there === null)
    return said(1, 'error: error execution phase kubelet-wait-bootstrap: timed out waiting for the condition');
  m.remove(BOOTSTRAP);
  yield after(at, 'registered', 400);
  noteSocket(m, there, name);
  if (own.controlPlane !== undefined) {
    if (world.kube.reach(m, server) !== there)
      return said(1, 'error: error execution phase control-plane-join/mark-control-plane');
    mark(there, name, registration);
  }
  yield after(at, 'marked', 400);
  return ok('This node has joined the cluster.\n');
}

function noteSocket(m: SimMachine, store: KubeStore, name: string): void {
  if (!hasLocalSocket(m.program('kubeadm')?.version ?? '')) annotate(store, name, true);
}

/** Starts the control plane's components, and restarts the kubelet when the API server is ready. */
function* startComponents(at: Place, cluster: ClusterDocument, own: JoinDocument): Generator<number, void> {
  const { m, world } = at;
  const local = own.controlPlane?.localAPIEndpoint;
  for (const component of staticPodComponents) {
    yield 100;
    const pod = componentManifest(at, component, cluster, local, patchesFor(at, own.patches, component));
    put(at, `${MANIFESTS}/${component}.yaml`, pod);
  }
  yield after(at, 'manifests', 100);
  for (let asked = 0; asked < 200 && world.kube.server(m.id).is !== 'ready'; asked += 1) yield 300;
  control(m, 'restart', 'kubelet.service', world.wallMs());
  world.kube.settle();
}

/** Polls until `look` returns a value, as kubeadm does. Returns null after `limitMs`. */
function* until<T>(look: () => T | null, limitMs = WAIT_MS): Generator<number, T | null> {
  for (let waited = 0; waited < limitMs; waited += POLL_MS) {
    const found = look();
    if (found !== null) return found;
    yield POLL_MS;
  }
  return null;
}

function preflight(failed: readonly FailedCheck[]): CommandResult {
  return { exitCode: 1, stdout: preflightText(failed), stderr: '' };
}
