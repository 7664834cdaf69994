import type { MachineRecord } from '../state.ts';
import { qemu } from './qemu.ts';
import { userModeLinux } from './user-mode.ts';

/** A machine boots with this hardware. Its network namespace has the link host0, and the device tap0 on one bridge with it. */
export interface Hardware {
  /** The file system from which the disk was made. */
  readonly base: string;
  readonly diskImage: string;
  readonly hardwareAddress: string;
  readonly cpus: number;
  readonly secondsAhead: number;
}

/** A program that runs a machine's own kernel. A power cut ends it: what the machine has written until then is in this computer's page cache, and stays. */
export interface Hypervisor {
  /** Adds files to those that a new disk gets. */
  readonly adaptDisk: (root: string) => void;
  readonly command: (hardware: Hardware) => string[];
  /** Returns the command with which a machine keeps its moved clock through a reboot, if it needs one. */
  readonly keepClock: (secondsAhead: number, isOn: boolean) => [string, ...string[]] | undefined;
}

export function hypervisorOf({ userMode }: MachineRecord): Hypervisor {
  return userMode ? userModeLinux : qemu;
}
