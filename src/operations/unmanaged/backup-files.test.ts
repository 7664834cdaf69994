import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { machineInDirectory, staticPod } from '../../../test/scenarios/adoption/in-directory.ts';
import { restoreBlocks } from '../../../test/scenarios/adoption/restore-steps.ts';
import { paths } from '../../desired/paths.ts';
import type { SeenMachine } from '../../facts/survey/types.ts';
import type { BackupNote } from '../../vault/backup.ts';
import { missingKeys, readMachineFiles } from './backup-files.ts';
import { restoreText } from './restore-text.ts';

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'keelson-files-'));
});
afterEach(() => rmSync(root, { recursive: true }));

const MOUNTS = { '/etc/kubernetes': '/etc/kubernetes', '/conf': '/srv/api', '/etc/ssl/etcd': '/etc/ssl/etcd' };
const ENCRYPTS = '--encryption-provider-config=/conf/enc.yaml';

function read(
  flags: readonly string[],
  files: Record<string, string | Buffer>,
  { links = {}, seen = {} }: { links?: Record<string, string>; seen?: Partial<SeenMachine> } = {},
) {
  const all = { [paths.apiServerManifest]: staticPod('kube-apiserver', flags, MOUNTS), ...files };
  const { machine, host } = machineInDirectory(root, 'cp-0', all, seen);
  for (const [path, target] of Object.entries(links)) symlinkSync(target, root + path);
  return readMachineFiles(machine, host, new AbortController().signal);
}

describe.runIf(process.platform === 'linux')('the files of a backup', () => {
  it('include what flags name, and what those files name, byte for byte', async () => {
    const large = Buffer.alloc(300 * 1024, Buffer.from([0, 255, 124, 10]));
    const flags = ['--admission-control-config-file=/conf/admission.yaml', '--audit-log-path=/conf/audit.log'];
    const { files, gaps } = await read([...flags, '--etcd-prefix=/registry'], {
      '/srv/api/admission.yaml': 'plugins: [{ name: ImagePolicyWebhook, path: image/policy.yaml }]',
      '/srv/api/image/policy.yaml': 'imagePolicy: { kubeConfigFile: /conf/image/kubeconfig }',
      '/srv/api/image/kubeconfig': 'users: [{ user: { client-key: a|b.key } }]\nkubeconfig: kubeconfig',
      '/srv/api/image/a|b.key': large,
      '/srv/api/audit.log': '{}',
      '/etc/kubernetes/tmp/kubeadm-backup-etcd/db': 'old data',
    });
    expect(gaps).toEqual([]);
    expect([...files.keys()].toSorted()).toEqual([
      paths.apiServerManifest,
      ...['admission.yaml', 'image/a|b.key', 'image/kubeconfig', 'image/policy.yaml'].map((name) => `/srv/api/${name}`),
    ]);
    expect(files.get('/srv/api/image/a|b.key')?.content.equals(large)).toBe(true);
  });

  it('name each file that is missing, too large, a dead link, or only in the image', async () => {
    const flags = ['--audit-policy-file=/conf/gone', '--token-auth-file=/conf/large', '--oidc-ca-file=/image/ca'];
    const links = { '/etc/kubernetes/admin.conf': 'nothing' };
    const { gaps } = await read(flags, { '/srv/api/large': Buffer.alloc(4 * 2 ** 20 + 1) }, { links });
    expect(gaps.map(({ message }) => message).toSorted()).toEqual([
      '/etc/kubernetes/admin.conf of cp-0: it is a link to nothing',
      '/image/ca of cp-0: no hostPath volume has it (named by --oidc-ca-file)',
      '/srv/api/gone of cp-0: there is no such file (named by --audit-policy-file)',
      '/srv/api/large of cp-0: it has more than 4194304 bytes (named by --token-auth-file)',
    ]);
  });

  it('include Kubespray’s links, etcd service and CA keys', async () => {
    const flags = ['--client-ca-file=/etc/kubernetes/ssl/ca.crt', '--etcd-cafile=/etc/ssl/etcd/ssl/ca.pem'];
    const [current, dated] = ['current', '2026'].map((name) => `/var/lib/kubelet/pki/kubelet-client-${name}.pem`);
    const own = {
      '/etc/kubernetes/ssl/ca.crt': 'CA',
      '/etc/kubernetes/ssl/ca.key': 'key',
      '/etc/kubernetes/kubelet.env': '',
      '/etc/ssl/etcd/ssl/ca.pem': 'etcd CA',
      '/etc/ssl/etcd/ssl/ca-key.pem': 'etcd key',
      '/etc/systemd/system/etcd.service': 'EnvironmentFile=/opt/etcd.env\nEnvironmentFile=-/opt/none\n',
      '/opt/etcd.env': 'ETCD_NAME=etcd1\n',
      [String(dated)]: 'certificate',
    };
    const links = { [paths.pkiDirectory]: 'ssl', [String(current)]: 'kubelet-client-2026.pem' };
    const etcd = { argv: ['etcd'], flags: [{ name: 'data-dir', value: '/data/my etcd' }], unit: 'etcd.service' };
    const saved = await read(flags, own, { links, seen: { etcd } });
    expect([...saved.gaps, ...missingKeys([saved])]).toEqual([]);
    expect([...saved.files.keys()]).toEqual(
      expect.arrayContaining([...Object.keys(own), '/etc/kubernetes/pki/ca.key']),
    );

    const note = { cluster: 'old', createdAt: '2026-01-01T00:00:00Z', etcdVersion: '3.4.13' } as BackupNote;
    const member = { id: 'a1', name: 'etcd1', peerUrls: ['https://192.0.2.10:2380'], clientUrls: [], isLearner: false };
    const text = restoreText(note, [saved], [member], []);
    for (const command of [
      `ln -sfn ${dated} ${current}\n`,
      'systemctl stop etcd.service\n',
      "ETCDCTL_API=3 etcdctl snapshot restore etcd.db --data-dir '/data/my etcd'/.restored",
      '--initial-cluster etcd1=https://192.0.2.10:2380 ',
    ])
      expect(text).toContain(command);
    expect(text).not.toContain('--bump-revision');
  });

  it('come with a RESTORE.txt in valid shell, which gives a new machine all that its static pods need', async () => {
    const log = '/var/log/api/audit.log';
    const pod = JSON.parse(staticPod('kube-apiserver', [`--audit-log-path=${log}`], { [log]: log }));
    pod.spec.volumes[0].hostPath.type = 'File';
    const more = { "/var/log/it's/out": 'FileOrCreate', '/srv/plugins': 'Directory', '/etc/localtime': 'File' };
    pod.spec.volumes.push(...Object.entries(more).map(([path, type]) => ({ hostPath: { path, type } })));
    const own = {
      [paths.apiServerManifest]: JSON.stringify(pod),
      '/etc/kubernetes/kubelet.conf': 'server: https://k8s-api:6443\nother: https://localhost',
      '/etc/hosts': '127.0.0.1 localhost\n192.0.2.9 printer\n# 192.0.2.8 k8s-api\n192.0.2.10\tK8s-API cp-0 # endpoint',
      [paths.haproxyConfig]: 'defaults',
      [paths.containerdConfig]: 'version = 3',
      '/etc/containerd/certs.d/registry.k8s.io/hosts.toml': '',
    };
    const saved = await read([], own);
    expect([...saved.files.keys()].toSorted()).toEqual(Object.keys(own).toSorted());

    const note = { cluster: 'old', createdAt: '2026-01-01T00:00:00Z', etcdVersion: '3.6.5' } as BackupNote;
    const member = { id: 'a1', name: 'cp-0', peerUrls: ['https://192.0.2.10:2380'], clientUrls: [], isLearner: false };
    const blocks = restoreBlocks(restoreText(note, [saved], [member], []));
    expect(blocks.map(({ step }) => step)).toEqual([1, 2, 3, 4, 4]);
    for (const { script } of blocks) execFileSync('sh', ['-n'], { input: script });
    expect(blocks[0]?.script.split('\n')).toEqual([
      '# on cp-0',
      'systemctl stop kubelet',
      ...[paths.containerdConfig, '/etc/containerd/certs.d/registry.k8s.io/hosts.toml'].map(
        (path) => `[ ! -e ${path} ] || cp -p ${path} ${path}.before-restore-"$(date +%s)"`,
      ),
      "(cd machines/cp-0 && find . -type f ! -path ./etc/hosts -exec install -D -m 600 {} /{} ';')",
      'chmod 640 /etc/haproxy/haproxy.cfg',
      'chmod 640 /etc/containerd/config.toml',
      'chmod 640 /etc/containerd/certs.d/registry.k8s.io/hosts.toml',
      "grep -qxF '192.0.2.10 K8s-API' /etc/hosts || printf '\\n%s\\n' '192.0.2.10 K8s-API' >>/etc/hosts",
      'mkdir -p /srv/plugins',
      "mkdir -p '/var/log/it'\\''s'",
      'mkdir -p /var/log/api',
      'mkdir -p /etc',
      `touch ${log}`,
      'ls /etc/localtime # A static pod needs this file, and the backup lacks it.',
      'systemctl daemon-reload',
      'systemctl try-restart containerd',
      '',
    ]);
    expect(blocks[3]?.script).toContain('systemctl enable --now kubelet');
  });

  async function stopScript(flag: string): Promise<string> {
    const saved = await read([], { [paths.manifest]: staticPod('etcd', [flag], {}) });
    return restoreBlocks(restoreText({ etcdVersion: '3.6.5' } as BackupNote, [saved], [], []))[1]?.script ?? '';
  }

  it.each(['192.0.2.10', '[fd00::a]'])('come with a RESTORE.txt that kills only the member on %s', async (host) => {
    const flag = `--listen-peer-urls=https://${host}:2380`;
    const script = await stopScript(flag);
    const [line = '', ...more] = script.split('\n').filter((one) => one.includes('etcd'));
    expect(more).toEqual([]);
    const members = [`etcd --name=a ${flag} --data-dir=/d`, `/usr/local/bin/etcd ${flag.replace('=', ' ')}`];
    const others = ['etcd', `etcd ${flag}0`, 'etcd --listen-peer-urls=https://127.0.0.1:2380', `sh -c etcd ${flag}`];
    // grep reads the same expressions as pkill, and kills nothing on this computer.
    const input = [...members, ...others].join('\n');
    const matched = execFileSync('grep', ['-E', / -f '(.+)'/.exec(line)?.[1] ?? ''], { input, encoding: 'utf8' });
    expect(matched.trim().split('\n')).toEqual(members);
  });

  it.each(['--config-file=/etc/etcd.yaml', '--listen-peer-urls=https://$(POD_IP):2380'])(
    'come with a RESTORE.txt that kills etcd by its name, and says so, with %s',
    async (flag) => {
      expect(await stopScript(flag)).toMatch(/pkill .* -x etcd; .*# This also kills an application's etcd/);
    },
  );

  it('say that the keys of an external CA and of a KMS are elsewhere', async () => {
    const saved = await read([ENCRYPTS, `--client-ca-file=${paths.kubernetesCa}`], {
      [paths.kubernetesCa]: 'CA',
      '/srv/api/enc.yaml': 'resources:\n- providers:\n  - kms:\n      endpoint: unix:///run/kms.sock\n',
    });
    expect(missingKeys([saved]).map(({ message }) => message)).toEqual([
      'the key of the CA /etc/kubernetes/pki/ca.crt: no machine that was read has it',
      'the keys of the KMS provider: the Secrets can be read only with this KMS',
    ]);
  });

  it.each([
    ['missing', {}, 'there is no such file'],
    ['empty', { '/srv/api/enc.yaml': '' }, '/conf/enc.yaml is empty'],
  ])('are not enough if the encryption configuration is %s', async (_what, files, why) => {
    const saved = await read([ENCRYPTS], files);
    expect(() => missingKeys([saved])).toThrow(why);
  });
});
