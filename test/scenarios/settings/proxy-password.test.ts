import { expect, it } from 'vitest';
import { passwordName } from '../../../src/desired/registries.ts';
import { hostId } from '../../../src/model/ids.ts';
import { Secret } from '../../../src/model/secret.ts';
import { makePlan, type Subject } from '../../../src/operations/run/run.ts';
import { apply, describeApplied } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { policy, shapeOf, subjectOf } from '../sim/world.ts';

const DROP_IN = '/etc/systemd/system/containerd.service.d/keelson-proxy.conf';

it('the mark of a proxy’s password is for root alone, also where an older version has left it open', async () => {
  const shape = shapeOf('3', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const { config, ...rest } = subjectOf(shape);
  const proxy = { url: 'http://10.77.0.9:3128', user: 'keelson' };
  const subject: Subject = { ...rest, config: { ...config, spec: { ...config.spec, proxy } } };
  sim.vault.backupAccess = new Map([[passwordName('10.77.0.9:3128'), new Secret('correct horse')]]);
  const steps = async () => {
    const { ports, exit } = sim.process();
    const made = makePlan(subject, ports, { kind: 'apply' }, new AbortController().signal, policy);
    const { result } = await sim.clock.drive(made);
    exit();
    return result.ok ? result.plan.steps : result.refusals;
  };
  const run = async () => describeApplied(await sim.clock.drive(apply(sim.process(), shape, { subject })));

  expect(await run()).toBe('done');
  expect(await steps()).toEqual([]);
  const machine = sim.machines.get(hostId('etcd-1'));
  const dropIn = machine?.files.get(DROP_IN);
  expect(dropIn).toMatchObject({ mode: '600', content: expect.stringContaining('as keelson with password no. ') });

  if (machine === undefined || dropIn === undefined) throw new Error('there is no drop-in');
  machine.files.set(DROP_IN, { ...dropIn, mode: '644' });
  const started = machine.units.get('containerd.service')?.startedAt;
  expect(await steps()).toMatchObject([
    { kind: 'machine-proxy', on: 'etcd-1', risk: 'safe', changes: [{ summary: `mode of ${DROP_IN} 644 -> 600` }] },
  ]);
  expect(await run()).toBe('done');
  expect(machine.files.get(DROP_IN)).toEqual(dropIn);
  expect(machine.units.get('containerd.service')?.startedAt).toBe(started);
  expect(await steps()).toEqual([]);
});
