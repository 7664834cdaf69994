import { setTimeout as delay } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { together } from './parallel.ts';

it('reports the first failure, although a task that it has aborted ends earlier', async () => {
  const { all, signal } = together(new AbortController().signal);
  const cause = new Error('the server is silent');
  const aborted = delay(60_000, undefined, { signal });
  const slowToEnd = aborted.catch(() => delay(0));
  await expect(all<unknown>([all([Promise.reject(cause), slowToEnd]), aborted])).rejects.toBe(cause);
});
