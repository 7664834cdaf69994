import type { HostFacts, View } from '../../facts/types.ts';
import { type Advice, advise, run } from '../../model/advice.ts';
import type { HostRecord } from '../../model/host-record.ts';
import type { HostId } from '../../model/ids.ts';
import type { PlanResult } from '../../plan/types.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { formerDataDir } from '../../state/etcd/former-data-dir.ts';
import { isUnmounted } from '../../state/etcd/missing-mount.ts';
import { hasNoVote, isToJoin } from '../../state/etcd/new-member.ts';
import { restoredOn } from '../../state/etcd/restored-on.ts';
import { isBetween } from '../../state/etcd/set-aside-data.ts';
import { wayOut, waysIn } from '../../state/etcd/way-advice.ts';
import { factIfKnown } from '../../state/fact.ts';

/** Returns the host record on the machine, which names the machine's cluster; null when it is missing or unknown. */
export function recordOf(view: View, host: HostId): HostRecord | null {
  const record = factIfKnown(view.facts, host, 'record');
  return record?.is === 'record' ? record.record : null;
}

/** The advice when a bootstrap is not finished. */
export const GO_ON =
  'If a run is still active (keelson lock shows it), wait until it has ended. Otherwise run keelson apply, which continues.';

export interface Traces {
  /** Machines on which an etcd process runs. */
  running: readonly HostId[];
  /** Machines with etcd data. */
  data: readonly HostId[];
  /** Machines for which it is unknown whether etcd runs, or whether there is data. */
  unknown: readonly HostId[];
}

/** Returns the machines on which etcd runs or has data, according to the machines' own facts. */
export function traces(view: View): Traces {
  const hosts = view.desired.members.map((m) => m.host);
  const of = (holds: (facts: HostFacts) => boolean): HostId[] =>
    hosts.filter((host) => {
      const facts = view.facts.hosts.get(host);
      return facts !== undefined && holds(facts);
    });
  return {
    running: of(({ etcdProcess }) => etcdProcess.is === 'known' && etcdProcess.value.is === 'running'),
    data: of(({ etcdData }) => etcdData.is === 'known' && etcdData.value.is === 'data'),
    unknown: of(({ record, etcdProcess, etcdData }) => [record, etcdProcess, etcdData].some((f) => f.is === 'unknown')),
  };
}

/** Returns the cluster id from the host record on the machine, which can be read even when the vault cannot be opened. */
export function recordedClusterId(view: View, host: HostId): string | null {
  return recordOf(view, host)?.etcdClusterId ?? null;
}

/** Whether an unfinished restore has stopped the member, so that it waits for the others' data. */
export function isInRestore(view: View, host: HostId): boolean {
  const member = view.desired.members.find((one) => one.host === host);
  return isBetween(view, host) || (restoredOn(view) !== undefined && member !== undefined && hasNoVote(view, member));
}

/** Returns the advice for what an unfinished restore has stopped; null if there is no such restore, or if `apply` is refused for another reason. */
export function afterRestore(view: View, plan: PlanResult): Advice | null {
  if (restoredOn(view) === undefined && !view.desired.members.some(({ host }) => isBetween(view, host))) return null;
  if (plan.ok) return advise`A restore is unfinished: ${run('apply')}.`;
  return waysIn(view)[0]?.is === 'finish' ? advise`A restore is unfinished. ${wayOut(view)}` : null;
}

/** Describes the loss if an etcd member of a bootstrapped cluster has lost its data. Returns null when the data exists, or when its state is unknown. */
export function lostData(view: View, host: HostId): string | null {
  const data = factIfKnown(view.facts, host, 'etcdData');
  if (!view.desired.members.some((member) => member.host === host) || isToJoin(view, host)) return null;
  if (data === undefined || data.is === 'data' || formerDataDir(view, host) !== null) return null;
  if (!isBootstrapped(view.desired.cluster.phase) && recordedClusterId(view, host) === null) return null;
  if (isBetween(view, host)) return 'a restore that is not finished has moved its data away';
  const { dataDir } = view.desired.config.spec.etcd;
  if (isUnmounted(view, host)) return `the disk for ${dataDir} is not mounted`;
  if (isInRestore(view, host)) return 'a restore is unfinished, and the member has not rejoined yet';
  if (data.is === 'foreign') return `its data is gone: ${dataDir} contains something that is not from etcd`;
  if (data.is === 'remains') return `its data is gone: ${dataDir} contains no write-ahead log`;
  return `its data is gone: ${dataDir} is ${data.is === 'empty' ? 'empty' : 'not there'}`;
}

/** Whether the member's etcd is not running only because the cluster has not been bootstrapped yet. That state is not a problem. */
export function neverStarted(view: View, host: HostId): boolean {
  const facts = view.facts.hosts.get(host);
  const sure = view.facts.vault.is === 'known' && view.facts.vault.value.is !== 'sealed';
  if (!sure || view.desired.cluster.phase !== 'new' || recordedClusterId(view, host) !== null) return false;
  return facts?.etcdProcess.is === 'known' && facts.etcdProcess.value.is === 'absent';
}
