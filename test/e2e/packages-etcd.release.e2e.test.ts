import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { defaultKubernetesVersion as VERSION } from '../../lab/bundle/versions.ts';
import { shellOn } from './certificate-reader.ts';
import { eventsOf, parseEvent } from './events.ts';
import { type ClusterYaml, createTestCluster, type TestCluster } from './harness.ts';
import { ended } from './keelson-process.ts';
import { processesOf } from './machine-state.ts';
import { expectNothingLost, expectWorks, watchCluster } from './watched-cluster.ts';

describe('packages from a repository', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await createTestCluster({ name: 'e2e-packages', source: 'packages' });
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  // Nobody listens there on a lab machine.
  const NOBODY = 'http://127.0.0.1:1';
  /** As apt and dpkg take it: struct flock with l_type F_WRLCK. */
  const LOCK =
    'use Fcntl; open F, "+>>", $ARGV[0]; $l = pack "s s x4 q q l x4", F_WRLCK, 0, 0, 0, 0; fcntl F, F_SETLK, $l or die; sleep';

  it('a repository that the machines do not reach is named, with its file and the cause', async () => {
    let repository: ClusterYaml;
    cluster.editConfig(({ spec }) => {
      repository = spec.software.repository;
      spec.software.repository = { url: `${NOBODY}/deb/`, signingKey: './key.asc' };
    });
    writeFileSync(join(cluster.folder, 'key.asc'), 'nobody gets as far as this\n');
    const { stderr } = await cluster.keelsonEnds(1, ['apply', '--yes']);
    expect(stderr).toContain('error[software.repository-failed]');
    expect(stderr.replace(/\s+/g, ' ')).toContain(
      `apt gets nothing from ${NOBODY}/deb (/etc/apt/sources.list.d/keelson.sources): 127.0.0.1:1 refuses the connection`,
    );
    cluster.editConfig(({ spec }) => {
      spec.software.repository = repository;
    });
  });

  it('the same command goes on, past a repository that nobody needs and a program that has apt locked', async () => {
    const machine = cluster.machine('etcd-1');
    await machine.writeFile('/etc/apt/sources.list.d/other.list', `deb ${NOBODY}/other/ ./\n`);
    await machine.exec(['systemd-run', '--unit=updates', 'perl', '-e', LOCK, '/var/lib/dpkg/lock-frontend']);
    const waiting = /^waiting for perl \(process \d+\), which has locked \/var\/lib\/dpkg\/lock-frontend$/;
    const running = cluster.start(['apply', '--yes', '-o', 'json'], {
      timeoutMs: 600_000,
      onLine: (line) => {
        if (waiting.test(parseEvent(line)?.text ?? '')) void machine.exec(['systemctl', 'stop', 'updates']);
      },
    });
    const notes = eventsOf(ended(await running.done, 0)).map(({ text }) => text);
    expect(notes).toContainEqual(expect.stringMatching(waiting));
    expect(notes).toContain(
      `apt skips ${NOBODY}/other (/etc/apt/sources.list.d/other.list): 127.0.0.1:1 refuses the connection`,
    );
  });

  it('are installed at the exact version, and held there', async () => {
    for (const machine of cluster.machines()) {
      const { stdout } = await machine.exec([
        'dpkg-query',
        '-W',
        '-f',
        '${Package} ${Version} ${db:Status-Status}\n',
        'kubelet',
        'kubeadm',
      ]);
      const packaged = `${VERSION.slice(1)}-1.1`;
      expect(stdout).toBe(`kubeadm ${packaged} installed\nkubelet ${packaged} installed\n`);
      const { stdout: held } = await machine.exec(['apt-mark', 'showhold']);
      expect(held.trim().split('\n')).toEqual(expect.arrayContaining(['kubeadm', 'kubelet']));
      expect(await shellOn(machine)('readlink /proc/$(pgrep -x kubelet)/exe')).toBe('/usr/bin/kubelet\n');
    }
  });

  it('programs that a power cut has left empty, or cut short, are installed again', async () => {
    const machine = cluster.machine('etcd-2');
    await shellOn(machine)('truncate -s 1M /usr/bin/kubeadm; install -m 755 /dev/null /usr/bin/kubelet');
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    expect(await shellOn(machine)('kubeadm version -o short; kubelet --version')).toBe(
      `${VERSION}\nKubernetes ${VERSION}\n`,
    );
  });

  it('the cluster works, and nothing is left to do', async () => {
    await expectWorks(cluster);
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    await cluster.keelsonEnds(0, ['status']);
  });

  it('a flag that etcd does not know is named, and costs no member', async () => {
    cluster.editConfig(({ spec }) => {
      spec.etcd = { ...spec.etcd, extraArgs: [{ name: 'snapshot-cout', value: '10000' }] };
    });
    const { stderr } = await cluster.keelsonEnds(1, ['apply', '--yes']);
    expect(stderr).toContain('error[etcd.ends]');
    expect(stderr.replace(/\s+/g, ' ')).toContain('flag provided but not defined: -snapshot-cout');
    const status: ClusterYaml = JSON.parse((await cluster.keelson(['status', '-o', 'json'])).stdout);
    expect(status.etcd.quorum).toMatchObject({ healthy: 3 });
    cluster.editConfig(({ spec }) => {
      delete spec.etcd.extraArgs;
    });
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    await cluster.keelsonEnds(0, ['status']);
  });

  it('a kubelet that finds another cgroup driver replaces etcd, one member after the other', async () => {
    for (const machine of cluster.machines()) {
      const change = "sed -i 's/SystemdCgroup = true/SystemdCgroup = false/' /etc/containerd/config.toml";
      await shellOn(machine)(`${change} && systemctl restart containerd`);
    }
    const plan = await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode']);
    expect(plan.stdout.match(/restart kubelet\.service, which replaces etcd’s container/g)).toHaveLength(3);
    const members = await cluster.gateways();
    const before = await Promise.all(cluster.machines().map(processesOf));
    const watched = watchCluster(members, 'cgroups');
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    // A kubelet replaces containers within seconds of its start.
    await sleep(5_000);
    const { load, quorum } = await watched.stop();
    expect(quorum.overlaps).toEqual([]);
    await expectNothingLost(members, load);
    const after = await Promise.all(cluster.machines().map(processesOf));
    for (const [n, { etcd }] of after.entries()) expect(etcd).not.toEqual(before[n]?.etcd);
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  });
});
