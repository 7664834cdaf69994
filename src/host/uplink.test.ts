import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createUplink, PIECE_BYTES, type Piece } from './uplink.ts';

test('many uploads on a slow link keep no more in memory than a few', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-uplink-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const artefact = { source: join(folder, 'file'), path: '/file', mode: '600', sha256: '', sizeBytes: 3 * PIECE_BYTES };
  writeFileSync(artefact.source, '');
  truncateSync(artefact.source, artefact.sizeBytes);
  let now = 0;
  const uplink = createUplink({ now: () => new Date(), monotonicMs: () => now, sleep: async () => {} });
  await uplink(artefact, 0, async () => {
    now += 1000;
  });

  // The link stalls, so that each upload stops after two pieces.
  const pieces: Piece[] = [];
  const stalled = Promise.withResolvers<void>();
  const uploads = Array.from({ length: 20 }, () =>
    uplink(artefact, 0, (piece) => {
      pieces.push(piece);
      return stalled.promise;
    }),
  );
  await expect.poll(() => pieces.length, { timeout: 120_000 }).toBe(40);
  stalled.reject(new Error('lost'));
  await Promise.allSettled(uploads);
  expect(pieces.every(({ coding }) => coding === 'gzip')).toBe(true);
  expect(pieces.reduce((sum, { bytes }) => sum + bytes, 0)).toBeLessThanOrEqual(8 * PIECE_BYTES);
});
