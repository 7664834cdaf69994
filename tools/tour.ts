import { setTimeout } from 'node:timers/promises';
import type { Output } from '../src/cli/io.ts';
import { plainSigns } from '../src/cli/plain-signs.ts';
import { tour } from './tour/tour.ts';

// `make tour`: shows keelson at work on simulated machines. The tour writes no file and opens no connection.

const { stdout, env } = process;
const isTTY = stdout.isTTY === true;
const output: Output = {
  write: (text) => void stdout.write(isTTY ? plainSigns(text, env) : text),
  written: async () => {},
  isTTY,
  size: () => ({ columns: stdout.columns || 80, rows: stdout.rows || 24 }),
  onResize: (changed) => {
    stdout.on('resize', changed);
    return () => stdout.off('resize', changed);
  },
};

stdout.on('error', (error: NodeJS.ErrnoException) => process.exit(error.code === 'EPIPE' ? 0 : 1));
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));
// The live view hides the cursor.
if (isTTY) process.on('exit', () => stdout.write('\u001b[?25h'));

await tour({ output, env, pause: isTTY ? setTimeout : async () => {} });
