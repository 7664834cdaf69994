import type { HostId, RunId, StepId } from '../model/ids.ts';
import type { LockHost, ReadHost, WriteHost } from './host.ts';

/** The run, the step and the fencing number that each write carries. The machine refuses the write when the machine's own fencing number is higher. */
export interface WriteBinding {
  run: RunId;
  step: StepId;
  fence: number;
  /** The mark of the vault's newest stored version, which the machine records before the write. */
  vaultMark?: string | undefined;
}

/** A machine, as an operation passes it to the engine that runs the steps. Planning and checks get only `read`, so they cannot change the machine. */
export interface Machine {
  readonly id: HostId;
  readonly read: ReadHost;
  readonly lock: LockHost;
  readonly bind: (binding: WriteBinding) => WriteHost;
}
