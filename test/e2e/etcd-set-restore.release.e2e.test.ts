import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { addBackupTools, BACKUP_TOOLS } from '../../lab/backup-tools-image.ts';
import { createSet, createSetNodes, type TestSet } from './etcd-sets.ts';
import type { TestCluster } from './harness.ts';
import { kubectl } from './nodes.ts';

// The cases follow one another on one cluster of three nodes.
describe('an etcd on Kubernetes, restored while its cluster is in trouble', () => {
  let cluster: TestCluster;
  let set: TestSet;
  let backup: string;
  beforeAll(async () => {
    cluster = await createSetNodes('e2e-set-restore');
    await addBackupTools(cluster.machines());
    const to = [{ kind: 'ssh', url: 'keeper@127.0.0.1:/srv' }];
    set = await createSet(cluster, 'etcd', { backup: { image: BACKUP_TOOLS, schedule: '0 0 1 1 *', to } });
    await set.keelsonEnds(0, ['apply', '--yes']);
    backup = join(cluster.folder, 'etcd.backup');
    await etcdctl('put', 'case/kept', 'yes');
    await set.keelsonEnds(0, ['backup', 'create', '--out', backup]);
    await etcdctl('put', 'case/later', 'yes');
  }, 900_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const ctl = (...args: readonly string[]) => kubectl(cluster.machine('cp-0'), ...args);
  const etcdctl = (...args: readonly string[]) => ctl('exec', 'etcd-0', '--', 'etcdctl', ...args);

  it('gets the data back while GitOps applies the manifests all the time', { timeout: 600_000 }, async () => {
    const machine = cluster.machine('cp-0');
    cpSync(join(cluster.folder, 'etcd-manifests'), join(machine.rootDir, 'root/etcd-manifests'), { recursive: true });
    const apply = 'kubectl --kubeconfig=/etc/kubernetes/admin.conf apply -k /root/etcd-manifests';
    const applies = machine.exec(['sh', '-c', `until [ -e /root/stop ]; do ${apply} >/dev/null; sleep 1; done`], {
      timeoutMs: 600_000,
    });
    await set.keelsonEnds(0, ['restore', backup, '--yes', '--confirm', 'etcd']);
    await machine.writeFile('/root/stop', '');
    await applies;
    expect(await etcdctl('get', 'case/', '--prefix', '--keys-only')).not.toContain('case/later');
    await set.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  });

  it('is not restored with a flag that etcd refuses, and starts again when all members have got it', {
    timeout: 900_000,
  }, async () => {
    const container = '/spec/template/spec/containers/0';
    const patch = (...changes: readonly object[]) =>
      ctl('patch', 'statefulset', 'etcd', '--type=json', '--patch', JSON.stringify(changes));
    await patch({ op: 'add', path: `${container}/args/-`, value: '--snapshot-count=many' });
    const generation = await ctl('get', 'statefulset', 'etcd', '-o', 'jsonpath={.metadata.generation}');
    await ctl(
      'wait',
      'statefulset/etcd',
      `--for=jsonpath={.status.observedGeneration}=${generation.trim()}`,
      '--timeout=120s',
    );
    const refused = await set.keelsonEnds(5, ['restore', backup, '--yes', '--confirm', 'etcd']);
    expect(refused.stderr).toContain('set.update-unfinished');

    await patch({ op: 'replace', path: '/spec/updateStrategy/rollingUpdate/partition', value: 0 });
    await ctl('delete', 'pod', 'etcd-0', 'etcd-1', 'etcd-2');
    await ctl('wait', 'statefulset/etcd', '--for=jsonpath={.status.updatedReplicas}=3', '--timeout=120s');
    for (const pod of ['etcd-0', 'etcd-1', 'etcd-2'])
      await ctl(
        'wait',
        `pod/${pod}`,
        '--for=jsonpath={.status.containerStatuses[0].lastState.terminated.exitCode}',
        '--timeout=120s',
      );
    expect((await set.keelsonEnds(0, ['plan'])).stdout).toContain('start the stopped members with the new settings');
    await set.keelsonEnds(0, ['apply', '--yes']);
    expect(await etcdctl('get', 'case/kept', '--print-value-only')).toContain('yes');
    await set.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  });

  it('gets the data back on the one node that is left', { timeout: 600_000 }, async () => {
    const user = '--serviceaccount=default:etcd-keelson';
    await ctl('create', 'clusterrolebinding', 'etcd-nodes', '--clusterrole=default-etcd-keelson', user);
    const listed = await ctl('get', 'pods', '-l', 'app=etcd', '--field-selector=spec.nodeName=cp-0', '-o', 'name');
    for (const name of ['worker-0', 'worker-1']) {
      await cluster.machine(name).powerOff();
      await ctl('delete', 'node', name);
    }
    const refused = async () => (await set.start(['plan']).done).stdout;
    await expect.poll(refused, { timeout: 180_000, interval: 2_000 }).toContain('set.quorum-lost');
    await set.keelsonEnds(0, ['restore', backup, '--yes', '--confirm', 'etcd']);
    expect(await ctl('exec', listed.trim(), '--', 'etcdctl', 'get', 'case/kept')).toContain('yes');
  });
});
