import { join } from 'node:path';
import * as z from 'zod';
import { parseJson } from '../model/fields.ts';
import { reveal } from '../model/reveal.ts';
import { Secret } from '../model/secret.ts';
import type { Applies, AppliesHere } from '../ports/applies.ts';
import { type FileSystem, readOptional, writeAtomic } from './files.ts';
import type { AgeIdentity } from './identity.ts';
import { unseal } from './seal.ts';

/** The name of the file with {@link AppliesHere.appliedHere}. It is no record: it must reach neither git, nor a machine, nor a backup. */
export const APPLIED_HERE_FILE = 'applied-here';

const stamp = { run: z.string().exactOptional(), who: z.string(), at: z.string(), command: z.string() };
const objectId = z.string().regex(/^[0-9a-f]{40,64}$/);
const change = z.object({
  path: z.array(z.string()),
  before: z.unknown().exactOptional(),
  after: z.unknown().exactOptional(),
});
const schema = z.object({
  keelson: z.literal('applies'),
  version: z.literal(1),
  clusterUid: z.string(),
  applies: z.object({
    fields: z.unknown().exactOptional(),
    log: z.array(
      z.object({
        ...stamp,
        number: z.int(),
        git: z.object({ commit: objectId, files: z.record(z.string(), objectId.nullable()) }).exactOptional(),
        changes: z.array(change),
      }),
    ),
    lastRun: z.object(stamp).exactOptional(),
  }),
});

export function encodeApplies(applies: Applies, clusterUid: string): Secret {
  return new Secret(JSON.stringify({ keelson: 'applies', version: 1, clusterUid, applies }));
}

/** Returns null for a record that is missing, damaged or of another cluster, because it must never lock a user out of the vault. */
export async function openApplies(
  fs: FileSystem,
  path: string,
  age: AgeIdentity,
  clusterUid: string,
): Promise<Applies | null> {
  const text = await readOptional(fs, path).catch(() => null);
  const opened = text === null ? null : await unseal(text, age);
  if (opened?.is !== 'opened') return null;
  const record = schema.safeParse(parseJson(reveal(opened.plaintext)), { jitless: true }).data;
  return record?.clusterUid === clusterUid ? record.applies : null;
}

export async function withAppliedHere(fs: FileSystem, folder: string, applies: Applies | null): Promise<AppliesHere> {
  const mark = await readOptional(fs, join(folder, APPLIED_HERE_FILE)).catch(() => null);
  return { ...(applies ?? { log: [] }), ...(mark === null ? {} : { appliedHere: mark.trim() }) };
}

export async function writeAppliedHere(fs: FileSystem, folder: string, mark: string | undefined): Promise<void> {
  if (mark !== undefined) await writeAtomic(fs, join(folder, APPLIED_HERE_FILE), `${mark}\n`);
}
