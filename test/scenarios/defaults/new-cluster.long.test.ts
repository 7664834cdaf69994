import { expect, it } from 'vitest';
import { cluster } from './cluster.ts';

it('is healthy', async () => {
  const { keelson } = await cluster();
  expect((await keelson('status')).said).toContain('healthy');
});
