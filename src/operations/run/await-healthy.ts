import { isFresh } from '../../checks/status/kubernetes.ts';
import { patienceOf } from '../../config/patience.ts';
import { BACKUP_SERVICE } from '../../desired/units.ts';
import type { Ports } from '../../engine/types.ts';
import { LEADERS } from '../../facts/kube.ts';
import { gatherStaticPods } from '../../facts/static-pods.ts';
import type { View } from '../../facts/types.ts';
import type { ErrorCode } from '../../model/codes.ts';
import { KeelsonError } from '../../model/errors.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { joinWords } from '../../model/text.ts';
import { waitFor } from '../../ports/wait.ts';
import { liveCluster, liveNodeNamed } from '../../state/cluster-view.ts';
import { factIfKnown } from '../../state/fact.ts';
import { unreadyNodes } from '../../steps/kubernetes/node/nodes-ready.ts';
import { statusOf } from '../status/status.ts';
import { stillStarting } from './await-members.ts';
import { makePlan, type Subject } from './run.ts';

/** The errors of `status` that a cluster has for a while after restarts. */
const PASSING: ReadonlySet<ErrorCode> = new Set([
  'status.out-of-reach',
  'status.quorum-lost',
  'status.no-leader',
  'status.member-down',
  'status.member-unknown-health',
  'status.no-api-server',
  'status.api-server',
  'status.api-server-unknown',
  'status.endpoint',
  'status.virtual-ip',
  'status.load-balancer',
  'status.component',
  'status.no-lease-holder',
  'status.node-not-ready',
  'status.workload',
  'status.admission',
  'node.no-pod',
  'node.network',
]);
/** The kubelet restarts a component with growing delays, and the component must then win its lease. */
const HEALTHY_MS = 180_000;
/** A node or pod that has not been ready for this long needs a repair. The kubelet's longest delay between restarts is five minutes. */
const OLD_MS = 15 * 60_000;

/**
 * Waits at the end of a command until `status` is healthy, unless the cluster has a fault that waiting cannot repair. All steps are done by then, so a timeout
 * or an interruption does not fail the command. Returns what is left. `idle` is the view of a command that had nothing to do.
 */
export async function awaitHealthy(
  opened: { subject: Subject; ports: Ports },
  note: (text: string) => void,
  signal: AbortSignal,
  idle?: View,
): Promise<readonly Finding[]> {
  const { subject, ports } = opened;
  let left: readonly Finding[] = [];
  try {
    if (idle !== undefined && (unsettled(idle) === null || (await hasBrokenPod(idle, ports, signal)))) return [];
    const waited = await waitFor<null>({
      until: async () => {
        const made = await makePlan(subject, ports, { kind: 'apply' }, signal);
        const broken = made.view.desired.nodes.filter(({ name }) => isBrokenNode(made.view, name));
        const status = await statusOf(made, opened, signal);
        const errors = status.findings.filter(({ severity }) => severity === 'error');
        left = status.healthy || errors.length > 0 ? errors : status.findings;
        const findings = status.findings.filter(
          ({ code, host }) => code !== 'status.node-not-ready' || !broken.some((node) => node.host === host),
        );
        const state =
          unsettled(made.view) ??
          runningBackup(made.view) ??
          findings.find(({ severity }) => severity === 'error')?.message;
        const isOver = state === undefined || findings.some(isLasting) || lacksPodNetwork(made.view);
        return isOver ? { is: 'met', value: null } : { is: 'waiting', state };
      },
      everyMs: { from: 2_000, to: 10_000 },
      deadlineMs: HEALTHY_MS * patienceOf(subject.config).starts,
      clock: ports.clock,
      signal,
      onState: (state) => note(`Waiting until the cluster is healthy: ${state}`),
    });
    if (waited.is === 'late' && left.length === 0) left = [unconfirmed(waited.state)];
    const messages = left.map(({ message }) => message);
    if (left.length > 0) note(`The cluster is not healthy yet: ${joinWords(messages, 3)}. Run keelson status.`);
    return left;
  } catch (error) {
    if (!(error instanceof KeelsonError) && !signal.aborted) throw error;
    const message = 'keelson has not checked whether the cluster is healthy';
    note(`${message}. Run keelson status.`);
    return [unconfirmed(message)];
  }
}

function unconfirmed(message: string): Finding {
  return finding('check.unknown', 'warning', message, { action: 'Run keelson status.' });
}

/** Describes a part that has not recovered from a restart; null if there is none. `status` tolerates some of these at first, and would fail moments later. */
function unsettled(view: View): string | null {
  const [starting, cluster, { kube }] = [stillStarting(view), liveCluster(view), view.facts];
  if (starting !== null || cluster === null || kube.is !== 'known') return starting;
  const idle = LEADERS.find((name) => {
    const lease = cluster.leases.get(name);
    return lease === undefined || lease.holder === '' || !isFresh(view, lease, Date.parse(kube.at), 1);
  });
  if (idle !== undefined) return `no ${idle} holds the lease`;
  return unreadyNodes(view).find(({ node }) => cluster.nodes.has(node) && !isBrokenNode(view, node))?.why ?? null;
}

/** `apply` starts a backup when it changes the schedule. Only its end shows whether backups work. */
function runningBackup({ desired, facts }: View): string | null {
  const busy = desired.members.find(
    ({ host }) => factIfKnown(facts, host, 'units')?.get(BACKUP_SERVICE)?.active === 'activating',
  );
  return busy === undefined ? null : `${busy.host} is making a backup`;
}

function isBrokenNode(view: View, name: string): boolean {
  return isOld(view, liveNodeNamed(view, name)?.notReadySince);
}

async function hasBrokenPod(view: View, { kube }: Ports, signal: AbortSignal): Promise<boolean> {
  const pods = [...(await gatherStaticPods(view, kube, signal)).values()].flatMap((ofHost) => [...ofHost.values()]);
  return pods.some(({ ready, since }) => !ready && isOld(view, since));
}

function isOld({ facts: { kube } }: View, since = ''): boolean {
  return kube.is === 'known' && Date.parse(kube.at) - Date.parse(since) > OLD_MS;
}

function isLasting({ code, severity }: Finding): boolean {
  return severity === 'error' ? !PASSING.has(code) : code === 'status.kubelet' || code.startsWith('host.');
}

/** Whether the nodes wait for a pod network that the user has yet to install. */
function lacksPodNetwork(view: View): boolean {
  const nodes = [...(liveCluster(view)?.nodes.values() ?? [])];
  return (
    !view.desired.podNetwork.isInstalled && nodes.length > 0 && nodes.every(({ ready, silent }) => !ready && !silent)
  );
}
