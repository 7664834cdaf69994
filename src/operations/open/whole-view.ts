import { isLeaderless } from '../../checks/status/members.ts';
import type { ReadView } from '../../facts/gather.ts';
import type { EtcdEndpointFacts, FactRef, HostFactName, View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { quorumOf } from '../../model/quorum.ts';
import type { Clock } from '../../ports/clock.ts';
import { factIfKnown } from '../../state/fact.ts';

/**
 * The number of consecutive readings that must show a problem before it is reported, like `failureThreshold` in a kubelet probe. Some problems disappear within
 * seconds, such as a leader election or one slow answer from etcd. A slow answer makes the API server unready until its next health check, and the load
 * balancer avoids that server a little longer.
 */
const LOOKS = 3;
const PAUSE_MS = 1_000;

/**
 * Reads all facts, or only those in `refs`. If an etcd member or API server answers but is unhealthy for no known reason, reads again a few times, because it may
 * recover by itself.
 */
export async function readWhole(
  readView: ReadView,
  seen: View | null,
  clock: Clock,
  signal: AbortSignal,
  refs: 'all' | readonly FactRef[] = 'all',
): Promise<View> {
  let view = await readView(refs, seen, signal);
  for (let looks = 1; looks < LOOKS && mayPass(view); looks += 1) {
    await clock.sleep(PAUSE_MS, signal);
    view = await readView(refs === 'all' ? concerned(view) : refs, view, signal);
  }
  return view;
}

/**
 * Returns the facts to read again. Unreachable machines are skipped, because they would only time out again. Workers are skipped, because they do not affect
 * etcd or the API servers, and there may be a thousand of them.
 */
function concerned({ desired, facts }: View): FactRef[] {
  const workers = new Set(desired.machines.flatMap(({ id, role }) => (role === 'worker' ? [id] : [])));
  const hosts = [...facts.hosts].filter(([id, { machine }]) => machine.is === 'known' && !workers.has(id));
  const named = hosts.flatMap(([on, known]) => (Object.keys(known) as HostFactName[]).map((fact) => ({ on, fact })));
  return [...named, 'etcd', 'kube'];
}

function mayPass({ desired, facts }: View): boolean {
  const members = facts.etcd.is === 'known' ? facts.etcd.value.endpoints : new Map<HostId, EtcdEndpointFacts>();
  const answering = [...members.values()].filter(({ status }) => status.is === 'ok');
  if (answering.length >= quorumOf(desired.members.length) && answering.some(isLeaderless)) return true;
  const servers = facts.kube.is === 'known' ? [...facts.kube.value.servers] : [];
  const isReady = ([, server]: (typeof servers)[number]): boolean => server.is === 'ok' && server.ready;
  // An API server may recover soon only if its etcd serves reads. With a stacked etcd, only the member on the same machine counts.
  const isLate = ([on, server]: (typeof servers)[number]): boolean =>
    server.is === 'ok' && !server.ready && (members.has(on) ? [members.get(on)] : answering).some(isReading);
  const isMisled = (on: HostId): boolean => {
    const answer = factIfKnown(facts, on, 'endpoint')?.is;
    return answer === 'not-ready' || answer === 'silent';
  };
  return servers.some(isLate) || (servers.some(isReady) && [...facts.hosts.keys()].some(isMisled));
}

function isReading(member: EtcdEndpointFacts | undefined): boolean {
  return member?.linearizableRead.is === 'ok';
}
