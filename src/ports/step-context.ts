import type { Note } from '../model/events.ts';
import type { HostId } from '../model/ids.ts';
import type { Clock } from './clock.ts';
import type { EtcdAdmin } from './etcd-admin.ts';
import type { CommandResult, ReadHost, WriteHost } from './host.ts';
import type { Issuer } from './issuer.ts';
import type { KubeApi } from './kube-api.ts';
import type { Random } from './random.ts';
import type { Vault } from './vault.ts';

/** The conditions under which a step may begin to disrupt its machine while other steps are disrupting theirs. */
export interface Turn {
  /** Names of things that only one step at a time may disturb, such as a PodDisruptionBudget that allows few disruptions. */
  shares: readonly string[];
  /** The number of steps that may disrupt their machines at the same time, including this one. */
  atOnce: number;
}

/**
 * Runs a shell command line on the user's computer, in the directory of cluster.yaml. The variables in `environment` are added to the command's environment.
 */
export type RunLocally = (
  line: string,
  environment: Readonly<Record<string, string>>,
  signal: AbortSignal,
) => Promise<CommandResult>;

/** Everything that a step may use while it runs. */
export interface StepContext {
  /** The step's own machine. A step that runs on the user's computer must not use it. */
  readonly host: WriteHost;
  /** Returns another machine of the run, which the step may only read. */
  readonly reader: (host: HostId) => ReadHost;
  readonly etcd: EtcdAdmin;
  readonly kube: KubeApi;
  readonly pki: Issuer;
  readonly vault: Vault;
  readonly clock: Clock;
  /** The factor by which keelson's built-in timeouts are multiplied on slow machines; 1 if absent. `waitUntil` applies it. */
  readonly patience?: number;
  readonly random: Random;
  readonly runLocally: RunLocally;
  /**
   * Waits until no other running step conflicts with this one. After that, conflicting steps wait until this step has ended. `read` returns the `Turn` that
   * defines the conflicts, such as a shared PodDisruptionBudget. It is called again whenever another step ends, because that step may have changed the result.
   */
  readonly takeTurn: (read: () => Promise<Turn>) => Promise<void>;
  /** Lets the conflicting steps go on before this step has ended. */
  readonly endTurn: () => void;
  /** Aborted when everything must stop at once. */
  readonly signal: AbortSignal;
  /**
   * Aborted already at the first Ctrl-C, unlike `signal`. Use it for the pauses of a long wait, when no change is half done and the next run can resume the
   * wait.
   */
  readonly idle: AbortSignal;
  /** Writes one line to the progress display and the journal. The line must contain no secrets and no control characters. */
  readonly note: Note;
  /** Writes the output of a successful program only to the journal. Secrets are replaced, and control characters removed. */
  readonly output: (text: string) => void;
}
