import { KUBEADM_IMAGES, kubeadmClusterOf } from '../../desired/kubeadm-cluster.ts';
import { podTroubles } from '../../diagnosis/pod-trouble.ts';
import { PROXY_DAEMON_SET } from '../../facts/kube.ts';
import { refOf } from '../../facts/kube-refs.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import { parseJson } from '../../model/fields.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeApi, KubeCall } from '../../ports/kube-api.ts';
import { listAll } from '../../ports/kube-list.ts';
import type { World } from '../../ports/world.ts';
import { asV1beta4, settingIn } from '../../render/cluster-configuration.ts';
import { withFields } from '../../render/fields.ts';
import { clusterOf, nodeOf } from '../../state/cluster-view.ts';
import { isDrained } from '../../state/upgrade.ts';
import { proxyNotChanged, STAYS_S } from '../kubernetes/node/kube-proxy-config.ts';
import { unreachedServices } from '../kubernetes/node/node-network.ts';
import { changeConfigMap } from '../lib/config-map.ts';
import type { Change } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';

// keelson upgrades kube-proxy without kubeadm's phase for it. That phase would replace the whole DaemonSet and ConfigMap, and would recreate them in a cluster
// where somebody has deleted them. From v1.33 to v1.38, the DaemonSet that kubeadm generates differs only in the image.

/** How long to wait for each new kube-proxy pod. Its node already has the image. */
const STARTS_MS = 180_000;
/**
 * If no further kube-proxy pod has been updated for this long, and kube-proxy runs well on all Ready nodes, the rollout counts as paused. keelson then stops
 * waiting. A node that is down, or the strategy `OnDelete`, can pause a rollout.
 */
const WAITS_MS = 15_000;
const LOOK_MS = 10_000;
const POD = { apiVersion: 'v1', kind: 'Pod' };
/** How long to wait for Services to become reachable from a node after its kube-proxy has started. */
const SERVICES_MS = 60_000;

/**
 * The annotation on kube-proxy's DaemonSet that stores {@link Before} until a rollout has succeeded. Without it, the run after a failed rollout would count the
 * unreachable Services again, and assume that they were broken before the upgrade.
 */
const BEFORE = 'keelson.dev/before-upgrade';

/** The state before the rollout. */
interface Before {
  image: string;
  /** The number of Services that the test machine could not reach even before the rollout. For example, a NetworkPolicy may block its queries to CoreDNS. */
  failed: number;
}

interface PodSpec {
  containers?: readonly { name?: string; image?: string }[];
}

interface DaemonSetShape {
  metadata: { generation?: number };
  spec?: { minReadySeconds?: number; updateStrategy?: { type?: string }; template?: { spec?: PodSpec } };
  status?: {
    observedGeneration?: number;
    desiredNumberScheduled?: number;
    updatedNumberScheduled?: number;
    numberAvailable?: number;
  };
}

export function proxyImage({ desired }: View, version: string): string {
  return `${kubeadmClusterOf(desired.config).imageRepository ?? KUBEADM_IMAGES}/kube-proxy:${version}`;
}

export function proxyChanges(view: View, to: string): readonly Change[] {
  if (mustDisable(view)) return [{ summary: 'set proxy.disabled in ConfigMap kube-system/kubeadm-config' }];
  const present = clusterOf(view)?.kubeProxy?.image;
  if (present === undefined) return [];
  const image = `image ${present} -> ${proxyImage(view, to)}`;
  return [{ summary: `change DaemonSet kube-system/kube-proxy: ${image}, minReadySeconds at least ${STAYS_S}` }];
}

/** Tells kubeadm that the cluster has no kube-proxy, so that a `kubeadm upgrade` by hand does not create one either. */
export async function disableProxy(world: World, view: View, { on }: KubeCall): Promise<void> {
  if (!mustDisable(view)) return;
  await changeConfigMap(world, on, { name: 'kubeadm-config', key: 'ClusterConfiguration' }, (text) => ({
    text: withFields(asV1beta4(text), [{ path: ['proxy', 'disabled'], wanted: true }]),
  }));
}

function mustDisable(view: View): boolean {
  const isDisabled = settingIn(clusterOf(view)?.kubeadmConfig ?? '', ['proxy', 'disabled']) === true;
  return view.desired.config.spec.network.withoutKubeProxy === true && !isDisabled;
}

/**
 * Gives kube-proxy the new image. If nodes are yet to be drained, waits for the whole rollout: a node whose kube-proxy is
 * being replaced keeps sending requests to evicted pods. Otherwise waits until one new pod has stayed up, because
 * `minReadySeconds` stops the rollout at the first pod that crashes.
 *
 * A kube-proxy can also stay up and write wrong rules. So the Services are tested from the step's machine during the rollout. If one stops working under the
 * new kube-proxy, the DaemonSet is rolled back to its previous image.
 */
export async function upgradeProxy(world: World, view: View, call: KubeCall, to: string): Promise<void> {
  const daemonSet = await readProxy(world, call);
  if (daemonSet === null) return;
  const image = proxyImage(view, to);
  const present = imageIn(daemonSet.spec?.template?.spec) ?? image;
  const noted = notedIn(daemonSet);
  const failed = noted?.failed ?? (await unreachedServices(world, view))?.length ?? Number.MAX_SAFE_INTEGER;
  const before = { image: present === image ? (noted?.image ?? image) : present, failed };
  const left = noted === null || present === image ? null : await servicesRecover(world, view, failed);
  if (left !== null) throw servicesBroken(world, `since an earlier rollout of kube-proxy: ${left}`, REPAIR_SERVICES);
  await setImage(world, call, image, before);
  // This machine's kube-proxy pod is replaced first, because the Services are tested from this machine. A broken kube-proxy is then noticed before it runs on
  // many nodes.
  const isRolling = daemonSet.spec?.updateStrategy?.type !== 'OnDelete' && nameOf(before.image) !== nameOf(image);
  const own = isRolling ? await ownPodWith(world, view, call, before.image) : undefined;
  if (own !== undefined) await world.kube.remove(call, refOf(own));
  const isWhole = view.desired.nodes.some(({ host }) => isDrained(view, host, to));
  world.note(isWhole ? 'waiting for the new kube-proxy on all nodes' : 'waiting for the first new kube-proxy');
  let running: number | null = 0;
  do {
    running = await morePodsStay(world, view, call, running);
    const broken = await servicesRecover(world, view, failed);
    if (broken !== null) await rollBack(world, view, call, before, `during the rollout of ${image}: ${broken}`);
  } while (isWhole && running !== null);
  await patchProxy(world, call, { metadata: { annotations: { [BEFORE]: null } } });
}

/** Rejects because Services are broken. Rolls kube-proxy back first, unless the machine still runs its previous pod. */
async function rollBack(world: World, view: View, call: KubeCall, before: Before, what: string): Promise<never> {
  const { id } = world.host;
  if ((await ownPodWith(world, view, call, before.image)) !== undefined)
    throw servicesBroken(
      world,
      `${what}. kube-proxy is not rolled back, because ${id} still runs ${nameOf(before.image)}`,
      REPAIR_SERVICES,
    );
  await setImage(world, call, before.image, before);
  const outcome =
    (await servicesRecover(world, view, before.failed, 'the test cannot run')) === null ? 'work again' : 'still fail';
  throw servicesBroken(
    world,
    `${what}. kube-proxy is being rolled back to ${before.image}, and the Services ${outcome} on ${id}`,
  );
}

/** Returns the kube-proxy pod of the step's machine, if it has this image. */
async function ownPodWith(world: World, view: View, call: KubeCall, image: string): Promise<KubeObject | undefined> {
  const fields = `spec.nodeName=${nodeOf(view, world.host.id).name}`;
  const pods = await listAll(world.kube, call, POD, { namespace: 'kube-system', labels: 'k8s-app=kube-proxy', fields });
  return pods.is === 'ok'
    ? pods.objects.find(({ spec }) => imageIn(spec as PodSpec)?.endsWith(nameOf(image)))
    : undefined;
}

/** Returns an image's name and tag without its registry, which an admission webhook may have changed in a pod. */
function nameOf(image: string): string {
  return image.slice(image.lastIndexOf('/') + 1);
}

function notedIn({ metadata }: KubeObject): Before | null {
  const { image, failed } = Object(parseJson(metadata.annotations?.[BEFORE] ?? ''));
  return typeof image === 'string' && typeof failed === 'number' ? { image, failed } : null;
}

function imageIn(spec: PodSpec | undefined): string | undefined {
  return spec?.containers?.find(({ name }) => name === 'kube-proxy')?.image;
}

/** Returns the DaemonSet of kube-proxy; null if the cluster has none. */
async function readProxy(world: World, call: KubeCall): Promise<(KubeObject & DaemonSetShape) | null> {
  const got = await world.kube.get(call, PROXY_DAEMON_SET);
  if (got.is === 'absent') return null;
  if (got.is !== 'ok') throw proxyNotChanged(got);
  return got.object as KubeObject & DaemonSetShape;
}

async function patchProxy(world: World, call: KubeCall, patch: Parameters<KubeApi['mergePatch']>[2]): Promise<void> {
  const patched = await world.kube.mergePatch(call, PROXY_DAEMON_SET, patch);
  if (patched.is !== 'ok') throw proxyNotChanged(patched);
}

async function setImage(world: World, call: KubeCall, image: string, before: Before): Promise<void> {
  const { minReadySeconds = 0, template } = (await readProxy(world, call))?.spec ?? {};
  const containers = (template?.spec?.containers ?? []).map((container) =>
    container.name === 'kube-proxy' ? { ...container, image } : container,
  );
  await patchProxy(world, call, {
    metadata: { annotations: { [BEFORE]: JSON.stringify(before) } },
    spec: { minReadySeconds: Math.max(minReadySeconds, STAYS_S), template: { spec: { containers } } },
  });
}

/**
 * Tests Services from the machine until the number of unreachable ones is at most `failed`. Returns null on success, or the problem after a timeout. If a test
 * cannot run, the previous result still applies. `seen` is the result to assume before the first test.
 */
async function servicesRecover(
  world: World,
  view: View,
  failed: number,
  seen: string | null = null,
): Promise<string | null> {
  let problem = seen;
  return waitUntil(world, { withinMs: SERVICES_MS, everyMs: 1_000, mayStop: false, tells: true }, async () => {
    const found = await unreachedServices(world, view);
    if (found !== null) problem = found.length > failed ? found.join('; ') : null;
    return problem;
  });
}

/**
 * Waits until the number of updated, available kube-proxy pods exceeds `before`, and returns that number. Returns null if the rollout is complete, or if only
 * nodes that are not Ready hold it up.
 */
async function morePodsStay(world: World, view: View, call: KubeCall, before: number): Promise<number | null> {
  let running: number | null = null;
  const begun = world.clock.monotonicMs();
  let looked = begun;
  const away = [...(clusterOf(view)?.nodes ?? [])].flatMap(([name, { ready }]) => (ready ? [] : [name]));
  const late = await waitUntil(world, { withinMs: STARTS_MS, everyMs: 500, mayStop: true }, async () => {
    const got = await world.kube.get(call, PROXY_DAEMON_SET);
    if (got.is !== 'ok') return 'the API server does not return its DaemonSet';
    const { metadata, status = {} } = got.object as KubeObject & DaemonSetShape;
    const { desiredNumberScheduled: all = 0, updatedNumberScheduled: updated = 0, numberAvailable: up = 0 } = status;
    if ((status.observedGeneration ?? 0) < (metadata.generation ?? 0)) return 'its rollout has not begun';
    const stayed = updated - (all - up);
    if (stayed >= all) return null;
    if (stayed > before) {
      running = stayed;
      return null;
    }
    const now = world.clock.monotonicMs();
    if (now >= looked + LOOK_MS) {
      looked = now;
      const troubles = await podTroubles(world, view.desired, call.on, 'all');
      const own = troubles.filter(({ pod, node }) => pod.startsWith('kube-system/kube-proxy-') && !away.includes(node));
      const trouble = own.find(({ lasting }) => lasting);
      if (trouble !== undefined)
        throw down(`the new kube-proxy does not come up on ${trouble.node}: ${trouble.why}`, trouble.action);
      if (own.length === 0 && all - up <= away.length && now >= begun + WAITS_MS) return null;
    }
    return `${up} of ${all} pods are ready`;
  });
  if (late !== null) throw down(`the new kube-proxy does not come up: ${late}`, LOOK_AT_PODS);
  return running;
}

const LOOK_AT_PODS =
  'Find the cause with kubectl -n kube-system describe pods -l k8s-app=kube-proxy, then run the same command again.';

const REPAIR_SERVICES = `Look at the pods of kube-proxy, CoreDNS and the pod network. When the Services work, run the same command again. To go on without them, first run kubectl -n kube-system annotate daemonset kube-proxy ${BEFORE}-.`;

function servicesBroken({ host }: World, what: string, action?: string): KeelsonError {
  const details = { host: host.id, ...(action === undefined ? {} : { action }) };
  return new KeelsonError('upgrade.services', `Services fail on ${host.id} ${what}`, details);
}

function down(message: string, action: string): KeelsonError {
  return new KeelsonError('kube.component-down', message, { action });
}
