import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { asLaunched } from './library-plan.ts';
import { measuredAlone } from './measuring.ts';
import { runRounds } from './rounds.ts';
import type { Suite } from './types.ts';

/**
 * Measures an apply of keelson against the simulation, with up to a thousand machines. The simulated machines live in the same process and their memory counts,
 * so keelson itself takes less. There is no ssh process for each machine here; the fan-out measures those.
 */
export const memorySuite: Suite = {
  name: 'memory',
  run: async (bench) => {
    const folder = mkdtempSync(join(tmpdir(), 'keelson-bench-'));
    const script = join(import.meta.dirname, '../apply-simulated.ts');
    const cases = [
      { name: 'keelson-4-simulated', shape: 'stacked-3+1' },
      { name: 'keelson-100-simulated', shape: 'stacked-3+97' },
      { name: 'keelson-1000-simulated', shape: 'stacked-3+997' },
    ].map(({ name, shape }) => ({
      name,
      run: () =>
        measuredAlone(
          { argv: [process.execPath, ...asLaunched, script, shape], cwd: folder, env: { HOME: folder } },
          bench,
        ),
    }));
    try {
      await runRounds('memory', cases, bench, Math.ceil(bench.rounds / 2));
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  },
};
