import { MARK } from '../model/mark.ts';

/** Returns an apt source in deb822 format: a flat repository that is trusted only with its own signing key. */
export function aptSource(url: string, keyPath: string): string {
  return `${MARK}
Types: deb
URIs: ${url}
Suites: /
Signed-By: ${keyPath}
`;
}
