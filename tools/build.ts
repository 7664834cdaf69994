import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { buildDist } from './build/dist.ts';

// `npm run dist`: builds the program and the library in dist/, as they are published. Does nothing when no source changed.
// `make install` gives --no-types: the library's declarations take most of the time, and the program does not need them.
const { values } = parseArgs({
  options: { force: { type: 'boolean', default: false }, types: { type: 'boolean', default: true } },
  allowNegative: true,
});

await buildDist(join(import.meta.dirname, '..'), values).catch((error: Error) => {
  // esbuild has already printed its own.
  if (!('errors' in error)) process.stderr.write(`${error.message}\n`);
  process.exitCode = 1;
});
