import { machine } from '../../ports/commands/machine.ts';
import { defineProbe, keyValues, only, UnreadableFact } from '../probe.ts';
import type { ClockFact } from './types.ts';

/**
 * Compares the machine's clock with this computer's. The machine reads its clock at an unknown moment of the round trip, so a shorter round trip gives a more
 * precise result. The command therefore runs alone, over an open connection.
 */
export const clockProbe = defineProbe<ClockFact>({
  commands: () => [machine()],
  parse: (results, _desired, _on, trip) => {
    const text = keyValues(only(results).stdout).get('clock')?.[0];
    const clock = text === undefined ? Number.NaN : Number(text) * 1000;
    if (Number.isNaN(clock)) throw new UnreadableFact('the machine did not report its time');
    return { earliestMs: Math.round(clock - trip.receivedAt), latestMs: Math.round(clock - trip.sentAt) };
  },
});
