import { expect, it } from 'vitest';
import type { RunId } from '../../src/model/ids.ts';
import type { KubeApi } from '../../src/ports/kube-api.ts';
import { apply, describeApplied } from './sim/apply.ts';
import { runningCluster } from './sim/founded.ts';
import { having } from './sim/having.ts';
import { shapeOf } from './sim/world.ts';

it('the requests of a run name it for the audit log, and later ones do not', async () => {
  const shape = shapeOf('stacked-1+1', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const subject = having(shape, { access: { viewers: ['auditor'] } });
  sim.reconfigure(subject.config, subject.software);
  const process = sim.process();
  const [runs, named] = [new Set<RunId>(), new Set<RunId | undefined>()];
  let run: RunId | undefined;
  const kube: KubeApi = {
    ...process.ports.kube,
    nameRun: (id) => {
      run = id;
    },
    apply: (...given) => {
      named.add(run);
      return process.ports.kube.apply(...given);
    },
  };
  const request = { event: (event: { run: RunId }) => void runs.add(event.run) };
  const end = apply({ ...process, ports: { ...process.ports, kube } }, shape, { subject, request });
  expect(describeApplied(await sim.clock.drive(end))).toBe('done');
  expect([runs.size, named, run]).toEqual([1, runs, undefined]);
});
