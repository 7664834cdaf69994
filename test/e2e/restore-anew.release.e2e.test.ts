import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createTestCluster, type TestCluster } from './harness.ts';
import { configureForUse, putToUse, survivesTotalLoss } from './in-use/index.ts';
import { createNodes, kubectl, withVirtualIp } from './nodes.ts';

describe('an etcd whose machines are all gone', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await createTestCluster({ name: 'e2e-anew', source: 'bundle' });
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('begins anew on other machines, from vault and backup alone', { timeout: 600_000 }, async () => {
    await cluster.install();
    const [before] = await cluster.gateways();
    await before?.put('case/kept', 'yes');
    const backup = join(cluster.folder, 'lab.backup');
    await cluster.keelsonEnds(0, ['backup', 'create', '--out', backup]);
    await before?.put('case/lost', 'yes');
    for (const { name } of cluster.machines()) await cluster.lab.exchange(name);
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--replace-all', '--yes']);
    await cluster.keelsonEnds(0, ['restore', backup, '--yes', '--confirm', 'lab'], { timeoutMs: 400_000 });
    const [, after] = await cluster.gateways();
    expect(Object.fromEntries((await after?.list('case/')) ?? [])).toEqual({ 'case/kept': 'yes' });
    await cluster.keelsonEnds(0, ['status']);
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  });
});

describe('a Kubernetes cluster in use whose machines are all gone', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await createNodes({
      name: 'e2e-anew-nodes',
      machines: ['cp-0', 'cp-1', 'cp-2', 'worker-0'].map((name) => ({ name })),
      config: (file, lab) => {
        withVirtualIp(file, lab);
        configureForUse(file);
        file.spec.controlPlane.apiServer = {
          extraArgs: [{ name: 'encryption-provider-config', value: '/etc/kubernetes/secrets/keys.yaml' }],
          extraVolumes: [
            { name: 'secret-keys', hostPath: '/etc/kubernetes/secrets', mountPath: '/etc/kubernetes/secrets' },
          ],
        };
      },
    });
    const keys = [{ name: 'first', secret: randomBytes(32).toString('base64') }];
    const encryption = {
      apiVersion: 'apiserver.config.k8s.io/v1',
      kind: 'EncryptionConfiguration',
      resources: [{ resources: ['secrets'], providers: [{ secretbox: { keys } }, { identity: {} }] }],
    };
    const first = cluster.machine('cp-0');
    await first.exec(['mkdir', '-p', '-m', '700', '/etc/kubernetes/secrets']);
    await first.writeFile('/etc/kubernetes/secrets/keys.yaml', JSON.stringify(encryption));
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('begins anew on other machines, with all its objects, and with the keys that encrypt Secrets', {
    timeout: 1_500_000,
  }, async () => {
    await cluster.install();
    const first = () => cluster.machine('cp-0');
    await putToUse(cluster);
    await kubectl(first(), 'create', 'secret', 'generic', 'password', '--from-literal=password=there');

    const backup = join(cluster.folder, 'lab.backup');
    await cluster.keelsonEnds(0, ['backup', 'create', '--out', backup]);
    for (const { name } of cluster.machines()) await cluster.lab.exchange(name);
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--replace-all', '--yes']);
    await survivesTotalLoss(cluster, () =>
      cluster.keelsonEnds(0, ['restore', backup, '--yes', '--confirm', 'lab'], { timeoutMs: 900_000 }),
    );
    const password = await kubectl(first(), 'get', 'secret/password', '-o', 'jsonpath={.data.password}');
    expect(Buffer.from(password, 'base64').toString()).toBe('there');

    await expect.poll(async () => (await cluster.keelson(['status'])).exitCode, { timeout: 120_000 }).toBe(0);
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  });
});
