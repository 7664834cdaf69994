import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { type HostId, OPERATOR } from '../../model/ids.ts';
import { joinWords } from '../../model/text.ts';
import type { RebootRequest } from '../../ports/vault.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { unhealthyInstances } from '../../state/control-plane/component-health.ts';
import { careOrder, leaderOf } from '../../state/etcd/quorum.ts';
import { factIfKnown } from '../../state/fact.ts';
import { appliedLast } from '../../state/last-applied.ts';
import { hasAddress } from '../../state/network/virtual-ip.ts';
import { isInMaintenance } from '../../state/nodes/cordoned.ts';
import {
  balancerServices,
  hasRebooted,
  machineFacts,
  rebootInProgress,
  requestAge,
  unknownReboots,
} from '../../state/nodes/reboot.ts';
import { dnsSpread } from '../../steps/kubernetes/node/dns-spread.ts';
import { machineRebooted } from '../../steps/reboot/machine-rebooted.ts';
import { nodeToDrain } from '../../steps/reboot/prepare-reboot.ts';
import { rebootBegun, rebootEnded, requestParams } from '../../steps/reboot/reboot-recorded.ts';
import { type Candidate, candidateList, type StepKey, type StepKeys } from '../candidate.ts';
import type { IntentOf } from '../types.ts';
import { inBatches, type WorkerSteps } from './batches.ts';

type RebootIntent = IntentOf<'reboot'>;

/**
 * Lists the steps that reboot machines. Machines other than workers reboot first, one at a time. Workers follow, as many at once as the disruption budget
 * allows. An interrupted `keelson reboot` resumes with the machines that have not rebooted yet.
 */
export function rebootCandidates(view: View, intent: RebootIntent): readonly Candidate[] {
  const { found, add } = candidateList();
  const request = requestOf(view, intent);
  const hosts = inOrder(view, request).filter((on) => intent.held?.includes(on) !== true);
  if (hosts.length === 0) return found;
  const params = requestParams(request);
  let last = [add(rebootBegun, OPERATOR, [], 'an interrupted reboot resumes, and reboots no machine twice', params)];
  const isWorker = (on: HostId): boolean =>
    view.desired.nodes.some(({ host, role }) => host === on && role === 'worker');
  const bring = (on: HostId, after: StepKeys, why: string): StepKey =>
    add(machineRebooted, on, after, why, { from: request.boots[on] ?? '' });
  const isDue = (on: HostId): boolean => machineFacts(view, on)?.bootId === request.boots[on];
  const waiting = hosts.filter((on) => isWorker(on) && !isDue(on) && isInMaintenance(view, on));
  if (waiting.length > 0) last = waiting.map((on) => bring(on, last, 'no machine reboots before its pods are ready'));
  for (const on of hosts) if (!isWorker(on)) last = [bring(on, last, 'one machine at a time')];
  const workers: WorkerSteps = {
    hosts: hosts.filter((on) => isWorker(on) && !waiting.includes(on)),
    isDue,
    addWorker: (on, after) => bring(on, after, 'the machines that the workers depend on have rebooted'),
  };
  if (workers.hosts.length > 0) last = [...inBatches(view, workers, last, add).values()];
  const drains = hosts.some((on) => nodeToDrain(view, on) !== undefined);
  if (drains && view.desired.podNetwork.isInstalled && (liveCluster(view)?.dns?.pods.length ?? 0) > 0)
    last = [add(dnsSpread, OPERATOR, last, 'the drains may leave all CoreDNS pods on one node', params)];
  add(rebootEnded, OPERATOR, last, 'the next keelson reboot then starts from the beginning', params);
  return found;
}

/**
 * Returns the reboot request, with the boot id of each selected machine. A machine counts as rebooted once its boot id differs from the recorded one.
 *
 * If the same request was interrupted earlier, its recorded boot ids are kept, and newly selected machines are added. But if a machine's operating system
 * requires a reboot, its current boot id is always recorded, because it may have been updated again since its last reboot.
 */
export function requestOf(view: View, intent: RebootIntent): RebootRequest {
  const of = wordsOf(intent);
  const before = rebootInProgress(view);
  const boots: Record<string, string> = before?.of === of ? { ...before.boots } : {};
  for (const host of wantedBy(view, intent)) {
    const machine = machineFacts(view, host);
    if (machine !== null && (boots[host] === undefined || machine.rebootFor !== undefined))
      boots[host] = machine.bootId;
  }
  // A machine may have rebooted for an earlier request, and its pods may not be ready yet. The new request includes that machine as already rebooted, so that
  // the run waits for those pods.
  for (const { id } of view.desired.machines)
    if (
      awaitsPods(view, id) &&
      machineFacts(view, id)?.rebootFor === undefined &&
      (boots[id] === undefined || intent.which === 'all')
    )
      boots[id] = before?.boots[id] ?? '';
  // The user has excluded the machines in `held` from this run, so they are removed from `boots`. The exception is a machine that has already rebooted: its old
  // boot id stays in `boots`, so that a later command does not reboot it again.
  for (const host of intent.held ?? [])
    if ((machineFacts(view, host)?.bootId ?? boots[host]) === boots[host]) delete boots[host];
  return { of, boots };
}

/**
 * Warns about machines that `keelson reboot` skips. A machine is skipped if it has already rebooted in an earlier, interrupted run of the command, or if it
 * cannot report whether it needs a reboot.
 */
export function rebootWarnings(view: View, intent: RebootIntent): readonly Finding[] {
  const unknown = intent.which === 'asked' ? unknownReboots(view, 'warning') : [];
  const { of, boots } = requestOf(view, intent);
  const before = rebootInProgress(view);
  if (before?.of !== of) return unknown;
  const done = view.desired.machines.flatMap(({ id }) => {
    const boot = machineFacts(view, id)?.bootId;
    return boot !== undefined && boots[id] !== undefined && boot !== boots[id] ? [id] : [];
  });
  const skipped = done.length === 0 ? '' : `, and skips ${joinWords(done)}, which rebooted since then`;
  const action =
    done.length === 0
      ? 'Nothing needs to be done.'
      : 'To reboot a skipped machine again, run keelson reboot HOST afterwards.';
  const message = `this command continues an interrupted reboot${requestAge(view, before)}${skipped}`;
  return [finding('status.reboot-left', 'warning', message, { action }), ...unknown];
}

function awaitsPods(view: View, on: HostId): boolean {
  return hasRebooted(view, on) && isInMaintenance(view, on);
}

function wordsOf({ which, hosts }: RebootIntent): string {
  return which === 'named' ? [...hosts].sort().join(',') : which;
}

function wantedBy(view: View, { which, hosts }: RebootIntent): readonly HostId[] {
  if (which === 'named') return hosts;
  const ours = appliedLast(view) ?? [];
  const there = view.desired.machines.map(({ id }) => id).filter((id) => ours.includes(id));
  return which === 'all' ? there : there.filter((host) => machineFacts(view, host)?.rebootFor !== undefined);
}

/**
 * Returns the machines in reboot order: members of an external etcd, control planes, load balancers, workers. Within each group, machines that are rebooting or
 * have rebooted come first, then machines whose API server is down, then those that an interrupted run has cordoned. The holder of the virtual IP and the leader
 * of etcd come last, so that each role moves only once.
 */
function inOrder(view: View, { boots }: RebootRequest): readonly HostId[] {
  const { desired } = view;
  const down = new Set(unhealthyInstances(view, 'kube-apiserver').map(({ host }) => host));
  const leader = leaderOf(view);
  const care = careOrder(view).map(({ host }) => host);
  const group = (host: HostId): number => {
    if (desired.controlPlanes.has(host)) return 1;
    if (care.includes(host)) return 0;
    return balancerServices(view).includes(host) ? 2 : 3;
  };
  const turn = (host: HostId): number => {
    const machine = machineFacts(view, host);
    if (machine?.reboots === true || machine?.bootId !== boots[host]) return -3;
    if (down.has(host)) return -2;
    if (isInMaintenance(view, host)) return -1;
    return host === leader ? 2 : hasVirtualIp(view, host) ? 1 : 0;
  };
  return desired.machines
    .map(({ id }) => id)
    .filter((id) => boots[id] !== undefined)
    .toSorted((a, b) => group(a) - group(b) || turn(a) - turn(b) || care.indexOf(a) - care.indexOf(b));
}

function hasVirtualIp({ desired: { loadBalancer }, facts }: View, host: HostId): boolean {
  const balancer = factIfKnown(facts, host, 'balancer');
  return loadBalancer !== null && balancer !== undefined && hasAddress(balancer, loadBalancer.virtualIp);
}
