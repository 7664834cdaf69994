import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from './command.ts';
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

/** Copies the journals and the pods' logs from the machines' disks, so a machine may be off or frozen. A log that cannot be read is left out. */
export async function keepLogs(lab: string, logs?: string): Promise<void> {
  for (const { name } of readState(lab)?.machines ?? []) {
    const { root } = labPaths(lab).machine(name);
    const directory = logDirectory(join(lab, name), logs);
    if (directory !== null) await attempt(['sh', '-c', COPY, 'copy', join(root, 'var/log'), directory]);
  }
}
