import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { defaultEtcdVersion } from '../../lab/bundle/versions.ts';
import { largeStorageClass } from '../../lab/etcd-set-nodes.ts';
import { addEtcdImage } from '../../lab/extra-images.ts';
import { underSetLoad } from './etcd-set-load.ts';
import { createSet, createSetNodes, type TestSet, wipe } from './etcd-sets.ts';
import type { ClusterYaml, TestCluster } from './harness.ts';
import { ended } from './keelson-process.ts';
import { kubectl } from './nodes.ts';

const OLDER = 'v3.6.11';
const NEWER = `v${defaultEtcdVersion}`;
const versionOf = (version: string) => ({
  version,
  image: { repository: 'registry.k8s.io/etcd', tag: `${version.slice(1)}-0` },
});

// The cases about `etcd` follow one another on one cluster of five nodes.
describe('an etcd on Kubernetes', () => {
  let cluster: TestCluster;
  let set: TestSet;
  beforeAll(async () => {
    cluster = await createSetNodes('e2e-set-changes', 4);
    await addEtcdImage(cluster.machines(), OLDER);
    set = await createSet(cluster, 'etcd', versionOf(OLDER));
    await set.keelsonEnds(0, ['apply', '--yes']);
  }, 1_200_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const ctl = (...args: readonly string[]) => kubectl(cluster.machine('cp-0'), ...args);
  const members = async (name = 'etcd') =>
    (await ctl('exec', `${name}-0`, '--', 'etcdctl', 'member', 'list')).trim().split('\n');
  const apply = () => set.keelsonEnds(0, ['apply', '--yes']);

  it.each([
    ['peers', { clients: false, peers: true }, 'https', 'http'],
    ['clients', { clients: true, peers: false }, 'http', 'https'],
  ])('is founded with TLS for %s alone, and removed', async (name, tls, peer, client) => {
    const other = await createSet(cluster, name, { tls });
    await other.keelsonEnds(0, ['apply', '--yes']);
    await other.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    expect(await other.document(0, ['status'])).toMatchObject({ healthy: true });
    for (const line of await members(name))
      expect(line).toMatch(new RegExp(`started, ${name}-\\d, ${peer}://.*:2380, ${client}://.*:2379, false`));
    await other.keelsonEnds(0, ['reset', '--confirm', name]);
    expect(await ctl('get', 'all,pvc,cm,secrets,certificates', '-o', 'name')).not.toContain(`/${name}`);
  });

  it('gets its certificates from keelson, and others without a restart', async () => {
    const other = await createSet(cluster, 'own', { tls: { issuer: 'keelson' } });
    await other.keelsonEnds(0, ['apply', '--yes']);
    await other.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    expect(await ctl('get', 'certificates', '-o', 'name')).not.toContain('/own');
    for (const line of await members('own')) expect(line).toContain('https://own-');
    other.edit((spec) => {
      spec.tls.serverCertSANs = ['etcd.example.com'];
    });
    const { steps } = await other.document(0, ['plan']);
    expect(steps.map(({ title }: ClusterYaml) => title)).toEqual(['issue certificate own-client']);
    await other.keelsonEnds(0, ['apply', '--yes']);
    await other.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    await other.keelsonEnds(0, ['reset', '--confirm', 'own']);
  });

  it('is founded by kubectl alone, and keelson ends the founding', async () => {
    const other = await createSet(cluster, 'alone');
    const written = join(cluster.folder, 'by-kubectl');
    const render = async () => ended(await other.start(['render', written, '--force', '-o', 'json']).done, 0);
    await render();
    cpSync(written, join(cluster.machine('cp-0').rootDir, 'root/by-kubectl'), { recursive: true });
    await ctl('apply', '-k', '/root/by-kubectl');
    await ctl('rollout', 'status', 'statefulset/alone', '--timeout=180s');
    await ctl('wait', '--for=condition=Ready', 'pod', '-l', 'app=alone', '--timeout=180s');
    const { steps } = await other.document(0, ['plan']);
    expect(steps.map(({ title }: ClusterYaml) => title)).toEqual(['forbid members to start without data']);
    await other.keelsonEnds(0, ['apply', '--yes']);
    await render();
    cpSync(written, join(cluster.machine('cp-0').rootDir, 'root/by-kubectl'), { recursive: true });
    await ctl('apply', '-k', '/root/by-kubectl');
    await other.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    // What kubectl has set goes with the configuration, and comes back with the older manifests. No member is restarted for them.
    other.edit((spec) => {
      spec.tls = { clients: false, peers: false };
    });
    await other.keelsonEnds(0, ['apply', '--yes']);
    expect(await ctl('get', 'statefulset', 'alone', '-o', 'jsonpath={.spec.template.spec.volumes}')).toBe('');
    expect(await ctl('get', 'secrets', '-o', 'name')).not.toContain('alone-');
    const started = () => ctl('get', 'pods', '-l', 'app=alone', '-o', 'jsonpath={.items[*].status.startTime}');
    const before = await started();
    await ctl('apply', '-k', '/root/by-kubectl');
    await other.keelsonEnds(0, ['apply', '--yes']);
    await other.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    expect(await started()).toBe(before);
    await other.keelsonEnds(0, ['reset', '--confirm', 'alone']);
  });

  it('goes back to the version of before when the new one has no image', async () => {
    set.edit((spec) =>
      Object.assign(spec, { ...versionOf(NEWER), image: { repository: 'registry.k8s.io/etcd-none' } }),
    );
    const applied = set.start(['apply', '--yes']);
    const waits = () =>
      ctl('get', 'pod', 'etcd-2', '-o', 'jsonpath={.status.containerStatuses[0].state.waiting.reason}');
    await expect.poll(() => waits().catch(String), { timeout: 180_000 }).toMatch(/ErrImagePull|ImagePullBackOff/);
    applied.kill('SIGKILL');
    await applied.done;
    set.edit((spec) => Object.assign(spec, versionOf(OLDER)));
    await apply();
    await set.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  });

  it('gets a new version, and a client writes all the time', async () => {
    set.edit((spec) => Object.assign(spec, versionOf(NEWER)));
    await underSetLoad(cluster, set, 'version', apply);
    const { members: told } = await set.document(0, ['status']);
    expect(told.map(({ etcd }: ClusterYaml) => etcd.version)).toEqual(Array(3).fill(defaultEtcdVersion));
  });

  it('gets five members, loses two volumes at once, and has three members again', async () => {
    await underSetLoad(cluster, set, 'members', async () => {
      set.edit((spec) => {
        spec.replicas = 5;
      });
      await apply();
      expect(await members()).toHaveLength(5);
      await Promise.all(['etcd-1', 'etcd-2'].map((pod) => wipe(cluster, pod)));
      const plan = async () => (await set.start(['plan']).done).stdout;
      await expect
        .poll(plan, { timeout: 120_000, interval: 1_000 })
        .toMatch(/replace etcd-1, whose data is gone[\s\S]*replace etcd-2, whose data is gone/);
      await apply();
      set.edit((spec) => {
        spec.replicas = 3;
      });
      await apply();
      expect(await members()).toHaveLength(3);
    });
  });

  it('trusts a CA with another key before it uses it', async () => {
    const caOf = (secret: string) => ctl('get', 'secret', secret, '-o', 'jsonpath={.data.ca\\.crt}');
    const before = await caOf('etcd-server-tls');
    await underSetLoad(cluster, set, 'ca', async () => {
      await ctl('delete', 'secret', 'etcd-ca');
      const plan = async () => (await set.start(['plan']).done).stdout;
      await expect.poll(plan, { timeout: 60_000, interval: 1_000 }).toContain('issued by the new CA');
      await apply();
    });
    const now = await caOf('etcd-server-tls');
    expect(now).not.toBe(before);
    expect(await caOf('etcd-client-tls')).toBe(now);
  });

  it('moves to volumes of another class, which grow', async () => {
    await underSetLoad(cluster, set, 'volumes', async () => {
      set.edit((spec) => {
        spec.storage.storageClass = largeStorageClass.metadata.name;
      });
      await apply();
      set.edit((spec) => {
        spec.storage.size = '16Gi';
      });
      await apply();
    });
    const { members: told } = await set.document(0, ['status']);
    for (const { volumes } of told)
      expect(volumes).toMatchObject([{ size: '16Gi', wanted: '16Gi', storageClass: 'large' }]);
  });
});
