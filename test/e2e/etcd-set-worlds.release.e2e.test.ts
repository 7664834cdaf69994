import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { addBackupTools, BACKUP_TOOLS } from '../../lab/backup-tools-image.ts';
import { company, createSet, createSetNodes, renew, wipe } from './etcd-sets.ts';
import type { ClusterYaml, TestCluster } from './harness.ts';
import { kubectl } from './nodes.ts';
import { serveS3 } from './s3-server.ts';

const limited = `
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

const noTls = { tls: { clients: false, peers: false } };

// What ordinary Kubernetes clusters do to an etcd, and what people do to it. Each case has an etcd of its own.
describe('an etcd on Kubernetes', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await createSetNodes('e2e-set-worlds');
    for (const [name, text] of Object.entries({ company, limited })) {
      await cluster.machine('cp-0').writeFile(`/root/${name}.yaml`, text);
      await ctl('apply', '-f', `/root/${name}.yaml`);
    }
  }, 600_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const ctl = (...args: readonly string[]) => kubectl(cluster.machine('cp-0'), ...args);

  it('whose volumes belong to root names the command that mends them, and is founded after it', async () => {
    const machine = cluster.machine('worker-0');
    await machine.exec(['sh', '-c', 'chown root:root /srv/?']);
    const set = await createSet(cluster, 'owned', noTls);
    // keelson can name the directory only if its user may read volumes.
    const user = '--serviceaccount=default:owned-keelson';
    await ctl('create', 'clusterrolebinding', 'owned-volumes', '--clusterrole=default-owned-keelson', user);
    const ran = await set.start(['apply', '--yes']).done;
    const said = ran.stderr.replace(/\s+/g, ' ');
    expect(said).toMatch(/owned-\d may not write to its volume/);
    const [, command = ''] = /On worker-0: (chown -R 65532:65532 \/srv\/[a-h])/.exec(said) ?? [];
    expect(command).not.toBe('');
    await machine.exec(['sh', '-c', command]);
    await set.keelsonEnds(0, ['apply', '--yes']);
    await set.keelsonEnds(0, ['reset', '--confirm', 'owned']);
    await machine.exec(['sh', '-c', 'chown 65532:65532 /srv/?']);
  });

  it('in a namespace that takes no pods without limits names the reason, and gets them', async () => {
    const set = await createSet(cluster, 'limited', { ...noTls, pods: { priorityClassName: 'limited' } });
    const applied = set.start(['apply', '--yes']);
    const told = async () =>
      JSON.stringify(JSON.parse((await set.start(['status', '-o', 'json']).done).stdout).members);
    await expect.poll(told, { timeout: 120_000, interval: 2_000 }).toMatch(/must specify limits.memory/);
    applied.kill('SIGKILL');
    await applied.done;
    set.edit((spec) => {
      spec.pods.resources = { limits: { memory: '512Mi' } };
    });
    await set.keelsonEnds(0, ['apply', '--yes']);
    await set.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    await set.keelsonEnds(0, ['reset', '--confirm', 'limited']);
  });

  it('leaves a member alone that once found no data, and serves again', async () => {
    const set = await createSet(cluster, 'late', noTls);
    await set.keelsonEnds(0, ['apply', '--yes']);
    const node = (await ctl('get', 'pod', 'late-1', '-o', 'jsonpath={.spec.nodeName}')).trim();
    const volume = (await ctl('get', 'pvc', 'etcd-data-late-1', '-o', 'jsonpath={.spec.volumeName}')).trim();
    const folder = `/srv/${volume.slice(-1)}`;
    const machine = cluster.machine(node);
    await machine.exec(['sh', '-ec', `mkdir /srv/aside; mv ${folder}/* /srv/aside/`]);
    await ctl('delete', 'pod', 'late-1', '--grace-period=0', '--force');
    const plan = async () => (await set.start(['plan']).done).stdout;
    await expect.poll(plan, { timeout: 90_000, interval: 1_000 }).toContain('replace late-1, whose data is gone');
    await machine.exec(['sh', '-ec', `rm -rf ${folder}/*; mv /srv/aside/* ${folder}/; rmdir /srv/aside`]);
    await ctl('wait', '--for=condition=Ready', 'pod/late-1', '--timeout=360s');
    expect(await ctl('get', 'pod', 'late-1', '-o', 'jsonpath={.status.containerStatuses[0].lastState}')).toContain(
      "couldn't find local name",
    );
    await set.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    await set.keelsonEnds(0, ['reset', '--confirm', 'late']);
  });

  it('accepts a CA that cert-manager has renewed with another key, after one apply', async () => {
    const set = await createSet(cluster, 'renewed', { tls: { issuer: { kind: 'Issuer', name: 'company' } } });
    await set.keelsonEnds(0, ['apply', '--yes']);
    const caOf = (secret: string) => ctl('get', 'secret', secret, '-o', 'jsonpath={.data.ca\\.crt}');
    const before = await caOf('company');
    await renew(cluster, 'company');
    await expect.poll(() => caOf('company'), { timeout: 60_000 }).not.toBe(before);
    for (const certificate of ['renewed-server', 'renewed-client']) await renew(cluster, certificate);
    const codes = async () => {
      const { findings } = JSON.parse((await set.start(['status', '-o', 'json']).done).stdout);
      return findings.map(({ code }: ClusterYaml) => code);
    };
    await expect.poll(codes, { timeout: 180_000, interval: 2_000 }).toContain('set.ca-renewed');
    await set.keelsonEnds(0, ['apply', '--yes']);
    await set.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    expect(await set.document(0, ['status'])).toMatchObject({ healthy: true });
    expect(await caOf('renewed-server-tls')).not.toBe(before);
  });

  it('has backups in an S3 storage, as soon as the pods have its credentials', { timeout: 900_000 }, async () => {
    const account = { id: 'keeper', secret: 'a secret+of/S3' };
    await addBackupTools(cluster.machines());
    // The S3 server is compiled the first time.
    const endpoint = await serveS3(cluster.machine('worker-0'), 'etcd', account);
    const to = [{ kind: 's3', endpoint, bucket: 'etcd', prefix: 'pods' }];
    const set = await createSet(cluster, 'stored', { ...noTls, backup: { image: BACKUP_TOOLS, schedule: '6h', to } });
    await set.keelsonEnds(0, ['apply', '--yes']);
    // Each `apply` that changes the backups starts one.
    const told = async () => (await set.start(['status', '-o', 'json']).done).stdout;
    await expect.poll(told, { timeout: 120_000, interval: 1_000 }).toContain('there are no credentials');
    const env = { AWS_ACCESS_KEY_ID: account.id, AWS_SECRET_ACCESS_KEY: account.secret };
    await cluster.keelsonEnds(0, ['backup', 'access', '-f', set.file], { env });
    await set.keelsonEnds(0, ['apply', '--yes']);
    const succeeded = () => ctl('get', 'jobs', '-o', 'jsonpath={.items[*].status.conditions[*].type}');
    await expect.poll(succeeded, { timeout: 180_000, interval: 1_000 }).toContain('Complete');
    const { backup } = await set.document(0, ['status']);
    const { backups } = await set.document(0, ['backup', 'list']);
    expect(backups.map(({ name }: ClusterYaml) => name)).toEqual([backup.name]);
    await set.keelsonEnds(0, ['reset', '--confirm', 'stored']);
  });

  it('with authentication of its own says which user it lacks, and replaces a member when it has it', async () => {
    const set = await createSet(cluster, 'users');
    await set.keelsonEnds(0, ['apply', '--yes']);
    const etcdctl = (...args: readonly string[]) => ctl('exec', 'users-0', '--', 'etcdctl', ...args);
    await etcdctl('user', 'add', 'root:secret');
    await etcdctl('user', 'grant-role', 'root', 'root');
    await etcdctl('auth', 'enable');
    const { findings } = JSON.parse((await set.start(['status', '-o', 'json']).done).stdout);
    expect(findings.map(({ code }: ClusterYaml) => code)).toEqual(['set.authentication']);
    await etcdctl('--user=root:secret', 'user', 'add', 'users', '--no-password');
    await etcdctl('--user=root:secret', 'user', 'grant-role', 'users', 'root');
    expect(await set.document(0, ['status'])).toMatchObject({ healthy: true });
    await wipe(cluster, 'users-1');
    const plan = async () => (await set.start(['plan']).done).stdout;
    await expect.poll(plan, { timeout: 90_000, interval: 1_000 }).toContain('replace users-1, whose data is gone');
    await set.keelsonEnds(0, ['apply', '--yes']);
    await set.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  });
});
