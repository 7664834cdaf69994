import type { SimMachine } from './machine.ts';

const FSTAB = '/etc/fstab';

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

/** Returns the number of the line in /etc/fstab that has the unmounted disk; 0 if no line has it any more. */
export function fstabLineOf({ files, unmounted }: SimMachine): number {
  const lines = (files.get(FSTAB)?.content ?? '').split('\n');
  return lines.findIndex((line) => !line.startsWith('#') && line.includes(` ${unmounted} `)) + 1;
}

/** Does what `sed -i 'Ns/^/#/' /etc/fstab` does. Returns false for any other command. */
export function editFstab(machine: SimMachine, command: string): boolean {
  const number = Number(/^sed -i '(\d+)s\/\^\/#\/' \/etc\/fstab$/.exec(command)?.[1] ?? 0);
  if (number === 0) return false;
  const lines = (machine.files.get(FSTAB)?.content ?? '').split('\n');
  machine.alter(FSTAB, { content: lines.map((line, n) => (n + 1 === number ? `#${line}` : line)).join('\n') });
  return true;
}

function exchange(machine: SimMachine, path: string): void {
  const visible = new Map([...machine.files].filter(([name]) => name === path || name.startsWith(`${path}/`)));
  machine.remove(path);
  for (const [name, file] of machine.hidden) machine.files.set(name, file);
  machine.hidden = visible;
}
