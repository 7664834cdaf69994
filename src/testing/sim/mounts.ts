import type { SimMachine } from './machine.ts';

export const FSTAB = '/etc/fstab';

/** Unmounts the disk at `path`, which counts as having always been a mount in /etc/fstab. The directory of the root disk appears in its place. */
export function unmountDisk(machine: SimMachine, path: string, now: number): void {
  if (machine.unmounted !== null) return;
  const table = machine.files.get(FSTAB)?.content ?? '';
  if (!table.includes(` ${path} `))
    machine.putFile(FSTAB, `${table}/dev/vdb ${path} ext4 defaults,nofail 0 2\n`, '644', now);
  exchange(machine, path);
  if (!machine.files.has(path)) machine.makeDirectory(path, '755', now);
  machine.unmounted = path;
}

/** Mounts the disk again. It covers what was written to the root disk meanwhile. */
export function mountDisk(machine: SimMachine): void {
  if (machine.unmounted === null) return;
  exchange(machine, machine.unmounted);
  machine.unmounted = null;
}

function exchange(machine: SimMachine, path: string): void {
  const visible = new Map([...machine.files].filter(([name]) => name === path || name.startsWith(`${path}/`)));
  machine.remove(path);
  for (const [name, file] of machine.hidden) machine.files.set(name, file);
  machine.hidden = visible;
}
