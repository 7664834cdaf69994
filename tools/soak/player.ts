import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { Played, Task } from './lives.ts';

/** A thread remembers certificates and rendered files, so it is replaced after this many lives. */
const MOST_LIVES = 1_000;

export const CRASH = 'the simulation has crashed';

/** Plays lives in a thread of its own, one at a time. */
export class Player {
  /** The processor time that its threads have used. */
  seconds = 0;
  readonly #planted: string | undefined;
  #thread: Worker | undefined;
  #lives = 0;
  /** The processor time of the threads that have ended. */
  #before = 0;

  /** `planted` names a fault that keelson has in these lives. */
  constructor(planted?: string) {
    this.#planted = planted;
  }

  async play(task: Task): Promise<Played> {
    this.#thread ??= new Worker(new URL('./thread.ts', import.meta.url), { workerData: this.#planted });
    this.#thread.postMessage(task);
    const [played] = (await once(this.#thread, 'message').catch((error: unknown) => [crashed(task, error)])) as [
      Played,
    ];
    if (played.failure === CRASH) {
      await this[Symbol.asyncDispose]();
      return played;
    }
    const { user, system } = await this.#thread.cpuUsage();
    this.seconds = this.#before + (user + system) / 1e6;
    this.#lives += 1;
    if (this.#lives % MOST_LIVES === 0) await this[Symbol.asyncDispose]();
    return played;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#thread?.terminate();
    this.#thread = undefined;
    this.#before = this.seconds;
  }
}

function crashed({ is, seed, pair }: Task, error: unknown): Played {
  const why = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return {
    failure: CRASH,
    days: 0,
    lines: [
      `FAILED: node tools/soak.ts ${pair === undefined ? `--${is}` : `--pairs ${pair}`} --seed ${seed}`,
      `  ${CRASH}: ${why}`,
    ],
  };
}
