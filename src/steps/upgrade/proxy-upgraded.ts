import { KUBEADM_IMAGES, kubeadmClusterOf } from '../../desired/kubeadm-cluster.ts';
import { podTroubles } from '../../diagnosis/pod-trouble.ts';
import { PROXY_DAEMON_SET } from '../../facts/kube.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeCall } from '../../ports/kube-api.ts';
import type { World } from '../../ports/world.ts';
import { asV1beta4, settingIn } from '../../render/cluster-configuration.ts';
import { withFields } from '../../render/fields.ts';
import { clusterOf } from '../../state/cluster-view.ts';
import { isDrained, type VersionChange } from '../../state/upgrade.ts';
import { proxyNotChanged, STAYS_S } from '../kubernetes/node/kube-proxy-config.ts';
import { unreachedServices } from '../kubernetes/node/node-network.ts';
import { changeConfigMap } from '../lib/config-map.ts';
import type { Change } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';

// kubeadm's phase for kube-proxy is not used. It replaces the whole DaemonSet and ConfigMap, and creates
// them again where they were deleted. From v1.33 to v1.38 its DaemonSet differs only in the image.

/** How long to wait for each new kube-proxy pod. Its node already has the image. */
const STARTS_MS = 180_000;
/** If all Ready nodes have their new pod after this time, the rollout counts as paused: by a node that is down, or by the strategy `OnDelete`. */
const WAITS_MS = 15_000;
const LOOK_MS = 10_000;
/** How long a Service may fail on a node whose kube-proxy has just started. */
const SERVICES_MS = 60_000;

interface DaemonSetShape {
  metadata: { generation?: number };
  spec?: {
    minReadySeconds?: number;
    template?: { spec?: { containers?: readonly { name?: string; image?: string }[] } };
  };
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
 * A kube-proxy can also stay up and write wrong rules. So the Services are tested from the step's machine during the rollout. If one stops working,
 * kube-proxy is rolled back to its previous image.
 */
export async function upgradeProxy(
  world: World,
  view: View,
  call: KubeCall,
  { from, to }: VersionChange,
): Promise<void> {
  const failedBefore = await unreachedServices(world, view);
  const image = proxyImage(view, to);
  const replaced = await setImage(world, call, image);
  if (replaced === null) return;
  // An interrupted run may have set the new image already.
  const previous = replaced === image ? proxyImage(view, from) : replaced;
  const isWhole = view.desired.nodes.some(({ host }) => isDrained(view, host, to));
  world.note(isWhole ? 'waiting for the new kube-proxy on all nodes' : 'waiting for the first new kube-proxy');
  let running: number | null = 0;
  do {
    running = await morePodsStay(world, view, call, running);
    const broken = await servicesRecover(world, view, failedBefore);
    if (broken === null) continue;
    await setImage(world, call, previous);
    const outcome = (await servicesRecover(world, view, failedBefore)) === null ? 'work again' : 'still fail';
    throw new KeelsonError(
      'node.network',
      `Services stopped working on ${world.host.id} during the rollout of ${image}: ${broken}. kube-proxy is being rolled back to ${previous}, and the Services ${outcome} on ${world.host.id}`,
      { host: world.host.id, action: COMPARE_IMAGES },
    );
  } while (isWhole && running !== null);
}

/** Sets the image of kube-proxy's DaemonSet, and returns the previous one. Returns null if the cluster has no kube-proxy. */
async function setImage(world: World, call: KubeCall, image: string): Promise<string | null> {
  const got = await world.kube.get(call, PROXY_DAEMON_SET);
  if (got.is === 'absent') return null;
  if (got.is !== 'ok') throw proxyNotChanged(got);
  const { spec = {} } = got.object as KubeObject & DaemonSetShape;
  const present = spec.template?.spec?.containers ?? [];
  const containers = present.map((container) =>
    container.name === 'kube-proxy' ? { ...container, image } : container,
  );
  const patched = await world.kube.mergePatch(call, PROXY_DAEMON_SET, {
    spec: { minReadySeconds: Math.max(spec.minReadySeconds ?? 0, STAYS_S), template: { spec: { containers } } },
  });
  if (patched.is !== 'ok') throw proxyNotChanged(patched);
  return present.find(({ name }) => name === 'kube-proxy')?.image ?? image;
}

/**
 * Waits until the machine reaches every Service that it reached before the rollout. Returns null then, or the problem after a timeout. Earlier problems do not
 * count, because a NetworkPolicy may keep the machine from reaching CoreDNS.
 */
async function servicesRecover(
  world: World,
  view: View,
  failedBefore: readonly string[] | null,
): Promise<string | null> {
  if (failedBefore === null) return null;
  return waitUntil(world, { withinMs: SERVICES_MS, everyMs: 1_000, mayStop: false, tells: true }, async () => {
    const failed = (await unreachedServices(world, view)) ?? [];
    return failed.length > failedBefore.length ? failed.join('; ') : null;
  });
}

/** Waits until more than `before` new pods have stayed up, and returns their number; null if the rollout goes no further. */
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

const COMPARE_IMAGES =
  'Check the new image, and whether kube-proxy’s mode and the machine’s kernel suit the new version. Then run the same command again, and watch kubectl -n kube-system logs -l k8s-app=kube-proxy.';

function down(message: string, action: string): KeelsonError {
  return new KeelsonError('kube.component-down', message, { action });
}
