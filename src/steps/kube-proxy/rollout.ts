import { type PodTrouble, podTroubles } from '../../diagnosis/pod-trouble.ts';
import type { View } from '../../facts/types.ts';
import { advise, ifLeft, kubectl, run } from '../../model/advice.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import { hostId } from '../../model/ids.ts';
import type { ReadHost } from '../../ports/host.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { desiredNode } from '../../state/cluster-view.ts';
import { unmanagedNodes } from '../../state/network/former-endpoint.ts';
import { anyServer } from '../drain/any-server.ts';
import { unreachedServices } from '../kubernetes/node/node-network.ts';
import { rolloutOf } from '../lib/rollout.ts';
import { waitUntil } from '../lib/wait.ts';
import { type Api, type ProxyPod, readProxy, readProxyPods, readUnready, replacePods } from './objects.ts';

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
 * How long a new kube-proxy has to run before the DaemonSet replaces the pod on the next node. kube-proxy has no readiness probe, so it would count as ready
 * even if its configuration made it exit at once.
 */
export const MIN_READY_S = 5;

/** A rollout works with these parts. `host` is the control plane from which the Services are tested. */
export interface RolloutContext {
  ctx: StepContext;
  view: View;
  host: ReadHost;
  api: Api;
}

export function rolloutContext(ctx: StepContext, view: View, host: ReadHost): RolloutContext {
  // The other API servers are preferred. This machine's server reaches admission webhooks through the Services that are being tested.
  return { ctx, view, host, api: { kube: ctx.kube, ask: anyServer(ctx, view, host.id) } };
}

/** An image of kube-proxy, or its settings. */
export interface Revision {
  name: string;
  isIn: (pod: ProxyPod) => boolean;
  /** Gives the DaemonSet this revision. */
  set: () => Promise<void>;
}

interface Rollout {
  from: Revision;
  to: Revision;
  /** Whether the DaemonSet will replace its pods. */
  isRolling: boolean;
  /** The number of Services that the machine could not reach even before the rollout. For example, a NetworkPolicy may block its queries to CoreDNS. */
  failed: number;
  /** The nodes to wait for. The first ones are enough to find a crash, because `minReadySeconds` stops the rollout at that pod. */
  until: 'first' | 'ready' | 'all';
  /** The next action after a rollback, after a rollback that has failed, and if the new kube-proxy is not the cause. */
  advice: { rolledBack?: string; byHand: string; otherCause: string };
}

/**
 * Rolls out a new image or new settings. A kube-proxy can stay up and write wrong rules, so the Services are tested during the rollout. If one stops working,
 * or a new pod cannot start, the DaemonSet is rolled back.
 */
export async function rollOut(site: RolloutContext, rollout: Rollout): Promise<void> {
  const { to, until } = rollout;
  await to.set();
  // The testing machine's pod is replaced first. A broken kube-proxy is then noticed before it runs on many nodes.
  const own = rollout.isRolling ? await ownPods(site) : [];
  await replacePods(
    site.api,
    own.filter((pod) => !to.isIn(pod)),
  );
  const runsNew = async () => (await ownPods(site)).some((pod) => pod.ready && to.isIn(pod));
  site.ctx.note(
    until === 'first' ? 'waiting for the first new kube-proxy' : 'waiting for the new kube-proxy on all nodes',
  );
  let running: number | null = 0;
  for (let isLast = false; !isLast && running !== null;) {
    // The old rules stay on a node until its new pod runs, so an earlier test says nothing about the new kube-proxy.
    isLast = until === 'first' && (own.length === 0 || (await runsNew()));
    running = await morePodsStay(site, rollout, running);
    const broken = await servicesRecover(site, rollout.failed);
    if (broken !== null) throw await afterBrokenServices(site, rollout, `during the rollout of ${to.name}: ${broken}`);
  }
}

function ownPods({ api, view, host }: RolloutContext): Promise<readonly ProxyPod[]> {
  return readProxyPods(api, desiredNode(view, host.id).name);
}

async function rollBack(site: RolloutContext, { from }: Rollout): Promise<void> {
  await from.set();
  // The DaemonSet's controller takes the nodes in any order, and takes none while a node is down.
  await replacePods(
    site.api,
    (await ownPods(site)).filter((pod) => !from.isIn(pod)),
  );
}

/** Rolls kube-proxy back, unless the machine still runs its previous pod. Returns the error for the broken Services. */
async function afterBrokenServices(site: RolloutContext, rollout: Rollout, what: string): Promise<KeelsonError> {
  const { from, to, advice } = rollout;
  const { id } = site.host;
  try {
    const old = (await ownPods(site)).find((pod) => !to.isIn(pod) || from.isIn(pod));
    if (old !== undefined)
      return servicesBroken(
        site,
        `${what}. kube-proxy is not rolled back, because ${id} still runs ${old.name}`,
        advice.otherCause,
      );
    await rollBack(site, rollout);
  } catch (error) {
    site.ctx.signal.throwIfAborted();
    const { code, message } = asKeelsonError(error);
    if (!code.startsWith('kube.')) throw error;
    const action = `${advice.byHand}, and delete its pod on ${id}. If an admission webhook refuses that, suspend the webhook first.`;
    return servicesBroken(site, `${what}. The rollback of kube-proxy has failed: ${message}`, action);
  }
  const outcome =
    (await servicesRecover(site, rollout.failed, 'the test cannot run')) === null ? 'work again' : 'still fail';
  const message = `${what}. kube-proxy is being rolled back to ${from.name}, and the Services ${outcome} on ${id}`;
  return servicesBroken(site, message, advice.rolledBack);
}

/** Rolls kube-proxy back if the failing pod is a new one, unless Services failed before: the rollout may be their repair. Returns the error for that pod. */
async function afterCrash(
  site: RolloutContext,
  rollout: Rollout,
  { node, why, action }: PodTrouble,
): Promise<KeelsonError> {
  const { from, to, advice } = rollout;
  const message = `the new kube-proxy does not come up on ${node}: ${why}`;
  if (rollout.failed > 0 || !(await readProxyPods(site.api, node)).some((pod) => to.isIn(pod) && !from.isIn(pod)))
    return down(message, action);
  await rollBack(site, rollout);
  return down(`${message}. It is being rolled back to ${from.name}`, advice.rolledBack ?? action);
}

/** Returns the number of Services that the machine does not reach before the rollout. */
export async function alreadyFailing({ ctx, view, host }: RolloutContext): Promise<number> {
  let failed = Number.MAX_SAFE_INTEGER;
  ctx.note('testing Services before the rollout of kube-proxy');
  await waitUntil(ctx, { withinMs: ALREADY_MS, everyMs: 1_000, mayStop: true }, async () => {
    failed = Math.min(failed, (await unreachedServices({ host, signal: ctx.signal }, view))?.length ?? failed);
    return failed === 0 ? null : 'Services fail before the rollout of kube-proxy';
  });
  if (failed === Number.MAX_SAFE_INTEGER)
    ctx.note('the test of Services cannot run on this machine, so kube-proxy rolls out without it', 'important');
  return failed;
}

/**
 * Tests Services from the machine until the number of unreachable ones is at most `failed`. Returns null on success, or the problem after a timeout. If a test
 * cannot run, the previous result still applies. `seen` is the result to assume before the first test.
 */
export async function servicesRecover(
  { ctx, view, host }: RolloutContext,
  failed: number,
  seen: string | null = null,
): Promise<string | null> {
  let problem = seen;
  return waitUntil(ctx, { withinMs: SERVICES_MS, everyMs: 1_000, mayStop: false, tells: true }, async () => {
    const found = await unreachedServices({ host, signal: ctx.signal }, view);
    if (found !== null) problem = found.length > failed ? found.join('; ') : null;
    return problem;
  });
}

/**
 * Waits until the number of updated, available kube-proxy pods exceeds `before`, and returns that number. Returns null if the rollout is complete, or if only
 * nodes that are not Ready hold it up.
 */
async function morePodsStay(site: RolloutContext, rollout: Rollout, before: number): Promise<number | null> {
  const { ctx, view, api } = site;
  let running: number | null = null;
  const begun = ctx.clock.monotonicMs();
  let looked = begun;
  const late = await waitUntil(ctx, { withinMs: STARTS_MS, everyMs: 500, mayStop: true }, async () => {
    const daemonSet = await readProxy(api);
    if (daemonSet === null) return 'its DaemonSet no longer exists';
    const progress = rolloutOf(daemonSet);
    if (!progress.begun) return 'its rollout has not begun';
    const { all, available: up, ready: stayed } = progress;
    if (stayed >= all) return null;
    if (stayed > before) {
      running = stayed;
      return null;
    }
    const now = ctx.clock.monotonicMs();
    if (now >= looked + LOOK_MS) {
      looked = now;
      const away = await readUnready(api);
      const troubles = await api.ask(({ on }) => podTroubles(ctx, view.desired, on, 'all'));
      const own = troubles.filter(({ pod, node }) => pod.startsWith('kube-system/kube-proxy-') && !away.includes(node));
      const trouble = own.find(({ lasting }) => lasting);
      if (trouble !== undefined) throw await afterCrash(site, rollout, trouble);
      if (rollout.until !== 'all' && own.length === 0 && all - up <= away.length && now >= begun + WAITS_MS)
        return null;
    }
    return `${up} of ${all} pods are ready`;
  });
  if (late !== null) throw await stalled(site, `the new kube-proxy does not come up: ${late}`);
  return running;
}

/** A restore brings back the Nodes of machines that have left since. A rollout stops at their pods, however often it is tried. */
async function stalled({ view, api }: RolloutContext, message: string): Promise<KeelsonError> {
  const unready = await readUnready(api);
  const name = unmanagedNodes(view).find((one) => unready.includes(one));
  if (name === undefined) return down(message);
  return new KeelsonError('kube.component-down', `${message}; node ${name} is not Ready, and not in cluster.yaml`, {
    ...advise`${ifLeft(hostId(name))}, ${kubectl('delete', 'node', name)}, and ${run('apply')}. Otherwise bring that node back first.`,
  });
}

export function servicesBroken({ host }: RolloutContext, what: string, action?: string): KeelsonError {
  const details = { host: host.id, ...(action === undefined ? {} : { action }) };
  return new KeelsonError('upgrade.services', `Services fail on ${host.id} ${what}`, details);
}

function down(message: string, action?: string): KeelsonError {
  return new KeelsonError('kube.component-down', message, { action });
}
