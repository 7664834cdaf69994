import { expect, it, vi } from 'vitest';
import { noQuestion, run } from '../../../src/cli/testing/run.ts';
import { openTarget } from '../../../src/operations/target.ts';
import { runningCluster } from '../sim/founded.ts';
import { targetIn } from '../sim/target.ts';
import { shapeOf, subjectOf } from '../sim/world.ts';

vi.mock('../../../src/operations/target.ts', () => ({ openTarget: vi.fn() }));

it('keelson release shows its plan, asks, and reports what is left to the user', async () => {
  const shape = { ...shapeOf('stacked-1+1', 'preinstalled'), patched: true } as const;
  const sim = await runningCluster(shape, 1);
  vi.mocked(openTarget).mockImplementation(async () => targetIn(sim.process(), subjectOf(shape)));
  const keelson = async (...words: readonly string[]) => {
    const running = run(['release', ...words], { interactive: true }, { ...noQuestion, confirm: async () => false });
    let hasEnded = false;
    void running.finally(() => {
      hasEnded = true;
    });
    while (!hasEnded) await new Promise(setImmediate).then(() => sim.clock.advance(100));
    return running;
  };

  const shown = await keelson('--dry-run');
  expect(shown).toMatchObject({
    code: 0,
    out: expect.stringMatching(/hand cp-0 back to kubeadm.*first certificate expires/s),
  });
  expect(await keelson()).toMatchObject({ code: 1, err: expect.stringContaining('Nothing was changed.') });
  expect(sim.vault.identity).not.toHaveProperty('releasedAt');

  const { code, out } = await keelson('--yes', '-o', 'json');
  expect([code, JSON.parse(out)]).toMatchObject([
    0,
    {
      kind: 'Run',
      outcome: 'done',
      handover: {
        vault: '.keelson/lab/released-UID',
        differences: [],
        upgrade: { others: 'kubeadm upgrade node --patches /etc/kubernetes/patches' },
      },
    },
  ]);
  expect(await keelson()).toMatchObject({ code: 0, out: 'Nothing to do: keelson does not manage lab.\n' });
});
