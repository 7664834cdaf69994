import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { parse } from 'yaml';
import type { Prompter } from '../prompter.ts';
import { noQuestion, run } from '../testing/run.ts';

const DNS: Readonly<Record<string, readonly string[]>> = vi.hoisted(() => ({
  'node1.example.com': ['10.0.0.1'],
  'node.a.example.com': ['10.0.0.2'],
  'node.b.example.com': ['10.0.0.3'],
  'twice.example.com': ['10.0.0.4', '10.0.0.5'],
}));
vi.mock('node:dns/promises', () => ({
  lookup: async (name: string) => (DNS[name] ?? []).map((address) => ({ address, family: 4 })),
}));

const realSsh = execFileSync('sh', ['-c', 'command -v ssh'], { encoding: 'utf8' }).trim();
let folder = '';

/** Gives the real ssh this configuration. It can only print its settings, and connects nowhere. */
function useSshConfig(text: string | Buffer): void {
  writeFileSync(join(folder, 'config'), text);
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-init-'));
  const ssh = `#!/bin/sh\n[ "$1" = -G ] && exec ${realSsh} -F ${folder}/config "$@"\n`;
  writeFileSync(join(folder, 'ssh'), ssh, { mode: 0o755 });
  useSshConfig('');
  vi.stubEnv('PATH', `${folder}:${process.env.PATH}`);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

const init = (flags: string) => run(['init', '-f', '-', '--name', 'lab', ...flags.split(' ')]);

/** Returns `spec.ssh` with its default user, and each machine as `NAME ADDRESS` with its own login. */
function machinesIn(text: string): readonly unknown[] {
  const { ssh, hosts } = parse(text).spec as { ssh?: object; hosts: { name: string; address: string; ssh?: object }[] };
  const line = (host: (typeof hosts)[number]) => [host.name, host.address, ...Object.values(host.ssh ?? {})].join(' ');
  return [{ ...ROOT, ...ssh }, ...hosts.map(line)];
}

async function written(flags: string): Promise<readonly unknown[]> {
  const { code, out, err } = await init(flags);
  expect(code, err).toBe(0);
  return machinesIn(out);
}

const ROOT = { user: 'root' };
const ALIASES = `
Host kube1 Kube_One
  HostName 10.0.0.11
  User admin
  Port 2222
  IdentityFile ~/.ssh/kube
Host kube2
  HostName node1.example.com
  User ubuntu
Host vagrant
  HostName 127.0.0.1
  Port 2200
Host inner
  HostName inner.internal
  ProxyJump bastion
`;

describe('an address', () => {
  it.each([
    [
      '--control-plane 10.0.0.1,10.0.0.2 --control-plane 10.0.0.3 --worker 10.0.0.4',
      [ROOT, 'cp-0 10.0.0.1', 'cp-1 10.0.0.2', 'cp-2 10.0.0.3', 'worker-0 10.0.0.4'],
    ],
    ['--host 10.0.0.1,etcd-0=10.0.0.2,10.0.0.3', [ROOT, 'etcd-1 10.0.0.1', 'etcd-0 10.0.0.2', 'etcd-2 10.0.0.3']],
    ['--host admin@10.0.0.1:2222', [{ user: 'admin', port: 2222 }, 'etcd-0 10.0.0.1']],
    [
      '--control-plane a=admin@10.0.0.1 --worker 10.0.0.2:2222,10.0.0.3:22 --user ops',
      [{ user: 'ops' }, 'a 10.0.0.1 admin', 'worker-0 10.0.0.2 2222', 'worker-1 10.0.0.3'],
    ],
    [
      '--host fd00::1,admin@[fd00::2]:2222,c=fd00::3:22',
      [ROOT, 'etcd-0 fd00::1', 'etcd-1 fd00::2 admin 2222', 'c fd00::3:22'],
    ],
    ['--host me@corp.example@10.0.0.1', [{ user: 'me@corp.example' }, 'etcd-0 10.0.0.1']],
    [
      '--host node1.example.com,node.a.example.com,node.b.example.com',
      [ROOT, 'node1 10.0.0.1', 'node.a.example.com 10.0.0.2', 'node.b.example.com 10.0.0.3'],
    ],
  ])('needs no name: %s', async (flags, expected) => {
    expect(await written(flags)).toEqual(expected);
  });

  it('gets the user and the port of ssh_config, unless it has a name', async () => {
    useSshConfig('Host 10.0.0.*\n  Port 2222\nHost *\n  User ops\n');
    expect(await written('--host 10.0.0.1')).toEqual([{ user: 'ops', port: 2222 }, 'etcd-0 10.0.0.1']);
    expect(await written('--host 10.0.1.1')).toEqual([{ user: 'ops' }, 'etcd-0 10.0.1.1']);
    expect(await written('--host a=10.0.0.1')).toEqual([ROOT, 'a 10.0.0.1']);
  });

  it('needs no ssh on this computer', async () => {
    vi.stubEnv('PATH', join(folder, 'empty'));
    expect(await written('--host 10.0.0.1')).toEqual([ROOT, 'etcd-0 10.0.0.1']);
  });
});

describe('an ssh alias', () => {
  const both = [ROOT, 'kube1 10.0.0.11 kube1 admin 2222', 'kube2 10.0.0.1 kube2 ubuntu'];

  it.each([
    ['--control-plane kube1 --worker kube2', both],
    ['--control-plane kube1 --worker kube2 --full', both],
    ['--host Kube_One', [{ user: 'admin', port: 2222 }, 'kube-one 10.0.0.11 Kube_One']],
    ['--host kube1 --user ops', [{ user: 'ops', port: 2222 }, 'kube1 10.0.0.11 kube1']],
    ['--host a=me@kube1:22 --user ops', [{ user: 'me', port: 22 }, 'a 10.0.0.11 kube1']],
  ])('gives the name, the address and the login: %s', async (flags, expected) => {
    useSshConfig(ALIASES);
    expect(await written(flags)).toEqual(expected);
  });

  it('may be in an included file with the line ends of Windows', async () => {
    writeFileSync(join(folder, 'included'), ALIASES.replaceAll('\n', '\r\n'), { mode: 0o600 });
    useSshConfig(`Include ${folder}/included\r\n`);
    expect(await written('--control-plane kube1 --worker kube2')).toEqual(both);
  });

  it('keeps the local user, as ssh does, if its entry names none', async () => {
    useSshConfig('Host node1.example.com\n  IdentitiesOnly yes\n');
    const user = userInfo().username;
    expect(await written('--host node1.example.com')).toEqual([{ user }, 'node1 10.0.0.1 node1.example.com']);
  });

  it.each([
    ['a byte order mark', Buffer.from(`\ufeff${ALIASES.trimStart()}`)],
    ['UTF-16', Buffer.from(`\ufeff${ALIASES.trimStart()}`, 'utf16le')],
  ])('is not called unknown if ssh refuses a file with %s', async (_what, text) => {
    useSshConfig(text);
    const { code, err } = await init('--host kube1');
    expect(code).toBe(1);
    expect(err).toContain(`ssh refuses its configuration: ${folder}/config`);
    expect(err).toContain('byte order mark');
  });

  it('is named with its address after the file is written, which is valid', async () => {
    useSshConfig(ALIASES);
    const file = join(folder, 'cluster.yaml');
    const { out } = await run([
      'init',
      '-f',
      file,
      '--name',
      'lab',
      '--control-plane',
      'kube1',
      '--worker',
      '10.0.0.9',
    ]);
    expect(out).toContain('The machines are called kube1, worker-0.');
    expect(out).toContain('Your ssh_config has kube1 at 10.0.0.11.');
    expect((await run(['validate', '-f', file])).code).toBe(0);
  });

  it('adds a machine to the file of another tool', async () => {
    useSshConfig(ALIASES);
    const from = join(folder, 'kubeadm.yaml');
    writeFileSync(from, 'apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n');
    expect(await written(`--from ${from} --user ops --control-plane me@kube1 --worker 10.0.0.9`)).toEqual([
      ROOT,
      'kube1 10.0.0.11 me kube1 2222',
      'worker-0 10.0.0.9 ops',
    ]);
  });

  it('is asked for again if it is unknown, and answers the question for the user', async () => {
    useSshConfig(ALIASES);
    const typed = ['kube7', 'kube1', 'kube1', 'kube2'];
    const offered: string[] = [];
    const text: Prompter['text'] = async (question, initial) => {
      expect(question).not.toContain('SSH login');
      if (!/^(?:Control|Workers)/.test(question)) return initial;
      offered.push(initial);
      return typed.shift() ?? '';
    };
    const file = join(folder, 'cluster.yaml');
    const { out, err } = await run(['init', '-f', file], { interactive: true }, { ...noQuestion, text });
    expect(offered).toEqual(['', 'kube7', '', 'kube1']);
    expect(`${out}${err}`).toContain('"kube7" is no IP address');
    expect(machinesIn(readFileSync(file, 'utf8'))).toEqual(both);
  });
});

it.each([
  ['kube7', '"kube7" is no IP address, no alias of your ssh_config, and no DNS name with exactly one address'],
  ['twice.example.com', 'no DNS name with exactly one address'],
  ['vagrant', 'your ssh_config has vagrant at 127.0.0.1, which is a loopback address'],
  ['inner', 'add ssh: { address: inner }'],
  ['kube1,Kube_One,10.0.0.2', '"10.0.0.11" is also the address of machine 1'],
  ['10.0.1', '"10.0.1" is neither an IP address'],
  ['10.0.0.1:65536', 'is not [NAME=][USER@]ADDRESS[:PORT]'],
  ['10.0.0.0/24', 'is not [NAME=][USER@]ADDRESS[:PORT]'],
  ['a=-oPort=1', 'is not [NAME=][USER@]ADDRESS[:PORT]'],
  ['', '--host "" is not'],
])('the machine %j is refused', async (machine, says) => {
  useSshConfig(ALIASES);
  const { code, out, err } = await init(`--host ${machine}`);
  expect({ code, out }).toEqual({ code: 1, out: '' });
  expect(err).toContain(says);
});
