import type { Note } from '../model/events.ts';
import type { FileSpec } from '../model/file.ts';
import type { HostId, RunId, StepId } from '../model/ids.ts';
import type { ReadCommand, WriteCommand } from './command.ts';

export interface CommandResult {
  exitCode: number;
  stdout: string;
  stderr: string;
}

/** The raw result of a read command. Use `answerOf` (answer.ts) to get the output: it first checks that the exit code is an expected one. */
export interface ReadResult {
  exitCode: number;
  stdout?: unknown;
  stderr?: unknown;
}

/**
 * Read-only access to a machine. The functions are declared as properties, because TypeScript checks the parameter types of methods less strictly. So the
 * compiler rejects any attempt to pass a write command.
 */
export interface ReadHost {
  readonly id: HostId;
  /**
   * Runs the commands one after the other in one round trip. Resolves even if a command has a non-zero exit code. Rejects with `host.unreachable` for an
   * unreachable machine, with `host.timeout` for a hanging command, and with `host.output-limit` for too much output.
   */
  readonly runAll: (commands: readonly ReadCommand[], signal: AbortSignal) => Promise<readonly ReadResult[]>;
}

/** A large file that is streamed: a program or an image archive of the bundle. */
export interface Artefact {
  /** Path on the user's computer. */
  source: string;
  /** Returns the bytes to send. Set when only a part of the file `source` is sent. */
  content?: () => AsyncIterable<Uint8Array>;
  path: string;
  mode: string;
  sha256: string;
  sizeBytes: number;
  /**
   * The machine's own address. Set if the machine may get the file from other machines and pass it on. Transfers between machines are not encrypted, so the
   * file must not be secret.
   */
  peerAddress?: string | undefined;
  /** Called with progress messages during a long transfer. */
  note?: Note;
  /** When this is aborted, the transfer stops at a point from which a later run can resume it. */
  idle?: AbortSignal;
}

/** Write access to a machine, bound to a run, a step and a fencing number. The machine refuses every write once its own fencing number is higher. */
export interface WriteHost extends ReadHost {
  /** Resolves even if the exit code is not zero. Rejects with `lock.lost` when another run has taken over. */
  readonly run: (command: WriteCommand, signal: AbortSignal) => Promise<CommandResult>;
  /**
   * Writes the files in order, in one round trip. Each file begins as a temporary file in the target directory. The temporary file gets its mode before the
   * content is written. The file is then synced and renamed, and the directory is synced.
   */
  readonly putFiles: (files: readonly FileSpec[], signal: AbortSignal) => Promise<readonly ('unchanged' | 'written')[]>;
  readonly putArtefact: (artefact: Artefact, signal: AbortSignal) => Promise<'unchanged' | 'written'>;
}

/** The holder of the lock: the run, its user, its command and start time. The process fields let a later run check whether the holder's process is dead. */
export interface LockHolder {
  run: RunId;
  /** The command that the holder runs: `apply`. */
  command: string;
  user: string;
  /** The host name of the computer on which the lock's holder runs keelson. */
  operator: string;
  /** /etc/machine-id of the computer on which the lock's holder runs keelson. */
  operatorMachineId: string;
  operatorBootId: string;
  /** The pid namespace of `pid`. Older versions of keelson do not write this field. */
  operatorPidNamespace?: string;
  pid: number;
  /** Start time of the process in clock ticks since boot (field 22 of /proc/PID/stat). The pid alone is not unique, because pids are reused. */
  pidStart: string;
  /** ISO 8601. */
  since: string;
  fence: number;
}

/** A command of an earlier run that runs, or ran, on a machine as a transient unit. */
export interface RunningUnit {
  name: string;
  state: 'running' | 'ended';
  /** Present when the command has exited. */
  exitCode?: number;
}

export interface LockState {
  /** The machine's fencing number; 0 when the machine has never been locked. */
  fence: number;
  holder: LockHolder | null;
  /** The last write that the machine received, and how it ended. `exitCode` is absent while the write runs, or after a power failure. */
  last: { fence: number; run: RunId; step: StepId; exitCode?: number } | null;
  units: readonly RunningUnit[];
}

/**
 * How long a run may rely on a {@link LockMark}, counted from the moment when the run asked the machine for it. The limit is needed because the user's computer
 * can go to sleep between reading the mark and writing. A run that takes over a lock waits this long, so that the previous holder cannot write any more.
 */
export const MARK_HOLDS_MS = 3_000;

/** The fencing number and the lock holder of a machine, without the rest of {@link LockState}. */
export interface LockMark {
  fence: number;
  /** The run that holds the lock on this machine; null when the lock is free. */
  run: RunId | null;
}

/** The run whose lock is being taken away. `seen` is the machine's fencing number when the lock's state was last read. */
export interface Superseded {
  run: RunId;
  seen: number;
}

/** The lock's operations on one machine. The machine compares and sets the fencing number under `flock`. */
export interface LockHost {
  readonly id: HostId;
  /** Whether the machine counts for the majority that the lock needs. Default: true. */
  readonly counts?: boolean;
  readonly state: (signal: AbortSignal) => Promise<LockState>;
  /** Reads only the fencing number and the lock's holder. This is faster than `state`, because it needs only shell built-ins on the machine. */
  readonly mark: (signal: AbortSignal) => Promise<LockMark>;
  /**
   * Takes the lock if it is free (or held by `insteadOf`) and `holder.fence` is above the machine's fencing number. Otherwise returns the state, which names
   * the holder.
   */
  readonly take: (holder: LockHolder, insteadOf: RunId | null, signal: AbortSignal) => Promise<'taken' | LockState>;
  /** Releases the lock if this run still holds it. The machine keeps the fencing number. */
  readonly release: (run: RunId, signal: AbortSignal) => Promise<void>;
  /**
   * Takes the lock away from its holder: raises the fencing number, removes the holder, and stops the holder's remaining commands. The holder may have just
   * read a {@link LockMark}, and relies on it for up to `MARK_HOLDS_MS`. So this call then waits that long. If another run has taken the lock in the meantime,
   * changes nothing and returns the state.
   */
  readonly raise: (fence: number, from: Superseded, signal: AbortSignal) => Promise<'raised' | LockState>;
  /** Waits for the systemd units of earlier runs, and stops them at the deadline. Returns how each unit ended, and removes the units' records. */
  readonly settleUnits: (deadlineMs: number, signal: AbortSignal) => Promise<readonly RunningUnit[]>;
}
