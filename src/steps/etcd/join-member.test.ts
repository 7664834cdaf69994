import { describe, expect, it } from 'vitest';
import { hostId } from '../../model/ids.ts';
import type { EtcdMember, Reply } from '../../ports/etcd-admin.ts';
import { manualClock } from '../../testing/manual-clock.ts';
import { filesFact } from '../../testing/views/facts.ts';
import { answering, failed, ok } from '../../testing/views/members.ts';
import { nodesView, stackedConfig } from '../../testing/views/stacked.ts';
import { done, worldWith } from '../../testing/world.ts';
import { joinMember } from './join-member.ts';

const on = hostId('cp-1');
const MANIFEST = '/etc/kubernetes/manifests/etcd.yaml';
const argv = [
  'etcd',
  '--name=cp-1',
  '--initial-cluster=cp-1=https://10.77.0.21:2380',
  '--initial-cluster-state=existing',
];
const manifest = JSON.stringify({ spec: { containers: [{ command: argv, image: 'registry.k8s.io/etcd:3.6.8-0' }] } });

interface Scene {
  /** The members that etcd lists besides cp-0. */
  listed?: readonly Pick<EtcdMember, 'id' | 'peerUrls' | 'isLearner'>[];
  data?: 'absent' | 'data';
  /** Whether the static pod's manifest is there. */
  pod?: boolean;
  /** The id that the member on the machine says it has. */
  running?: string;
  ill?: boolean;
  promotions?: Reply<true>[];
  /** What the new member writes when it ends. */
  ends?: string;
  /** Whether the new member gets a snapshot, and so answers no client before its next start. */
  snapshot?: true;
  /** Whether the kubelet never starts the member. */
  staysDown?: true;
}

const notYet: Reply<true> = { is: 'failed', reason: 'other', message: 'not in sync with leader' };
const peer = (n: number): string => `https://10.77.0.2${n}:2380`;

/** Joins the member, and returns what was done to etcd and to the machine, in order. */
async function join(scene: Scene): Promise<string[]> {
  const { listed = [], data = 'absent', pod = false, ill = false, promotions = [ok(true)] } = scene;
  const did: string[] = [];
  let members: readonly EtcdMember[] = [
    { id: 'a0', name: 'cp-0', peerUrls: [peer(0)], clientUrls: [], isLearner: false },
    ...listed.map((m) => ({ name: '', clientUrls: [], ...m })),
  ];
  let running = scene.running;
  const logged: Record<string, string> = {
    'founding-words': scene.ends ?? '',
    'snapshot-applied': scene.snapshot ? 'applied\n' : '',
  };
  const clock = manualClock();
  const world = worldWith({
    clock,
    etcd: {
      members: async () => ok({ clusterId: 'c1', members }),
      status: async () =>
        running === undefined
          ? failed('refused', 'nothing listens')
          : answering(0, { status: { memberId: running, leaderId: 'a0', raftAppliedIndex: '7' } }).status,
      memberAdd: async ({ host }, peerUrl) => {
        did.push(`${host} announces ${peerUrl}`);
        members = [...members, { id: 'b1', name: '', peerUrls: [peerUrl], clientUrls: [], isLearner: true }];
        return ok({ id: 'b1', members });
      },
      memberRemove: async (_, id) => {
        did.push(`remove ${id}`);
        members = members.filter((m) => m.id !== id);
        return ok(true);
      },
      memberPromote: async (_, id) => {
        did.push(`promote ${id}`);
        const reply = promotions.shift() ?? notYet;
        if (reply.is === 'ok') members = members.map((m) => (m.id === id ? { ...m, isLearner: false } : m));
        return reply;
      },
    },
    host: {
      id: on,
      runAll: async (commands) =>
        commands.map(({ builder }) => (builder in logged ? done(logged[builder]) : { ...done(manifest), stderr: '1' })),
      run: async ({ builder, argv: words }) => {
        const cluster = words.find((word) => word.startsWith('--initial-cluster='));
        did.push(cluster === undefined ? builder : `${builder} ${cluster}`);
        if (builder === 'found-member' && scene.ends === undefined && !scene.snapshot) running = 'b1';
        if (builder === 'swap-manifest') running = scene.staysDown ? undefined : 'b1';
        return done();
      },
      putFiles: async (files) => {
        did.push(`put ${files.map(({ path }) => path).join(' ')}`);
        return files.map(() => 'written');
      },
    },
  });
  const endpoint = answering(0, { status: { leaderId: 'a0', isLearner: ill } });
  const view = nodesView(stackedConfig({ source: 'preinstalled' }), {
    hosts: {
      'cp-1': {
        files: filesFact(pod ? { [MANIFEST]: manifest } : {}),
        etcdData: data === 'absent' ? { is: data } : { is: data, mode: '700', owner: 'root:root' },
        etcdProcess: { is: 'absent' },
        manifests: { founding: { is: 'no-kubeadm' }, running: { is: 'no-kubeadm' } },
        tools: new Map(),
        components: { is: 'no-kubeadm' },
      },
    },
    etcd: { endpoints: new Map([[hostId('cp-0'), endpoint]]) },
  });
  await clock.drive(joinMember(world, view, on));
  return did;
}

const anew = [
  'make-directory',
  `cp-0 announces ${peer(1)}`,
  `found-member --initial-cluster=cp-0=${peer(0)},cp-1=${peer(1)}`,
  'put /etc/keelson/kubeadmcfg.yaml /etc/keelson/etcd.yaml',
  'swap-manifest',
  'promote b1',
];

describe('a further control plane becomes a member of etcd', () => {
  it('follows first, is handed to the kubelet then, and votes last', async () => {
    expect(await join({})).toEqual(anew);
  });

  it('is handed over as soon as it has stored a snapshot, although it answers no client yet', async () => {
    expect(await join({ snapshot: true })).toEqual(anew);
  });

  it('gets no vote while the kubelet has not started it, although etcd would agree', async () => {
    await expect(join({ staysDown: true })).rejects.toMatchObject({
      message: expect.stringMatching(/cp-1 gets no vote within \w+: it does not answer: nothing listens/),
    });
  });

  it('waits for its vote until it has the log', async () => {
    expect(await join({ promotions: [notYet, notYet, ok(true)] })).toEqual([...anew, 'promote b1', 'promote b1']);
  });

  it('gives up after timeouts.memberHealthy, and says what etcd says', async () => {
    await expect(join({ promotions: [] })).rejects.toMatchObject({
      code: 'etcd.not-healthy',
      message: expect.stringMatching(/cp-1 gets no vote within \w+: not in sync with leader/),
    });
  });

  it('says why the new member has ended', async () => {
    const ends = '{"level":"fatal","msg":"discovery failed","error":"cannot fetch cluster info from peer urls"}\n';
    await expect(join({ ends })).rejects.toMatchObject({
      code: 'etcd.ends',
      message:
        'the new member of etcd on cp-1 exited while it was joining the other members: discovery failed: cannot fetch cluster info from peer urls',
    });
  });

  it('needs one that is healthy', async () => {
    await expect(join({ ill: true })).rejects.toThrow('no member of etcd is healthy, so cp-1 cannot join');
  });
});

describe('what an interrupted join has left', () => {
  const learner = { id: 'f1', peerUrls: [peer(1)], isLearner: true };

  it('is promoted where it runs as it should', async () => {
    expect(await join({ listed: [learner], data: 'data', pod: true, running: 'f1' })).toEqual(['promote f1']);
  });

  it('is begun anew where it is another one than etcd lists, or does not run', async () => {
    const cleared = ['remove f1', 'end-static-pod', 'clear-data', ...anew];
    expect(await join({ listed: [learner], data: 'data', pod: true, running: 'e1' })).toEqual(cleared);
    expect(await join({ listed: [learner], data: 'data', pod: true })).toEqual(cleared);
  });

  it('makes way when it is another machine’s: etcd takes one learner at a time', async () => {
    expect(await join({ listed: [{ ...learner, peerUrls: [peer(2)] }] })).toEqual([
      'remove f1',
      'make-directory',
      `cp-0 announces ${peer(1)}`,
      ...anew.slice(2),
    ]);
  });

  it('is left as it is when it votes', async () => {
    expect(await join({ listed: [{ ...learner, isLearner: false }], data: 'data', pod: true, running: 'f1' })).toEqual(
      [],
    );
  });
});
