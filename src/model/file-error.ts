/** Readable descriptions of the operating system's error codes, for messages about files. */
const REASONS: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  EPERM: 'permission denied',
  EISDIR: 'it is a directory',
  ENOTDIR: 'a part of its path is a file, not a directory',
  ENOENT: 'a directory on its path does not exist',
  ELOOP: 'its symbolic links form a loop',
  ENAMETOOLONG: 'its name is too long',
  ENOSPC: 'no space is left on the disk',
  EDQUOT: 'the disk quota is used up',
  EROFS: 'the file system is read-only',
  EIO: 'the disk fails',
};

function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : '';
}

function reasonOf(error: unknown): string {
  const code = codeOf(error);
  return REASONS[code] ?? (code === '' ? (error instanceof Error ? error.message : String(error)) : code);
}

/** Returns a message such as `X does not exist` or `X cannot be read: permission denied`. keelson uses this wording for every file that the user has named. */
export function cannotRead(path: string, error: unknown): string {
  return codeOf(error) === 'ENOENT' ? `${path} does not exist` : `${path} cannot be read: ${reasonOf(error)}`;
}

/** Returns a message such as `X cannot be written: no space is left on the disk`. */
export function cannotWrite(path: string, error: unknown): string {
  return `${path} cannot be written: ${reasonOf(error)}`;
}
