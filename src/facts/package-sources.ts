import { paths } from '../desired/paths.ts';
import { parseTexts } from './files.ts';

const ENTRY = /^[ \t]*(?:deb(?:-src)?\s|URIs:|(?:baseurl|mirrorlist|metalink)\s*=|[a-z+]+:\/).*/gim;

/** Matches the URL of a signing key. dnf's `gpgkey` may go on over several lines, as `baseurl` may. */
const KEY = /\.(?:gpg|asc|key)$/;

/** Parses the `source` lines of `survey`. Returns the repository URLs in each of the owner's files, without credentials. */
export function packageSourcesIn(lines: readonly string[]): ReadonlyMap<string, readonly string[]> {
  const texts = parseTexts(lines.join('\n'));
  for (const own of [paths.aptSource, paths.dnfSource]) texts.delete(own);
  return new Map([...texts].map(([path, text]) => [path, urlsIn(text.replaceAll(/#.*/g, ''))]));
}

function urlsIn(text: string): readonly string[] {
  const urls = (text.match(ENTRY) ?? []).flatMap((entry) => {
    // A suite that does not end with a slash is a repository of its own, below the URL.
    const suite = (/^\s*deb.*:\/\S+\s+(\S+)/.exec(entry) ?? /^Suites:\s*(\S*[^\s/])(?!\S)/im.exec(text))?.[1] ?? '/';
    const found = entry.match(/\b[a-z+]+:\/\S+/g)?.filter((url) => !KEY.test(url)) ?? [];
    return found.map((url) => (suite.endsWith('/') ? url : `${url.replace(/\/$/, '')}/dists/${suite}`));
  });
  return [...new Set(urls.map((url) => url.replace(/(?<=\/\/)[^/]*@/, '')))];
}
