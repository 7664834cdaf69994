import { finding } from '../../model/finding.ts';
import type { RunId } from '../../model/ids.ts';
import { word } from '../../model/shell-word.ts';
import { joinWords, plural, sanitizedLine, span } from '../text.ts';
import type { HeldLock, StatusCheck } from './types.ts';

/** A cluster lock of this age is stale, because no run lasts a day. The scheduled renewals on the machines also stop waiting for a lock after a day. */
const DAY_MS = 86_400_000;

/** Finds cluster locks that an interrupted keelson run has left: the run's process is known to be dead, or the lock is a day old. */
export const leftLock: StatusCheck = ({ locks, now }) => {
  const byRun = new Map<RunId, HeldLock[]>();
  for (const lock of locks) {
    const { holder, isDead } = lock;
    if (isDead || now - Date.parse(holder.since) >= DAY_MS)
      byRun.set(holder.run, [...(byRun.get(holder.run) ?? []), lock]);
  }
  return [...byRun].map(([run, held]) => {
    const hosts = joinWords(held.map(({ host }) => host));
    const [{ holder, isDead }] = held as [HeldLock];
    const age = now - Date.parse(holder.since);
    const days = Math.floor(age / DAY_MS);
    const who = sanitizedLine(`${holder.command} by ${holder.user}@${holder.operator}`);
    const ended = isDead ? ', and the process of that run has ended' : '';
    return finding(
      'status.lock-left',
      'warning',
      `${hosts} ${held.length === 1 ? 'has' : 'have'} been locked for ${days < 2 ? span(age) : plural(days, 'day')} by run ${run} (${who})${ended}`,
      {
        action: `If that run has died, run keelson unlock ${word(run)}`,
      },
    );
  });
};
