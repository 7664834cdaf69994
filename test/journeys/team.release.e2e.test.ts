import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { ClusterYaml, TestCluster } from '../e2e/harness.ts';
import { createNodes, withVirtualIp } from '../e2e/nodes.ts';
import { ctl } from './commands.ts';
import { journey } from './journey.ts';
import { becomesHealthy } from './settled.ts';
import { person, serialOn } from './team/people.ts';

// ann, bob, eve and a CI job share only cluster.yaml and the host keys. ann uses the cluster's own directory, and the job starts with a new one each time.

const create = () =>
  createNodes({
    name: 'team',
    machines: ['cp-0', 'cp-1', 'cp-2', 'worker-0'].map((name) => ({ name })),
    config: (file, lab) => {
      withVirtualIp(file, lab);
      file.spec.hosts = file.spec.hosts.filter(({ name }: ClusterYaml) => name !== 'worker-0');
    },
  });

const job = (cluster: TestCluster) => person(cluster, 'ci').forget().pull();

/** Returns the exit code of a request with this kubeconfig. */
async function asksWith(cluster: TestCluster, kubeconfig: string): Promise<number> {
  const machine = cluster.machine('cp-0');
  await machine.writeFile('/tmp/kubeconfig', readFileSync(kubeconfig, 'utf8'));
  const command = [
    'kubectl',
    '--kubeconfig=/tmp/kubeconfig',
    '--insecure-skip-tls-verify',
    'get',
    'secrets',
    '-A',
  ] as const;
  await machine.exec(['sed', '-i', '/certificate-authority-data/d', '/tmp/kubeconfig']);
  return (await machine.exec(command, { allowFailure: true })).code;
}

journey(create, [
  {
    name: 'a second operator needs only cluster.yaml, the host keys and a listed identity',
    needed: true,
    run: async (cluster) => {
      const entry = async (name: string, ...flags: string[]) => ({
        name,
        key: (await cluster.document(0, ['identity', name, ...flags])).publicKeys[0],
      });
      const others = ['bob', 'ci', 'eve'].map((name) => entry(name, '--identity', person(cluster, name).identity));
      const recipients = await Promise.all([entry('ann'), ...others]);
      cluster.editConfig(({ spec }) => Object.assign(spec, { vault: { recipients }, access: { admins: ['eve'] } }));
      await cluster.install();
      for (const name of ['bob', 'eve']) await person(cluster, name).pull().ends(0, 'plan', '--detailed-exitcode');
      const newcomer = person(cluster, 'newcomer').pull();
      expect(await newcomer.ends(1, 'plan')).toMatch(/keelson identity.*ann, bob, ci and eve/);
    },
  },
  {
    name: 'a worker that the job has joined stays, although an old checkout lacks it',
    needed: true,
    run: async (cluster) => {
      const before = await serialOn(cluster, 'cp-0');
      const { address } = cluster.machine('worker-0');
      cluster.editConfig(({ spec }) => spec.hosts.push({ name: 'worker-0', address, roles: ['worker'] }));
      await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
      await job(cluster).ends(0, 'apply', '--yes');
      expect(await serialOn(cluster, 'worker-0')).toBeGreaterThan(before);
      const bob = person(cluster, 'bob');
      expect(await bob.ends(5, 'apply', '--yes')).toMatch(/worker-0.*--revert/);
      expect((await bob.json('runs')).lastChange).toMatchObject({ command: 'apply' });
      await bob.pull().ends(0, 'plan', '--detailed-exitcode');
    },
  },
  {
    name: 'a rotation whose job is killed loses no key',
    run: async (cluster) => {
      const before = await serialOn(cluster, 'cp-0');
      const killed = job(cluster).start('rotate', 'etcd-ca', '--yes');
      // The run's first version records the run, and its second has the new CA.
      await expect.poll(() => serialOn(cluster, 'cp-0'), { timeout: 120_000 }).toBeGreaterThan(before + 1);
      killed.kill('SIGKILL');
      await killed.done;
      person(cluster, 'ci').forget();
      const bob = person(cluster, 'bob');
      expect(await bob.json('rotate', '--status')).toHaveProperty('rotation.pass', 'trust');
      await bob.ends(0, 'rotate', 'etcd-ca', '--yes');
    },
  },
  {
    name: 'an old checkout undoes no revocation, and the offered rotation ends the access',
    run: async (cluster) => {
      const [bob, eve] = [person(cluster, 'bob').pull(), person(cluster, 'eve').pull()];
      const [kubeconfig, backup] = [join(eve.folder, 'old.kubeconfig'), join(bob.folder, 'new.backup')];
      await eve.ends(0, 'kubeconfig', '--super-admin', '--out', kubeconfig);
      cluster.editConfig(({ spec }) => {
        spec.vault.recipients = spec.vault.recipients.filter(({ name }: ClusterYaml) => name !== 'eve');
        spec.access.admins = ['bob'];
      });
      const offered = /next: keelson (rotate [a-z -]+ --stolen)/.exec(await job(cluster).ends(0, 'apply', '--yes'));

      expect(await bob.ends(5, 'apply', '--yes')).toMatch(/access\.admins.*eve.*--revert/);
      bob.edit((spec) => Object.assign(spec.hosts[3], { labels: { room: 'one' } }));
      for (const command of [['plan'], ['apply', '--yes'], ['rotate', 'vault']]) await bob.ends(5, ...command);
      await bob.ends(0, 'backup', 'create', '--out', backup);
      expect(await eve.ends(1, 'backup', 'verify', backup)).toContain('vault.identity-wrong');
      expect(await ctl(cluster, 'get', 'clusterrolebinding/keelson:admins', '-o', 'jsonpath={..subjects..name}')).toBe(
        'bob',
      );

      expect(await bob.pull().ends(0, 'status')).toContain('eve');
      expect(JSON.stringify(await bob.json('production'))).toContain('eve');
      expect(await asksWith(cluster, kubeconfig)).toBe(0);
      await bob.ends(0, ...(offered?.[1] ?? 'no offer').split(' '), '--yes');
      await becomesHealthy(cluster);
      expect(await bob.ends(0, 'status')).not.toContain('eve');
      expect(await asksWith(cluster, kubeconfig)).toBe(1);
      expect(await eve.pull().ends(1, 'plan')).toContain('vault.identity-wrong');
      await eve.ends(0, 'kubeconfig', '--super-admin', '--out', kubeconfig);
      expect(await asksWith(cluster, kubeconfig)).toBe(1);
    },
  },
  {
    name: 'a restore from a new directory raises the serial, and every old directory follows',
    run: async (cluster) => {
      const backup = join(cluster.folder, 'team.backup');
      await ctl(cluster, 'create', 'configmap', 'before');
      await person(cluster, 'bob').pull().ends(0, 'backup', 'create', '--out', backup);
      cluster.editConfig(({ spec }) => Object.assign(spec.hosts[3], { labels: { room: 'two' } }));
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      await ctl(cluster, 'create', 'configmap', 'after');
      const before = await serialOn(cluster, 'cp-0');
      await job(cluster).ends(0, 'restore', backup, '--yes', '--confirm', 'lab', '--skip-backup');
      expect(await serialOn(cluster, 'cp-0')).toBeGreaterThan(before);
      expect(await ctl(cluster, 'get', 'configmap', 'before', 'after', '--ignore-not-found', '-o', 'name')).toBe(
        'configmap/before\n',
      );
      await person(cluster, 'bob').pull().ends(0, 'plan', '--detailed-exitcode');
    },
  },
  {
    name: 'a kubeconfig needs no machine, and a reset leaves no copy of the vault',
    last: true,
    run: async (cluster) => {
      const bob = person(cluster, 'bob').pull();
      await bob.ends(0, 'plan');
      bob.edit((spec) => Object.assign(spec.ssh, { port: 2 }));
      await bob.ends(0, 'kubeconfig', '--user', 'bob', '--out', join(bob.folder, 'offline.kubeconfig'));
      expect(existsSync(join(bob.folder, 'offline.kubeconfig'))).toBe(true);
      await job(cluster).ends(0, 'reset', '--yes', '--confirm', 'lab', '--skip-backup');
      for (const machine of cluster.machines())
        expect((await machine.exec(['ls', '/var/lib/keelson'])).stdout).not.toContain('vault');
    },
  },
]);
