import type { ArgumentOwner } from './extra-args.ts';
import { extraArgsOf } from './fields/extra-args.ts';
import { wrongValue } from './rules/component-arguments.ts';
import { unsay } from './yaml/problem-text.ts';

/**
 * Returns why `extraArgs` cannot give a flag this value; undefined when it can. The value null stands for `omit: true`. Rules that also depend on other fields,
 * such as `spec.monitoring`, are not checked.
 */
export function refusedArgument(component: ArgumentOwner, name: string, value: string | null): string | undefined {
  const { error } = extraArgsOf(component).safeParse([value === null ? { name, omit: true } : { name, value }]);
  const problem = error === undefined ? wrongValue(component, name, value) : unsay(error.issues[0]?.message ?? '');
  if (problem === undefined) return undefined;
  return `${value === null ? 'omitting ' : ''}--${name} ${problem?.message ?? 'is not valid'}`;
}
