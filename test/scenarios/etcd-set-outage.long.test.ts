import { describe, expect, it } from 'vitest';
import { etcdSetObjects } from '../../src/etcd-cluster/render/index.ts';
import type { SimSet } from '../../src/testing/sim/etcd-set.ts';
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

  it('goes on with the settings of etcd.yaml', async () => {
    expect(await restored(await pending(withCount('5000')), withCount('5000'))).toBe('done');
  });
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

  it('are left alone if most of them have lost their data', async () => {
    const sim = await founded();
    for (const pod of ALL) sim.wipe(pod);
    expect(await planned(sim, withCount('5000'))).toEqual(['set.quorum-lost']);
  });
});

describe('a first apply that is interrupted while one member has no node', () => {
  async function withQuorum(text: string, nodes: number): Promise<SimSet> {
    const sim = await begun({ from: null });
    sim.keepNodes(nodes);
    sim.kubectlApply(etcdSetObjects(configOf(text)));
    sim.pass(30);
    expect(await readyIn(sim)).toHaveLength(nodes);
    return sim;
  }

  it('waits for that member, which could not start after the founding', async () => {
    const plan = await planned(await withQuorum(textOf({}), 2), textOf({}));
    expect(titles(plan)).toEqual(['wait until all members are ready', 'let no member start without data from now on']);
  });

  it('ends with fewer members in etcd.yaml', async () => {
    const sim = await withQuorum(textOf({ replicas: 5 }), 4);
    expect(await apply(sim, textOf({}))).toBe('done');
    expect([await readyIn(sim), titles(await planned(sim, textOf({}))), sim.wrong]).toEqual([ALL, [], []]);
  });
});
