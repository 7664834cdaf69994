import { describe, expect, it } from 'vitest';
import { planLines } from '../../../src/cli/views/human/plan.ts';
import { makeStyle } from '../../../src/cli/views/human/style.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { PlanReport } from '../../../src/operations/reports/plan-report.ts';
import { planOf } from '../../../src/operations/run/run.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { all, asked, cordoned, watchBoots } from '../sim/reboot.ts';
import { present } from '../sim/versions.ts';
import { NEW, OLD, oldCluster } from './play.ts';
import { budget, deploy, readyOn, replicaSet } from './workloads.ts';

const text = (report: PlanReport | undefined): string =>
  report === undefined
    ? ''
    : planLines(report, { style: makeStyle(false), columns: 200, diff: false, verbose: false }).join('\n');
const commandsOf = ({ trace }: SimCluster) => trace.flatMap((line) => /the operator runs (.*)/.exec(line)?.[1] ?? []);
const change = (sim: SimCluster, name: string, patch: Record<string, unknown>) =>
  present(sim)?.mergePatch({ apiVersion: 'v1', kind: 'Node', name }, patch);

describe('--only and --except', () => {
  it('upgrade the control planes, a canary, a pool, and the rest', async () => {
    const { sim, run, upgraded } = await oldCluster('stacked-1+4');
    for (const name of ['worker-1', 'worker-3']) change(sim, name, { metadata: { labels: { pool: 'gpu' } } });
    const state = async (request: object) => [await run({ request }), ...upgraded()].join(' ');
    expect(await state({ only: ['control-plane'] })).toBe('done cp-0');
    expect(await state({ only: ['worker-2'] })).toBe('done cp-0 worker-2');
    expect(await state({ only: ['pool in (gpu)'], except: ['worker-3'] })).toBe('done cp-0 worker-1 worker-2');
    expect(await state({})).toBe('done cp-0 worker-0 worker-1 worker-2 worker-3');
  });

  it.each(['worker-7', 'worker-0,worker-7', 'pool=gpus', 'pool=='.repeat(2)])(
    'refuse %s, which matches no node',
    async (entry) => {
      const { run, upgraded } = await oldCluster('stacked-1+2');
      expect([await run({ request: { except: [entry] } }), upgraded()]).toEqual([
        expect.stringMatching(/^host\.unknown: --except \S+ matches no node/),
        [],
      ]);
    },
  );

  it('are refused when nothing is to be upgraded, and another change would disturb other nodes', async () => {
    const { run } = await oldCluster('stacked-1+2');
    expect(await run({ version: OLD, request: { only: ['worker-0'] } })).toBe('nothing-to-do');
    expect(await run({ version: OLD, kubelet: { maxPods: 200 }, request: { only: ['worker-0'] } })).toBe(
      'usage: --only and --except choose which nodes are upgraded, and do not limit other changes. This plan upgrades no node, and its other changes would disrupt cp-0 and worker-1',
    );
  });

  it('let a worker lose a removed setting of the kubelet when it catches up', async () => {
    const { sim, run } = await oldCluster('stacked-1+2');
    const config = () => sim.machines.get(hostId('worker-1'))?.files.get('/var/lib/kubelet/config.yaml')?.content;
    expect([await run({ version: OLD, kubelet: { maxPods: 30 } }), config()]).toEqual([
      'done',
      expect.stringContaining('maxPods'),
    ]);
    expect([await run({ request: { except: ['worker-1'] } }), await run(), await run()]).toEqual([
      'done',
      'done',
      'nothing-to-do',
    ]);
    expect(config()).not.toContain('maxPods');
  });

  it('stay with a saved plan', async () => {
    const { run, shown, upgraded } = await oldCluster('stacked-1+2');
    await run({ request: { except: ['worker-1'], confirm: async () => false } });
    const approved = shown.map(({ result }) => planOf(result))[0];
    expect(await run({ ...(approved && { approved }), request: { only: ['worker-1'] } })).toMatch(/^usage: /);
    expect([await run({ ...(approved && { approved }) }), upgraded()]).toEqual(['done', ['cp-0', 'worker-0']]);
  });

  it('name --all when no chosen machine asks for a reboot', async () => {
    const { run } = await oldCluster('stacked-1+2');
    const notes: string[] = [];
    const request = { only: ['worker-0'], note: (line: string) => notes.push(line) };
    expect([await run({ intent: asked, request }), notes]).toEqual([
      'nothing-to-do',
      [expect.stringContaining('--all')],
    ]);
  });

  it('let a reboot go on without a worker that has not come back, and reboot no machine twice', async () => {
    const { sim, run } = await oldCluster('stacked-1+3');
    const boots = watchBoots(sim);
    const onCall = (): void => {
      if (boots().includes(hostId('worker-1'))) sim.powerOff(hostId('worker-1'));
    };
    expect(await run({ intent: all, onCall })).toMatch(/^reboot\.not-back: worker-1 /);
    const rest = watchBoots(sim);
    expect([await run({ intent: all, request: { except: ['worker-1'] } }), rest()]).toEqual(['done', ['worker-2']]);
  });
});

describe('several workers at a time', () => {
  async function batchesOf(prepare: (sim: SimCluster) => unknown, host: (name: string) => object = () => ({})) {
    const { sim, run, shown } = await oldCluster('stacked-1+6');
    await prepare(sim);
    const seen: (readonly string[])[] = [];
    const end = await run({ upgrade: { maxUnavailable: 3 }, host, onCall: () => seen.push(cordoned(sim)) });
    return { end, seen, most: Math.max(...seen.map(({ length }) => length)), plan: text(shown[0]) };
  }

  it('come from one zone, and a zone is finished before the next', async () => {
    const zoneOf = (name: string): string => 'ab'.charAt(Number(name.at(-1)) % 2);
    const { end, seen, most, plan } = await batchesOf(
      () => {},
      (name) => ({ zone: zoneOf(name) }),
    );
    const zones = seen.map((nodes) => [...new Set(nodes.map(zoneOf))].join('')).filter((zone) => zone !== '');
    expect([end, most, zones.filter((zone, n) => zone !== zones[n - 1])]).toEqual(['done', 3, ['a', 'b']]);
    expect(plan).toContain('workers: 3 at a time, zone by zone: a → b\ntime: about 5 min');
  });

  it('are fewer while another worker is cordoned', async () => {
    const { end, most, plan } = await batchesOf((sim) => change(sim, 'worker-5', { spec: { unschedulable: true } }));
    expect([end, most]).toEqual(['done', 3]);
    expect(plan).toContain('workers: 2 at a time');
  });
});

it('the first Ctrl-C finishes the nodes in progress, and the same command continues', async () => {
  const { sim, run, upgraded } = await oldCluster('stacked-1+4');
  await deploy(sim, replicaSet('shop', 8), budget('shop', 1));
  const pressed = new AbortController();
  const onCall = (): void => {
    if (cordoned(sim).length === 2) pressed.abort('interrupted');
  };
  const upgrade = { maxUnavailable: 2 };
  expect(await run({ upgrade, onCall, cancel: pressed.signal })).toMatch(/^interrupted: /);
  expect([upgraded(), cordoned(sim), readyOn(sim, 'shop').length]).toEqual([['cp-0', 'worker-0', 'worker-1'], [], 8]);
  expect([await run({ upgrade }), upgraded().length]).toEqual(['done', 5]);
});

it('a no before the last control plane leaves the rollback open', async () => {
  const { run, upgraded } = await oldCluster('stacked-3+1');
  const asked: string[] = [];
  const lastControlPlane = async (host: string) => asked.push(host) < 0;
  expect(await run({ request: { lastControlPlane } })).toBe(
    `interrupted: the upgrade stopped before the last control plane, ${asked[0]}`,
  );
  expect([...upgraded(), ...asked].toSorted()).toEqual(['cp-0', 'cp-1', 'cp-2']);
  expect([await run({ version: OLD, request: { lastControlPlane } }), upgraded(), asked.length]).toEqual([
    'done',
    [],
    1,
  ]);
  expect([await run({ request: { lastControlPlane: async () => true } }), upgraded().length]).toEqual(['done', 4]);
});

describe('the commands of cluster.yaml', () => {
  it('are shown, and run only after a yes: before each batch, and after the pause', async () => {
    const { sim, run, shown } = await oldCluster('stacked-1+3');
    const upgrade = { maxUnavailable: 2, pause: '1h', beforeBatch: './no-alerts.sh', onDrainedNode: 'true' };
    await run({ upgrade, request: { confirm: async () => false } });
    expect(commandsOf(sim)).toEqual([]);
    for (const line of ['run on this computer: ./no-alerts.sh', 'run on it: true', 'wait 1h', 'time: about 1 h 10 min'])
      expect(text(shown[0])).toContain(line);
    const began = sim.clock.monotonicMs();
    expect(await run({ upgrade })).toBe('done');
    expect(commandsOf(sim)).toEqual(['./no-alerts.sh for worker-0 worker-1', './no-alerts.sh for worker-2']);
    expect(Math.floor((sim.clock.monotonicMs() - began) / 3_600_000)).toBe(1);
  });

  it('stop the run when they fail, and leave no node cordoned', async () => {
    const { sim, run, upgraded } = await oldCluster('stacked-1+2');
    expect([await run({ upgrade: { beforeBatch: 'false' } }), upgraded()]).toEqual([
      'upgrade.command: the command of spec.upgrade.beforeBatch ended with exit code 1',
      ['cp-0'],
    ]);
    expect([await run({ upgrade: { onDrainedNode: 'false' } }), upgraded(), cordoned(sim)]).toEqual([
      'upgrade.command: the command of spec.upgrade.onDrainedNode on worker-0 ended with exit code 1; worker-0 is uncordoned again',
      ['cp-0'],
      [],
    ]);
  });

  it('cost one worker at most if it does not survive its reboot', async () => {
    const { sim, run, upgraded } = await oldCluster('stacked-1+3');
    const boots = watchBoots(sim);
    const upgrade = { onDrainedNode: 'apt-get -y upgrade' };
    const onCall = (): void => {
      if (boots().length > 0) sim.powerOff(hostId('worker-0'));
    };
    expect(await run({ upgrade, onCall })).toMatch(/^reboot\.not-back: worker-0 /);
    expect(await run({ upgrade })).toMatch(/^upgrade\.not-ready: worker-0 has become unreachable while it was drained/);
    expect(await run({ intent: all, version: NEW })).toMatch(/^upgrade\.not-ready: worker-0 /);
    expect(upgraded()).toEqual(['cp-0', 'worker-0']);
    expect([await run({ upgrade, request: { except: ['worker-0'] } }), upgraded().length]).toEqual(['done', 4]);
  });

  it('update and reboot a worker in the drain of its upgrade', async () => {
    const { sim, run } = await oldCluster('stacked-1+2');
    const boots = watchBoots(sim);
    const drains: string[] = [];
    const onCall = (): void => {
      if (drains.at(-1) !== cordoned(sim).join()) drains.push(cordoned(sim).join());
    };
    expect(await run({ upgrade: { onDrainedNode: 'apt-get -y upgrade' }, onCall })).toBe('done');
    expect([boots(), drains.filter((nodes) => nodes !== '')]).toEqual([
      ['worker-0', 'worker-1'],
      ['cp-0', 'worker-0', 'worker-1'],
    ]);
    expect(sim.check()).toEqual([]);
  });
});
