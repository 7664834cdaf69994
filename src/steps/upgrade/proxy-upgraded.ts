import { KUBEADM_IMAGES, kubeadmClusterOf } from '../../desired/kubeadm-cluster.ts';
import { podTroubles } from '../../diagnosis/pod-trouble.ts';
import type { View } from '../../facts/types.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import { parseJson } from '../../model/fields.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeCall } from '../../ports/kube-api.ts';
import type { World } from '../../ports/world.ts';
import { asV1beta4, settingIn } from '../../render/cluster-configuration.ts';
import { withFields } from '../../render/fields.ts';
import { clusterOf, nodeOf } from '../../state/cluster-view.ts';
import { isDrained } from '../../state/upgrade.ts';
import { anyServer } from '../drain/any-server.ts';
import { STAYS_S } from '../kubernetes/node/kube-proxy-config.ts';
import { unreachedServices } from '../kubernetes/node/node-network.ts';
import { changeConfigMap } from '../lib/config-map.ts';
import type { Change } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';
import {
  type Api,
  imageIn,
  nameOf,
  patchProxy,
  readProxy,
  readProxyPods,
  readUnready,
  replaceOthers,
} from './proxy-objects.ts';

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
/** How long to wait for Services to become reachable from a node after its kube-proxy has started. */
const SERVICES_MS = 60_000;
/** How long a Service must fail before the rollout to count as broken already. One query may be lost, because CoreDNS has just been replaced. */
const ALREADY_MS = 15_000;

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
 * being replaced keeps sending requests to evicted pods. Otherwise waits until the step's machine runs a new pod and a further one has stayed up, because
 * `minReadySeconds` stops the rollout at the first pod that crashes.
 *
 * A kube-proxy can also stay up and write wrong rules. So the Services are tested from the step's machine during the rollout. If one stops working under the
 * new kube-proxy, the DaemonSet is rolled back to its previous image.
 */
export async function upgradeProxy(world: World, view: View, to: string): Promise<void> {
  // The other API servers are preferred. This machine's server reaches admission webhooks through the Services that are being tested.
  const api = { kube: world.kube, ask: anyServer(world, view, world.host.id) };
  const daemonSet = await readProxy(api);
  if (daemonSet === null) return;
  const image = proxyImage(view, to);
  const present = imageIn(daemonSet.spec?.template?.spec) ?? image;
  const noted = notedIn(daemonSet);
  const failed = noted?.failed ?? (await alreadyFailing(world, view));
  const before = { image: present === image ? (noted?.image ?? image) : present, failed };
  const left = noted === null || present === image ? null : await servicesRecover(world, view, failed);
  if (left !== null) throw servicesBroken(world, `since an earlier rollout of kube-proxy: ${left}`, REPAIR_SERVICES);
  const { name: node } = nodeOf(view, world.host.id);
  const isRolling = daemonSet.spec?.updateStrategy?.type !== 'OnDelete' && nameOf(before.image) !== nameOf(image);
  await setImage(api, image, before);
  // This machine's kube-proxy pod is replaced first, because the Services are tested from this machine. A broken kube-proxy is then noticed before it runs on
  // many nodes.
  const own = isRolling ? await readProxyPods(api, node) : [];
  await replaceOthers(api, own, image);
  const runsNew = async () => (await readProxyPods(api, node)).some((pod) => pod.ready && pod.name === nameOf(image));
  const isWhole = view.desired.nodes.some(({ host }) => isDrained(view, host, to));
  world.note(isWhole ? 'waiting for the new kube-proxy on all nodes' : 'waiting for the first new kube-proxy');
  let running: number | null = 0;
  for (let isLast = false; !isLast && running !== null; ) {
    // The old rules stay on a node until its new pod runs, so an earlier test says nothing about the new kube-proxy.
    isLast = !isWhole && (own.length === 0 || (await runsNew()));
    running = await morePodsStay(world, view, api, running);
    const broken = await servicesRecover(world, view, failed);
    if (broken !== null) await rollBack(world, view, api, { before, image, broken });
  }
  await patchProxy(api, { metadata: { annotations: { [BEFORE]: null } } });
}

/** Rejects because Services are broken. Rolls kube-proxy back first, unless the machine still runs its previous pod. */
async function rollBack(
  world: World,
  view: View,
  api: Api,
  { before, image, broken }: { before: Before; image: string; broken: string },
): Promise<never> {
  const { id } = world.host;
  const what = `during the rollout of ${image}: ${broken}`;
  const failing = (error: unknown): never => {
    world.signal.throwIfAborted();
    const { code, message } = asKeelsonError(error);
    if (!code.startsWith('kube.')) throw error;
    const action = `Roll kube-proxy back with kubectl -n kube-system set image daemonset/kube-proxy kube-proxy=${before.image}, and delete its pod on ${id}. If an admission webhook refuses that, suspend the webhook first.`;
    throw servicesBroken(world, `${what}. The rollback of kube-proxy has failed: ${message}`, action);
  };
  const own = await readProxyPods(api, nodeOf(view, id).name).catch(failing);
  const old = own.find(({ name }) => name !== nameOf(image) || name === nameOf(before.image));
  if (old !== undefined)
    throw servicesBroken(
      world,
      `${what}. kube-proxy is not rolled back, because ${id} still runs ${old.name}`,
      REPAIR_SERVICES,
    );
  await setImage(api, before.image, before).catch(failing);
  // The DaemonSet's controller takes the nodes in any order, and takes none while a node is down.
  await replaceOthers(api, own, before.image).catch(failing);
  const outcome =
    (await servicesRecover(world, view, before.failed, 'the test cannot run')) === null ? 'work again' : 'still fail';
  throw servicesBroken(
    world,
    `${what}. kube-proxy is being rolled back to ${before.image}, and the Services ${outcome} on ${id}`,
  );
}

function notedIn({ metadata }: KubeObject): Before | null {
  const { image, failed } = Object(parseJson(metadata.annotations?.[BEFORE] ?? ''));
  return typeof image === 'string' && typeof failed === 'number' ? { image, failed } : null;
}

async function setImage(api: Api, image: string, before: Before): Promise<void> {
  const { minReadySeconds = 0, template } = (await readProxy(api))?.spec ?? {};
  const containers = (template?.spec?.containers ?? []).map((container) =>
    container.name === 'kube-proxy' ? { ...container, image } : container,
  );
  await patchProxy(api, {
    metadata: { annotations: { [BEFORE]: JSON.stringify(before) } },
    spec: { minReadySeconds: Math.max(minReadySeconds, STAYS_S), template: { spec: { containers } } },
  });
}

/** Returns the number of Services that the machine does not reach before the rollout. */
async function alreadyFailing(world: World, view: View): Promise<number> {
  let failed = Number.MAX_SAFE_INTEGER;
  world.note('testing Services before the rollout of kube-proxy');
  await waitUntil(world, { withinMs: ALREADY_MS, everyMs: 1_000, mayStop: true }, async () => {
    failed = Math.min(failed, (await unreachedServices(world, view))?.length ?? failed);
    return failed === 0 ? null : 'Services fail before the rollout of kube-proxy';
  });
  if (failed === Number.MAX_SAFE_INTEGER)
    world.note('the test of Services cannot run on this machine, so kube-proxy rolls out without it', 'important');
  return failed;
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
async function morePodsStay(world: World, view: View, api: Api, before: number): Promise<number | null> {
  let running: number | null = null;
  const begun = world.clock.monotonicMs();
  let looked = begun;
  const late = await waitUntil(world, { withinMs: STARTS_MS, everyMs: 500, mayStop: true }, async () => {
    const daemonSet = await readProxy(api);
    if (daemonSet === null) return 'its DaemonSet no longer exists';
    const { metadata, status = {} } = daemonSet;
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
      const away = await readUnready(api);
      const troubles = await api.ask(({ on }) => podTroubles(world, view.desired, on, 'all'));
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
