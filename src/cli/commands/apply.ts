import type { HostId } from '../../model/ids.ts';
import type { MaxGap, Target } from '../../operations/target.ts';
import type { Plan } from '../../plan/types.ts';
import { consentsOf } from '../consents.ts';
import type { Handler } from '../define.ts';
import { choiceIn } from '../machine-choice.ts';
import { openOptions, revertIn, withTarget } from '../open.ts';
import { shownBy } from '../run-and-show.ts';
import type { Session } from '../session.ts';

type Options = Parameters<Handler>[2];

export const apply: Handler = async (session, [planFile], options) => {
  const { readSavedPlan } = await import('../../operations/run/saved-plan.ts');
  const approved = typeof planFile === 'string' ? await readSavedPlan(planFile, 'apply') : undefined;
  const { text } = await openOptions(session);
  const more = { ...revertIn(session, options), ...(text !== undefined && { text }) };
  const rebuild = (options.rebuild ?? []) as readonly string[];
  if (rebuild.length > 0 && approved === undefined)
    await (await import('../recreated.ts')).replaceRecreated(session, rebuild, more);
  const run = async (target: Target): Promise<number> => {
    const code = await applyTo(session, target, options, approved);
    return code === 0 ? (await import('../end-access.ts')).offerRotation(session, target) : code;
  };
  return withTarget(session, run, more);
};

/** Runs apply, and answers its questions from the flags or by asking the user. */
export async function applyTo(session: Session, target: Target, options: Options, approved?: Plan): Promise<number> {
  const { apply } = await import('../../operations/apply.ts');
  const { aside, ...tells } = shownBy(session, { ...target, diff: options.diff });
  const question = (host: HostId): string =>
    `Upgrade the last control plane, ${host}? After it, only a restore brings back the old version.`;
  const report = await apply(target, {
    ...tells,
    ...consentsOf(session, options),
    confirm: () => session.confirm(`Apply this plan to ${target.kind} ${target.name}?`),
    ...(session.options.yes ? {} : { lastControlPlane: (host) => aside(() => session.confirm(question(host))) }),
    ...(approved === undefined ? {} : { approved }),
    ...(options.maxGap === undefined ? {} : { maxGap: options.maxGap as MaxGap }),
    ...choiceIn(options),
    restartFounding: options.restartFounding === true,
    rebuild: (options.rebuild ?? []) as readonly string[],
    skipBackup: options.skipBackup === true,
    signals: session.interruption,
  });
  return report === null ? 1 : 0;
}
