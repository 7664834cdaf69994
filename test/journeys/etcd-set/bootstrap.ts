import { expect } from 'vitest';
import { defaultEtcdVersion } from '../../../lab/bundle/versions.ts';
import { type TestSet, wipe } from '../../e2e/etcd-sets.ts';
import type { TestCluster } from '../../e2e/harness.ts';
import { ctl } from '../commands.ts';
import type { Case } from '../journey.ts';
import {
  apply,
  applyManifest,
  etcdctl,
  expectEmptyPlan,
  expectRemoved,
  findingsOf,
  freeUnclaimedVolumes,
  killedApply,
  membersOf,
  NO_TLS,
  ofPods,
  onEtcd,
  PODS,
  plansToReplace,
  rendered,
  statusOf,
  stepsOf,
  volumesOf,
  withReaderRole,
  withSet,
} from './fixture.ts';

const quota = `
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: { name: limited }
value: 10
---
apiVersion: v1
kind: ResourceQuota
metadata: { name: limited, namespace: default }
spec:
  hard: { limits.memory: 8Gi }
  scopeSelector:
    matchExpressions: [{ scopeName: PriorityClass, operator: In, values: [limited] }]
`;

export const firstCase: Case = {
  needed: true,
  ...onEtcd('one apply bootstraps an EtcdCluster with certificates of cert-manager', async (cluster, set) => {
    await set.keelsonEnds(2, ['plan', '--detailed-exitcode']);
    await apply(set);
    const status = await set.document(0, ['status']);
    expect(status).toMatchObject({ healthy: true, founded: true, quorum: { members: 3, ready: 3, needed: 2 } });
    for (const { etcd, volumes, shows } of status.members) {
      expect(etcd).toMatchObject({ version: defaultEtcdVersion, revision: expect.stringMatching(/^\d+$/), errors: [] });
      expect([volumes.length, shows.length]).toEqual([1, 2]);
    }
    const members = (await membersOf(cluster, 'etcd')).join('\n');
    for (const pod of PODS) expect(members).toContain(`started, ${pod}, https://${pod}.etcd:2380`);
    await expect(etcdctl(cluster, 'etcd-0', 'get', 'x', '--cert', '', '--key', '')).rejects.toThrow();
  }),
};

async function bootstrapWithSchemes(cluster: TestCluster, set: TestSet, name: string, peer: string, client: string) {
  await apply(set);
  await expectEmptyPlan(set);
  expect(await set.document(0, ['status'])).toMatchObject({ healthy: true });
  for (const line of await membersOf(cluster, name))
    expect(line).toMatch(new RegExp(`started, ${name}-\\d, ${peer}://.*:2380, ${client}://.*:2379, false`));
}

/** Each of these cases has an EtcdCluster of its own. */
export const bootstrapCases: readonly Case[] = [
  {
    name: 'an EtcdCluster has TLS for peers alone, and reset removes it',
    run: async (cluster) => {
      await withSet(cluster, 'peers', { tls: { clients: false, peers: true } }, (set) =>
        bootstrapWithSchemes(cluster, set, 'peers', 'https', 'http'),
      );
      await expectRemoved(cluster, 'peers');
    },
  },
  {
    name: 'with TLS for clients alone and etcd’s authentication, status asks for a user, with which apply replaces a member',
    run: async (cluster) => {
      await withSet(cluster, 'clients', { tls: { clients: true, peers: false } }, async (set) => {
        await bootstrapWithSchemes(cluster, set, 'clients', 'http', 'https');
        const tell = (...args: readonly string[]) => etcdctl(cluster, 'clients-0', ...args);
        await tell('user', 'add', 'root:secret');
        await tell('user', 'grant-role', 'root', 'root');
        await tell('auth', 'enable');
        expect(await findingsOf(set, 'code')).toEqual(['set.authentication']);
        await tell('--user=root:secret', 'user', 'add', 'clients', '--no-password');
        await tell('--user=root:secret', 'user', 'grant-role', 'clients', 'root');
        expect(await set.document(0, ['status'])).toMatchObject({ healthy: true });
        await wipe(cluster, 'clients-1');
        await plansToReplace(set, 'clients-1');
        await apply(set);
        await expectEmptyPlan(set);
      });
      await expectRemoved(cluster, 'clients');
    },
  },
  {
    name: 'an apply that is killed after every step bootstraps, and none does so again when all volumes are lost',
    run: async (cluster) => {
      await withSet(cluster, 'other', NO_TLS, async (set) => {
        expect(await set.applyKilledAgainAndAgain()).toBeGreaterThan(3);
        await expectEmptyPlan(set);
        await set.keelsonEnds(0, ['status']);
        expect(await membersOf(cluster, 'other')).toHaveLength(3);
        await ctl(cluster, 'delete', 'statefulset', 'other');
        await ctl(cluster, 'delete', 'pvc', ...[0, 1, 2].map((n) => `etcd-data-other-${n}`));
        expect((await set.keelsonEnds(5, ['apply', '--yes'])).stderr).toContain('set.volumes-gone');
        expect(await ctl(cluster, 'get', 'pods', '-o', 'name')).not.toContain('pod/other-');
      });
      await expectRemoved(cluster, 'other');
    },
  },
  {
    name: 'kubectl alone bootstraps an EtcdCluster, and keelson ends the bootstrap',
    run: (cluster) =>
      withSet(cluster, 'alone', {}, async (set) => {
        await ctl(cluster, 'apply', '-k', await rendered(cluster, set, 'by-kubectl'));
        await ctl(cluster, 'rollout', 'status', 'statefulset/alone', '--timeout=180s');
        await ctl(cluster, 'wait', '--for=condition=Ready', 'pod', '-l', 'app=alone', '--timeout=180s');
        expect(await stepsOf(set)).toMatchObject([{ kind: 'set-founded' }]);
        await apply(set);
        const manifests = await rendered(cluster, set, 'by-kubectl');
        await ctl(cluster, 'apply', '-k', manifests);
        await expectEmptyPlan(set);
        // The apply without TLS removes the fields that kubectl has set, and the older manifests bring them back. No member is restarted for them.
        await apply(set, NO_TLS);
        expect(await ctl(cluster, 'get', 'statefulset', 'alone', '-o', 'jsonpath={.spec.template.spec.volumes}')).toBe(
          '',
        );
        expect(await ctl(cluster, 'get', 'secrets', '-o', 'name')).not.toContain('alone-');
        const before = await ofPods(cluster, 'alone', 'status.startTime');
        await ctl(cluster, 'apply', '-k', manifests);
        await apply(set);
        await expectEmptyPlan(set);
        expect(await ofPods(cluster, 'alone', 'status.startTime')).toBe(before);
      }),
  },
  {
    name: 'apply names the command that repairs a volume that belongs to root, and bootstraps after it',
    run: async (cluster) => {
      const machine = cluster.machine('worker-0');
      await freeUnclaimedVolumes(cluster);
      // The volume of `etcd` keeps its owner.
      const free = (await volumesOf(cluster)).filter(({ node, claim }) => node === machine.name && claim === undefined);
      const giveTo = (owner: string) => machine.exec(['chown', owner, ...free.map(({ directory }) => directory)]);
      await giveTo('root:root');
      try {
        await withSet(cluster, 'owned', NO_TLS, (set) =>
          // keelson can name the directory only if its user may read volumes.
          withReaderRole(cluster, 'owned', async () => {
            const said = (await set.start(['apply', '--yes']).done).stderr.replace(/\s+/g, ' ');
            expect(said).toMatch(/owned-\d may not write to its volume/);
            const [, command = ''] = /On worker-0: (chown -R 65532:65532 \/srv\/[a-h])/.exec(said) ?? [];
            expect(command).not.toBe('');
            await machine.exec(['sh', '-c', command]);
            await apply(set);
          }),
        );
      } finally {
        await giveTo('65532:65532');
      }
    },
  },
  {
    name: 'status names the quota that refuses pods without limits, and apply bootstraps with limits',
    run: async (cluster) => {
      await applyManifest(cluster, 'quota', quota);
      try {
        await withSet(cluster, 'limited', { ...NO_TLS, pods: { priorityClassName: 'limited' } }, async (set) => {
          const told = async () => JSON.stringify((await statusOf(set)).members);
          await killedApply(set, async () => {
            await expect.poll(told, { timeout: 120_000, interval: 2_000 }).toMatch(/must specify limits.memory/);
          });
          set.edit((spec) => {
            spec.pods.resources = { limits: { memory: '512Mi' } };
          });
          await apply(set);
          await expectEmptyPlan(set);
        });
        await expectRemoved(cluster, 'limited');
      } finally {
        await ctl(cluster, 'delete', '-f', '/root/quota.yaml');
      }
    },
  },
];
