import type { DebianRelease } from './base-image.ts';
import type { DiskSpec, Software } from './state.ts';

export interface MachineSpec {
  readonly name: string;
  /** By default the lab chooses an address. */
  readonly address?: string;
  readonly disk?: DiskSpec;
  /** The release of Debian; 12 by default. */
  readonly debian?: DebianRelease;
  /** `own` makes a virtual machine with Debian 13 and its kernel. By default the machine is a container, and shares this computer's kernel. */
  readonly kernel?: 'own';
  /** Gives a machine with its own kernel one CPU instead of two. On a busy computer, two emulated CPUs wait for each other. */
  readonly oneCpu?: true;
  /** Runs the machine's own kernel as User-mode Linux instead of in qemu. That takes less CPU time than emulation, but the kernel is not Debian's. */
  readonly userMode?: true;
  /** Further Debian packages for a machine with its own kernel. */
  readonly packages?: readonly string[];
  /** Gives the machine none of the lab's `software`. */
  readonly bare?: true;
}

export interface LabOptions {
  /** Lower case letters, digits and hyphens. */
  readonly name: string;
  readonly machines: readonly MachineSpec[];
  /**
   * `bare`: Debian with systemd and sshd (default). `images`: also the images of `bundle` in containerd's store, as if
   * they had been pulled, but no program. `preinstalled`: both binaries and images.
   */
  readonly software?: Software['kind'];
  /** The directory of a bundle; needed for all but `bare`. */
  readonly bundle?: string;
  /** The lab's network, such as 10.77.0.0/24. By default it is that of the first given address, or else a free one. */
  readonly subnet?: string;
  /** Gives each machine an IPv6 address as well. */
  readonly ipv6?: boolean;
  /** Keeps the lab when this process ends. Otherwise the next command of the lab removes it. */
  readonly keep?: boolean;
  readonly progress?: (line: string) => void;
}
