import { setTimeout as sleep } from 'node:timers/promises';
import { type ApiAccess, type ApiClient, apiClient } from './api-client.ts';

/** The longest times without a good answer, in milliseconds. */
export interface Gaps {
  readonly reads: number;
  readonly writes: number;
}

/**
 * A reader and a writer that use the API all the time. Each soon sends its next request, also without an answer to the last one, and still takes the late answer.
 * So a gap is a time without any answer, and not a time of slow answers.
 */
export interface ApiLoad {
  readonly acknowledged: ReadonlyMap<string, string>;
  /** Answers that no cluster with its data gives: an object is absent, or is another one. */
  readonly wrong: readonly string[];
  /** Other failures and how often they came: time-outs and refused connections, as a client sees a fault. */
  readonly failures: ReadonlyMap<string, number>;
  /** Starts to measure the gaps anew. */
  readonly begin: () => void;
  /** Returns the longest gaps since `begin`. A gap that has not ended counts until now. */
  readonly longest: () => Gaps;
  /** Returns when the longest gaps began, in milliseconds since 1970. */
  readonly longestAt: () => Record<keyof Gaps, number>;
  readonly stop: () => Promise<void>;
  /**
   * Reads everything back through a client when the load has stopped. Returns acknowledged writes that are missing or changed, and objects that nobody wrote.
   */
  readonly lost: (through: Pick<ApiClient, 'list'>) => Promise<string[]>;
}

type Client = Pick<ApiClient, 'create' | 'read' | 'close'>;

export interface ApiLoadOptions {
  /** Lower case letters, digits and hyphens. */
  readonly name: string;
  readonly pauseMs?: number;
}

const PATIENCE_MS = 250;
const LATEST_MS = 5_000;

/** Starts a load through the endpoint that an operator's kubeconfig names. */
export async function startApiLoad(access: ApiAccess, options: ApiLoadOptions): Promise<ApiLoad> {
  const client = (timeoutMs = LATEST_MS): ApiClient => apiClient(access, { label: options.name, timeoutMs });
  // The first client has more time: no gap is measured yet, and the cluster may just have been made.
  const first = client(20_000);
  try {
    return await startLoad(client(), client(), options, first);
  } finally {
    first.close();
  }
}

/** Starts a load. `first` writes the first object before this resolves. */
export async function startLoad(
  writer: Client,
  reader: Client,
  { name, pauseMs = 100 }: ApiLoadOptions,
  first: Client = writer,
): Promise<ApiLoad> {
  const marker = `${name}-marker`;
  await first.create(marker, marker);
  const uid = (await first.read(marker))?.uid;
  const acknowledged = new Map([[marker, marker]]);
  const uncertain = new Map<string, string>();
  const wrong: string[] = [];
  const failures = new Map<string, number>();
  const started = performance.now();
  const gaps = { reads: gapWatch(), writes: gapWatch() };
  let going = true;
  let last = marker;

  const failed = (what: string, error: unknown): void => {
    const { code, message } = error as NodeJS.ErrnoException;
    const why = `${what}: ${code ?? message}`;
    failures.set(why, (failures.get(why) ?? 0) + 1);
  };
  const write = async (turn: number): Promise<void> => {
    const key = `${name}-${turn}`;
    try {
      await writer.create(key, `${turn}`);
      acknowledged.set(key, `${turn}`);
      last = key;
      gaps.writes.good();
    } catch (error) {
      uncertain.set(key, `${turn}`);
      failed('write', error);
    }
  };
  /** Reads in turn the object from the beginning and the one that was acknowledged last. */
  const read = async (turn: number): Promise<void> => {
    const key = turn % 4 < 2 ? marker : last;
    try {
      const found = await reader.read(key);
      const seconds = ((performance.now() - started) / 1000).toFixed(1);
      if (found === null) wrong.push(`${seconds} s: ${key} is not there`);
      else if (found.value !== acknowledged.get(key)) wrong.push(`${seconds} s: ${key} is ${found.value}`);
      else if (key === marker && found.uid !== uid) wrong.push(`${seconds} s: ${key} is another one`);
      else gaps.reads.good();
    } catch (error) {
      failed('read', error);
    }
  };
  const inTurn = async (ask: (turn: number) => Promise<void>): Promise<void> => {
    const unanswered = new Set<Promise<void>>();
    for (let turn = 0; going; turn += 1) {
      const asked = ask(turn).finally(() => unanswered.delete(asked));
      unanswered.add(asked);
      await Promise.race([asked, sleep(PATIENCE_MS)]);
      await sleep(pauseMs);
    }
    await Promise.all(unanswered);
  };
  const running = Promise.all([inTurn(write), inTurn(read)]);
  return {
    acknowledged,
    wrong,
    failures,
    begin: () => {
      gaps.reads.begin();
      gaps.writes.begin();
    },
    longest: () => ({ reads: gaps.reads.longest(), writes: gaps.writes.longest() }),
    longestAt: () => ({ reads: gaps.reads.longestAt(), writes: gaps.writes.longestAt() }),
    stop: async () => {
      going = false;
      await running;
      writer.close();
      reader.close();
    },
    lost: async (through) => differences(acknowledged, uncertain, await through.list()),
  };
}

interface GapWatch {
  readonly good: () => void;
  readonly begin: () => void;
  readonly longest: () => number;
  readonly longestAt: () => number;
}

function gapWatch(): GapWatch {
  let last = performance.now();
  let longest = { ms: 0, at: 0 };
  const measure = (): typeof longest => {
    const ms = performance.now() - last;
    if (ms > longest.ms) longest = { ms, at: Date.now() - ms };
    return longest;
  };
  return {
    good: () => {
      measure();
      last = performance.now();
    },
    begin: () => {
      longest = { ms: 0, at: 0 };
    },
    longest: () => measure().ms,
    longestAt: () => measure().at,
  };
}

/** Compares the written objects with those that are there. A write without an answer may have happened, or not. */
function differences(
  acknowledged: ReadonlyMap<string, string>,
  uncertain: ReadonlyMap<string, string>,
  found: ReadonlyMap<string, string>,
): string[] {
  const wrong = [...acknowledged].flatMap(([key, value]) => {
    const now = found.get(key);
    if (now === value) return [];
    return [now === undefined ? `lost: ${key}` : `changed: ${key} is ${now}, not ${value}`];
  });
  const strange = [...found].filter(([key, value]) => !acknowledged.has(key) && uncertain.get(key) !== value);
  return [...wrong, ...strange.map(([key]) => `made up: ${key}`)];
}
