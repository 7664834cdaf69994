import { DNS, readDns } from '../../../facts/kube-dns.ts';
import { refOf } from '../../../facts/kube-refs.ts';
import type { KubeDnsFact, View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import { joinWords } from '../../../model/text.ts';
import { DNS_BUDGET, DNS_SCALED } from '../../../render/dns.ts';
import { isAdopted } from '../../../state/adoption/adopted.ts';
import { wasEverComplete } from '../../../state/cluster-complete.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { lostObjects } from '../../../state/control-plane/lost-objects.ts';
import { dnsReplicasFor, sizeAfterPlan } from '../../../state/network/dns-size.ts';
import { verdictFor } from '../../lib/compare.ts';
import { type Change, defineStep } from '../../lib/types.ts';
import { retryWhenApiReady } from '../control-plane/api-server.ts';

type Sized = Pick<KubeDnsFact, 'replicas' | 'setByOthers' | 'hasOwnBudget' | 'otherBudgets'>;

/** CoreDNS as `kubeadm init` creates it. */
const NEW: Sized = { replicas: 2, setByOthers: 2, hasOwnBudget: false, otherBudgets: [] };

/**
 * Scales CoreDNS with the cluster, and gives it a PodDisruptionBudget. The step never goes below the number of replicas that somebody else has set. It does not
 * wait for new pods, because the others answer in the meantime.
 */
export const dnsSized = defineStep({
  kind: 'dns-sized',
  traits: { changesCluster: true, seenByApi: true, mayWait: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 5_000,
  title: () => 'scale CoreDNS to the size of the cluster',
  reads: () => ['kube', 'vault'],
  judge: (_params, view) => {
    if (lostObjects(view).some(({ isScaledDown }) => isScaledDown)) return { is: 'satisfied' };
    const dns = liveCluster(view)?.dns ?? (wasEverComplete(view) ? null : NEW);
    const check = verdictFor(dns === null ? [] : changesOf(dns, view));
    return check.is === 'needed' && isAdopted(view) ? { ...check, title: 'keep CoreDNS up during drains' } : check;
  },
  apply: async (_params, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const call = { on: cluster.through, signal: ctx.signal };
    const dns = await readDns(ctx.kube, call);
    if (dns === null) return;
    const { replicas, hasOwnBudget } = wantedOf(dns, view);
    if (replicas !== dns.replicas) {
      const annotations = { [DNS_SCALED]: replicas === dns.setByOthers ? null : `${dns.setByOthers} to ${replicas}` };
      // The resource version keeps the patch from overwriting a number that somebody sets at the same moment.
      const patch = { metadata: { annotations, resourceVersion: dns.resourceVersion }, spec: { replicas } };
      mustSucceed('scale CoreDNS', await ctx.kube.mergePatch(call, DNS, patch));
    }
    if (hasOwnBudget === dns.hasOwnBudget) return;
    if (hasOwnBudget) mustSucceed(`create ${BUDGET}`, await ctx.kube.apply(call, DNS_BUDGET, { force: true }));
    else mustSucceed(`delete ${BUDGET}`, await ctx.kube.remove(call, refOf(DNS_BUDGET)));
  },
});

const BUDGET = `the PodDisruptionBudget ${DNS_BUDGET.metadata.name}`;

/**
 * Returns CoreDNS's replicas, and whether it gets a PodDisruptionBudget. Zero replicas stay zero, if another program serves DNS. A single node gets
 * no budget, because it could never be drained. Pods with a user-defined budget get no second one, because the API refuses to evict a pod with two.
 */
function wantedOf(dns: Sized, view: View): Pick<Sized, 'replicas' | 'hasOwnBudget'> {
  const size = sizeAfterPlan(view);
  if (dns.replicas === 0) return { replicas: 0, hasOwnBudget: false };
  return {
    // An adopted cluster keeps its number of replicas: its owner or an autoscaler sets it.
    replicas: isAdopted(view) ? dns.replicas : Math.max(dns.setByOthers, dnsReplicasFor(size)),
    hasOwnBudget: size.nodes > 1 && dns.otherBudgets.length === 0,
  };
}

function changesOf(dns: Sized, view: View): Change[] {
  const [{ replicas, hasOwnBudget }, size] = [wantedOf(dns, view), sizeAfterPlan(view)];
  const changes: Change[] = [];
  if (replicas !== dns.replicas) {
    const nodes = size.nodes === 1 ? '1 node' : `${size.nodes} nodes`;
    changes.push({ summary: `scale from ${dns.replicas} to ${replicas} pods, for ${nodes} with ${size.cores} cores` });
  }
  if (hasOwnBudget && !dns.hasOwnBudget) changes.push({ summary: `create ${BUDGET}: drains take one pod at a time` });
  if (!hasOwnBudget && dns.hasOwnBudget) {
    const why = dns.otherBudgets.length === 0 ? '' : `: the pods have ${joinWords(dns.otherBudgets)}`;
    changes.push({ summary: `remove ${BUDGET}${why}` });
  }
  return changes;
}

function mustSucceed(what: string, answer: { is: 'ok' | 'absent' } | { is: string; message: string }): void {
  if ('message' in answer)
    throw new KeelsonError('kube.refused', `the API server refused to ${what}: ${answer.message}`);
}
