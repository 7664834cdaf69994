import { createHash } from 'node:crypto';
import { type Advice, type Remedy, remediesOf, wordsFor } from '../../../src/model/advice.ts';
import type { RunEvent } from '../../../src/model/events.ts';
import type { Life } from '../life/life.ts';
import { complaints, keelson } from './commands.ts';
import { byHand, isTrue } from './moves.ts';

/** An operator gives up after this many commands. */
const MOST_COMMANDS = 8;
/** The time in which a person reads a message and acts. Kubernetes notices meanwhile that a node is down. */
const READING_MS = 60_000;

/** A refusal, a failure or a finding of `status`, as the user reads it. */
export interface Told extends Advice {
  code: string;
  message: string;
  host?: string | undefined;
}

export type Outcome =
  | { is: 'healthy' }
  /** No remedy can be followed now. */
  | { is: 'stuck'; told: readonly Told[] }
  | { is: 'in-circles'; why: string };

/** A person who knows nothing about keelson. They repeat their own commands until these succeed, ask `status`, and do only what the remedies say. */
export class Operator {
  readonly #life: Life;
  /** The commands that have yet to succeed, the next one first. */
  #pending: (readonly string[])[] = [];
  /** Everything that they were told. */
  readonly told: Told[] = [];
  onEvent: (event: RunEvent) => void = () => {};

  constructor(life: Life) {
    this.#life = life;
  }

  wants(args: readonly string[]): void {
    this.#pending.push(args);
  }

  /** Works until the cluster is healthy, or until they do not know how to go on. While the fault `lasts`, they cannot repair machines. */
  async works({ lasts }: { lasts: boolean }): Promise<Outcome> {
    const met = new Set<string>();
    for (let n = 0; n < MOST_COMMANDS; n += 1) {
      const told = await this.#next();
      if (told === 'done') continue;
      const [first] = told;
      if (first === undefined) return { is: 'healthy' };
      this.told.push(first);
      this.#life.sim.note(`told: ${first.code}: ${first.message}. ${first.action}`);
      const remedy = told.flatMap(remediesOf).find((one) => this.#applies(one, lasts));
      if (remedy === undefined) return { is: 'stuck', told };
      const meeting = `${first.code} ${first.host} ${this.#state()}`;
      if (met.has(meeting)) return { is: 'in-circles', why: `twice in the same state: ${lineOf(first)}` };
      met.add(meeting);
      this.#follow(remedy, lasts);
      await this.#life.sim.clock.advance(READING_MS);
    }
    return { is: 'in-circles', why: `after ${MOST_COMMANDS} commands: ${this.told.slice(-1).map(lineOf).join()}` };
  }

  /** Runs the next command, or `status` if none is left. Returns what is wrong. */
  async #next(): Promise<readonly Told[] | 'done'> {
    const [args] = this.#pending;
    if (args === undefined) {
      await this.#life.sim.clock.advance(READING_MS);
      return (await complaints(this.#life)).slice(0, 1);
    }
    const ended = await keelson(this.#life, args, (event) => this.onEvent(event));
    if (ended.is !== 'failed') {
      this.#pending.shift();
      return 'done';
    }
    const { code, message, advice, details } = ended.error;
    const { host, findings = [] } = details;
    // keelson prints several findings in place of the error.
    return findings.length > 1 ? findings : [{ code, message, host, ...advice }];
  }

  #applies({ if: condition, moves }: Remedy, lasts: boolean): boolean {
    const isPossible = moves.every(
      (move) => move.is === 'run' || move.is === 'run-again' || byHand(this.#life, move, lasts) !== null,
    );
    return moves.length > 0 && isPossible && (condition === undefined || isTrue(this.#life, condition));
  }

  #follow({ moves }: Remedy, lasts: boolean): void {
    const commands = moves.flatMap((move) => (move.is === 'run' ? [move.args] : []));
    for (const move of moves) {
      this.#life.sim.note(`the operator follows “${wordsFor(move)}”`);
      if (move.is !== 'run' && move.is !== 'run-again') byHand(this.#life, move, lasts)?.();
    }
    // A command that advice had named, and that has failed, is replaced by the new advice, unless that says to repeat it.
    const isRepeated = commands.length === 0 || moves.some(({ is }) => is === 'run-again');
    const kept = this.#pending.filter((args, n) => n > 0 || isRepeated || !this.#advised.has(args));
    for (const args of commands) this.#advised.add(args);
    const isNamed = (args: readonly string[]): boolean => commands.some((one) => one.join() === args.join());
    this.#pending = [...commands, ...kept.filter((args) => !isNamed(args))];
  }

  readonly #advised = new Set<readonly string[]>();

  /** Returns a digest of cluster.yaml, the vault and the machines, without what changes by itself. */
  #state(): string {
    const { sim, shape } = this.#life;
    const hash = createHash('sha256').update(JSON.stringify([shape, sim.vault.inventory?.hosts, sim.backups.length]));
    for (const { up, readOnly, hasOtherHostKey, files } of sim.machines.values())
      hash.update(
        JSON.stringify([up, readOnly, hasOtherHostKey, [...files].map(([path, file]) => path + file.sha256)]),
      );
    return hash.digest('hex');
  }
}

export function lineOf({ code, message, action }: Told): string {
  return `${code}: ${message}. ${action}`;
}
