import { expect, it } from 'vitest';
import { paths } from '../../desired/paths.ts';
import { hostId } from '../../model/ids.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { runningCluster } from '../../testing/views/nodes.ts';
import { scene } from '../../testing/views/scene.ts';
import { tryKubeletConfig } from './try-settings.ts';

it('names each file that can hold a flag which the new kubelet refuses', async () => {
  const { view } = scene(runningCluster());
  const desired = {
    ...view.desired,
    software: { ...view.desired.software, source: 'packages' },
  } as typeof view.desired;
  const run = async () => ({ exitCode: 1, stdout: '', stderr: 'unknown flag: --no-such-flag' });
  const ctx = { host: { run } } as unknown as StepContext;
  const error = await tryKubeletConfig(ctx, { ...view, desired }, hostId('cp-0'), 'v1.36.3').catch((thrown) => thrown);
  expect(error).toMatchObject({ code: 'upgrade.refused', message: expect.stringContaining('--no-such-flag') });
  for (const file of ['/etc/default/kubelet', '/etc/sysconfig/kubelet', paths.kubeletFlags, 'a drop-in'])
    expect(error.action).toContain(file);
});
