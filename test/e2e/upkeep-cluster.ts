import type { Machine } from '../../lab/index.ts';
import { type ClusterYaml, createTestCluster, type TestCluster } from './harness.ts';
import { ofAll } from './machine-state.ts';

const MEMBERS = ['etcd-0', 'etcd-1', 'etcd-2'];

/** Makes an etcd with backups to a machine `nas` and to a directory, and with little room. Nothing is installed yet, and `nas` knows no key. */
export async function createUpkeepCluster(name: string): Promise<TestCluster> {
  const cluster = await createTestCluster({
    name,
    machines: [...MEMBERS, 'nas'].map((name) => ({ name })),
    config: (file, lab) => {
      file.spec.hosts = file.spec.hosts.filter(({ name }: ClusterYaml) => name !== 'nas');
      file.spec.etcd = {
        quotaBackendBytes: '16Mi',
        // By default members compare their data only when one of them starts.
        extraArgs: [
          { name: 'feature-gates', value: 'InitialCorruptCheck=true,CompactHashCheck=true' },
          { name: 'compact-hash-check-time', value: '1s' },
        ],
      };
      file.spec.backup = {
        schedule: '6h',
        keep: { last: 2 },
        to: [
          { kind: 'ssh', url: `keeper@${lab.machine('nas').address}:/srv/keeper/etcd` },
          { kind: 'folder', path: '/mnt/nas' },
        ],
      };
    },
  });
  const account =
    'useradd --home-dir /srv/keeper --create-home --shell /bin/sh keeper; install -d -m 700 -o keeper /srv/keeper/.ssh';
  await cluster.machine('nas').exec(['sh', '-ec', account]);
  return cluster;
}

/** Starts the backup on all machines at one moment, as their timers do. */
export const timersFire = (machines: readonly Machine[]) =>
  ofAll(machines, (machine) => machine.exec(['systemctl', 'start', 'keelson-backup'], { allowFailure: true }));

export const mountFolder = (machine: Machine) =>
  machine.exec(['sh', '-c', 'mkdir -p /mnt/nas; mount -t tmpfs tmpfs /mnt/nas']);

/** Lets `nas` know the key of the backups. */
export async function giveAccess(cluster: TestCluster): Promise<void> {
  const { targets } = await cluster.document(0, ['backup', 'access']);
  const keys = `restrict ${targets[0].publicKey}\n`;
  await cluster.machine('nas').writeFile('/srv/keeper/.ssh/authorized_keys', keys);
}

export const codesOf = (status: ClusterYaml): string[] => status.findings.map(({ code }: ClusterYaml) => code);
