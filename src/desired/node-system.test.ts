import { expect, it } from 'vitest';
import { nodeFitness } from '../ports/commands/preflight/preflight.ts';
import { baseModules } from './node-system.ts';

// The script names the modules itself, because each has its own sign of being built into the kernel.
it('the preflight checks every kernel module that a node needs', () => {
  const checked = nodeFitness()
    .argv.join('\n')
    .matchAll(/echo module=(\w+)/g);
  expect([...checked].map(([, name]) => name)).toEqual(baseModules);
});
