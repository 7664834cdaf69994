import { afterAll, beforeAll, expect, it } from 'vitest';
import { backupsOnTargets } from './backups-on-targets.ts';
import { type ClusterYaml, createTestCluster, type TestCluster } from './harness.ts';

const KEYS = '/etc/ssh/keeper.keys';
/** An account that may add backups. Root takes each one over, and then nobody else removes or changes it. */
const SSHD = `Match User keeper
    AuthorizedKeysFile ${KEYS}
    ForceCommand internal-sftp -P symlink,hardlink
    DisableForwarding yes
`;
const ACCOUNT = `useradd --system --home-dir /nonexistent --shell /usr/sbin/nologin keeper
install -d -o root -g keeper -m 1770 /srv/etcd
systemctl reload ssh`;
const TAKE_OVER =
  "find /srv/etcd -type f -name '*.backup' -user keeper -exec chown root {} + -exec chmod 644 {} +" as const;

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await createTestCluster({
    name: 'e2e-write-only',
    machines: ['etcd-0', 'nas'].map((name) => ({ name })),
    config: (file, lab) => {
      file.spec.hosts = file.spec.hosts.filter(({ name }: ClusterYaml) => name !== 'nas');
      const url = `keeper@${lab.machine('nas').address}:/srv/etcd`;
      file.spec.backup = { schedule: '24h', keep: { last: 1 }, to: [{ kind: 'ssh', url }] };
    },
  });
  await cluster.machine('nas').writeFile('/etc/ssh/sshd_config.d/keeper.conf', SSHD);
  await cluster.machine('nas').exec(['sh', '-ec', ACCOUNT]);
  await cluster.install();
  await cluster.machine('nas').writeFile(KEYS, await keyLine());
}, 400_000);
afterAll(() => cluster?.[Symbol.asyncDispose]());

async function keyLine(): Promise<string> {
  const { targets } = await cluster.document(0, ['backup', 'access']);
  return `${targets[0].publicKey}\n`;
}

const backUp = () => cluster.keelsonEnds(0, ['backup', 'create', '--to-targets']);
const listed = () => backupsOnTargets(cluster);

it('a machine cannot remove the backups that its target has taken over', { timeout: 200_000 }, async () => {
  await backUp();
  await cluster.machine('nas').exec(['sh', '-c', TAKE_OVER]);
  // On a slow computer, the backup that apply has started finds the key, too.
  const taken = await listed();
  const [kept = ''] = taken;
  await backUp();
  const names = await listed();
  expect(names).toEqual([expect.any(String), ...taken]);

  const { address } = cluster.machine('nas');
  const known = '/var/lib/keelson/backup/known_hosts';
  const login = `-i /etc/keelson/backup/access/ssh -o IdentitiesOnly=yes -o UserKnownHostsFile=${known} keeper@${address}`;
  const batch = names.map((name) => `-rm /srv/etcd/${name}`).join('\\n');
  await cluster.machine('etcd-0').exec(['sh', '-ec', `printf -- '${batch}\\n' | sftp -b - ${login}`]);
  expect(await listed()).toEqual(taken);
  await cluster.keelsonEnds(0, ['backup', 'fetch', kept, '--out', 'kept']);
  await cluster.keelsonEnds(0, ['backup', 'verify', `${cluster.folder}/kept`]);
});

it('a target with another host key gets nothing until somebody says that it is right', {
  timeout: 200_000,
}, async () => {
  await cluster.machine('nas').changeHostKey();
  const refused = await cluster.keelson(['backup', 'create', '--to-targets']);
  expect(refused.exitCode).toBe(1);
  expect(`${refused.stdout}${refused.stderr}`).toContain('Host key verification failed');
  const { unseen } = await cluster.document(0, ['backup', 'list']);
  expect(unseen).toMatchObject([{ why: expect.stringContaining('Host key verification failed') }]);

  const old = await keyLine();
  await cluster.keelsonEnds(0, ['backup', 'access', '--replace']);
  const now = await keyLine();
  expect(now).not.toBe(old);
  await cluster.machine('nas').writeFile(KEYS, now);
  await cluster.keelsonEnds(0, ['apply', '--yes']);
  await backUp();
  expect((await listed()).length).toBeGreaterThan(0);
});
