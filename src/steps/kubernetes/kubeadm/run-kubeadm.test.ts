import { expect, it } from 'vitest';
import { done, worldWith } from '../../../testing/world.ts';
import { runKubeadm } from './run-kubeadm.ts';

it('keeps what kubeadm said, and none of the secrets that it was given', async () => {
  const kept: string[] = [];
  const said =
    '[preflight] Running pre-flight checks\n\t[WARNING Hostname]: token abcdef.0123456789abcdef\n\t[WARNING HTTPProxy]: uses proxy "http://me:pass@proxy:3128"\n';
  const world = worldWith({ host: { run: async () => done(said) }, output: (text) => kept.push(text) });
  await runKubeadm(world, 'join', '', ['abcdef.0123456789abcdef']);
  expect(kept).toEqual([
    '[preflight] Running pre-flight checks\n\t[WARNING Hostname]: token [redacted]\n\t[WARNING HTTPProxy]: uses proxy "http://[redacted]@proxy:3128"',
  ]);
});
