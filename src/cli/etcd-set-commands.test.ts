import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { contextOf, founded, textOf } from '../../test/scenarios/etcd-set/etcd-set-cases.ts';
import type { SimSet } from '../testing/sim/etcd-set.ts';
import { run } from './testing/run.ts';

// The commands that machines and an etcd on Kubernetes have in common, with a simulated Kubernetes.

const world = vi.hoisted(() => ({ sim: null as unknown }));
vi.mock('../operations/etcd-cluster/open.ts', () => ({
  openEtcdCluster: async ({ text }: { text: string }) => contextOf((world.sim as SimSet).start(), text),
}));

const folder = mkdtempSync(join(tmpdir(), 'keelson-set-'));
afterAll(() => rmSync(folder, { recursive: true }));

it('an etcd on Kubernetes is planned, changed, looked at and removed by the commands for machines', async () => {
  world.sim = await founded();
  const file = join(folder, 'etcd.yaml');
  writeFileSync(file, textOf({ more: ', extraArgs: [{ name: snapshot-count, value: "5000" }]' }));
  const keelson = (...words: readonly string[]) => run([...words, '-f', file]);

  const plan = await keelson('plan', '--detailed-exitcode');
  expect(plan).toMatchObject({ code: 2, err: '' });
  expect(plan.out).toMatch(/^Plan for cluster etcd: \d+ steps/);
  expect((await keelson('apply')).err).toContain('Give --yes.');
  const applied = await keelson('apply', '--yes', '-o', 'json');
  expect(applied.code).toBe(0);
  expect(JSON.parse(applied.out)).toMatchObject({ kind: 'Run', command: 'apply', cluster: 'etcd', outcome: 'done' });
  expect(await keelson('apply')).toEqual({ code: 0, out: 'Nothing to do: everything is already right.\n', err: '' });

  expect(JSON.parse((await keelson('status', '-o', 'json')).out)).toMatchObject({ kind: 'EtcdClusterStatus' });
  expect((await keelson('status')).out).toMatch(/^etcd etcd in namespace default: healthy, 3 of 3 members ready/);
  expect(await keelson('lock')).toMatchObject({ code: 0, out: expect.stringMatching(/^Free: nobody holds the lock/) });
  expect((await keelson('backup', 'create', '--to-targets')).err).toContain('only on its schedule');

  expect((await keelson('reboot', '--yes')).err).toContain('has no machines of its own to reboot');
  expect((await keelson('prepare', '--yes')).err).toContain('has no machines of its own to prepare');
  expect((await keelson('release', '--yes')).err).toContain('has no machines to hand back');
  expect((await keelson('reset', 'etcd-0')).err).toContain('is removed as a whole');
  expect((await keelson('reset', '--confirm', 'lab')).err).toContain('the cluster is called etcd');
  expect(await keelson('reset', '--confirm', 'etcd', '--skip-backup')).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^done/),
  });
});
