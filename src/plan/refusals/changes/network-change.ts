import { networkMistakes } from '../../../desired/charts.ts';
import { networkManifests } from '../../../desired/network.ts';
import { FLANNEL_FILE } from '../../../desired/pod-network.ts';
import type { View } from '../../../facts/types.ts';
import { type Advice, adviceOf, advise, revert, run } from '../../../model/advice.ts';
import { type Finding, finding } from '../../../model/finding.ts';
import { joinWords, sanitizedLine } from '../../../model/text.ts';
import { hasOtherRuntime } from '../../../state/adoption/adopted.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { factIfKnown } from '../../../state/fact.ts';
import { downMinority } from '../../../state/minority.ts';
import { endpointChange } from '../../../state/network/endpoint-change.ts';
import { CNI_FOLDER } from '../../../state/network/foreign-networks.ts';
import {
  hasOldNetwork,
  type NetworkChange,
  networkChange,
  presentNodes,
  wantsCilium,
} from '../../../state/network/network-change.ts';
import { situationOf } from '../../../state/situation.ts';
import { workersBehind } from '../../../state/software/workers-behind.ts';
import { NOT_SERVED_YET, releaseMask } from '../../../steps/objects/chart-plan.ts';
import { titleOf } from '../../../steps/objects/manifest-changes.ts';
import { unusableIn } from '../../needs.ts';
import type { PlanRefusal } from '../types.ts';

const CILIUM_FILE = '05-cilium.conflist';
const FIRST = advise`${revert('network.cni')}, and ${run('apply')} to finish that first. Then replace the pod network.`;

function refused({ from, to }: NetworkChange, why: string, advice: Advice | string): Finding {
  const details = typeof advice === 'string' ? { action: advice } : adviceOf(advice);
  return finding('change.setting', 'error', `the pod network cannot change from ${from} to ${to}: ${why}`, details);
}

/** Refuses a replacement of the pod network that could not come to its end. Once it has begun, the pods have no network, so only what would do harm stops it. */
export const networkChanges: PlanRefusal = (view) => {
  const change = networkChange(view);
  // `settingChanges` refuses a change from or to a network that the user manages.
  if (change === null || [change.from, change.to].includes('none')) return [];
  const { begun, to } = change;
  if (begun.length > 0 && !begun.includes(to))
    return [
      refused(change, `its change to ${begun[1]} is unfinished`, `Name ${begun.join(' or ')}, and run keelson apply.`),
    ];
  const unusable = unusableIn(view).filter(({ input }) => input.startsWith('network-'));
  if (unusable.length > 0) return unusable.map(({ finding: found }) => ({ ...found, severity: 'error' }));
  // After a restore, the machines have the CNI file of the wanted network, whose name keelson may not know.
  if (begun.length > 0) return change.from === 'flannel' ? [] : unknownFiles(view, change);
  const down = downMinority(view);
  if (down.length > 0)
    return [
      refused(
        change,
        `keelson cannot reach ${joinWords(down)}`,
        'Bring each machine back, or remove it from the cluster.',
      ),
    ];
  const away = view.desired.away.flatMap(({ why }) => why ?? []);
  if (away.length > 0)
    return away.map((why) => refused(change, `every node must change at once, but ${why.message}`, why));
  const busy = otherWork(view);
  if (busy !== null) return [refused(change, busy, FIRST)];
  return [...unknownFiles(view, change), ...ofNewNetwork(view, change)];
};

/** Refuses a command other than `apply` while cluster.yaml names another pod network. */
export const networkPending: PlanRefusal = (view) => {
  const change = networkChange(view);
  const advice = advise`${run('apply')} first, or restore the old network.cni in cluster.yaml.`;
  return change === null ? [] : [refused(change, 'only keelson apply replaces it', advice)];
};

/** A restore must stay possible in the middle of a replacement. */
export const networkEdited: PlanRefusal = (view, intent) =>
  networkChange(view)?.begun.length === 0 ? networkPending(view, intent) : [];

function otherWork(view: View): string | null {
  const { nodes, leaving, rotation, keyRotation, cluster } = view.desired;
  const { goal, api, etcd, layout } = situationOf(view);
  if (goal === 'upgrade') return 'an upgrade is pending';
  if (goal !== 'converge' || api !== 'answers' || etcd !== 'usable' || layout !== 'kubeadm' || cluster.seed !== null)
    return 'the cluster needs a repair';
  if (workersBehind(view).size > 0) return 'an upgrade is pending';
  if (leaving.length > 0 || presentNodes(view).length < nodes.length) return 'machines join or leave';
  if ((rotation ?? keyRotation) !== undefined) return 'a rotation is unfinished';
  if (nodes.some(({ host }) => hasOtherRuntime(view, host))) return 'a node has another runtime than containerd';
  return endpointChange(view) === null ? null : 'the endpoint changes';
}

/** Any other CNI file belongs to a network that keelson cannot remove, or would give the stopped pods a wrong network. */
function unknownFiles(view: View, change: NetworkChange): readonly Finding[] {
  const known = [
    ...([change.from, change.to].includes('flannel') ? [FLANNEL_FILE] : []),
    ...(change.release !== null || wantsCilium(view) ? [CILIUM_FILE] : []),
  ];
  return presentNodes(view).flatMap(({ host }) => {
    const node = factIfKnown(view.facts, host, 'node');
    if (!hasOldNetwork(view, host)) return [];
    if (node === undefined) return [refused(change, `the CNI files of ${host} are unknown`, 'Run keelson status.')];
    const other = [...(node?.cniFiles ?? [])].find((name) => !known.includes(name));
    if (other === undefined) return [];
    const why = `${host} has ${CNI_FOLDER}/${sanitizedLine(other)}, and keelson can remove only its own flannel and Cilium’s chart`;
    const action =
      'If no pod uses that file, move it to another directory. Otherwise remove the old network by hand first: the guide pod-network.md shows how.';
    return [{ ...refused(change, why, action), host }];
  });
}

function ofNewNetwork(view: View, change: NetworkChange): readonly Finding[] {
  const { config, network, podNetwork, releases } = view.desired;
  const cluster = liveCluster(view);
  if (!wantsCilium(view) && cluster?.kubeProxy === null)
    return [
      refused(
        change,
        `${podNetwork.isFlannel ? 'flannel needs' : 'the new network may need'} kube-proxy`,
        'First run keelson apply with the old network and withoutKubeProxy: false.',
      ),
    ];
  const { id = '', chart } = releases.find(({ isPodNetwork }) => isPodNetwork) ?? {};
  const { failure, changes = [] } = cluster?.releases?.get(id)?.preview ?? {};
  const mask = chart === undefined ? String : releaseMask(view, id, chart);
  // A chart's dry run cannot know the kinds that are applied before it, and an object's dry run fails with 404 until its namespace exists.
  const isEarly = NOT_SERVED_YET.test(failure ?? '') && network.length + (chart?.crds.length ?? 0) > 0;
  const ofManifests = [...(cluster?.changes?.values() ?? [])].filter(({ sent }) =>
    network.some(({ object }) => titleOf(object) === titleOf(sent)),
  );
  const problems = [
    ...networkMistakes(config, networkManifests(view.desired)),
    ...(failure === undefined || isEarly ? [] : [`helm’s dry run fails: ${sanitizedLine(mask(failure))}`]),
    ...[...ofManifests, ...changes].flatMap(({ sent, live, dryRun }) =>
      live === null && dryRun?.is === 'refused' && dryRun.status !== 404
        ? [`the dry run of ${titleOf(sent)} fails: ${sanitizedLine(mask(dryRun.message))}`]
        : [],
    ),
  ];
  return problems.map((why) =>
    refused(change, why, 'Correct the new network’s settings, or the cause in the cluster.'),
  );
}
