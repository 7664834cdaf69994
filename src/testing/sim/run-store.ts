import type { RunEvent } from '../../model/events.ts';
import type { Plan } from '../../plan/types.ts';
import type { JournalWriter, RunStore } from '../../ports/run-store.ts';
import type { LocalCall } from './gate.ts';
import type { InProcess } from './ports.ts';

/** Returns a run store that keeps journals in memory. It reports a violation if a journal or a saved plan contains a private key. */
export function simRunStore(own: InProcess, call: LocalCall): RunStore<RunEvent, Plan> {
  const { sim } = own;
  const { journals } = sim;

  function checkText(where: string, value: unknown): void {
    if (JSON.stringify(value).includes('PRIVATE KEY')) sim.violate('secrets-kept', `a private key lies in ${where}`);
  }

  function append(events: RunEvent[], event: RunEvent): void {
    events.push(event);
    checkText('a journal', event);
    if (event.type === 'step.finished' && 'error' in event)
      sim.note(`step ${event.step} ${event.outcome}: ${event.error.code} ${event.error.message}`);
    if (event.type === 'run.finished')
      sim.note(
        `run ${event.run} ${event.outcome}${event.error === undefined ? '' : `: ${event.error.code} ${event.error.message}`}`,
      );
  }

  return {
    open: (run) =>
      call('journal open', (): JournalWriter<RunEvent> => {
        const events: RunEvent[] = [];
        journals.set(run, events);
        own.run = run;
        return {
          append: (event) => call(`journal ${event.type}`, () => append(events, event)),
          close: () => call('journal close', () => undefined),
        };
      }),
    list: () => call('journal list', () => [...journals.keys()].reverse()),
    read: (run) =>
      call('journal read', () => ({ run, events: journals.get(run) ?? [], torn: false, damagedLines: [] })),
    savePlan: (_digest, plan) => call('save plan', () => checkText('a saved plan', plan)),
    readPlan: () => call('read plan', () => null),
  };
}
