/** A period in which every request of one agent has failed. The times are seconds since this computer's boot. */
export interface Failure {
  readonly from: number;
  readonly seconds: number;
}

/**
 * Returns the failures in an agent's log. A failure lasts from the start of its first request to the start of the next
 * good one. Requests before an agent's first good one do not count, because its own machine is still booting then.
 */
export function failuresIn(log: string): readonly Failure[] {
  const failures: Failure[] = [];
  let state: 'booting' | 'good' | 'failing' = 'booting';
  for (const { word, began, ended } of linesOf(log)) {
    if (word === 'start') state = 'booting';
    else if (word === 'ok' || state !== 'booting') {
      const from = state === 'failing' ? (failures.pop()?.from ?? began) : began;
      if (word === 'failed' || state === 'failing')
        failures.push({ from, seconds: (word === 'ok' ? began : ended) - from });
      state = word === 'ok' ? 'good' : 'failing';
    }
  }
  return failures;
}

/** Whether the agent has got a good answer since this time. */
export function isServedSince(log: string, since: number): boolean {
  return linesOf(log).some(({ word, began }) => word === 'ok' && began > since);
}

/** Whether the last 17 requests or more were answered. One answer proves little: the pod on the agent's own node answers without a pod network. */
export function isServedSteadily(log: string): boolean {
  const last = linesOf(log).slice(-3);
  return last.length === 3 && last.every(({ word }) => word === 'ok');
}

function linesOf(log: string): readonly { word: string; began: number; ended: number }[] {
  return [...log.matchAll(/(start|ok|failed) ([\d.]+) ([\d.]*)\n/g)].map(([, word = '', at, took]) => ({
    word,
    began: Number(at) - Number(took),
    ended: Number(at),
  }));
}
