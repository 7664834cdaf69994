import { expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import { age } from '../sim/ageing.ts';
import { planOf } from '../sim/apply.ts';
import { applyOnce } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { type Shape, shapeOf } from '../sim/world.ts';
import type { LifeEvent } from './events.ts';
import { liveAgain, liveAsTold } from './play.ts';
import {
  aMinute,
  applies,
  colleague,
  days,
  destroy,
  edits,
  type Found,
  givenAway,
  inVain,
  memberFails,
  reset,
  restores,
  rotates,
  strikes,
  wipe,
} from './told.ts';

// The shortest lives in which one trouble has met another one: old vaults, changed settings, upgrades and expired certificates.

const of = (text: string): Shape => shapeOf(text, 'preinstalled');
const downFor = (count: number, host: string): LifeEvent[] => [
  { is: 'goes-down', host },
  days(count),
  { is: 'returns', host },
];
const renewing = (text: string): Shape => ({ ...of(text), changed: ['renewal and maintenance by the machines'] });
const older = (text: string): Shape => ({ ...shapeOf(text, 'packages'), version: 'v1.35.4' });
const upgrade = edits({ version: 'v1.36.3' });
const losesRecord = (host: string) => strikes({ is: 'drift', host, drift: 'remove host record' });
const rotatesCa = { ...rotates, intent: { kind: 'rotate', keys: ['kubernetes-ca'] } } satisfies LifeEvent;

const joinWithWrongSetting: readonly LifeEvent[] = [
  edits({ changes: 'a field that the kubelet refuses' }),
  applies,
  edits({ replaces: ['cp-0', 'cp-1', 'cp-2'] }),
  { is: 'colleague', at: 'desk-2', takes: 'cluster.yaml' },
];

const found: readonly Found[] = [
  {
    what: 'an old checkout would join a worker again that has left',
    shape: of('stacked-1+1'),
    events: [edits({ adds: 'worker' }), edits({ removes: 'worker-0' }), applies, colleague('desk-3'), inVain(applies)],
  },
  {
    what: 'the only restored member has no power while somebody restores again with an older vault',
    shape: of('3'),
    events: [
      colleague('desk-2'),
      restores,
      strikes({ is: 'power-off', host: 'etcd-0', backMs: 92_000 }),
      colleague('desk'),
      inVain(restores),
    ],
  },
  {
    what: 'all machines of an external etcd are gone, and the control planes name only these',
    shape: of('external-3+2+1@kube-vip'),
    events: [destroy('etcd-0'), destroy('etcd-1'), destroy('etcd-2')],
  },
  {
    what: 'all machines of an external etcd are gone, and so is the first control plane',
    shape: of('external-3+3+1'),
    events: [destroy('etcd-0'), destroy('etcd-1'), destroy('etcd-2'), destroy('cp-0')],
  },
  ...(['stacked-3+1', '3'] as const).map((text) => {
    const host = text === '3' ? 'etcd-0' : 'cp-0';
    return {
      what: `${host} leaves without its record`,
      shape: of(text),
      events: [losesRecord(host), edits({ removes: host })],
    };
  }),
  {
    what: 'a cluster is reset, and two machines have lost their records',
    shape: of('external-3+1+1'),
    events: [losesRecord('etcd-0'), losesRecord('worker-0'), { ...applies, is: 'reset' }],
  },
  {
    what: 'the only listed member has lost its data, and the certificates of the leaving ones have ended',
    shape: of('stacked-3+1'),
    events: [edits({ removes: 'cp-2' }), days(366), edits({ removes: 'cp-0' }), wipe('cp-1')],
  },
  {
    what: 'the only control plane was reset by hand, and another one is listed in its place',
    shape: of('stacked-1+1'),
    events: [reset('cp-0'), edits({ replaces: ['cp-0'] })],
  },
  {
    what: 'a backup from before a move is restored while a control plane is down',
    shape: of('stacked-3+1@hosts:2'),
    events: [
      edits({ changes: 'the network of all machines' }),
      aMinute,
      applies,
      strikes({ is: 'power-off', host: 'cp-2', backMs: 86_400_000 }),
      { ...restores, file: 'latest', whole: true },
    ],
  },
  {
    what: 'the first apply fails, and a year passes',
    shape: of('stacked-3+1'),
    isNew: true,
    events: [memberFails('cp-1'), applies, days(366)],
  },
  {
    what: 'the join of a control plane fails, and a year passes',
    shape: of('stacked-1+1'),
    events: [edits({ adds: 'cp' }), memberFails('cp-1'), applies, days(366)],
  },
  {
    what: 'containerd needs another configuration while etcd has two members',
    shape: { ...older('stacked-3+1'), version: 'v1.36.3' },
    events: [givenAway('cp-0'), edits({ changes: 'the cgroup driver' }), wipe('cp-1')],
  },
  {
    what: 'encryption is switched on after all certificates have ended',
    shape: of('stacked-3+1'),
    events: [days(366), edits({ encrypts: ['secrets'] })],
  },
  {
    what: 'encryption is switched on where control planes renew their certificates by themselves',
    shape: renewing('stacked-1+1'),
    events: [edits({ encrypts: ['secrets'] })],
  },
  {
    what: 'a dead worker is replaced in an upgrade, after the certificates of an external etcd have ended',
    shape: older('external-3+1+1'),
    events: [destroy('worker-0'), strikes({ is: 'replace', host: 'worker-0' }), upgrade, days(366)],
  },
  {
    what: 'a backup has to be restored to fewer control planes when Kubernetes should get another version',
    shape: older('stacked-3+1@services'),
    events: [upgrade, reset('cp-0'), destroy('cp-1')],
  },
  {
    what: 'an upgrade places the load balancer’s pods on a control plane that joins later',
    shape: older('stacked-3+1@pods'),
    events: [upgrade, edits({ adds: 'cp' })],
  },
  {
    what: 'the load balancer’s only machine is replaced while a restore makes the cluster anew',
    shape: of('stacked-1+1@hosts:1'),
    events: [
      reset('cp-0'),
      restores,
      destroy('lb-0'),
      edits({ adds: 'lb' }),
      edits({ removes: 'lb-0' }),
      inVain(applies),
    ],
  },
  {
    what: 'the load balancer moves to the control planes before the first apply has ended',
    shape: shapeOf('stacked-3+1@hosts:2', 'packages'),
    isNew: true,
    events: [{ ...applies, cuts: [{ at: 288, form: 'reply-lost' }] }, edits({ balancer: 'services' })],
  },
  {
    what: 'a control plane that has left the load balancer is listed again',
    shape: of('stacked-3+1@services'),
    events: [
      edits({ removes: 'cp-1' }),
      { ...applies, cuts: [{ at: 394, form: 'still-running' }] },
      { is: 'take-back' },
    ],
  },
  {
    what: 'both machines of the load balancer are replaced after a restore, one after the other',
    shape: shapeOf('stacked-3+1@hosts:2', 'packages'),
    events: [restores, destroy('lb-0'), destroy('lb-1'), destroy('worker-0')],
  },
  {
    what: 'a restore makes the cluster anew while keepalived still runs on one control plane',
    shape: of('stacked-3+1@services'),
    events: [destroy('cp-2'), destroy('cp-1'), reset('cp-0')],
  },
  {
    what: 'Kubernetes gets another version between a restore and its apply',
    shape: older('stacked-3+1'),
    events: [restores, upgrade],
  },
  {
    what: 'a restore has stopped the API server of a leaving control plane, and the other one is reset by hand',
    shape: of('external-3+2+1'),
    events: [edits({ removes: 'cp-1' }), restores, reset('cp-0')],
  },
  {
    what: 'a cluster is reset while cluster.yaml lists only a new machine',
    shape: of('stacked-1+1'),
    events: [edits({ removes: 'worker-0' }), applies, edits({ replaces: ['cp-0'] }), { ...applies, is: 'reset' }],
  },
  {
    what: 'the first apply goes on when the certificates of its first run are due',
    shape: of('stacked-3+1'),
    isNew: true,
    events: [edits({ changes: 'a field that the kubelet refuses' }), applies, days(350)],
  },
  {
    what: 'the only member after a restore is to leave when its certificates have ended',
    shape: of('3'),
    events: [restores, edits({ replaces: ['etcd-0'] }), days(366)],
  },
  {
    what: 'one scheduler is gone when Kubernetes should get another version',
    shape: older('stacked-3+1'),
    events: [strikes({ is: 'drift', host: 'cp-1', drift: 'remove kube-scheduler manifest' }), upgrade],
  },
  {
    what: 'the load balancer gets machines of its own before the first apply has ended',
    shape: of('stacked-3+1@services'),
    isNew: true,
    events: [memberFails('cp-1'), applies, edits({ balancer: 'hosts' })],
  },
  {
    what: 'only new machines are listed, and one of them is lost when a restore looks at them',
    shape: of('stacked-3+1'),
    events: [
      edits({ replaces: ['cp-0', 'cp-1', 'cp-2'] }),
      strikes({ is: 'power-off', host: 'cp-5', backMs: 600_000 }),
      inVain(restores),
    ],
  },
  {
    what: 'one of two members has lost its data, and is to leave',
    shape: of('stacked-2+1'),
    events: [wipe('cp-0'), edits({ replaces: ['cp-0'] })],
  },
  {
    what: 'two of three first members burn down after they have started',
    shape: of('stacked-3+1@services'),
    isNew: true,
    events: [{ ...applies, events: [{ at: 314, is: 'interrupt' }] }, destroy('cp-2'), destroy('cp-0')],
  },
  {
    what: 'a machine that a restore has begun to make anew is replaced before apply',
    shape: of('stacked-1+1'),
    events: [reset('cp-0'), restores, edits({ replaces: ['cp-0'] })],
  },
  {
    what: 'a restore cannot read the services of its first machine',
    shape: of('3'),
    events: [
      strikes({ is: 'command-fails', host: 'etcd-0', builder: 'units', fault: 'no-fork', times: 2 }),
      inVain(restores),
    ],
  },
  {
    what: 'a control plane keeps the record from before a restore, and then the restored data is lost',
    shape: of('stacked-3+1'),
    events: [
      reset('cp-0'),
      restores,
      reset('cp-1'),
      strikes({ is: 'drift', host: 'cp-2', drift: 'remove host record' }),
    ],
  },
  {
    what: 'a colleague whose vault is from before a restore replaces all control planes',
    shape: of('stacked-3+1'),
    events: [restores, colleague('desk-3'), edits({ replaces: ['cp-0', 'cp-1', 'cp-2'] })],
  },
  {
    what: 'workers are behind while a rotation is paused',
    shape: { ...shapeOf('stacked-1+1', 'bundle'), version: 'v1.35.4' },
    events: [
      edits({ version: 'v1.36.3' }),
      { ...applies, except: ['worker-0'] },
      { ...applies, is: 'run', intent: { kind: 'rotate', keys: ['service-account'] } },
    ],
  },
  {
    what: 'a checkout lacks the record of a rotation, and later has it left over',
    shape: of('stacked-1+1'),
    events: [
      rotates,
      rotates,
      rotates,
      { is: 'vault-file', file: 'keyRotation', becomes: 'stale' },
      inVain(applies),
      rotates,
      { is: 'vault-file', file: 'keyRotation', becomes: 'missing' },
      inVain(applies),
    ],
  },
  {
    what: 'encryption is switched on by an interrupted apply, and a year passes',
    shape: of('external-3+2+1'),
    events: [
      edits({ encrypts: ['secrets'] }),
      {
        is: 'apply',
        cuts: [{ at: 531, form: 'still-running', survived: true }],
        events: [{ at: 659, is: 'cut-off', host: 'cp-1', from: 'operator', ms: 587_788 }],
      },
      days(30),
      days(310),
      days(30),
    ],
  },
  {
    what: 'the first apply has a clock that is behind, and then the only control plane’s Node is deleted',
    shape: of('external-3+1+1'),
    isNew: true,
    events: [
      { is: 'own-clock', aheadMs: -20_000 },
      applies,
      strikes({ is: 'kubectl', verb: 'delete node', host: 'cp-0' }),
    ],
  },
  {
    what: 'a colleague restores the first control plane, and does not know the two that have joined since',
    shape: of('stacked-1+1'),
    events: [
      edits({ adds: 'cp' }),
      edits({ adds: 'cp' }),
      applies,
      colleague('desk-2'),
      wipe('cp-0'),
      aMinute,
      inVain(restores),
    ],
  },
  {
    what: 'scheduled backups get a target with an SSH key',
    shape: { ...of('3'), changed: ['backups to a file server'] },
    events: [edits({ changes: 'backups by the machines' })],
  },
  {
    what: 'a colleague with the old version repairs an upgraded control plane that has lost its manifests',
    shape: older('external-1+1+1'),
    events: [
      upgrade,
      applies,
      strikes({ is: 'drift', host: 'cp-0', drift: 'remove all component manifests' }),
      colleague('desk-2'),
    ],
  },
  {
    what: 'a control plane that was added with the new version is removed again before it has joined',
    shape: older('stacked-3+1'),
    events: [upgrade, edits({ adds: 'cp' }), { ...applies, except: ['cp-2'] }, edits({ removes: 'cp-3' })],
  },
  {
    what: 'age is missing on the new machine of a restore',
    shape: { ...of('stacked-1+1'), source: 'bundle' },
    events: [wipe('cp-0'), edits({ changes: 'backups by the machines' })],
  },
  {
    what: 'a reset worker joins before another worker is drained',
    shape: { ...older('stacked-3+2'), source: 'packages' },
    events: [
      { is: 'deploy', app: 'policy' },
      upgrade,
      { ...applies, except: ['worker-0'] },
      reset('worker-1'),
      days(1),
    ],
  },
  {
    what: 'a worker that was reset before the upgrade joins before another worker is drained',
    shape: older('stacked-1+2'),
    events: [{ is: 'deploy', app: 'policy' }, reset('worker-0'), days(1), upgrade],
  },
  {
    what: 'a majority loses its data while an upgrade has stopped at the first control plane',
    shape: older('stacked-3+2'),
    events: [{ is: 'deploy', app: 'mesh' }, upgrade, applies, wipe('cp-1'), wipe('cp-2')],
  },
  {
    what: 'an upgrade that has stopped is taken back after a restore',
    shape: older('stacked-3+2'),
    events: [{ is: 'deploy', app: 'mesh' }, upgrade, applies, restores, { is: 'take-back' }],
  },
  {
    what: 'a control plane has lost kubelet.conf before an upgrade',
    shape: older('stacked-3+2'),
    events: [upgrade, strikes({ is: 'drift', host: 'cp-2', drift: 'remove kubelet.conf' }), applies],
  },
  {
    what: 'a controller manager has lost its kubeconfig before a rotation',
    shape: of('stacked-1+1'),
    events: [
      strikes({ is: 'drift', host: 'cp-0', drift: 'remove controller-manager.conf' }),
      { ...rotates, intent: { ...rotates.intent, keys: ['kubernetes-ca'] } },
    ],
  },
  {
    what: 'the last control plane is lost, and an old vault still lists one that was removed',
    shape: of('external-3+2+1'),
    events: [
      edits({ removes: 'cp-0' }),
      applies,
      { is: 'colleague', at: 'desk-2', takes: 'cluster.yaml' },
      givenAway('cp-1'),
    ],
  },
  {
    what: 'a restore meets a control plane whose join was interrupted',
    shape: of('stacked-1+1'),
    events: [
      edits({ replaces: ['cp-0'] }),
      { ...applies, cuts: [{ at: 192, form: 'reply-lost' }] },
      inVain({ ...restores, file: 'latest', whole: true }),
    ],
  },
  {
    what: 'two control planes are replaced while they still boot after a power cut',
    shape: of('stacked-3+1@services'),
    events: [
      { is: 'power-cut', backMs: 4883 },
      { is: 'back-up' },
      edits({ replaces: ['cp-1', 'cp-2'] }),
      inVain(applies),
    ],
  },
  {
    what: 'encryption is switched on while an external etcd is rebuilt from a backup',
    shape: of('external-1+1+1'),
    events: [givenAway('etcd-0'), edits({ encrypts: ['secrets'] })],
  },
  {
    what: 'the restored member had no old data and is to leave, and the vault is older than the restore',
    shape: of('stacked-3+1'),
    events: [
      wipe('cp-0'),
      wipe('cp-2'),
      { is: 'from-member' },
      edits({ replaces: ['cp-0'] }),
      { is: 'colleague', at: 'desk-2', takes: 'cluster.yaml' },
    ],
  },
  {
    what: 'a kubelet has stopped, and an agent crashes on the worker that is upgraded before its repair',
    shape: older('stacked-1+3'),
    events: [
      upgrade,
      { ...applies, except: ['worker-0', 'worker-1', 'worker-2'] },
      strikes({ is: 'drift', host: 'worker-0', drift: 'stop kubelet' }),
      aMinute,
      { is: 'deploy', app: 'mesh' },
    ],
  },
  {
    what: 'an external etcd is rebuilt from a backup that is older than an upgrade and a control plane',
    shape: older('external-1+1+1'),
    events: [upgrade, edits({ adds: 'cp' }), applies, destroy('etcd-0')],
  },
  {
    what: 'a restore finds only new machines in cluster.yaml, and the first one is half set up',
    shape: of('3'),
    events: [
      edits({ replaces: ['etcd-0', 'etcd-1', 'etcd-2'] }),
      { ...applies, cuts: [{ at: 100, form: 'reply-lost' }] },
      restores,
    ],
  },
  {
    what: 'a restore has started etcd on a new machine, and somebody who does not know that machine restores again',
    shape: of('3'),
    events: [
      edits({ replaces: ['etcd-0', 'etcd-1', 'etcd-2'] }),
      { ...applies, cuts: [{ at: 180, form: 'reply-lost' }] },
      restores,
      colleague('desk-2'),
      inVain(restores),
    ],
  },
  {
    what: 'a wrong setting of the kubelets is recorded in one copy of the vault, and control planes join with another',
    shape: of('stacked-3+1'),
    events: joinWithWrongSetting,
  },
  {
    what: 'an apply is cut off between the inventory and the first backup timer, and a year passes',
    shape: of('5'),
    events: [
      edits({ changes: 'backups to a file server' }),
      { ...applies, cuts: [{ at: 82, form: 'not-run' }] },
      days(366),
    ],
  },
  ...['cp-0', 'cp-2'].map((host) => ({
    what: `${host} joins again with a setting that its API server refuses, so its kubelet gets no certificate`,
    shape: of('stacked-3+1'),
    events: [edits({ changes: 'a value that the API server refuses when it starts' }), reset(host), applies],
  })),
  {
    what: 'the only control plane is lost, and a second one has keys of a join that was given up',
    shape: older('stacked-1+1'),
    events: [
      edits({ adds: 'cp' }),
      { ...applies, cuts: [{ at: 100, form: 'not-run' }] },
      { is: 'take-back' },
      destroy('cp-0'),
    ],
  },
  {
    what: 'a control plane with keepalived is replaced while it has no power, and comes back',
    shape: of('stacked-3+1@services'),
    events: [
      strikes({ is: 'power-off', host: 'cp-1', backMs: 86_400_000 }),
      aMinute,
      edits({ replaces: ['cp-1'] }),
      applies,
    ],
  },
  {
    what: 'the only control plane is replaced by one with another port, in an apply that comes to no end',
    shape: of('external-3+1+1'),
    events: [givenAway('worker-0'), edits({ changes: 'the port of the API server' }), givenAway('cp-0')],
  },
  ...['3', '5'].map((text) => ({
    what: `one of ${text} members leaves, and another one gets a new address in the same edit`,
    shape: of(text),
    events: [edits({ removes: 'etcd-2' }), edits({ changes: 'the address of etcd-1' })],
  })),
  ...['3', 'external-3+2+1'].map((text) => ({
    what: `of ${text} one member moves, and another one loses its data`,
    shape: of(text),
    events: [edits({ changes: 'the address of etcd-1' }), wipe('etcd-2')],
  })),
  ...['3', '5', 'external-3+2+1'].map((text) => ({
    what: `of ${text} two members move, and one that stays loses its data`,
    shape: of(text),
    events: [edits({ changes: 'the addresses of etcd-1 and etcd-2' }), wipe('etcd-0')],
  })),
  {
    what: 'two members move, and two machines join in the same edit',
    shape: of('3'),
    events: [
      edits({ changes: 'the addresses of etcd-1 and etcd-2' }),
      edits({ adds: 'etcd' }),
      edits({ adds: 'etcd' }),
    ],
  },
  {
    what: 'one member moves, and two lost ones leave in the same edit',
    shape: of('5'),
    events: [
      ...['etcd-3', 'etcd-4'].flatMap((host) => [destroy(host), edits({ removes: host })]),
      edits({ changes: 'the address of etcd-1' }),
    ],
  },
  {
    what: 'one member is stopped, and two lost ones leave',
    shape: of('5'),
    events: [
      ...['etcd-3', 'etcd-4'].flatMap((host) => [destroy(host), edits({ removes: host })]),
      strikes({ is: 'drift', host: 'etcd-1', drift: 'remove manifest' }),
    ],
  },
  {
    what: 'a colleague takes over in the moment in which a restore ends, and undoes it with the older vault',
    shape: of('5'),
    events: [
      { ...restores, file: 'the-first.backup', whole: false },
      { is: 'colleague', at: 'desk-2', takes: 'cluster.yaml' },
      strikes({ is: 'power-off', host: 'etcd-3', backMs: 900_000 }),
      ...['etcd-0', 'etcd-1', 'etcd-2', 'etcd-4'].map(wipe),
      { ...restores, file: '--undo', whole: false },
      { is: 'colleague', at: 'desk', takes: 'cluster.yaml' },
    ],
  },
  ...[[wipe('etcd-0')], []].map((loss) => ({
    what: `a member ${loss.length > 0 ? 'without' : 'with'} data is restored while one key is missing and other certificates are due`,
    shape: of('1'),
    events: [days(310), strikes({ is: 'drift', host: 'etcd-0', drift: 'remove peer.key' }), ...loss, restores],
  })),
  {
    what: 'all members are replaced while their backups reach no target',
    shape: of('3'),
    events: [
      edits({ changes: 'backups by the machines' }),
      applies,
      days(1),
      edits({ replaces: ['etcd-0', 'etcd-1', 'etcd-2'] }),
    ],
  },
  {
    what: 'stolen keys are replaced after a colleague’s rotation has left its lock',
    shape: of('external-3+2+1@kube-vip'),
    events: [
      { ...applies, is: 'run', intent: { kind: 'rotate', stolen: true, keys: ['kubernetes-ca', 'service-account'] } },
      {
        ...applies,
        is: 'run',
        intent: { kind: 'rotate', keys: ['kubernetes-ca', 'service-account'] },
        cuts: [{ at: 81, form: 'host-gone' }],
      },
      colleague('desk-2'),
      { is: 'no-versions' },
      inVain({ ...restores, file: 'latest', whole: true }),
    ],
  },
  {
    what: 'an external etcd is lost when only the vault has begun the second pass of a rotation',
    shape: of('external-1+1+1'),
    events: [rotatesCa, { ...rotatesCa, cuts: [{ at: 129, form: 'still-running' }] }, destroy('etcd-0')],
  },
  {
    what: 'a control plane that has never joined leaves while the nodes move to another endpoint',
    shape: of('stacked-3+1@pods'),
    events: [edits({ changes: 'the network of all machines' }), givenAway('cp-2')],
  },
  {
    what: 'expired, and a member is lost while an upgrade is pending',
    shape: older('stacked-3+1'),
    events: [days(370), wipe('cp-2'), upgrade, applies],
  },
  ...['stacked-3+1@services', 'external-3+2+1'].flatMap((text): Found[] => [
    {
      what: `expired, and cp-0 gets another address: ${text}`,
      shape: of(text),
      events: [days(370), edits({ changes: 'the address of cp-0' })],
    },
    {
      what: `expired, and a member returns before etcd gets another argument: ${text}`,
      shape: of(text),
      events: [
        ...downFor(370, text.startsWith('stacked') ? 'cp-2' : 'etcd-2'),
        edits({ changes: 'an argument of etcd' }),
        applies,
      ],
    },
  ]),
  ...(
    [
      ['stacked-3+1', 'the address of cp-0'],
      ['stacked-3+1@pods', 'the network of all machines'],
      ['external-3+2+1@kube-vip', 'the network of all machines'],
    ] as const
  ).map(
    ([text, changes]): Found => ({
      what: `moved, expired: ${text}, ${changes}, with the vault from before the move`,
      shape: of(text),
      events: [edits({ changes }), applies, days(366), { is: 'colleague', at: 'desk-2', takes: 'cluster.yaml' }],
    }),
  ),
];

it.each(found)('$what', async ({ shape, isNew = false, events }) => {
  const { violations, events: played } = await liveAsTold({ seed: 1, shape, isNew }, events);
  expect([violations, played]).toEqual([[], events]);
});

it('the owner of an adopted pod network can follow the advice to give it the new endpoint', async () => {
  const shape: Shape = { ...of('stacked-3+1'), changed: ['the pod network'] };
  const events = [edits({ changes: 'the address of the endpoint' }), applies];
  const { trace, violations } = await liveAsTold({ seed: 1, shape, isAdopted: true }, events);
  expect(trace.join('\n')).toContain('still named in DaemonSet kube-flannel/kube-flannel-ds');
  expect(violations).toEqual([]);
});

it('one apply renews expired certificates, and then restarts the API servers with another argument', async () => {
  const shape = of('stacked-3+1');
  const sim = await runningCluster(shape, 1);
  await age(sim, 370);
  expect(await applyOnce(sim, { ...shape, changed: ['an argument of the API server'] })).toBe('done');
});

it('one apply renews expired certificates, although only the leaving control plane has an API server', async () => {
  const sim = await runningCluster(of('stacked-3+1'), 1);
  await age(sim, 370);
  for (const host of ['cp-0', 'cp-1']) sim.machines.get(hostId(host))?.remove(paths.apiServerManifest);
  const wanted = of('stacked-3+1-cp-2');
  await sim.clock.advance(60_000);
  expect([await applyOnce(sim, wanted), await applyOnce(sim, wanted)]).toEqual(['done', 'nothing-to-do']);
});

it('a join names the kubelet when that is why the new member gets no vote', async () => {
  const events = [...joinWithWrongSetting, { is: 'no-versions' } as const];
  const { trace } = await liveAsTold({ seed: 1, shape: of('stacked-3+1') }, events);
  expect(trace.join('\n')).toContain('kubelet.ends: the kubelet on cp-3 does not stay up: imageGCHighThresholdPercent');
});

it('without a vault, nobody applies a cluster.yaml that lists only other machines', async () => {
  const events = [applies, colleague('desk-2'), edits({ replaces: ['etcd-0'] })];
  const lived = await liveAgain({ seed: 1, shape: of('1'), isNew: true }, [...events, applies]);
  expect([lived.violations, lived.events]).toEqual([[], events]);
});

it('a worker leaves although somebody has deleted the files by which keelson knows a node', async () => {
  const sim = await runningCluster(of('stacked-1+2'), 1);
  for (const path of [paths.nodeSysctls, paths.nodeModules]) sim.machines.get(hostId('worker-1'))?.remove(path);
  expect(await applyOnce(sim, of('stacked-1+2-worker-1'))).toBe('done');
});

it('nobody is told to reset a damaged control plane of the cluster whose certificates have expired', async () => {
  const shape = of('stacked-1+1');
  const sim = await runningCluster(shape, 1);
  sim.machines.get(hostId('cp-0'))?.remove('/var/lib/kubelet/config.yaml');
  await age(sim, 366);
  expect(JSON.stringify(await planOf(sim, shape))).not.toContain('kubeadm reset');
});
