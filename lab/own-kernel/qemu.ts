import { join } from 'node:path';
import { coarsenTimers, hasHardwareVirtualisation } from './emulation.ts';
import type { Hardware, Hypervisor } from './hypervisor.ts';

export const QEMU = 'qemu-system-x86_64';

const kernelArguments = [
  'root=LABEL=root ro console=ttyS0 quiet',
  // These settings spare an emulated processor much work.
  'mitigations=off nokaslr norandmaps init_on_alloc=0 cryptomgr.notests nowatchdog tsc=reliable',
  // On a busy computer, systemd would give up on journald and udev after 90 s.
  'systemd.default_timeout_start_sec=600 systemd.default_device_timeout_sec=600 systemd.service_watchdogs=0',
  'systemd.ssh_auto=0 systemd.getty_auto=0',
];

/** Runs Debian's kernel, on an emulated processor where this computer has no hardware virtualisation. */
export const qemu: Hypervisor = {
  adaptDisk: (root) => {
    if (!hasHardwareVirtualisation()) coarsenTimers(root);
  },
  command,
  keepClock: (_, isOn) => (isOn ? ['hwclock', '--systohc', '--utc', '--noadjfile'] : undefined),
};

function command({ base, diskImage, hardwareAddress, cpus, secondsAhead }: Hardware): string[] {
  const accelerator = hasHardwareVirtualisation()
    ? '-accel kvm -cpu host'
    : '-accel tcg,thread=multi,tb-size=1024 -cpu qemu64';
  // qemu takes whole seconds, and needs a moment to start.
  const time = new Date(Date.now() + (secondsAhead + 1) * 1000).toISOString().slice(0, 19);
  return [
    QEMU,
    ...`${accelerator} -smp ${cpus} -rtc base=${time}`.split(' '),
    ...'-machine q35 -m 4096 -nodefaults -display none -serial stdio -device virtio-rng-pci'.split(' '),
    '-kernel',
    join(base, 'vmlinuz'),
    '-initrd',
    join(base, 'initrd.img'),
    '-append',
    kernelArguments.join(' '),
    '-drive',
    `file=${diskImage},format=raw,if=virtio,cache=unsafe`,
    '-netdev',
    'tap,id=net,ifname=tap0,script=no,downscript=no',
    '-device',
    `virtio-net-pci,netdev=net,mac=${hardwareAddress},romfile=`,
  ];
}
