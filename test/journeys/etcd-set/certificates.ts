import { expect } from 'vitest';
import { acceptsClient } from '../../../src/etcd/accepts.ts';
import type { EtcdCredentials } from '../../../src/etcd/connection.ts';
import { startKubectlProxy } from '../../../src/kube/kubectl-proxy.ts';
import { hostId } from '../../../src/model/ids.ts';
import { Secret } from '../../../src/model/secret.ts';
import { certificatesIn } from '../../../src/model/trusted.ts';
import { underSetLoad } from '../../e2e/etcd-set-load.ts';
import { company, renew, type TestSet } from '../../e2e/etcd-sets.ts';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { ctl } from '../commands.ts';
import type { Case } from '../journey.ts';
import {
  apply,
  applyManifest,
  expectEmptyPlan,
  findingsOf,
  membersOf,
  ofPods,
  onEtcd,
  PODS,
  stepsOf,
  withSet,
} from './fixture.ts';

function caOf(cluster: TestCluster, secret: string): Promise<string> {
  return ctl(cluster, 'get', 'secret', secret, '-o', 'jsonpath={.data.ca\\.crt}');
}

async function configureCompany(cluster: TestCluster, set: TestSet): Promise<void> {
  await applyManifest(cluster, 'company', company);
  set.edit((spec) => {
    spec.tls = { issuer: { kind: 'Issuer', name: 'company' } };
  });
}

/** The cases that need the CA `etcd-ca` come first. The last two leave the company as the issuer. */
export const certificateCases: readonly Case[] = [
  onEtcd('members show renewed certificates without a restart', (cluster, set) =>
    underSetLoad(cluster, set, 'renewal', async () => {
      const issued = () => ctl(cluster, 'get', 'secret', 'etcd-server-tls', '-o', 'jsonpath={.data.tls\\.crt}');
      const [started, before] = [await ofPods(cluster, 'etcd', 'status.startTime'), await issued()];
      await renew(cluster, 'etcd-server');
      await expect.poll(issued, { timeout: 60_000 }).not.toBe(before);
      const shown = async () => {
        const { members } = await set.document(0, ['status']);
        return members.map(({ shows }: ClusterYaml) => shows.every(({ current }: ClusterYaml) => current));
      };
      await expect.poll(shown, { timeout: 180_000, interval: 1_000 }).toEqual([true, true, true]);
      expect(await ofPods(cluster, 'etcd', 'status.startTime')).toBe(started);
    }),
  ),
  onEtcd('members trust a CA with another key before they use it', async (cluster, set) => {
    const before = await caOf(cluster, 'etcd-server-tls');
    await underSetLoad(cluster, set, 'ca', async () => {
      await ctl(cluster, 'delete', 'secret', 'etcd-ca');
      const plan = async () => (await set.start(['plan']).done).stdout;
      await expect.poll(plan, { timeout: 60_000, interval: 1_000 }).toContain('issued by the new CA');
      await apply(set);
    });
    const now = await caOf(cluster, 'etcd-server-tls');
    expect(now).not.toBe(before);
    expect(await caOf(cluster, 'etcd-client-tls')).toBe(now);
  }),
  onEtcd('TLS is switched off and on again, and no write is lost', async (cluster, set) => {
    for (const scheme of ['http', 'https']) {
      const tls = { clients: scheme === 'https', peers: scheme === 'https' };
      // The client must know the new configuration from its start.
      set.edit((spec) => Object.assign(spec, { tls }));
      await underSetLoad(cluster, set, scheme, () => apply(set));
      const members = (await membersOf(cluster, 'etcd')).join('\n');
      for (const pod of PODS) expect(members).toContain(`started, ${pod}, ${scheme}://${pod}.etcd:2380, ${scheme}://`);
    }
  }),
  onEtcd('another issuer takes over the certificates, and no write is lost', async (cluster, set) => {
    await configureCompany(cluster, set);
    await underSetLoad(cluster, set, 'issuer', () => apply(set));
    expect(await caOf(cluster, 'etcd-server-tls')).toBe(await caOf(cluster, 'company'));
    expect(await ctl(cluster, 'get', 'cm,certificates,secrets', '-o', 'name')).not.toMatch(/etcd-(?:ca|other|trust)/);
  }),
  onEtcd(
    'members accept a CA that cert-manager has renewed with another key, after one apply',
    async (cluster, set) => {
      // This changes nothing after the previous case.
      await configureCompany(cluster, set);
      await apply(set);
      const before = await caOf(cluster, 'company');
      await renew(cluster, 'company');
      await expect.poll(() => caOf(cluster, 'company'), { timeout: 60_000 }).not.toBe(before);
      for (const certificate of ['etcd-server', 'etcd-client']) await renew(cluster, certificate);
      await expect
        .poll(() => findingsOf(set, 'code'), { timeout: 180_000, interval: 2_000 })
        .toContain('set.ca-renewed');
      await apply(set);
      expect(await caOf(cluster, 'etcd-server-tls')).not.toBe(before);
    },
  ),
];

export const vaultCase: Case = {
  name: 'a CA in the vault issues the certificates, and after its rotation members refuse the old ones',
  run: (cluster) =>
    withSet(cluster, 'vault', { tls: { issuer: 'keelson' } }, async (set) => {
      await apply(set);
      await expectEmptyPlan(set);
      expect(await ctl(cluster, 'get', 'certificates', '-o', 'name')).not.toContain('/vault');
      for (const line of await membersOf(cluster, 'vault')) expect(line).toContain('https://vault-');
      set.edit((spec) => {
        spec.tls.serverCertSANs = ['etcd.example.com'];
      });
      expect(await stepsOf(set)).toEqual([{ kind: 'set-certificate', title: 'issue certificate vault-client' }]);
      await apply(set);
      await expectEmptyPlan(set);
      await rotate(cluster, set);
    }),
};

async function rotate(cluster: TestCluster, set: TestSet): Promise<void> {
  const former = await clientOfVault(cluster);
  await underSetLoad(cluster, set, 'rotation', async () => {
    await pass(set);
    expect((await set.document(0, ['rotate', '--status'])).rotation).toMatchObject({ pass: 'trust', missing: [] });
    expect(certificatesIn((await clientOfVault(cluster)).ca)).toHaveLength(2);
    const restarted = await ofPods(cluster, 'vault', 'metadata.uid');
    await pass(set);
    expect(await ofPods(cluster, 'vault', 'metadata.uid')).toBe(restarted);
    await expectEmptyPlan(set);
    expect(await set.document(0, ['status'])).toMatchObject({ healthy: true, findings: [{ code: 'status.rotation' }] });
    expect(await accepted(set, former)).toEqual([true, true, true]);
    await pass(set);
  });
  const next = await clientOfVault(cluster);
  expect(next.ca).not.toContain(former.ca);
  expect(await accepted(set, former)).toEqual([false, false, false]);
  expect(await accepted(set, next)).toEqual([true, true, true]);
  expect((await set.keelsonEnds(0, ['rotate', '--status'])).stdout).toContain('No rotation is in progress.');
}

async function pass(set: TestSet): Promise<void> {
  const { stderr } = await set.keelsonEnds(0, ['rotate', 'all', '--yes']);
  // Node writes its own warnings, such as that of too many listeners, with this prefix.
  expect(stderr).not.toContain('(node:');
}

async function clientOfVault(cluster: TestCluster): Promise<EtcdCredentials> {
  const { data } = JSON.parse(await ctl(cluster, 'get', 'secret', 'vault-client-tls', '-o', 'json'));
  const text = (key: string) => Buffer.from(data[key], 'base64').toString();
  return { ca: text('ca.crt'), cert: text('tls.crt'), key: new Secret(text('tls.key')) };
}

/** Returns for each member whether it accepts a client. */
async function accepted(set: TestSet, credentials: EtcdCredentials): Promise<unknown[]> {
  const proxy = await startKubectlProxy({ kubeconfig: set.kubeconfig });
  const asked = ['vault-0', 'vault-1', 'vault-2'].map(async (name) => {
    const signal = AbortSignal.timeout(30_000);
    const dial = () => proxy.dialPod({ namespace: 'default', name }, 2379, signal);
    const endpoint = { host: hostId(name), address: name, port: 2379 };
    const answer = await acceptsClient(endpoint, { dial, credentials: async () => credentials }, signal);
    return answer.is === 'ok' ? answer.value : answer.message;
  });
  try {
    return await Promise.all(asked);
  } finally {
    await proxy.close();
  }
}
