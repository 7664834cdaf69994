import { describe, expect, it } from 'vitest';
import { etcdSetObjects } from '../../../src/etcd-cluster/render/index.ts';
import type { SimSet } from '../../../src/testing/sim/etcd-set.ts';
import {
  apply,
  applyKilled,
  BACKUP,
  begun,
  configOf,
  founded,
  planned,
  readyIn,
  restored,
  textOf,
  titles,
  WITH_BACKUPS,
} from './etcd-set-cases.ts';

const ALL = ['etcd-0', 'etcd-1', 'etcd-2'];
const withCount = (value: string) =>
  textOf({ more: `, extraArgs: [{ name: snapshot-count, value: "${value}" }]${BACKUP}` });
const WRONG = withCount('many');

/** Returns an etcd whose StatefulSet has settings with which no member has started yet. */
async function pending(text: string): Promise<SimSet> {
  const sim = await founded(WITH_BACKUPS);
  sim.kubectlApply(etcdSetObjects(configOf(text)));
  sim.pass(5);
  return sim;
}

describe('a restore during a rolling update', () => {
  it('is refused if a member does not start with the new settings, and works after an apply', async () => {
    const sim = await founded(WITH_BACKUPS);
    await apply(sim, WRONG);
    for (const text of [WRONG, WITH_BACKUPS]) expect(await restored(sim, text)).toBe('set.update-unfinished');
    expect(await readyIn(sim)).toEqual(['etcd-0', 'etcd-1']);
    expect([await apply(sim, WITH_BACKUPS), await restored(sim, WITH_BACKUPS)]).toEqual(['done', 'done']);
  });

  it('is refused if no member has tried the new settings, and etcd.yaml no longer has them', async () => {
    const sim = await pending(WRONG);
    expect(await restored(sim, WITH_BACKUPS)).toBe('set.update-unfinished');
    expect(await readyIn(sim)).toEqual(ALL);
  });

  it('works after an apply has corrected the settings, although most members have lost their data', async () => {
    const sim = await founded(WITH_BACKUPS);
    await apply(sim, textOf({ more: `, image: { repository: nowhere/etcd }${BACKUP}` }));
    for (const pod of ['etcd-0', 'etcd-1']) sim.wipe(pod);
    expect(await restored(sim, WITH_BACKUPS)).toBe('set.update-unfinished');
    await apply(sim, WITH_BACKUPS);
    expect(await restored(sim, WITH_BACKUPS)).toBe('done');
  });

  it('goes on with the settings of etcd.yaml', async () => {
    expect(await restored(await pending(withCount('5000')), withCount('5000'))).toBe('done');
  });
});

it('a killed restore ends when it is run again, although it has removed the volumes of members whose nodes are gone', async () => {
  const sim = await founded(WITH_BACKUPS);
  for (const pod of ['etcd-0', 'etcd-1']) sim.loseNode(pod);
  expect(await restored(sim, WITH_BACKUPS, sim.start(17))).toBe('killed');
  expect(await restored(sim, WITH_BACKUPS)).toBe('done');
  expect(await apply(sim, WITH_BACKUPS)).toBe('done');
  expect([await readyIn(sim), sim.wrong]).toEqual([ALL, []]);
});

describe('members that all exit because of a setting', () => {
  async function stopped(): Promise<SimSet> {
    const sim = await pending(WRONG);
    expect(await restored(sim, WRONG)).toMatch(/^failed/);
    expect(await readyIn(sim)).toEqual([]);
    return sim;
  }

  it('get the corrected settings at once, wherever keelson is killed', async () => {
    expect(titles(await planned(await stopped(), WITH_BACKUPS))).toContain(
      'start the stopped members with the new settings',
    );
    for (let at = 1; ; at += 2) {
      const sim = await stopped();
      const writes = await applyKilled(sim, WITH_BACKUPS, at);
      sim.pass(30);
      // A killed run may have removed the StatefulSet. The next run then only makes it again.
      if ((await apply(sim, WITH_BACKUPS)) !== 'done') await apply(sim, WITH_BACKUPS);
      expect([at, await readyIn(sim), titles(await planned(sim, WITH_BACKUPS)), sim.wrong]).toEqual([at, ALL, [], []]);
      if (writes < at) return;
    }
  });

  it('do not get another place for their log', async () => {
    const storage = '{ size: 8Gi, wal: { size: 2Gi } }';
    expect(await planned(await stopped(), textOf({ storage, more: BACKUP }))).toEqual(['set.change']);
  });

  it('are repaired before they are upgraded', async () => {
    const older = (text: string) => text.replace('v3.6.8', 'v3.5.32');
    const sim = await founded(older(WITH_BACKUPS));
    sim.kubectlApply(etcdSetObjects(configOf(older(WRONG))));
    await restored(sim, older(WRONG), sim.start(), { etcdVersion: '3.5.32' });
    expect(await planned(sim, WITH_BACKUPS)).toEqual(['set.change']);
    expect(await apply(sim, older(WITH_BACKUPS))).toBe('done');
  });

  it('are left alone if most of them have lost their data', async () => {
    const sim = await founded();
    for (const pod of ALL) sim.wipe(pod);
    expect(await planned(sim, withCount('5000'))).toEqual(['set.quorum-lost']);
  });
});

it('members that only wait for their nodes keep the settings that work', async () => {
  const sim = await founded(WITH_BACKUPS);
  const uncordon = ALL.map((pod) => sim.cordon(pod));
  sim.evictAll();
  expect(await apply(sim, WRONG)).toBe('set.others-not-ready');
  for (const bringBack of uncordon) bringBack();
  sim.pass(10);
  expect(await readyIn(sim)).toEqual(ALL);
});

describe('a first apply that is interrupted when etcd has a quorum', () => {
  async function withQuorum(text: string, nodes: number): Promise<SimSet> {
    const sim = await begun({ from: null });
    sim.keepNodes(nodes);
    sim.kubectlApply(etcdSetObjects(configOf(text)));
    sim.pass(30);
    expect(await readyIn(sim)).toHaveLength(nodes);
    return sim;
  }

  it('waits for a member without a node, which could not start after the founding', async () => {
    const plan = await planned(await withQuorum(textOf({}), 2), textOf({}));
    expect(titles(plan)).toEqual(['wait until all members are ready', 'forbid members to start without data']);
  });

  it('keeps the quorum if etcd.yaml gets a wrong flag', async () => {
    const sim = await withQuorum(WITH_BACKUPS, 2);
    expect(await apply(sim, WRONG)).toMatch(/^failed/);
    expect(await readyIn(sim)).toEqual(['etcd-0', 'etcd-1']);
  });

  it.each([3, 4])('ends with three members in etcd.yaml, and %i nodes', async (nodes) => {
    const sim = await withQuorum(textOf({ replicas: 5 }), nodes);
    expect(await apply(sim, textOf({}))).toBe('done');
    expect([await readyIn(sim), titles(await planned(sim, textOf({}))), sim.wrong]).toEqual([ALL, [], []]);
  });

  it('needs a backup, and no reset, if most nodes are gone but one volume is left', async () => {
    const sim = await withQuorum(WITH_BACKUPS, 3);
    for (const pod of ['etcd-0', 'etcd-1']) sim.loseNode(pod);
    expect(await planned(sim, WITH_BACKUPS)).toEqual(['set.quorum-lost']);
  });
});
