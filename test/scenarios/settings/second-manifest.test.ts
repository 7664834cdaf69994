import { expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import { runningCluster } from '../sim/founded.ts';
import { applyFile, clusterFile, fileOn, NEW, OLD } from '../sim/tuned.ts';

const flag = (component: string) => ({ controlPlane: { [component]: { extraArgs: [{ name: 'v', value: '3' }] } } });

it('a copy of a manifest refuses only the plans that restart its pod, and before anything changes', async () => {
  const sim = await runningCluster(clusterFile(OLD).shape, 1);
  const manifest = () => fileOn(sim, 'cp-0', paths.apiServerManifest);
  const before = manifest();
  sim.machines.get(hostId('cp-0'))?.putFile(`${paths.apiServerManifest}.bak`, before, '600', 0);
  const refusal = /^status\.manifest-copy: .*kube-apiserver\.yaml\.bak/;
  expect(await applyFile(sim, clusterFile(OLD, { spec: flag('apiServer') }))).toMatch(refusal);
  expect(await applyFile(sim, clusterFile(NEW))).toMatch(refusal);
  expect(manifest()).toBe(before);
  expect(await applyFile(sim, clusterFile(OLD, { spec: flag('scheduler') }))).toBe('done');
});
