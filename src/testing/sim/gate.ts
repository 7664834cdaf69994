import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { ManualClock } from '../manual-clock.ts';
import type { Rng } from './random.ts';

/** The faults that can be injected into a call to a port. */
export const cutForms = ['not-run', 'reply-lost', 'run-twice', 'still-running', 'host-gone'] as const;
export type CutForm = (typeof cutForms)[number];

export interface Cut {
  /** The number of the call that gets the fault, counted from 1. */
  at: number;
  form: CutForm;
  /**
   * Whether the process survives and gets an error, as after a lost connection. Otherwise it is killed during the call, unless the fault is `run-twice` or
   * `host-gone`.
   */
  survived?: boolean;
}

export interface Call<T> {
  what: string;
  /** The machine that the call goes to; null for a call to the operator's local files. */
  host: HostId | null;
  /** Performs the call. A call that has several parts performs only the fraction `portion` (0 to 1) of them. */
  effect: (portion: number) => T;
  /** Returns the milliseconds until the machine's lock file is released; 0 when it is free. */
  heldMs?: () => number;
  /** Returns the call's result when the lock file is not released in time. May throw. */
  onBusy?: () => T;
  /** Returns the call's result when no reply arrives. May throw. */
  onLost?: () => T;
  /** Called when the call is sent, before any delay or fault. */
  onIssue?: () => void;
  /** Whether the call never has a number, so that recorded cuts keep their places. */
  isUnnumbered?: boolean;
}

/** Makes one call of a process to its local files. */
export type LocalCall = <T>(what: string, effect: () => T) => Promise<T>;

export interface GateOptions {
  clock: ManualClock;
  rng: Rng;
  cuts: readonly Cut[];
  /** Returns the extra round-trip time to a machine, in milliseconds. */
  delayMs: (host: HostId) => number;
  /** Runs `effect` after `ms`, even if the calling run has ended by then. If `holding` is set, the machine's lock file stays locked in the meantime. */
  postpone: (host: HostId, ms: number, holding: boolean, effect: () => void) => void;
  hostGone: (host: HostId) => void;
  /** Called with the number of each call, before the call is sent. */
  onCall?: (call: number) => void;
  trace: (line: string) => void;
}

/** The gate through which all calls of one keelson process pass. It adds delays, injects faults, and can pause or kill the process. */
export interface Gate {
  /** Makes one call to the simulated world. If the process has died, the returned promise never settles. */
  readonly call: <T>(call: Call<T>) => Promise<T>;
  readonly calls: () => number;
  /** Switches the numbering of calls on or off. A call without a number has no random delay, and no cut or `onCall` sees it. */
  readonly numbers: (isOn: boolean) => void;
  readonly kill: () => void;
  /** Suspends the process for `ms`. During that time it sends no calls and receives no replies. */
  readonly pause: (ms: number) => void;
  /** Sleeps on behalf of the process. The sleep does not end while the process is suspended, and never ends after the process has died. */
  readonly sleep: (ms: number, signal?: AbortSignal) => Promise<void>;
  /** Settles when the process dies. */
  readonly death: Promise<'died'>;
}

const NEVER = new Promise<never>(() => undefined);
/** The time that `flock -w 15` waits on the machine. */
const FLOCK_WAIT_MS = 15_000;
/** The time after which ssh gives up on a machine that does not answer. */
const GIVE_UP_MS = 5_000;

export function gate(options: GateOptions): Gate {
  const { clock, rng } = options;
  const cuts = new Map(options.cuts.map((c) => [c.at, c]));
  let count = 0;
  let isNumbering = true;
  let isDead = false;
  let pausedUntil = 0;
  const { promise: death, resolve: settleDeath } = Promise.withResolvers<'died'>();

  function kill(): void {
    isDead = true;
    settleDeath('died');
  }

  async function awake(): Promise<void> {
    while (!isDead && clock.monotonicMs() < pausedUntil) await clock.sleep(pausedUntil - clock.monotonicMs());
    if (isDead) await NEVER;
  }

  async function sleep(ms: number, signal?: AbortSignal): Promise<void> {
    await clock.sleep(ms, signal);
    await awake();
  }

  async function call<T>(asked: Call<T>): Promise<T> {
    if (isDead) return NEVER;
    const mine = isNumbering && asked.isUnnumbered !== true ? ++count : null;
    if (mine !== null) options.onCall?.(mine);
    if (isDead) return NEVER;
    asked.onIssue?.();
    const { host } = asked;
    // A random delay lets replies arrive out of order. A call that was already sent reaches its machine even while the process is suspended.
    if (mine !== null) await clock.sleep(rng.below(4) + (host === null ? 0 : options.delayMs(host)));
    if (isDead) return NEVER;
    const held = asked.heldMs?.() ?? 0;
    if (held > 0) await sleep(Math.min(held, FLOCK_WAIT_MS));
    if (held > FLOCK_WAIT_MS && asked.onBusy !== undefined) return answered(asked.onBusy);
    const cut = mine === null ? undefined : cuts.get(mine);
    if (cut === undefined) return answered(() => asked.effect(1));
    options.trace(
      `call ${mine}, ${asked.what}${host === null ? '' : ` on ${host}`}: ${cut.form}${cut.survived ? ', and the process lives on' : ''}`,
    );
    return cutShort(asked, cut);
  }

  async function answered<T>(effect: () => T): Promise<T> {
    try {
      const value = await effect();
      await awake();
      return value;
    } catch (error) {
      if (error instanceof KeelsonError && error.code === 'host.unreachable') await sleep(GIVE_UP_MS);
      await awake();
      throw error;
    }
  }

  async function cutShort<T>(asked: Call<T>, cut: Cut): Promise<T> {
    const { host, effect } = asked;
    if (cut.form === 'run-twice') {
      await answered(() => effect(1));
      return answered(() => effect(1));
    }
    if (cut.form === 'host-gone' && host !== null) {
      const [before, portion] = [rng.chance(0.5), rng.next()];
      if (before) quietly(() => effect(portion));
      options.hostGone(host);
      return answered(asked.onLost ?? (() => lost(host)));
    }
    if (cut.form === 'reply-lost') quietly(() => effect(1));
    if (cut.form === 'still-running') later(asked);
    if (cut.survived) return answered(asked.onLost ?? (() => lost(host)));
    kill();
    return NEVER;
  }

  /**
   * Simulates a call that continues after its caller is gone. On a machine it takes effect after a delay. On the operator's local files it takes effect at once
   * or never, at random.
   */
  function later<T>({ host, effect }: Call<T>): void {
    if (host === null) {
      if (rng.chance(0.5)) quietly(() => effect(1));
      return;
    }
    options.postpone(host, 500 + rng.below(20_000), rng.chance(0.6), () => void effect(1));
  }

  return {
    call,
    calls: () => count,
    numbers: (isOn) => {
      isNumbering = isOn;
    },
    kill,
    sleep,
    death,
    pause: (ms) => {
      pausedUntil = clock.monotonicMs() + ms;
    },
  };
}

/** Runs an effect whose reply is lost, and ignores its errors. */
export function quietly(effect: () => unknown): void {
  try {
    effect();
  } catch {
    // The error is lost together with the reply.
  }
}

function lost(host: HostId | null): never {
  if (host === null) throw new KeelsonError('vault.write-failed', 'the disk is full');
  throw new KeelsonError('host.unreachable', `${host} does not answer`, { host });
}
