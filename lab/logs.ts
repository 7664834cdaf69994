import { copyFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from './command.ts';
import { createMachine, type Machine } from './machine.ts';
import { labPaths } from './paths.ts';
import { readState } from './state.ts';

/** Arguments: a machine's /var/log, and the directory for the copy. */
const COPY = 'journalctl --directory "$1/journal" --output short-iso-precise >"$2/journal.log"; cp -R "$1/pods" "$2"';

/** Returns a directory for logs below KEELSON_LAB_LOGS, or null if nobody wants logs. */
export function logDirectory(name: string, logs = process.env.KEELSON_LAB_LOGS): string | null {
  if (!logs) return null;
  const directory = join(logs, name);
  mkdirSync(directory, { recursive: true });
  return directory;
}

/** Copies the consoles, and the journals and the pods' logs from the machines' disks, so a machine may be off or frozen. A log that cannot be read is left out. */
export async function keepLogs(lab: string, logs?: string): Promise<void> {
  const state = readState(lab);
  if (state === undefined) return;
  for (const record of state.machines) {
    const { root, console } = labPaths(lab).machine(record.name);
    const directory = logDirectory(join(lab, record.name), logs);
    if (directory === null) continue;
    // Only the console tells of a kernel's panic.
    if (existsSync(console)) copyFileSync(console, join(directory, 'console.log'));
    if (existsSync(root)) await attempt(['sh', '-c', COPY, 'copy', join(root, 'var/log'), directory]);
    else if (record.kernel === 'own') await askForLogs(createMachine(state, record), directory).catch(() => undefined);
  }
}

/** This computer cannot read the disk of a virtual machine that runs. */
async function askForLogs(machine: Machine, directory: string): Promise<void> {
  const scripts = {
    'journal.log': 'journalctl --output short-iso-precise',
    'pods.log': 'tail -n 200 /var/log/pods/*/*/*.log',
  };
  for (const [file, script] of Object.entries(scripts))
    writeFileSync(join(directory, file), (await machine.exec(['sh', '-c', script], { timeoutMs: 120_000 })).stdout);
}
