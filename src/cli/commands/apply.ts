import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { Asks } from '../../operations/apply.ts';
import type { MaxGap, Target } from '../../operations/target.ts';
import type { Plan } from '../../plan/types.ts';
import type { Handler } from '../define.ts';
import { choiceIn } from '../machine-choice.ts';
import { withTarget } from '../open.ts';
import { shownBy } from '../run-and-show.ts';
import type { Session } from '../session.ts';
import { isTyped } from '../type-name.ts';

type Options = Parameters<Handler>[2];

export const apply: Handler = async (session, [planFile], options) => {
  const { readSavedPlan } = await import('../../operations/run/saved-plan.ts');
  const approved = typeof planFile === 'string' ? await readSavedPlan(planFile, 'apply') : undefined;
  return withTarget(session, (target) => applyTo(session, target, options, approved));
};

/** Runs apply, and answers its questions from the flags or by asking the user. */
export async function applyTo(session: Session, target: Target, options: Options, approved?: Plan): Promise<number> {
  const { apply } = await import('../../operations/apply.ts');
  const { aside, ...tells } = shownBy(session, { ...target, diff: options.diff });
  const question = (host: HostId): string =>
    `Upgrade the last control plane, ${host}? After it, only a restore brings back the old version.`;
  const report = await apply(target, {
    ...tells,
    ...answersOf(session, target),
    ...(session.options.yes ? {} : { lastControlPlane: (host) => aside(() => session.confirm(question(host))) }),
    ...(approved === undefined ? {} : { approved }),
    ...(options.maxGap === undefined ? {} : { maxGap: options.maxGap as MaxGap }),
    ...choiceIn(options),
    remove: (options.remove ?? []) as readonly string[],
    restartFounding: options.restartFounding === true,
    skipBackup: options.skipBackup === true,
    signals: session.interruption,
  });
  return report === null ? 1 : 0;
}

function answersOf(session: Session, { kind, name }: Target): Asks {
  return {
    confirm: () => session.confirm(`Apply this plan to ${kind} ${name}?`),
    ...namesTyped(session),
  };
}

/** Returns the confirmation prompt for each machine that is removed. With `--yes` there is no prompt, and `--remove` confirms the removals instead. */
export function namesTyped(session: Session): Pick<Asks, 'name'> {
  return session.options.yes ? {} : { name: (host) => typeName(session, host) };
}

/** Asks the user to type the machine's name, because a removed machine cannot be added back with its data. */
async function typeName(session: Session, host: HostId): Promise<true> {
  const prompter = session.ask(`--remove ${host}, and --yes`);
  const question = `Type ${host} to apply this plan, and to take that machine out of the cluster permanently`;
  if (await isTyped(prompter, question, host)) return true;
  throw new KeelsonError('usage', `${host} was not typed`, { action: 'Nothing was changed.' });
}
