import type { ReadHost } from '../ports/host.ts';
import { done } from './world.ts';

/**
 * Returns a `runAll` for a machine whose services always start: each unit is active, and gets a new process whenever `restarts` returns another number.
 * `others` answers all other commands.
 */
export function withServices(restarts: () => number, others: ReadHost['runAll']): ReadHost['runAll'] {
  return async (commands, signal) => {
    const [command] = commands;
    if (command?.builder !== 'units') return others(commands, signal);
    const state = `ActiveState=active\nMainPID=${restarts() + 1}\nStateChangeTimestampMonotonic=1`;
    const units = command.argv.filter((word) => /^[\w-]+\.service$/.test(word));
    return [done(units.map((unit) => `Id=${unit}\n${state}\n`).join('\n'))];
  };
}
