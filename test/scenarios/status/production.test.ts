import { expect, it } from 'vitest';
import { productionPage } from '../../../src/cli/views/html/index.ts';
import { productionLines } from '../../../src/cli/views/human/production.ts';
import { plainStyle } from '../../../src/cli/views/human/style.ts';
import { hostId } from '../../../src/model/ids.ts';
import { layoutOf } from '../../../src/operations/reports/layout.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import { readProduction } from '../../../src/operations/status/production.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { textOf } from '../../pages/samples.ts';
import { Timers } from '../life/timers.ts';
import { age } from '../sim/ageing.ts';
import { runningCluster } from '../sim/founded.ts';
import { applied, asked, binding, byHand, clusterRole, having } from '../sim/having.ts';
import { shapeOf } from '../sim/world.ts';

const small = shapeOf('stacked-1+1', 'preinstalled');

const demand = async (sim: SimCluster, subject: Subject, id: string) =>
  (await asked(sim, subject, readProduction)).demands.find((one) => one.id === id);

it('production names each namespace whose editors can reach a machine, until its advice is followed', async () => {
  const sim = await runningCluster(small, 1);
  const namespaces = (podSecurity: string) => [
    { name: 'shop', editors: ['ci-shop'], podSecurity },
    { name: 'payments', admins: ['lead'], podSecurity: 'restricted' },
    { name: 'reports', viewers: ['auditor'], podSecurity: 'privileged' },
  ];
  const open = having(small, { namespaces: namespaces('privileged') });
  expect(await applied(sim, small, open)).toBe('done');
  byHand(sim, clusterRole('deployer', 'apps', 'deployments', 'create'), binding('default/own', 'deployer', 'dora'));
  expect(await demand(sim, open, 'people.pod-security')).toMatchObject({
    is: 'missing',
    found: 'editors can reach a machine with a privileged pod in default (dora), shop (ci-shop)',
    next: 'namespaces: [{ name: default, podSecurity: baseline }]',
  });

  const closed = having(small, {
    namespaces: [...namespaces('baseline'), { name: 'default', podSecurity: 'baseline' }],
  });
  expect(await demand(sim, closed, 'people.pod-security')).toMatchObject({ is: 'missing', next: 'keelson apply' });
  expect(await applied(sim, small, closed)).toBe('done');
  expect((await demand(sim, closed, 'people.pod-security'))?.is).toBe('met');
});

it('production counts the editors of the whole cluster as administrators', async () => {
  const sim = await runningCluster(small, 1);
  const subject = having(small, { access: { admins: ['oncall'], editors: ['ci', 'oncall'], viewers: ['auditor'] } });
  expect(await applied(sim, small, subject)).toBe('done');
  expect(await demand(sim, subject, 'people.administrators')).toMatchObject({
    is: 'missing',
    found: 'effectively administrators, because they can gain all permissions: User ci (keelson:editors)',
    next: expect.stringContaining('access.admins'),
  });
  expect((await demand(sim, subject, 'people.pod-security'))?.found).toMatch(/ in kube-system \(ci\)$/);

  const named = having(small, { access: { admins: ['oncall', 'ci'], viewers: ['auditor'] } });
  expect(await applied(sim, small, named)).toBe('done');
  expect((await demand(sim, named, 'people.administrators'))?.is).toBe('met');
});

it('production judges roles by their rules, and knows the bindings of listed files', async () => {
  const sim = await runningCluster(small, 1);
  const flux = binding('flux', 'cluster-admin', 'default/flux');
  const subject = having(small, { addons: ['./own.yaml'] }, [flux]);
  expect(await applied(sim, small, subject)).toBe('done');
  const verdict = () => demand(sim, subject, 'people.administrators');
  expect((await verdict())?.is).toBe('met');

  byHand(sim, clusterRole('pods', '', 'pods', 'create'), binding('operator', 'pods', 'default/operator'));
  expect(await verdict()).toMatchObject({ is: 'yours', found: expect.stringContaining('default/operator (operator)') });

  byHand(
    sim,
    clusterRole('all', '*', '*', '*'),
    binding('support', 'all', 'guest'),
    binding('default/in', 'all', 'lead'),
  );
  byHand(sim, binding('flux', 'cluster-admin', 'default/flux', 'intruder'));
  expect(await verdict()).toMatchObject({
    is: 'missing',
    found: expect.stringMatching(
      /^others have full permissions, too: User intruder \(flux\), User guest \(support\); /,
    ),
  });
});

it('production calls nothing met that was not applied or cannot be seen, and names the silent machines', async () => {
  const shape = shapeOf('stacked-3+1', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const subject = having(shape, {
    access: { login: { issuer: 'https://login.example.com', client: 'kubernetes' }, admins: ['group:platform'] },
    encryption: { resources: ['secrets'] },
    audit: { space: '5Gi' },
    pki: { autoRenew: true },
    backup: { schedule: '6h', to: [{ kind: 'folder', path: '/mnt/backups' }] },
    monitoring: { readers: ['monitoring/prometheus-k8s'] },
  });
  const ofFields = /\.(?:authentication|authorization|secrets|audit|certificates|backups|monitoring)$/;
  const verdicts = async () =>
    (await asked(sim, subject, readProduction)).demands.filter(({ id }) => ofFields.test(id)).map(({ is }) => is);
  const off = async (...names: readonly string[]): Promise<void> => {
    for (const name of names) sim.powerOff(hostId(name));
    await sim.clock.advance(120_000);
  };

  await off('cp-2');
  expect(await verdicts()).toEqual(Array(7).fill('missing'));
  sim.powerOn(hostId('cp-2'));
  await sim.clock.advance(120_000);
  expect(await applied(sim, shape, subject)).toBe('done');
  new Timers(sim, {}).backUp();
  const whole = await asked(sim, subject, readProduction);
  expect(whole.unanswered).toBeUndefined();
  expect(whole.demands.filter(({ is }) => is === 'unknown')).toEqual([]);
  expect(await verdicts()).toEqual(Array(7).fill('met'));

  await off('cp-2');
  expect(await verdicts()).toEqual([...Array(6).fill('unknown'), 'met']);
  await off('cp-0', 'cp-1');
  const blind = await asked(sim, subject, readProduction);
  expect(blind.demands.filter(({ is }) => is === 'met')).toEqual([]);
  expect(productionLines(blind, plainStyle, 120)[0]).toBe(
    'cp-0, cp-1 and cp-2 did not answer, so this report is incomplete.',
  );
  expect(textOf(productionPage(blind, layoutOf(subject.config)))).toMatch(/cp-0, cp-1 and cp-2 did not answer; /i);
});

it('production judges backups by the last one', async () => {
  const sim = await runningCluster(small, 1);
  const subject = having(small, { backup: { schedule: '6h', to: [{ kind: 'folder', path: '/mnt/backups' }] } });
  expect(await applied(sim, small, subject)).toBe('done');
  const verdict = () => demand(sim, subject, 'control-plane.backups');
  expect((await verdict())?.is).toBe('unknown');
  new Timers(sim, {}).backUp();
  expect(await verdict()).toMatchObject({
    is: 'met',
    found: expect.stringContaining('the last backup is from 2026-01-01'),
  });
  await age(sim, 1);
  expect(await verdict()).toMatchObject({
    is: 'missing',
    found: expect.stringContaining('the last successful backup is 24 h old'),
  });
});
