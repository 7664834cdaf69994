import { expect, it } from 'vitest';
import { KEELSON_VERSION } from '../../src/model/keelson-version.ts';
import { apply } from '../../src/operations/apply.ts';
import { readEtcdClusterStatus } from '../../src/operations/etcd-cluster/status.ts';
import { makePlan } from '../../src/operations/run/run.ts';
import { readStatus } from '../../src/operations/status/status.ts';
import type { Intent } from '../../src/plan/types.ts';
import * as sets from './etcd-set/etcd-set-cases.ts';
import { runningCluster } from './sim/founded.ts';
import { applied, asked, having } from './sim/having.ts';
import { targetIn } from './sim/target.ts';
import { type Shape, subjectOf } from './sim/world.ts';

const shape: Shape = { members: 3, source: 'packages' };
const changed = having(shape, { backup: { schedule: '6h', to: [{ kind: 'folder', path: '/srv/backups' }] } });
const said = {
  code: 'vault.version',
  message: `keelson 99.0.0 has changed this cluster, so the older keelson ${KEELSON_VERSION} refuses to change it`,
  action: expect.stringMatching(/^Install keelson 99.0.0 or newer\./),
};

it('an older keelson changes nothing, but reads the cluster', async () => {
  const sim = await runningCluster(shape, 1);
  expect(sim.vault.changedBy).toBe(KEELSON_VERSION);
  sim.vault.changedBy = '99.0.0';
  const planned = async (intent: Intent, subject = subjectOf(shape)) =>
    (await asked(sim, subject, ({ ports }, signal) => makePlan(subject, ports, intent, signal))).result;
  const warning = { ...said, severity: 'warning' };
  expect(await planned({ kind: 'apply' })).toMatchObject({ plan: { steps: [] }, warnings: [warning] });
  for (const intent of [{ kind: 'rotate' }, { kind: 'reboot', which: 'all', hosts: [] }] as const)
    expect(await planned(intent)).toMatchObject({ refusals: [said] });

  const status = await asked(sim, changed, readStatus);
  expect(status.findings.filter(({ code }) => code === said.code)).toMatchObject([warning]);
  expect(await asked(sim, subjectOf(shape), readStatus)).toMatchObject({ healthy: true });

  const journals = sim.journals.size;
  const run = apply(targetIn(sim.process(), changed), { confirm: async () => true });
  await expect(sim.clock.drive(run)).rejects.toMatchObject(said);
  expect([sim.journals.size, sim.vault.changedBy]).toEqual([journals, '99.0.0']);
});

it('an older keelson has a machine make a backup', async () => {
  const sim = await runningCluster(shape, 1);
  expect(await applied(sim, shape, changed)).toBe('done');
  sim.vault.changedBy = '99.0.0';
  const made = await asked(sim, changed, ({ ports }, signal) => makePlan(changed, ports, { kind: 'back-up' }, signal));
  expect(made.result).toMatchObject({ plan: { steps: [{ kind: 'backup-made' }] } });
});

it('a confirmed plan does not run if the vault names a newer keelson by then', async () => {
  const sim = await runningCluster(shape, 1);
  const confirm = async () => {
    sim.vault.changedBy = '99.0.0';
    return true;
  };
  await expect(sim.clock.drive(apply(targetIn(sim.process(), changed), { confirm }))).rejects.toMatchObject(said);
});

it('the same holds for an EtcdCluster with a vault', async () => {
  const sim = sets.newSet();
  const text = (replicas: number) => sets.textOf({ replicas, tls: '{ issuer: keelson }' });
  expect(await sets.apply(sim, text(1))).toBe('done');
  sim.vault.changedBy = '0.0.1';
  expect(await sets.apply(sim, text(3))).toBe('done');
  expect(sim.vault.changedBy).toBe(KEELSON_VERSION);
  sim.vault.changedBy = '99.0.0';
  expect(await sets.apply(sim, text(5))).toBe('vault.version');
  expect(await sets.reset(sim, text(3))).toBe('vault.version');
  expect(await sets.restored(sim, text(3))).toMatch(/^vault.version/);
  const status = await readEtcdClusterStatus(sets.contextOf(sim.start(), text(3)), new AbortController().signal);
  expect(status).toMatchObject({ healthy: true, findings: [said] });
});
