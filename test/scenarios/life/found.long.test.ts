import { expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { age, oldCertificates } from '../sim/ageing.ts';
import { describeApplied, planOf } from '../sim/apply.ts';
import { applyOnce, become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { Restores } from '../sim/restoring.ts';
import { policy, shapeOf } from '../sim/world.ts';
import { edited } from './edits.ts';
import { liveAsTold } from './play.ts';
import {
  applies,
  days,
  destroy,
  type Found,
  inVain,
  memberFails,
  reset,
  restores,
  rotates,
  strikes,
  wipe,
} from './told.ts';

// The shortest lives that have broken a promise once.

const HOURS = 6 * 3_600_000;
const three = shapeOf('3', 'preinstalled');

const found: readonly Found[] = [
  {
    what: 'the quorum needs a control plane that is to leave, and whose certificates expired while it was down',
    shape: shapeOf('stacked-3+1', 'preinstalled'),
    events: [
      days(290),
      { is: 'goes-down', host: 'cp-1' },
      days(42),
      applies,
      days(35),
      wipe('cp-0'),
      { is: 'edit', edit: { removes: 'cp-1' } },
    ],
  },
  {
    what: 'a load balancer and a control plane are to leave after all certificates have ended',
    shape: shapeOf('stacked-3+1@hosts:2', 'preinstalled'),
    events: [days(366), { is: 'edit', edit: { removes: 'lb-1' } }, { is: 'edit', edit: { removes: 'cp-2' } }],
  },
  {
    what: 'a member loses its data when certificates are due',
    shape: shapeOf('3', 'preinstalled'),
    events: [days(310), wipe('etcd-1')],
  },
  {
    what: 'a backup is restored after all certificates have ended',
    shape: shapeOf('1', 'preinstalled'),
    events: [wipe('etcd-0'), days(366)],
  },
  {
    what: 'a dead member leaves an etcd that has to start first',
    shape: shapeOf('3', 'preinstalled'),
    events: [destroy('etcd-1'), days(366)],
  },
  {
    what: 'a quorum of etcd is permanently lost when Kubernetes should get another version',
    shape: { ...shapeOf('external-3+1+1', 'bundle'), version: 'v1.35.4' },
    events: [destroy('etcd-1'), destroy('etcd-2'), { is: 'edit', edit: { version: 'v1.36.3' } }],
  },
  {
    what: 'a backup is restored, and kubeadm was reset on another control plane',
    shape: shapeOf('stacked-3+1', 'preinstalled'),
    events: [wipe('cp-2'), reset('cp-1')],
  },
  {
    what: 'cluster.yaml has a change that no cluster can make when a backup is restored',
    shape: shapeOf('stacked-1+1', 'preinstalled'),
    events: [
      { is: 'edit', edit: { changes: 'the port of the API server' } },
      inVain(restores),
      { is: 'edit', edit: { adds: 'cp' } },
    ],
  },
  {
    what: 'a backup is restored after kubeadm was reset on the only control plane',
    shape: shapeOf('stacked-1+1', 'preinstalled'),
    events: [reset('cp-0')],
  },
  {
    what: 'a backup is restored after kubeadm was reset on two of three control planes',
    shape: shapeOf('stacked-3+1', 'preinstalled'),
    events: [reset('cp-0'), reset('cp-1')],
  },
  {
    what: 'the certificate of the only member ends before apply has followed a restore',
    shape: shapeOf('3', 'preinstalled'),
    events: [{ is: 'restore', cuts: [], events: [] }, days(366)],
  },
  {
    what: 'one member has lost its data, and another one its manifest',
    shape: shapeOf('stacked-3+1', 'preinstalled'),
    events: [wipe('cp-1'), strikes({ is: 'drift', host: 'cp-0', drift: 'remove manifest' })],
  },
  {
    what: 'another machine takes the place of the only control plane, and a backup is restored',
    shape: shapeOf('stacked-1+1', 'preinstalled'),
    events: [destroy('cp-0')],
  },
  {
    what: 'other machines take the place of all control planes, and a backup is restored',
    shape: shapeOf('stacked-3+1', 'preinstalled'),
    events: [destroy('cp-0'), destroy('cp-1'), destroy('cp-2')],
  },
  {
    what: 'kubeadm was reset on the only control plane, and etcd is elsewhere',
    shape: shapeOf('external-3+1+1', 'preinstalled'),
    events: [reset('cp-0')],
  },
  {
    what: 'all control planes are gone, and etcd is elsewhere',
    shape: shapeOf('external-3+2+1', 'preinstalled'),
    events: [destroy('cp-0'), destroy('cp-1')],
  },
  {
    what: 'a control plane has lost its member’s data when Kubernetes should get another version',
    shape: { ...shapeOf('stacked-3+1', 'bundle'), version: 'v1.35.4' },
    events: [wipe('cp-1'), { is: 'edit', edit: { version: 'v1.36.3' } }],
  },
  {
    what: 'a machine was away during a restore, and then leaves with another one',
    shape: shapeOf('3', 'preinstalled'),
    events: [
      strikes({ is: 'cut-off', host: 'etcd-2', from: 'operator', ms: 70_000 }),
      { is: 'restore', cuts: [], events: [] },
      { is: 'edit', edit: { removes: 'etcd-2' } },
      { is: 'edit', edit: { removes: 'etcd-0' } },
    ],
  },
  {
    what: 'a stacked member loses its data when certificates are due',
    shape: shapeOf('stacked-3+1', 'preinstalled'),
    events: [wipe('cp-0'), days(310)],
  },
  {
    what: 'the kubelet is stopped on the only machine that is left of an etcd',
    shape: shapeOf('3', 'preinstalled'),
    events: [destroy('etcd-2'), strikes({ is: 'drift', host: 'etcd-1', drift: 'stop kubelet' }), destroy('etcd-0')],
  },
  {
    what: 'the kubelet is stopped on the only control plane that is left',
    shape: shapeOf('stacked-3+1', 'preinstalled'),
    events: [destroy('cp-2'), strikes({ is: 'drift', host: 'cp-1', drift: 'stop kubelet' }), destroy('cp-0')],
  },
  {
    what: 'kubeadm was reset on a worker when Kubernetes should get another version',
    shape: { ...shapeOf('stacked-1+1', 'bundle'), version: 'v1.35.4' },
    events: [reset('worker-0'), { is: 'edit', edit: { version: 'v1.36.3' } }],
  },
  {
    what: 'a member’s machine was given to another cluster before it left this one',
    shape: shapeOf('3', 'preinstalled'),
    events: [{ is: 'given-away', host: 'etcd-0' }],
  },
  {
    what: 'a control plane’s machine was given to another cluster before it left this one',
    shape: shapeOf('stacked-3+1', 'preinstalled'),
    events: [{ is: 'given-away', host: 'cp-1' }],
  },
  {
    what: 'the last control plane in cluster.yaml was reset by hand, and the one that serves is to leave',
    shape: shapeOf('external-3+2+1', 'preinstalled'),
    events: [reset('cp-0'), { is: 'edit', edit: { removes: 'cp-1' } }],
  },
  {
    what: 'the last control plane in cluster.yaml was reset by hand, and the members that serve are to leave',
    shape: shapeOf('stacked-3+1', 'preinstalled'),
    events: [reset('cp-0'), { is: 'edit', edit: { removes: 'cp-1' } }, { is: 'edit', edit: { removes: 'cp-2' } }],
  },
  {
    what: 'the only member with data leaves, and another machine takes the place of the one that stays',
    shape: shapeOf('stacked-3+1', 'preinstalled'),
    events: [
      { is: 'edit', edit: { removes: 'cp-2' } },
      reset('cp-1'),
      destroy('cp-0'),
      { is: 'edit', edit: { removes: 'cp-1' } },
    ],
  },
  {
    what: 'an operator with an old checkout restores a backup, and does not know a member',
    shape: shapeOf('5', 'preinstalled'),
    events: [
      { is: 'edit', edit: { adds: 'etcd' } },
      applies,
      { is: 'colleague', at: 'desk-3', takes: 'nothing' },
      inVain(restores),
    ],
  },
  {
    what: 'other machines take the place of all members, and the backup has former settings',
    shape: shapeOf('external-3+2+1', 'preinstalled'),
    events: [{ is: 'edit', edit: { removes: 'etcd-1' } }, applies, destroy('etcd-0'), destroy('etcd-2')],
  },
  {
    what: 'all certificates have ended when a control plane dies',
    shape: shapeOf('stacked-3+1', 'preinstalled'),
    events: [days(366), destroy('cp-1')],
  },
  {
    what: 'the only control plane was reset by hand when the cluster should go back to an older version',
    shape: { ...shapeOf('stacked-1+1', 'packages'), version: 'v1.36.3' },
    events: [{ is: 'edit', edit: { version: 'v1.35.4' } }, reset('cp-0')],
  },
  {
    what: 'a cluster is created again while cluster.yaml takes the taint of control planes away',
    shape: shapeOf('stacked-1+1', 'preinstalled'),
    events: [{ is: 'edit', edit: { changes: 'what nodes are given' } }, destroy('cp-0')],
  },
  {
    what: 'a machine leaves cluster.yaml before the first apply has come to its end',
    shape: shapeOf('stacked-3+1', 'preinstalled'),
    isNew: true,
    events: [
      { is: 'apply', cuts: [{ at: 108, form: 'still-running' }], events: [] },
      { is: 'edit', edit: { removes: 'cp-2' } },
    ],
  },
  {
    what: 'all certificates have ended, and one of two members was given to another cluster',
    shape: shapeOf('3', 'preinstalled'),
    events: [{ is: 'edit', edit: { removes: 'etcd-1' } }, applies, days(510), { is: 'given-away', host: 'etcd-0' }],
  },
  {
    what: 'two of three first members have started, and leave cluster.yaml before the third one has',
    shape: shapeOf('stacked-3+1@services', 'packages'),
    isNew: true,
    events: [memberFails('cp-0'), applies, destroy('cp-1'), destroy('cp-2')],
  },
  {
    what: 'a control plane that renews its certificates by itself joins again in the second plan after a restore',
    shape: { ...shapeOf('external-3+2+1', 'preinstalled'), changed: ['renewal and maintenance by the machines'] },
    events: [
      { is: 'split', near: ['cp-1', 'etcd-0', 'etcd-1'], ms: HOURS },
      reset('cp-0'),
      { is: 'restore', cuts: [], events: [] },
    ],
  },
  {
    what: 'the only member that is left dies, and those that have left keep a higher fencing number',
    shape: three,
    events: [
      { is: 'edit', edit: { removes: 'etcd-2' } },
      { is: 'edit', edit: { removes: 'etcd-1' } },
      applies,
      destroy('etcd-0'),
    ],
  },
  ...(['hosts:2', 'services', 'kube-vip'] as const).map((balancer) => ({
    what: `kubeadm was reset on the first control plane, behind keelson’s load balancer ${balancer}`,
    shape: shapeOf(`stacked-3+1@${balancer}`, 'preinstalled'),
    events: [reset('cp-0')],
  })),
  ...(
    [
      ['stacked-3+1', 'cp-1', 300],
      ['3', 'etcd-1', 180],
    ] as const
  ).map(([text, host, at]) => ({
    what: `${host} burns down before the first apply has come to its end`,
    shape: shapeOf(text, 'preinstalled'),
    isNew: true,
    events: [{ ...applies, cuts: [{ at, form: 'reply-lost' as const }] }, destroy(host)],
  })),
  {
    what: 'a control plane leaves after the new keys of a rotation have begun to sign',
    shape: shapeOf('stacked-3+1', 'preinstalled'),
    events: [
      rotates,
      { ...rotates, cuts: [{ at: 499, form: 'reply-lost' }] },
      { is: 'edit', edit: { removes: 'cp-1' } },
    ],
  },
  {
    what: 'two of three members have lost their data, and one of them is to leave',
    shape: shapeOf('stacked-3+1', 'preinstalled'),
    events: [wipe('cp-1'), wipe('cp-2'), { is: 'edit', edit: { removes: 'cp-2' } }],
  },
  {
    what: 'a member runs without its certificate when Kubernetes should get another version',
    shape: { ...shapeOf('stacked-3+1', 'packages'), version: 'v1.35.4' },
    events: [
      strikes({ is: 'drift', host: 'cp-2', drift: 'remove peer.crt' }),
      { is: 'edit', edit: { version: 'v1.36.3' } },
    ],
  },
  {
    what: 'certificates end for the second time while two members wait to leave',
    shape: three,
    events: [
      { is: 'edit', edit: { removes: 'etcd-1' } },
      { is: 'edit', edit: { removes: 'etcd-0' } },
      days(366),
      applies,
      days(366),
    ],
  },
  {
    what: 'a member has lost its data, the others need new arguments, and all certificates have ended',
    shape: shapeOf('stacked-3+1', 'preinstalled'),
    events: [
      { is: 'edit', edit: { changes: 'an argument of etcd' } },
      wipe('cp-2'),
      { is: 'wait', ms: 10_000 },
      days(400),
    ],
  },
  {
    what: 'kubeadm has taken two members out of etcd, and the certificates of the last one end',
    shape: shapeOf('stacked-3+1', 'preinstalled'),
    events: [reset('cp-2'), applies, reset('cp-2'), reset('cp-1'), days(366)],
  },
  {
    what: 'a backup is restored, and the only member with data has lost its record',
    shape: shapeOf('stacked-3+1', 'preinstalled'),
    events: [strikes({ is: 'drift', host: 'cp-2', drift: 'remove host record' }), destroy('cp-1'), reset('cp-0')],
  },
];

it('restore --from-member takes the data of the last machine while the others are permanently lost', async () => {
  const sim = await runningCluster(three, 1);
  for (const name of ['etcd-0', 'etcd-1']) sim.destroy(hostId(name));
  await sim.clock.advance(20_000);
  const restores = new Restores(sim);
  const restoring = restores.run(sim.process(), three, policy, [...sim.destroyed], { file: '--from-member' });
  expect(describeApplied(await sim.clock.drive(restoring, HOURS))).toBe('done');
  restores.check();
  expect([sim.etcd.serving(), sim.check()]).toEqual([['etcd-2'], []]);
});

it('a restore with --destroyed advises to remove these machines, not to bring them back', async () => {
  const sim = await runningCluster(three, 1);
  for (const name of ['etcd-0', 'etcd-1']) sim.destroy(hostId(name));
  await sim.clock.advance(20_000);
  const flags = { file: '--from-member', reopen: () => sim.process() } as const;
  const restoring = new Restores(sim).run(sim.process(), three, policy, [...sim.destroyed], flags);
  const removes = /^The data is restored. Remove .* run keelson apply --remove etcd-0 --remove etcd-1\./;
  expect(await sim.clock.drive(restoring, HOURS)).toMatchObject({ error: { action: expect.stringMatching(removes) } });
  const action = expect.stringMatching(/^Remove etcd-0 and etcd-1 from cluster\.yaml, and run keelson apply /);
  expect(await planOf(sim, three)).toMatchObject({ refusals: [{ action }, { action }] });
});

it.each(found)('$what', async ({ shape, isNew = false, events }) => {
  const { violations, events: played } = await liveAsTold({ seed: 1, shape, isNew }, events);
  expect([violations, played]).toEqual([[], events]);
});

it('two members of etcd get what does not stop them: new certificates, and settings of the kubelet', async () => {
  const shape = shapeOf('2', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  await age(sim, 310);
  const changed = edited(shape, { changes: 'a field of the kubelet' }) ?? shape;
  expect(await applyOnce(sim, changed)).toBe('done');
  expect([checkMade(sim), oldCertificates(sim), sim.check()]).toEqual([[], [], []]);
});

it('two members of etcd need a third one before either can restart', async () => {
  const shape = shapeOf('2', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const changed = edited(shape, { changes: 'an argument of etcd' }) ?? shape;
  become(sim, changed);
  expect(await planOf(sim, changed)).toMatchObject({
    refusals: [{ code: 'safety.quorum', action: expect.stringContaining('Add a machine for a third member') }],
  });
  const more = edited(changed, { adds: 'etcd' }) ?? changed;
  expect(await applyOnce(sim, more)).toBe('done');
  expect(checkMade(sim)).toEqual([]);
});
