import type { Finding } from '../model/finding.ts';
import type { Target } from '../operations/target.ts';
import type { Session } from './session.ts';

/**
 * Prints a note if a run is changing the machines right now, because the reported state is then temporary. A failure to read the lock is ignored. Machines that
 * `findings` reports as unreachable are not queried again.
 */
export async function tellRunAtWork(
  session: Session,
  { machines, operator }: Pick<Target, 'machines' | 'operator'>,
  findings: readonly Finding[],
): Promise<void> {
  // If the lock was left by an interrupted run, no run is active.
  if (session.options.output !== 'human' || findings.some(({ code }) => code === 'status.lock-left')) return;
  const { describeRunAtWork } = await import('../operations/lock.ts');
  const { isDead } = await operator('lock');
  const silent = new Set(findings.filter(({ code }) => code.startsWith('host.')).map(({ host }) => host));
  const asked = new Map([...machines].filter(([host]) => !silent.has(host)));
  const { cancel } = session.interruption;
  const run = await describeRunAtWork(asked, isDead, cancel).catch(() => null);
  cancel.throwIfAborted();
  if (run !== null) session.tell(`${run}: the state shown here may still change.`);
}
