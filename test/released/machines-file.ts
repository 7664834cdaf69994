import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import type { RecordedCluster } from '../../src/testing/sim/recorded.ts';

export function writeMachines(folder: string, recorded: RecordedCluster): void {
  writeFileSync(join(folder, 'machines.json.gz'), gzipSync(JSON.stringify(recorded), { level: 9 }));
}

/** Reads the simulated machines of a recording. Those up to 0.2.0 are not compressed. */
export function readMachines(folder: string): RecordedCluster {
  const plain = join(folder, 'machines.json');
  return JSON.parse(String(existsSync(plain) ? readFileSync(plain) : gunzipSync(readFileSync(`${plain}.gz`))));
}
