import { describe, expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { Cut, CutForm } from '../../../src/testing/sim/gate.ts';
import { control } from '../../../src/testing/sim/systemd.ts';
import { apply, describeApplied } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { applied, byHand, having } from '../sim/having.ts';
import { cordoned } from '../sim/reboot.ts';
import { type Shape, shapeOf } from '../sim/world.ts';

const FORMS: readonly CutForm[] = ['not-run', 'reply-lost', 'still-running', 'run-twice'];
const CHECKPOINT = '/var/lib/kubelet/allocated_pods_state';

async function run(sim: SimCluster, shape: Shape, rebuild: readonly string[], cuts: readonly Cut[] = []) {
  const [process, asked] = [sim.process({ cuts }), [] as string[]];
  const confirm = async ({ steps }: { steps: readonly { kind: string }[] }) => asked.push(steps[0]?.kind ?? '') > 0;
  const ended = await sim.clock.drive(apply(process, shape, { request: { rebuild, confirm } }), 12 * 3_600_000);
  await sim.clock.advance(20_000);
  return { end: describeApplied(ended), asked, calls: process.gate.calls() };
}

function machineOf(sim: SimCluster, name: string) {
  const machine = sim.machines.get(hostId(name));
  if (machine === undefined) throw new Error(`there is no ${name}`);
  return machine;
}

async function sick(shape: Shape, ...names: readonly string[]): Promise<SimCluster> {
  const sim = await runningCluster(shape, 1);
  for (const name of names) machineOf(sim, name).putFile(CHECKPOINT, 'damaged', '600', 0);
  return sim;
}

const isCleared = (sim: SimCluster, name: string) => !machineOf(sim, name).files.has(CHECKPOINT);
const memberOf = (sim: SimCluster, name: string) => sim.etcd.data(hostId(name))?.memberId;

async function expectWhole(sim: SimCluster, shape: Shape): Promise<void> {
  expect([(await run(sim, shape, [])).end, cordoned(sim), sim.check()]).toEqual(['nothing-to-do', [], []]);
}

const kinds = [
  ['stacked-1+1', 'packages', 'worker-0', 'rebuild-left'],
  ['stacked-3+1', 'bundle', 'cp-0', 'rebuild-left'],
  ['stacked-1+1', 'bundle', 'cp-0', 'rebuild-cleared'],
  ['stacked-1+0', 'packages', 'cp-0', 'rebuild-cleared'],
  ['external-3+2+1', 'preinstalled', 'cp-1', 'rebuild-left'],
  ['external-3+1+1', 'packages', 'cp-0', 'rebuild-cleared'],
] as const;

describe.each(kinds)('a rebuild in %s (%s) of %s', (text, source, name, kind) => {
  const shape = shapeOf(text, source);

  it('asks once, and replaces a member only if the others can spare it', async () => {
    const sim = await sick(shape, name);
    const before = memberOf(sim, name);
    expect(await run(sim, shape, [name])).toMatchObject({ end: 'done', asked: [kind] });
    expect([isCleared(sim, name), memberOf(sim, name) !== before]).toEqual([true, text === 'stacked-3+1']);
    await expectWhole(sim, shape);
  });

  it('goes on after an interruption, also without the flag', async () => {
    const { calls } = await run(await sick(shape, name), shape, [name]);
    const count = 4;
    for (let n = 1; n <= count; n += 1) {
      const sim = await sick(shape, name);
      const cut = { at: Math.floor((calls * n) / (count + 1)), form: FORMS[n % FORMS.length] ?? 'not-run' };
      await run(sim, shape, [name], [cut]);
      const hasBegun = machineOf(sim, name).files.has('/var/lib/keelson/rebuild');
      const { end } = await run(sim, shape, hasBegun && n % 2 === 0 ? [] : [name]);
      expect([cut, end, isCleared(sim, name)]).toEqual([cut, 'done', true]);
      await expectWhole(sim, shape);
      sim.stopClients();
    }
  });
});

it('takes several nodes in turn, control planes first', async () => {
  const shape = shapeOf('stacked-3+1', 'packages');
  const names = ['worker-0', 'cp-2', 'cp-1'];
  const sim = await sick(shape, ...names);
  expect(await run(sim, shape, names)).toMatchObject({ end: 'done', asked: names.map(() => 'rebuild-left') });
  expect(names.filter((name) => isCleared(sim, name))).toEqual(names);
  await expectWhole(sim, shape);
});

it('rebuilds a worker while a control plane is down, but no other control plane', async () => {
  const shape = shapeOf('stacked-3+1', 'packages');
  const sim = await sick(shape, 'worker-0', 'cp-1');
  sim.powerOff(hostId('cp-2'));
  await sim.clock.advance(120_000);
  expect((await run(sim, shape, ['cp-1'])).end).toMatch(/^(host\.unreachable|rebuild\.refused)/);
  await run(sim, shape, ['worker-0']);
  const isOver = !machineOf(sim, 'worker-0').files.has('/var/lib/keelson/rebuild');
  expect([isCleared(sim, 'cp-1'), isCleared(sim, 'worker-0'), isOver, sim.check()]).toEqual([false, true, true, []]);
});

it('a worker whose containerd cannot list its images blocks no other machine', async () => {
  const shape = shapeOf('stacked-1+1', 'bundle');
  const sim = await sick(shape, 'worker-0');
  const worker = machineOf(sim, 'worker-0');
  worker.fail('images', 'killed');
  control(worker, 'stop', 'kubelet.service', 0);
  await sim.clock.advance(120_000);
  const subject = having(shape, { kubelet: { maxPods: 50 } });
  expect(await applied(sim, shape, subject)).toMatch(/^host\.command-failed: containerd on worker-0 does not work/);
  expect(machineOf(sim, 'cp-0').files.get('/var/lib/kubelet/config.yaml')?.content).toContain('maxPods: 50');
});

describe('a rebuild changes nothing', () => {
  const shape = shapeOf('stacked-1+1', 'packages');
  const spec = { nodeName: 'worker-0', containers: [{ name: 'app', image: 'app:dev', imagePullPolicy: 'Never' }] };

  it.each<[string, (sim: SimCluster) => unknown, Shape, RegExp]>([
    [
      'while the registry is down',
      (sim) => Object.assign(machineOf(sim, 'worker-0'), { registry: false }),
      shape,
      /^rebuild\.images: .*kube-proxy/,
    ],
    [
      'while a pod has an image that was imported by hand',
      (sim) => {
        machineOf(sim, 'worker-0').images.add('docker.io/library/app:dev');
        byHand(sim, { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'app', namespace: 'default' }, spec });
      },
      shape,
      /^rebuild\.images: .*app:dev/,
    ],
    ['while cluster.yaml asks for an upgrade', () => {}, { ...shape, version: 'v1.36.4' }, /^rebuild\.refused/],
  ])('%s', async (_name, arrange, wanted, refusal) => {
    const sim = await sick(shape, 'worker-0');
    arrange(sim);
    expect((await run(sim, wanted, ['worker-0'])).end).toMatch(refusal);
    expect([isCleared(sim, 'worker-0'), cordoned(sim)]).toEqual([false, []]);
  });

  it('for one of two members, which the quorum needs', async () => {
    const two = shapeOf('stacked-2+1', 'packages');
    const sim = await sick(two, 'cp-1');
    expect([(await run(sim, two, ['cp-1'])).end, isCleared(sim, 'cp-1')]).toEqual([
      expect.stringMatching(/^safety\.quorum/),
      false,
    ]);
  });
});
