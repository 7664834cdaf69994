import { basename } from 'node:path';
import pLimit from 'p-limit';
import { checksumOf } from './checksum.ts';
import { download, type Store } from './download.ts';
import { type Ask, bytesOf, type Http, type Reply } from './http.ts';
import { type Mirrors, mirrored } from './mirrors.ts';
import type { Descriptor, ImageManifest, Registry } from './registry.ts';
import type { Architecture, Release } from './releases.ts';
import { Refused, withRetries } from './retry.ts';

type Download = Pick<Release, 'url' | 'checksumUrl' | 'sha256'>;

/** Downloads each file only once, a few at a time. Every returned path leads to a complete file with the correct checksum. */
export interface Fetching {
  readonly release: (release: Download) => Promise<string>;
  readonly manifest: (image: string, architecture: Architecture) => Promise<ImageManifest>;
  readonly blob: (image: string, descriptor: Descriptor) => Promise<string>;
}

const AT_A_TIME = 4;
const LARGEST_CHECKSUMS = 1 << 20;

export function startFetching(
  { http, registry, mirrors, store }: { http: Http; registry: Registry; mirrors: Mirrors; store: Store },
  signal: AbortSignal,
): Fetching {
  const limit = pLimit(AT_A_TIME);
  const begun = new Map<string, Promise<string>>();

  function task<T>(work: () => Promise<T>): Promise<T> {
    return limit(async () => {
      signal.throwIfAborted();
      return work();
    });
  }

  function once(key: string, work: () => Promise<string>): Promise<string> {
    const running = begun.get(key) ?? task(work);
    begun.set(key, running);
    return running;
  }

  async function fetchRelease({ url, checksumUrl, sha256: recorded }: Download): Promise<string> {
    const sha256 = await publishedChecksum(basename(url), mirrored(checksumUrl, mirrors), recorded);
    const from = mirrored(url, mirrors);
    return download(store, { what: from.href, sha256, ask: (headers) => http.get(from, { headers }, signal) }, signal);
  }

  async function publishedChecksum(file: string, from: URL, recorded: string | undefined): Promise<string> {
    const text = await withRetries(
      from.href,
      async () => {
        const reply = await http.get(from, {}, signal);
        const bytes = await bytesOf(reply, LARGEST_CHECKSUMS, signal);
        if (reply.status !== 200 && recorded !== undefined) return recorded;
        if (reply.status !== 200) throw new Refused(`${reply.url.host} answers with status ${reply.status}`);
        return bytes.toString('utf8');
      },
      store.patience,
      signal,
    );
    return checksumOf(file, text, from.href);
  }

  function blob(image: string, { digest, size }: Descriptor): Promise<string> {
    const ask = (headers: Ask['headers']): Promise<Reply> => registry.blob(image, digest, headers, signal);
    const wanted = { what: `${image} (${digest})`, sha256: digest.replace('sha256:', ''), sizeBytes: size, ask };
    return once(digest, () => download(store, wanted, signal));
  }

  return {
    release: (release) => once(release.url, () => fetchRelease(release)),
    manifest: (image, architecture) => task(() => registry.manifest(image, architecture, signal)),
    blob,
  };
}
