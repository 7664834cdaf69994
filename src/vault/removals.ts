import type { Removal } from '../ports/removal.ts';
import { writeAtomic } from './files.ts';
import type { OpenVault } from './open.ts';
import { encodeRemovals } from './records.ts';
import type { Place } from './rotation.ts';
import { seal } from './seal.ts';

export async function saveRemovals(
  { fs, paths }: Place,
  vault: OpenVault,
  removals: readonly Removal[],
): Promise<void> {
  await writeAtomic(fs, paths.removals, await seal(encodeRemovals(removals), vault.sealsFor));
}
