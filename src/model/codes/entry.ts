import type { Advice } from '../advice.ts';

export interface CodeEntry extends Advice {
  /** The process's exit code when a command ends with this error code. 0 for a code that never ends a command. */
  exit: 0 | 1 | 3 | 4 | 5 | 130;
  /** When the error occurs. This text appears in `docs/reference/errors.md`. */
  when: string;
  /** The next action for the user. The place that raises the error may give more precise advice. */
  action: string;
}
