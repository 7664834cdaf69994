import { createHash } from 'node:crypto';
import { memoize } from '../../model/memoize.ts';
import { manifestWords } from '../../render/manifest.ts';

/** Returns the SHA-256 digest of a manifest's command. Each argument ends with a NUL byte, as in /proc/PID/cmdline. */
export const argumentsDigest = memoize((manifest: string): string =>
  createHash('sha256')
    .update(
      manifestWords(manifest)
        .map((argument) => `${argument}\0`)
        .join(''),
    )
    .digest('hex'),
);
