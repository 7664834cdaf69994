import { plural } from '../../checks/text.ts';
import { ownTimer } from '../../desired/own-timers.ts';
import { clientEndpoint } from '../../facts/etcd.ts';
import type { View } from '../../facts/types.ts';
import type { RunId } from '../../model/ids.ts';
import type { Clock } from '../../ports/clock.ts';
import type { EtcdAdmin } from '../../ports/etcd-admin.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { factIfKnown, fileExists } from '../../state/fact.ts';

/** A run of keelson writes this etcd key. While the key exists, the maintenance timers on the machines do nothing. */
const OURS = 'keelson/apply';
/** A maintenance timer writes its machine's name to this etcd key while it maintains its member. */
const THEIRS = 'keelson/upkeep';
/** The time to live of keelson's key. The key expires by itself if the process dies. */
const SECONDS = 300;
const AGAIN_MS = 100_000;
const POLL_MS = 2_000;
/**
 * How long a run waits at most for a machine's timer to finish the maintenance of its etcd member. Even for the largest database, that takes only several
 * minutes.
 */
const MOST_MS = 1_800_000;

interface Asked {
  etcd: Pick<EtcdAdmin, 'get' | 'putFor' | 'remove'>;
  clock: Clock;
}

/**
 * Runs `work` while the maintenance timers of the etcd members are blocked. Waits first for any running maintenance to finish. If no member is healthy, the
 * blocking key cannot be written. `work` then runs anyway, because the timers cannot start maintenance either.
 */
export async function withoutTimers<T>(
  { etcd, clock }: Asked,
  { view, run, note, signal }: { view: View; run: RunId; note: (text: string) => void; signal: AbortSignal },
  work: () => Promise<T>,
): Promise<T> {
  const { timerPath } = ownTimer('maintenance');
  const timed = view.desired.members.some(({ host }) => {
    const files = factIfKnown(view.facts, host, 'files');
    return files !== undefined && fileExists(files, timerPath);
  });
  const through = view.desired.members.filter(({ host }) => memberHealth(view, host) === null);
  const say = async (): Promise<boolean> => {
    for (const member of through) {
      const said = await etcd.putFor(clientEndpoint(view.desired, member), OURS, run, SECONDS, signal);
      if (said.is === 'ok') return true;
    }
    return false;
  };
  if (!timed || !(await say())) return work();
  const ended = new AbortController();
  const saying = (async () => {
    for (;;) {
      await clock.sleep(AGAIN_MS, AbortSignal.any([signal, ended.signal]));
      await say();
    }
  })().catch(() => undefined);
  try {
    await timersEnd({ etcd, clock }, view, note, signal);
    return await work();
  } finally {
    ended.abort();
    await saying;
    for (const member of signal.aborted ? [] : through) {
      const removed = await etcd.remove(clientEndpoint(view.desired, member), OURS, signal).catch(() => null);
      if (removed?.is === 'ok') break;
    }
  }
}

async function timersEnd({ etcd, clock }: Asked, view: View, note: (text: string) => void, signal: AbortSignal) {
  const until = clock.monotonicMs() + MOST_MS;
  let told = '';
  while (clock.monotonicMs() < until) {
    const found = await firstAnswer(etcd, view, signal);
    if (found === null || found === '') return;
    if (found !== told) note(`waiting for ${found}, which is running maintenance on its etcd member`);
    told = found;
    await clock.sleep(POLL_MS, signal);
  }
  note(
    `${told} has been running maintenance on its etcd member for ${plural(MOST_MS / 60_000, 'minute')}: continuing anyway`,
  );
}

async function firstAnswer(etcd: Asked['etcd'], view: View, signal: AbortSignal): Promise<string | null> {
  for (const member of view.desired.members) {
    const reply = await etcd.get(clientEndpoint(view.desired, member), THEIRS, signal, { linearizable: true });
    if (reply.is === 'ok') return reply.value.value;
  }
  return null;
}
