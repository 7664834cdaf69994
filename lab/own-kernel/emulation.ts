import { accessSync, constants, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Returns whether this computer runs virtual machines at full speed. Otherwise qemu emulates their processor. */
export function hasHardwareVirtualisation(): boolean {
  try {
    accessSync('/dev/kvm', constants.R_OK | constants.W_OK);
    // A /dev/kvm without these CPU flags is implemented in software, and needs a special kernel in the guest.
    return /^flags.* (?:vmx|svm)\b/m.test(readFileSync('/proc/cpuinfo', 'utf8'));
  } catch {
    return false;
  }
}

/**
 * Makes the timers of a machine without hardware virtualisation coarser. Each busy Go program wakes a thread every 20 µs, and such a machine switches slowly
 * between processes. Longer time slices would save more switches, but let etcd wait for seconds.
 */
export function coarsenTimers(root: string): void {
  const directory = join(root, 'etc/systemd/system.conf.d');
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'lab.conf'), '[Manager]\nTimerSlackNSec=20ms\n', { mode: 0o644 });
}
