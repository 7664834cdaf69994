import { expect, it } from 'vitest';
import { recordReplaced } from '../../../src/operations/machines/replacement.ts';
import { runningCluster } from '../sim/founded.ts';
import { type Shape, shapeOf } from '../sim/world.ts';
import type { LifeEvent } from './events.ts';
import { liveAsTold } from './play.ts';
import {
  aMinute,
  applies,
  colleague,
  days,
  destroy,
  edits,
  type Found,
  givenAway,
  reset,
  restores,
  strikes,
  wipe,
} from './told.ts';

// The shortest lives in which the advice has led nowhere.

const of = (text: string): Shape => shapeOf(text, 'preinstalled');
const older = (text: string): Shape => ({ ...shapeOf(text, 'packages'), version: 'v1.35.4' });
const upgrade = edits({ version: 'v1.36.3' });
const twoLost = [destroy('cp-1'), destroy('cp-2')];
const replaced = (host: string): LifeEvent[] => [destroy(host), strikes({ is: 'replace', host })];
const pass = {
  ...applies,
  is: 'run',
  intent: { kind: 'rotate', keys: ['kubernetes-ca', 'service-account'] },
} satisfies LifeEvent;
/** The call must come after the vault has recorded the pass, and before cp-1 has its keys. */
const passKilledAt = (at: number): LifeEvent => ({ ...pass, cuts: [{ at, form: 'reply-lost' }] });

const found: readonly Found[] = [
  { what: 'two of three control planes are permanently lost', shape: of('stacked-3+1'), events: twoLost },
  { what: 'two of three members lose their data', shape: of('3'), events: [wipe('etcd-1'), wipe('etcd-2')] },
  {
    what: 'the last member restarts without a quorum, and cluster.yaml no longer lists the lost ones',
    shape: of('stacked-3+1'),
    events: [
      ...twoLost,
      strikes({ is: 'power-off', host: 'cp-0', backMs: 10_000 }),
      aMinute,
      edits({ replaces: ['cp-1', 'cp-2'] }),
    ],
  },
  {
    what: 'one of two members restarts, and the other has lost its data and is to leave',
    shape: of('stacked-3+1'),
    events: [
      edits({ removes: 'cp-0' }),
      applies,
      strikes({ is: 'power-off', host: 'cp-2', backMs: 600_000 }),
      wipe('cp-1'),
      edits({ removes: 'cp-1' }),
    ],
  },
  {
    what: 'the only data is on a machine that cluster.yaml no longer lists',
    shape: of('stacked-3+1'),
    events: [...twoLost, edits({ replaces: ['cp-0', 'cp-1', 'cp-2'] })],
  },
  {
    what: 'three of five members are lost during a move',
    shape: of('5'),
    events: [
      edits({ changes: 'the network of all machines' }),
      givenAway('etcd-3'),
      destroy('etcd-4'),
      destroy('etcd-0'),
    ],
  },
  {
    what: 'a worker is permanently lost together with all data',
    shape: of('stacked-1+1'),
    events: [destroy('worker-0'), destroy('cp-0')],
  },
  {
    what: 'a restore has given the API servers a new member, which is then taken out of cluster.yaml',
    shape: of('external-3+2+1@kube-vip'),
    events: [
      { is: 'split', near: ['cp-0', 'worker-0', 'etcd-0', 'etcd-1'], ms: 2_000_000 },
      edits({ replaces: ['etcd-2'] }),
      { ...restores, file: 'the-first.backup' },
      wipe('etcd-0'),
      edits({ replaces: ['etcd-0', 'etcd-1', 'etcd-3'] }),
    ],
  },
  {
    what: 'somebody deletes the Node of a control plane that is permanently lost',
    shape: of('stacked-3+1'),
    events: [strikes({ is: 'kubectl', verb: 'delete node', host: 'cp-2' }), destroy('cp-2')],
  },
  {
    what: 'a new worker belongs to another cluster when an upgrade begins',
    shape: older('stacked-1+1'),
    events: [edits({ adds: 'worker' }), givenAway('worker-1'), upgrade],
  },
  {
    what: 'a machine of a new cluster belongs to another cluster',
    shape: of('stacked-3+1'),
    isNew: true,
    events: [givenAway('cp-2')],
  },
  {
    what: 'a checkout is from before a new endpoint and an unfinished upgrade',
    shape: older('external-1+1+1'),
    events: [
      edits({ changes: 'the address of the endpoint' }),
      applies,
      upgrade,
      { ...applies, except: ['worker-0'] },
      colleague('desk-2'),
    ],
  },
  {
    what: 'the only control plane of an external etcd is lost',
    shape: of('external-3+1+1'),
    events: [destroy('cp-0')],
  },
  {
    what: 'one control plane of an external etcd is lost, and the other was reset',
    shape: of('external-3+2+1@kube-vip'),
    events: [reset('cp-1'), destroy('cp-0')],
  },
  {
    what: 'one control plane and the endpoint get new addresses at once',
    shape: of('stacked-3+1@hosts:2'),
    events: [edits({ changes: 'the address of cp-0' }), edits({ changes: 'the address of the endpoint' })],
  },
  {
    what: 'the only restored member does not start, and another member is to be replaced',
    shape: of('3'),
    events: [
      edits({ replaces: ['etcd-1'] }),
      restores,
      strikes({ is: 'drift', host: 'etcd-0', drift: 'remove kubelet drop-in' }),
      strikes({ is: 'power-off', host: 'etcd-0', backMs: 10_000 }),
    ],
  },
  {
    what: 'the only restored member does not start, and another member is permanently lost',
    shape: of('3'),
    events: [
      destroy('etcd-1'),
      restores,
      strikes({ is: 'drift', host: 'etcd-0', drift: 'remove kubelet drop-in' }),
      strikes({ is: 'power-off', host: 'etcd-0', backMs: 10_000 }),
    ],
  },
  {
    what: 'the only restored control plane has lost etcd’s manifest, and another one is permanently lost',
    shape: of('stacked-3+1'),
    events: [destroy('cp-1'), restores, strikes({ is: 'drift', host: 'cp-0', drift: 'remove manifest' }), aMinute],
  },
  {
    what: 'all data is lost while the load balancer is to move',
    shape: of('stacked-3+1@services'),
    events: [givenAway('cp-1'), reset('cp-2'), givenAway('cp-0'), edits({ balancer: 'hosts' })],
  },
  { what: 'a load balancer belongs to another cluster', shape: of('stacked-3+1@hosts:2'), events: [givenAway('lb-0')] },
  {
    what: 'the only restored member belongs to another cluster',
    shape: of('stacked-3+1'),
    events: [restores, givenAway('cp-0')],
  },
  {
    what: 'the certificates of the only restored member expire, and the others are lost',
    shape: of('stacked-3+1'),
    events: [restores, ...twoLost, days(370)],
  },
  {
    what: 'a restore meets a new endpoint and a control plane that was reset',
    shape: of('stacked-3+1@hosts:2'),
    events: [edits({ changes: 'the address of the endpoint' }), wipe('cp-2'), reset('cp-0')],
  },
  {
    what: 'the certificates of one of two members expire, and it is to leave',
    shape: of('3'),
    events: [edits({ removes: 'etcd-2' }), applies, days(370), edits({ removes: 'etcd-1' })],
  },
  {
    what: 'a replacement is itself replaced twice before the next apply',
    shape: of('3'),
    events: [...replaced('etcd-1'), applies, ...replaced('etcd-1'), ...replaced('etcd-1')],
  },
  {
    what: 'two new control planes are lost before they join',
    shape: of('stacked-3+1'),
    events: [edits({ replaces: ['cp-0'] }), destroy('cp-3'), edits({ adds: 'cp' }), destroy('cp-4')],
  },
  {
    what: 'the replacements of all control planes are lost before they join',
    shape: of('stacked-3+1'),
    events: [edits({ replaces: ['cp-0', 'cp-1', 'cp-2'] }), destroy('cp-3'), destroy('cp-4'), destroy('cp-5')],
  },
  {
    what: 'two of three new members are lost before they join',
    shape: of('3'),
    events: [edits({ replaces: ['etcd-0', 'etcd-1', 'etcd-2'] }), destroy('etcd-3'), destroy('etcd-4')],
  },
  {
    what: 'a control plane leaves while the first pass of a rotation is interrupted',
    shape: of('stacked-3+1@pods'),
    events: [passKilledAt(180), edits({ removes: 'cp-1' })],
  },
  {
    what: 'a control plane leaves while the last pass of a rotation is interrupted',
    shape: of('stacked-3+1@pods'),
    events: [pass, pass, passKilledAt(260), edits({ removes: 'cp-1' })],
  },
  {
    what: 'a control plane is replaced while the first pass of a rotation is interrupted',
    shape: of('stacked-3+1@pods'),
    events: [passKilledAt(180), edits({ replaces: ['cp-1'] })],
  },
  {
    what: 'an upgrade follows the interrupted join of a second control plane',
    shape: older('stacked-1+2'),
    events: [edits({ adds: 'cp' }), { ...applies, rival: { at: 4, steals: true } } as LifeEvent, upgrade],
  },
  ...['cp-0', 'cp-1'].map((host) => ({
    what: `${host} and cp-2 lose their data, the certificates expire, and cp-0 moves`,
    shape: of('stacked-3+1'),
    events: [days(350), wipe(host), wipe('cp-2'), edits({ changes: 'the address of cp-0' }), days(30)],
  })),
  {
    what: 'two of three members lose their data, and cp-0 moves back with expired certificates',
    shape: of('stacked-3+1'),
    events: [
      edits({ changes: 'the address of cp-0' }),
      applies,
      days(350),
      wipe('cp-0'),
      wipe('cp-2'),
      edits({ restores: 'the address of cp-0' }),
      days(30),
    ],
  },
  ...['stacked-3+1', 'stacked-3+1@services'].map((text) => ({
    what: `${text}: one of two control planes is reset by hand, and both are replaced`,
    shape: of(text),
    events: [edits({ removes: 'cp-0' }), applies, reset('cp-1'), edits({ replaces: ['cp-1', 'cp-2'] })],
  })),
  {
    what: 'the machine for a restore lacks a program that the bundle does not have',
    shape: shapeOf('stacked-1+1', 'bundle'),
    events: [{ is: 'fault', fault: { is: 'destroy', host: 'cp-0' } }, edits({ changes: 'backups to a file server' })],
  },
  {
    what: 'a restore brings back the Node of a worker that has left an adopted cluster',
    shape: { ...of('external-3+2+1'), changed: ['the pod network'] },
    isAdopted: true,
    events: [edits({ removes: 'worker-0' }), applies, restores],
  },
];

it('the only control plane can be replaced if an external etcd has the data', async () => {
  const replaces = async (text: string) => {
    const sim = await runningCluster(of(text), 1);
    return sim.clock.drive(recordReplaced(sim.process().ports.vault, ['cp-0']));
  };
  await expect(replaces('external-3+1+1')).resolves.toBeUndefined();
  await expect(replaces('stacked-1+1')).rejects.toMatchObject({ code: 'leave.last-control-plane' });
});

it.each(found)('$what', async ({ shape, isNew = false, isAdopted = false, events }) => {
  const { violations, events: played } = await liveAsTold({ seed: 1, shape, isNew, isAdopted }, events);
  expect([violations, played]).toEqual([[], events]);
});
