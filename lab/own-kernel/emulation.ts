import { accessSync, constants, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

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

const UNIT = 'lab-scheduler.service';

const files = {
  'etc/systemd/system.conf.d/lab.conf': '[Manager]\nTimerSlackNSec=20ms\n',
  [`etc/systemd/system/${UNIT}`]: `[Unit]
DefaultDependencies=no
RequiresMountsFor=/sys/kernel/debug
[Service]
Type=oneshot
WorkingDirectory=/sys/kernel/debug/sched
ExecStart=/bin/sh -c 'echo NO_WAKEUP_PREEMPTION >features; echo 12000000 >base_slice_ns'
`,
};

/**
 * Writes the settings with which an emulated machine switches less often between processes. qemu forgets its jump cache at each switch, and each busy Go program
 * wakes a thread every 20 µs. Coarser timers and longer time slices leave a third of the switches.
 */
export function spareEmulatedCpus(root: string): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text, { mode: 0o644 });
  }
  const wants = join(root, 'etc/systemd/system/sysinit.target.wants');
  mkdirSync(wants, { recursive: true });
  symlinkSync(`../${UNIT}`, join(wants, UNIT));
}
