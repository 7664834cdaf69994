import { remediesOf } from '../model/advice.ts';
import type { Finding } from '../model/finding.ts';
import type { OpenOptions } from '../operations/open/context.ts';
import { trustHosts } from './commands/hosts-trust.ts';
import { openOptions, withTarget } from './open.ts';
import type { Session } from './session.ts';

/** Lets each machine of `--rebuild` that was recreated take the place of the old one, as `hosts trust --replace` does. */
export async function replaceRecreated(
  session: Session,
  names: readonly string[],
  more: Partial<OpenOptions>,
): Promise<void> {
  const { preview } = await import('../operations/apply.ts');
  const { result } = await withTarget(
    session,
    (target) =>
      preview(target, {
        rebuild: names,
        reading: (work) => session.during(target.waitsFor, work),
        signal: session.interruption.cancel,
      }),
    more,
  );
  const found = [...(result.ok ? [] : result.refusals), ...result.warnings].filter(isOfAnotherMachine);
  const recreated = names.filter((name) => found.some(({ host }) => host === name));
  if (recreated.length === 0) return;
  const request = { hosts: recreated, replace: recreated, fingerprints: new Map(), isRebuild: true };
  await trustHosts(session, await openOptions(session, more.text), request, false);
}

function isOfAnotherMachine(found: Finding): boolean {
  return found.code === 'host.key-changed' || remediesOf(found).some((one) => one.if?.is === 'reinstalled');
}
