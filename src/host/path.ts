import { KeelsonError } from '../model/errors.ts';

/** Throws if a path on a machine is not absolute, is not normalised, or contains control characters. */
export function checkPath(path: string): void {
  const parts = path.split('/').slice(1);
  const plain = path.startsWith('/') && parts.every((part) => part !== '' && part !== '.' && part !== '..');
  if (!plain || /\p{Cc}/u.test(path)) {
    throw new KeelsonError('internal', `${JSON.stringify(path)} is not a valid path for a file`);
  }
}

export function checkMode(mode: string): void {
  if (!/^[0-7]{3}$/.test(mode)) throw new KeelsonError('internal', `${JSON.stringify(mode)} is not a valid file mode`);
}

/** Returns all parent directories of a path, from the root down. */
export function parentsOf(path: string): string[] {
  const parts = path.split('/').slice(1, -1);
  return ['/', ...parts.map((_, n) => `/${parts.slice(0, n + 1).join('/')}`)];
}
