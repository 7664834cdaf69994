import { createHash } from 'node:crypto';
import { type Advice, type Move, type Remedy, remediesOf, run, wordsFor } from '../../../src/model/advice.ts';
import type { Life } from '../life/life.ts';
import { present } from '../sim/versions.ts';
import type { Shape } from '../sim/world.ts';
import { complaints, keelson } from './commands.ts';
import { type ByHand, byHand, isTrue, reverted } from './moves.ts';

/** An operator gives up after this many commands. */
const MOST_COMMANDS = 10;
/** The time in which a person reads a message and acts. Kubernetes notices meanwhile that a node is down. */
const READING_MS = 60_000;

/** A refusal, a failure or a finding of `status`, as the user reads it. */
export interface Told extends Advice {
  code: string;
  message: string;
  host?: string | undefined;
  severity?: string;
}

type Task = Move | { is: 'redo'; field?: string; wanted: Shape };

export type Outcome =
  | { is: 'healthy' }
  /** No remedy can be followed now. */
  | { is: 'stuck'; told: readonly Told[] }
  | { is: 'in-circles'; why: string };

/** A person who knows nothing about keelson. They repeat their own commands until these succeed, ask `status`, and do only what the remedies say. */
export class Operator {
  readonly #life: Life;
  /** The list holds what they have yet to do, the next thing first. */
  #pending: Task[] = [];
  /** The commands that they want for their own sake. */
  readonly #own = new Set<Task>();
  /** Everything that they were told. */
  readonly told: Told[] = [];
  /** Whether advice has made them finish a restore that was interrupted. */
  hasRepeatedRestore = false;
  #lastRestore: readonly string[] = ['restore', 'FILE'];

  constructor(life: Life) {
    this.#life = life;
  }

  wants(args: readonly string[]): void {
    const task = run(...args);
    this.#own.add(task);
    this.#pending.push(task);
  }

  /** Works until the cluster is healthy, or until they do not know how to go on. While the fault `lasts`, they cannot repair machines. */
  async works({ lasts }: { lasts: boolean }): Promise<Outcome> {
    const met = new Set<string>();
    for (let n = 0; n < MOST_COMMANDS; n += 1) {
      this.#act(lasts);
      await this.#life.sim.clock.advance(READING_MS);
      const told = await this.#next();
      if (told === 'done') continue;
      const [first] = told;
      if (first === undefined) return { is: 'healthy' };
      this.told.push(first);
      this.#life.sim.note(`told: ${first.code}: ${first.message}. ${first.action}`);
      const remedy = told.flatMap(remediesOf).find((one) => this.#applies(one, lasts));
      if (remedy === undefined) return first.severity === 'warning' ? { is: 'healthy' } : { is: 'stuck', told };
      const meeting = `${first.code} ${first.host} ${this.#state()}`;
      if (met.has(meeting)) return { is: 'in-circles', why: `twice in the same state: ${lineOf(first)}` };
      met.add(meeting);
      this.#follow(remedy);
    }
    return { is: 'in-circles', why: `after ${MOST_COMMANDS} commands: ${this.told.slice(-1).map(lineOf).join()}` };
  }

  /** Runs the next command, or `status` if none is left. Returns what is wrong. */
  async #next(): Promise<readonly Told[] | 'done'> {
    const [task] = this.#pending;
    if (task?.is !== 'run') return (await complaints(this.#life)).slice(0, 1);
    if (task.args[0] === 'restore') this.#lastRestore = task.args;
    const ended = await keelson(this.#life, task.args);
    if (ended.is !== 'failed') {
      this.#pending.shift();
      return 'done';
    }
    const { code, message, advice, details } = ended.error;
    const { host, findings = [] } = details;
    // keelson prints several findings in place of the error.
    return findings.length > 1
      ? findings.map((one) => ({ ...one, severity: 'error' }))
      : [{ code, message, host, ...advice }];
  }

  #applies({ if: condition, moves }: Remedy, lasts: boolean): boolean {
    if (moves.length === 0 || (condition !== undefined && !isTrue(this.#life, condition))) return false;
    // Nobody in a pair means to undo a colleague's change, or to give a version of the vault up.
    if (moves.some((move) => move.is === 'run' && (move.args.includes('--revert') || move.args.includes('local'))))
      return false;
    return moves.every((move) => !isByHand(move) || byHand(this.#life, move, lasts) !== null);
  }

  /** Puts the remedy's moves first. The operator's own command follows unless they name it; one that advice had named is replaced. */
  #follow({ moves }: Remedy): void {
    const life = this.#life;
    const [failed, ...rest] = this.#pending;
    this.hasRepeatedRestore ||= moves.some(({ is }) => is === 'restore-again');
    const next = moves.flatMap((move): Task[] => {
      if (move.is === 'restore-again') return [run(...this.#lastRestore, ...(move.flags ?? []))];
      if (move.is !== 'run-again') return [move];
      if (failed?.is === 'run' && move.flags?.length) return [run(...failed.args, ...move.flags)];
      return failed === undefined ? [] : [failed];
    });
    const hasMoreFlags = moves.some((move) => move.is === 'run-again' && move.flags?.length);
    const isNamed = (task: Task): boolean =>
      task.is === 'run' && next.some((one) => one.is === 'run' && one.args.join() === task.args.join());
    const stays =
      failed !== undefined && !hasMoreFlags && (this.#own.has(failed) || !next.some(({ is }) => is === 'run'));
    // An edit that had to be taken back is made again at the end.
    const { shape: wanted } = life;
    const again = moves.flatMap((move): Task[] =>
      move.is === 'revert' || move.is === 'list-for-now'
        ? [
            { is: 'redo', ...(move.is === 'revert' && move.to === undefined && { field: move.field }), wanted },
            run('apply'),
          ]
        : [],
    );
    for (const task of next) if (failed !== undefined && this.#own.has(failed) && isNamed(failed)) this.#own.add(task);
    this.#pending = [...next, ...[...(stays ? [failed] : []), ...rest].filter((task) => !isNamed(task)), ...again];
  }

  /** Makes the moves that come before the next command. */
  #act(lasts: boolean): void {
    const life = this.#life;
    for (let [task] = this.#pending; task !== undefined && task.is !== 'run'; [task] = this.#pending) {
      this.#pending.shift();
      if (task.is === 'redo')
        life.write(
          task.field === undefined
            ? task.wanted
            : (reverted({ shape: life.shape, applied: task.wanted }, task.field) ?? life.shape),
        );
      else if (isByHand(task)) {
        life.sim.note(`the operator follows “${wordsFor(task)}”`);
        byHand(life, task, lasts)?.();
      }
    }
  }

  /** Returns a digest of cluster.yaml, the vault, the Nodes and the machines, without what changes by itself. */
  #state(): string {
    const { sim, shape } = this.#life;
    const hash = createHash('sha256').update(JSON.stringify([shape, sim.vault.inventory?.hosts, sim.backups.length]));
    hash.update(String(present(sim)?.all('Node').length));
    for (const { up, readOnly, hasOtherHostKey, files } of sim.machines.values())
      hash.update(
        JSON.stringify([up, readOnly, hasOtherHostKey, [...files].map(([path, file]) => path + file.sha256)]),
      );
    return hash.digest('hex');
  }
}

function isByHand(move: Move): move is ByHand {
  return move.is !== 'run' && move.is !== 'run-again' && move.is !== 'restore-again';
}

export function lineOf({ code, message, action }: Told): string {
  return `${code}: ${message}. ${action}`;
}
