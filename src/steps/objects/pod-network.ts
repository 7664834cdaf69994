import type { KubeManifest } from '../../config/fields/kube-manifests.ts';
import type { HelmRelease } from '../../desired/charts.ts';
import { serviceAddresses } from '../../desired/service-addresses.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { joinWords } from '../../model/text.ts';
import { ifAnswered, runRead } from '../../ports/answer.ts';
import { apiServiceReach, reachesApi } from '../../ports/commands/node/service-reach.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { wasEverComplete } from '../../state/cluster-complete.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { endpointChange } from '../../state/network/endpoint-change.ts';
import { hasOldNetwork, networkChange, presentNodes } from '../../state/network/network-change.ts';
import { unbundledPolicies } from '../../state/network/policies.ts';
import { retryWhenApiReady } from '../kubernetes/control-plane/api-server.ts';
import { verdictFor } from '../lib/compare.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';
import { installChart } from './chart-install.ts';
import { chartChanges, riskOf, withoutRisks } from './chart-plan.ts';
import { chartRefusal } from './chart-refusals.ts';
import { removeParam } from './dropped-objects.ts';
import { foreignObjects } from './foreign-objects.ts';
import { startedHooks, withHooks } from './hooks.ts';
import { mustApply, mustRemove, unapplied } from './manifest-changes.ts';
import { disturbsPods, manifestChanges, removeReplacedJobs } from './manifest-plan.ts';

/**
 * Installs the pod network: first its manifests by server-side apply, then its Helm chart, if it has one. A node becomes Ready only with a pod network.
 */
export const podNetwork = defineStep({
  kind: 'pod-network',
  traits: { changesCluster: true, seenByApi: true, besideEtcd: true, appliesManifests: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 10_000,
  parse: removeParam,
  title: () => 'install the pod network',
  reads: () => ['kube'],
  judge: ({ remove }, view) => {
    const manifests = missing(view);
    const foreign = foreignObjects(view, manifests);
    if (foreign !== null) return { is: 'blocked', finding: foreign };
    const finding = chartRefusal(view, releases(view));
    if (finding !== null && runsAndStays(view))
      return { is: 'blocked', finding, waits: { asWithout: 'network-chart' } };
    if (finding !== null) return { is: 'blocked', finding };
    const hasPods = manifests.some(({ object }) => object.kind === 'DaemonSet');
    const unbundled = unbundledPolicies(view, hasPods ? view.desired.nodes.map(({ host }) => host) : []);
    // The present flannel goes on running, so other steps need not wait.
    const runs = liveCluster(view)?.switchedPolicies !== undefined && endpointChange(view) === null;
    if (unbundled !== null) return { is: 'blocked', finding: unbundled, ...(runs ? { waits: 'alone' } : {}) };
    const changes = [...policyChanges(view), ...manifests.flatMap((manifest) => manifestChanges(view, manifest))];
    const ofChart = releases(view).flatMap((release) => chartChanges(view, release, remove));
    const risk = riskOf(ofChart) ?? (disturbsPods(view, manifests) ? 'disruptive' : undefined);
    const all = [...withHooks(view, view.desired.files.manifests, changes), ...withoutRisks(ofChart)];
    // The removal of flannel may delete objects that the new network has too.
    const isShared =
      networkChange(view)?.from === 'flannel' && presentNodes(view).some(({ host }) => hasOldNetwork(view, host));
    return verdictFor(all.length === 0 && isShared ? [{ summary: 'create its objects again' }] : all, risk);
  },
  apply: async ({ remove }, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const call = { on: cluster.through, signal: ctx.signal };
    if (!wasEverComplete(view)) await awaitKubeProxy(ctx, view, cluster.through);
    await mustRemove(ctx, call, startedHooks(view, view.desired.files.manifests));
    await removeReplacedJobs(ctx, call, view, missing(view));
    await mustApply(ctx, call, missing(view));
    for (const release of releases(view))
      await installChart(ctx, call, view, release, remove, view.desired.network.length > 0);
  },
});

/** Names the NetworkPolicies that begin or cease to be enforced. Their owners may never have seen what they block. */
function policyChanges(view: View): readonly Change[] {
  const { to, names = [] } = liveCluster(view)?.switchedPolicies ?? {};
  if (names?.length === 0) return [];
  const which =
    names === null
      ? 'all NetworkPolicies'
      : `the ${names.length === 1 ? 'NetworkPolicy' : 'NetworkPolicies'} ${joinWords(names, 20)}`;
  const summary =
    to === 'on'
      ? `begin to enforce ${which}: connections that are not allowed there will fail`
      : `stop enforcing ${which}`;
  return [{ summary }];
}

const PROXY_WAIT = { withinMs: 30_000, everyMs: 500, mayStop: true };

/**
 * Waits until kube-proxy forwards the API's Service on the first node. CoreDNS starts as soon as the pod network exists. If it connects before kube-proxy's rules
 * exist, that connection hangs for 30 s. A later step explains a kube-proxy that does not work.
 */
async function awaitKubeProxy(ctx: StepContext, { desired: { config } }: View, on: HostId): Promise<void> {
  if (config.spec.network.withoutKubeProxy === true) return;
  const question = apiServiceReach(serviceAddresses(config).api);
  await waitUntil(ctx, PROXY_WAIT, async () => {
    const answer = await ifAnswered(runRead(ctx.reader(on), question, ctx.signal));
    return answer === null || reachesApi(answer.stdout) ? null : 'kube-proxy has no rules yet';
  });
}

function releases({ desired }: View): readonly HelmRelease[] {
  return desired.releases.filter(({ isPodNetwork }) => isPodNetwork);
}

/** Whether the pods keep a network if its chart waits. In a replacement, other steps would take the old network away. */
function runsAndStays(view: View): boolean {
  const revisions = releases(view).flatMap(({ id }) => liveCluster(view)?.releases?.get(id)?.revisions ?? []);
  return networkChange(view) === null && revisions.some(({ status }) => status === 'deployed');
}

function missing(view: View): readonly KubeManifest[] {
  return unapplied(view.desired.network, liveCluster(view)?.applied);
}
