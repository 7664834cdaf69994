import { type NamedFiles, SEALED_FILES } from '../../desired/operator-files.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { digestOf } from '../../model/canonical-json.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { Secret } from '../../model/secret.ts';
import type { StepContext } from '../../ports/step-context.ts';
import type { Vault } from '../../ports/vault.ts';
import { factOf } from '../../state/fact.ts';
import { attributeChanges } from '../lib/compare.ts';
import type { Change } from '../lib/types.ts';

const NONE: NamedFiles = { plain: {}, unread: [] };
const [PATH, MODE] = [paths.backupFiles, '600'];

/** Returns the content of a backup's files.json. Machines store it, so the files that may hold passwords are encrypted. */
export async function carriedFiles(
  { plain, secret }: NamedFiles,
  vault: Pick<Vault, 'sealedCopy'>,
): Promise<Readonly<Record<string, string>>> {
  return secret === undefined ? plain : { ...plain, [SEALED_FILES]: await vault.sealedCopy(secret) };
}

/** Compares a machine's files.json by its digest. The machine keeps its copy while a file cannot be read, because that copy may be the last one. */
export function carriedChanges(view: View, on: HostId): readonly Change[] {
  const { plain, secret, unread } = view.desired.files.named ?? NONE;
  const files = factOf(view, on, 'files');
  const fact = files.at.get(PATH);
  if (fact?.is !== 'file') return [{ summary: `create ${PATH} (${MODE})` }];
  if (unread.length > 0) return [];
  const isSame =
    secret === undefined
      ? fact.sha256 === textOf(plain).sha256()
      : files.text.get(paths.backupFilesMark) === markOf(view, fact.sha256);
  return isSame ? attributeChanges(files, PATH, MODE) : [{ summary: `change ${PATH}` }];
}

export async function carriedToPlace({ vault }: StepContext, view: View, on: HostId): Promise<readonly FileSpec[]> {
  if (carriedChanges(view, on).length === 0) return [];
  const named = view.desired.files.named ?? NONE;
  const content = textOf(await carriedFiles(named, vault));
  const mark = { path: paths.backupFilesMark, mode: MODE, content: markOf(view, content.sha256()) };
  return [{ path: PATH, mode: MODE, content }, ...(named.secret === undefined ? [] : [mark])];
}

function textOf(files: object): Secret {
  return new Secret(`${JSON.stringify(files)}\n`);
}

/** Each encryption gives other bytes, so this mark ties the file's digest to its content and its recipients. */
function markOf({ desired, facts: { vault } }: View, sha256 = ''): string {
  const { plain, secret } = desired.files.named ?? NONE;
  const recipients = vault.is === 'known' && vault.value.is === 'open' ? vault.value.recipients : [];
  return `${digestOf([sha256, plain, secret?.sha256() ?? '', recipients ?? []])}\n`;
}
