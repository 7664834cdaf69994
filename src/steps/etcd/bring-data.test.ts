import { expect, it } from 'vitest';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { bringData, revisionBump } from './bring-data.ts';

/** The revision after a restore of data with this one, some seconds after noon. */
const restored = (revision: number, seconds: number): number =>
  revision + revisionBump(revision, new Date(Date.UTC(2026, 0, 1, 12, 0, seconds)));

it('each restore goes on above all revisions before it, also when its data is older than that of the last one', () => {
  const first = restored(1_000, 0);
  const undone = restored(first + 50_000, 10);
  const again = restored(1_000, 20);
  expect(undone).toBeGreaterThan(first + 50_000);
  expect(again).toBeGreaterThan(undone + 50_000);
  expect(Number.isSafeInteger(again)).toBe(true);
});

it('an apply that goes on with a restore says where the backup has to be, on another computer, too', async () => {
  const missing = () => ({
    [Symbol.asyncIterator]: () => ({
      next: async () => {
        throw new KeelsonError('usage', 'no such file', { action: 'Name a file.' });
      },
    }),
  });
  const world = { note: () => {}, vault: { backupDatabase: missing } } as unknown as StepContext;
  const member = { host: 'etcd-0', name: 'etcd-0' } as View['desired']['members'][number];
  const data = {
    file: '/home/ann/lab.backup',
    etcdVersion: '3.6.8',
    sha256: '',
    sizeBytes: 1,
    bump: 1,
    token: 't',
    insteadOf: '',
    restore: '',
  };
  const brought = bringData(world, {} as View, { member, members: [member], image: 'etcd' }, data);
  await expect(brought).rejects.toMatchObject({
    code: 'usage',
    details: { action: expect.stringMatching('copy of that backup at /home/ann/lab.backup on this computer') },
  });
});
