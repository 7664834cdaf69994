import type { MachineChoice } from '../operations/machines/machine-choice.ts';

/** Returns the values of `--only` and `--except`. */
export function choiceIn({ only = [], except = [] }: Readonly<Record<string, unknown>>): MachineChoice {
  return { only: only as readonly string[], except: except as readonly string[] };
}
