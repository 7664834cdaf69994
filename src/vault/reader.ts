import { errorCode, type FileSystem } from './files.ts';
import { type FileContent, openVault } from './open.ts';

/** A file that was read, with its text; null if it was missing. */
type Read = readonly [path: string, text: string | null];

/**
 * Returns a function that reads the vault. Each call reads all files and the identity, because another process may have changed them. They are decrypted and
 * checked again only if one differs.
 */
export function vaultReader(fs: FileSystem, folder: string, identityFile: string): () => Promise<FileContent> {
  let last: { reads: readonly Read[]; content: FileContent } | undefined;
  return async () => {
    const known = last;
    if (known !== undefined && (await isUnchanged(fs, known.reads))) return known.content;
    const reads: Read[] = [];
    const content = await openVault(recording(fs, reads), folder, identityFile);
    last = { reads, content };
    return content;
  };
}

function recording(fs: FileSystem, reads: Read[]): FileSystem {
  const readFile = async (path: string): Promise<string> => {
    let text: string | null = null;
    try {
      text = await fs.readFile(path, 'utf8');
      return text;
    } finally {
      reads.push([path, text]);
    }
  };
  // openVault reads only text.
  return { ...fs, readFile: readFile as unknown as FileSystem['readFile'] };
}

async function isUnchanged(fs: FileSystem, reads: readonly Read[]): Promise<boolean> {
  const same = reads.map(([path, text]) =>
    fs.readFile(path, 'utf8').then(
      (now) => now === text,
      (error: unknown) => text === null && errorCode(error) === 'ENOENT',
    ),
  );
  return (await Promise.all(same)).every(Boolean);
}
