import { describeProcessors } from '../lib/computer.ts';
import { loadNow } from '../lib/quiet.ts';
import { countedRounds, type RunRecord } from '../lib/records.ts';
import type { Bench, Case } from './types.ts';

/** The limit of rounds, as a multiple of the wanted number. */
const MOST = 1.5;

/**
 * Runs all cases in each round, after one warm-up round, which `first` leaves out when it is 1. The order moves on by one each round. A run that the file of records holds already is not repeated,
 * and further rounds replace disturbed ones, up to a limit. A case that fails is recorded with its last output, and the others go on.
 */
export async function runRounds(
  benchmark: string,
  cases: readonly Case[],
  bench: Bench,
  rounds = bench.rounds,
  first: 0 | 1 = 0,
): Promise<void> {
  const enough = (round: number): boolean =>
    round > rounds && (round > rounds * MOST || countedRounds(bench.records.all(), bench.anyLoad) >= rounds);
  for (let round: number = first; !enough(round); round += 1) {
    for (const [index, one] of rotated(cases, round).entries()) {
      bench.signal.throwIfAborted();
      if (isDone(bench.records.all(), one.name, round)) continue;
      const label = `${benchmark} ${round === 0 ? 'warm-up' : `round ${round}/${rounds}`}  ${one.name}`;
      const record = await runOne(one, bench, label);
      const processors = describeProcessors();
      bench.records.add({ ...record, benchmark, case: one.name, round, position: index + 1, processors });
    }
  }
}

type Ran = Pick<RunRecord, 'at' | 'outcome' | 'said' | 'metrics' | 'quiet'>;

async function runOne(one: Case, bench: Bench, label: string): Promise<Ran> {
  const at = new Date().toISOString();
  const loadBefore = loadNow();
  try {
    const { metrics, quiet, summary } = await one.run();
    bench.say(`${label}: ${summary}${quiet.disturbed ? `  (disturbed: foreign ${quiet.foreign})` : ''}`);
    return { at, outcome: 'ok', metrics, quiet };
  } catch (error) {
    bench.signal.throwIfAborted();
    const said = error instanceof Error ? error.message : String(error);
    bench.say(`${label}: FAILED\n${said}`);
    const quiet = { loadBefore, loadAfter: loadNow(), foreign: 0, stolen: 0, disturbed: false };
    return { at, outcome: 'failed', said: said.slice(-8000), metrics: {}, quiet };
  }
}

export function rotated<T>(items: readonly T[], by: number): T[] {
  return items.map((_, index) => items[(index + by) % items.length] as T);
}

function isDone(records: readonly RunRecord[], name: string, round: number): boolean {
  return records.some((record) => record.case === name && record.round === round && record.outcome === 'ok');
}
