import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { acceptsClient } from '../../src/etcd/accepts.ts';
import type { EtcdCredentials } from '../../src/etcd/connection.ts';
import { startKubectlProxy } from '../../src/kube/kubectl-proxy.ts';
import { hostId } from '../../src/model/ids.ts';
import { Secret } from '../../src/model/secret.ts';
import { certificatesIn } from '../../src/model/trusted.ts';
import { underSetLoad } from './etcd-set-load.ts';
import { createSet, createSetNodes, type TestSet } from './etcd-sets.ts';
import type { TestCluster } from './harness.ts';
import { kubectl } from './nodes.ts';

describe('an etcd on Kubernetes with the CA in the vault', () => {
  let cluster: TestCluster;
  let set: TestSet;
  beforeAll(async () => {
    cluster = await createSetNodes('e2e-set-rotation');
    set = await createSet(cluster, 'etcd', { tls: { issuer: 'keelson' } });
    await set.keelsonEnds(0, ['apply', '--yes']);
  }, 1_200_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const ctl = (...args: readonly string[]) => kubectl(cluster.machine('cp-0'), ...args);
  const podIds = () => ctl('get', 'pods', '-l', 'app=etcd', '-o', 'jsonpath={.items[*].metadata.uid}');

  async function client(): Promise<EtcdCredentials> {
    const { data } = JSON.parse(await ctl('get', 'secret', 'etcd-client-tls', '-o', 'json'));
    const text = (key: string) => Buffer.from(data[key], 'base64').toString();
    return { ca: text('ca.crt'), cert: text('tls.crt'), key: new Secret(text('tls.key')) };
  }

  /** Returns for each member whether it accepts a client. */
  async function accepted(credentials: EtcdCredentials): Promise<unknown[]> {
    const proxy = await startKubectlProxy({ kubeconfig: set.kubeconfig });
    const asked = ['etcd-0', 'etcd-1', 'etcd-2'].map(async (name) => {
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

  async function pass(): Promise<void> {
    const { stdout, stderr } = await set.keelsonEnds(0, ['rotate', 'all', '--yes']);
    process.stdout.write(`${stdout}${stderr}`);
    // Node writes its own warnings, such as that of too many listeners, with this prefix.
    expect(stderr).not.toContain('(node:');
  }

  it('gets a new CA while a client writes, and then refuses the old certificate', async () => {
    const former = await client();
    await underSetLoad(cluster, set, 'rotation', async () => {
      await pass();
      expect((await set.document(0, ['rotate', '--status'])).rotation).toMatchObject({ pass: 'trust', missing: [] });
      expect(certificatesIn((await client()).ca)).toHaveLength(2);
      const restarted = await podIds();
      await pass();
      expect(await podIds()).toBe(restarted);
      await set.keelsonEnds(0, ['plan', '--detailed-exitcode']);
      expect(await set.document(0, ['status'])).toMatchObject({
        healthy: true,
        findings: [{ code: 'status.rotation' }],
      });
      expect(await accepted(former)).toEqual([true, true, true]);
      await pass();
    });
    const next = await client();
    expect(next.ca).not.toContain(former.ca);
    expect(await accepted(former)).toEqual([false, false, false]);
    expect(await accepted(next)).toEqual([true, true, true]);
    expect((await set.keelsonEnds(0, ['rotate', '--status'])).stdout).toContain('No rotation is in progress.');
  }, 900_000);
});
