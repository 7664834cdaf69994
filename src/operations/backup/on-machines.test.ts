import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { hostId } from '../../model/ids.ts';
import { PIECE_BYTES } from '../../ports/commands/files/backups.ts';
import type { ReadHost } from '../../ports/host.ts';
import { placeOnMachine } from './on-machines.ts';

const { signal } = new AbortController();
const NAME = 'lab-20261221T180000Z-1a2b3c4d.backup';
/** This computer as the machine. */
const host: ReadHost = {
  id: hostId('cp-0'),
  runAll: async (commands) =>
    commands.map(({ argv: [program, ...args], outputLimit }) => {
      const { status, stdout, stderr } = spawnSync(program, args, { encoding: 'utf8', maxBuffer: outputLimit });
      return { exitCode: status ?? 137, stdout, stderr };
    }),
};

let [mounted, here] = ['', ''];
beforeEach(() => {
  mounted = mkdtempSync('/dev/shm/keelson-kept-');
  here = mkdtempSync(join(tmpdir(), 'keelson kept '));
});
afterEach(() => {
  for (const folder of [mounted, here]) rmSync(folder, { recursive: true });
});

it.each(['own', 'mounted'] as const)(
  'a backup of several pieces comes whole from a directory that is %s',
  async (kind) => {
    const content = randomBytes(PIECE_BYTES + 5);
    writeFileSync(join(mounted, NAME), content);
    writeFileSync(join(mounted, `.${NAME}.partial`), 'x');
    const place = placeOnMachine(host, mounted, kind);
    expect(await place.list(signal)).toEqual({ files: [{ name: NAME, sizeBytes: content.length }] });
    expect(await place.get(NAME, join(here, 'copy'), signal)).toBeNull();
    expect(readFileSync(join(here, 'copy')).equals(content)).toBe(true);
  },
);

it('a machine that has made no backup has none, but a target that is not mounted is unknown', async () => {
  expect(await placeOnMachine(host, '/nonexistent', 'own').list(signal)).toEqual({ files: [] });
  expect(await placeOnMachine(host, '/', 'mounted').list(signal)).toEqual({
    why: expect.stringContaining('nothing is mounted at /'),
  });
});

it('a backup that is cut short during the download leaves no file', async () => {
  writeFileSync(join(mounted, NAME), 'whole');
  const place = placeOnMachine(host, mounted, 'own');
  await place.list(signal);
  truncateSync(join(mounted, NAME), 2);
  expect(await place.get(NAME, join(here, 'copy'), signal)).toContain('has changed during the download');
  expect(readdirSync(here)).toEqual([]);
});
