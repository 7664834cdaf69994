import { spawnSync } from 'node:child_process';
import { chmodSync, copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { ReadCommand, WriteCommand } from '../command.ts';
import { etcdProcess } from './etcd/etcd.ts';
import { nodeState } from './kubeadm/kubeadm.ts';
import { replaceEtcdPod } from './kubeadm/replace-static-pod.ts';
import { leaveFormerSubnet } from './node/pod-subnet.ts';
import { clearData, endStaticPod, removeState } from './reset/reset.ts';
import { endPods } from './reset/reset-node.ts';

// The tests make a machine of its own with namespaces: it has a first process, cgroups below that, and processes that only bear the names of other programs.

const tree = existsSync('/sys/fs/cgroup/systemd') ? '/sys/fs/cgroup/systemd' : '/sys/fs/cgroup';
const STATIC = 'pod0123456789abcdef0123456789abcdef';
const OF_API = 'pod01234567-89ab-cdef-0123-456789abcdef';

let folder: string;
let group: string;
const at = (path: string): string => join(folder, path);

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-own-'));
  group = `${tree}/${folder.slice(folder.lastIndexOf('/') + 1)}`;
  for (const name of ['bin', 'data/member', 'other', 'units', 'state']) mkdirSync(at(name), { recursive: true });
  // Copies of bash with these names, because bash takes any argument.
  for (const name of ['etcd', 'kube-apiserver', 'containerd-shim-runc-v2', 'nginx'])
    copyFileSync('/bin/bash', at(name));
  writeFileSync(at('bin/systemctl'), '#!/bin/sh\nexit 3\n');
  chmodSync(at('bin/systemctl'), 0o755);
});
afterEach(() => {
  spawnSync('find', [group, '-depth', '-type', 'd', '-exec', 'rmdir', '{}', '+']);
  rmSync(folder, { recursive: true });
});

interface Process {
  name: string;
  cgroup: string;
  args?: readonly string[];
  /** Whether the process has its own network, and another data directory in its own mount table, as in a container. */
  elsewhere?: boolean;
  in?: string;
}

/**
 * The script of each process. It tells when it runs, and answers a signal, because a process that was killed a moment ago still looks alive. It waits without a
 * child: that would bear the name of its parent for a moment.
 */
const LIVES = `trap ': >"$FOLDER/lives-$$"' USR1; exec 3<>"$FOLDER/pipe"; : >"$FOLDER/ready-$$"; while :; do read -t 0.2 -u 3; done`;

/** Starts the processes, runs the command beside them, and prints which of them still run. */
const SCENE = [
  'folder=$1 group=$2 n=$3; shift 3; all=; mount -t tmpfs tmpfs /run; ip link set lo up; export FOLDER=$folder',
  // Process ids begin at 1 in each scene, so that files of an earlier scene could have the same names.
  'rm -f -- "$folder"/ready-* "$folder"/lives-* "$folder/pipe"; mkfifo -- "$folder/pipe"',
  'while [ "$n" -gt 0 ]; do n=$((n - 1)); count=$7',
  `  sh -c 'mkdir -p -- "$1" && echo $$ >"$1/cgroup.procs" && cd "$2" && shift 2 && exec "$@"' sh "$group/$3" "$5" \\`,
  `    $([ "$4" = no ] || echo unshare --mount --net) sh -c '[ "$1" = no ] || mount --bind "$2/other" "$2/data"; shift 2; exec "$@"' sh "$4" "$folder" \\`,
  `    "$folder/$2" -c "$LIVES" x $6 &`,
  '  all="$all $1=$!"; until [ -e "$folder/ready-$!" ]; do sleep 0.02; done; shift 6; done',
  'PATH="$folder/bin:$PATH" "$@"; code=$?',
  // A process that has ended, and that no process has waited for yet, has no arguments.
  'for p in $all; do lives=$folder/lives-${p#*=}; kill -USR1 "${p#*=}"',
  '  until [ -e "$lives" ] || [ -z "$(tr -d "\\0" <"/proc/${p#*=}/cmdline")" ]; do sleep 0.02; done',
  '  [ ! -e "$lives" ] || printf "goes on|%s\\n" "${p%%=*}"; done 2>/dev/null; exit $code',
].join('\n');

function beside(processes: Readonly<Record<string, Process>>, { argv }: Pick<ReadCommand | WriteCommand, 'argv'>) {
  const scene = Object.entries(processes).flatMap(
    ([label, { name, cgroup, args = [], elsewhere = false, in: where = '/' }]) => [
      label,
      name,
      cgroup,
      elsewhere ? 'yes' : 'no',
      where,
      args.join(' '),
    ],
  );
  const join = 'mkdir -p "$1" && echo $$ >"$1/cgroup.procs" && shift && exec "$@"';
  const alone = ['unshare', '--cgroup', '--pid', '--fork', '--kill-child', '--mount-proc', '--net'];
  const count = String(Object.keys(processes).length);
  const all = [...alone, 'sh', '-c', SCENE, 'sh', folder, group, count, ...scene, ...argv];
  const { status, stdout, stderr } = spawnSync('sh', ['-c', join, 'sh', group, ...all], {
    encoding: 'utf8',
    cwd: '/',
    env: { ...process.env, LIVES },
  });
  const lines = stdout.split('\n').filter((line) => line !== '');
  const goOn = lines.flatMap((line) => (line.startsWith('goes on|') ? [line.slice('goes on|'.length)] : []));
  return { exitCode: status, stderr, goOn, lines: lines.filter((line) => !line.startsWith('goes on|')) };
}

const canRun = process.platform === 'linux' && process.getuid?.() === 0 && existsSync(`${tree}/cgroup.procs`);
describe.runIf(canRun)('beside a Kubernetes of somebody else’s', () => {
  it('end-pods ends the pods of this machine’s kubelet, under either cgroup driver', () => {
    const pods = {
      static: { name: 'nginx', cgroup: `kubepods/burstable/${STATIC}/a` },
      guaranteed: { name: 'nginx', cgroup: `kubepods/${OF_API}/b` },
      slices: {
        name: 'nginx',
        cgroup: `kubepods.slice/kubepods-${OF_API.replaceAll('-', '_')}.slice/cri-containerd-c.scope`,
      },
      tenants: { name: 'nginx', cgroup: `a.slice/a-kubepods.slice/a-kubepods-${STATIC}.slice/cri-containerd-c.scope` },
      founding: { name: 'etcd', cgroup: 'k8s.io/keelson-founding' },
      docker: { name: 'nginx', cgroup: `docker/0a1b/kubepods/burstable/${STATIC}/a` },
      kind: {
        name: 'nginx',
        cgroup: `system.slice/docker-0a1b.scope/kubelet.slice/kubelet-kubepods.slice/x.slice/a.scope`,
      },
      lxd: { name: 'etcd', cgroup: 'lxc.payload.one/k8s.io/keelson-founding' },
    };
    expect(beside(pods, endPods('/run/no.sock'))).toMatchObject({ exitCode: 0, goOn: ['docker', 'kind', 'lxd'] });
  });

  it('a second runtime of the same machine keeps its pods and shims', () => {
    const shim = 'containerd-shim-runc-v2';
    const id = '0123456789abcdef'.repeat(4);
    const bundle = at(`k3s/k8s.io/${id}`);
    mkdirSync(bundle, { recursive: true });
    const of = (socket: string) => ['-namespace', 'k8s.io', '-address', at(socket)];
    const processes = {
      shim: { name: shim, cgroup: 'system.slice/containerd.service', args: of('ours.sock') },
      pod: { name: 'nginx', cgroup: `kubepods/${STATIC}/ours` },
      docker: {
        name: shim,
        cgroup: 'system.slice/containerd.service',
        args: ['-namespace', 'moby', '-address', at('ours.sock')],
      },
      theirShim: { name: shim, cgroup: 'k3s.service', args: of('k3s.sock'), in: bundle },
      theirPod: { name: 'nginx', cgroup: `kubepods/${OF_API}/${id}` },
    };
    const theirs = ['docker', 'theirShim', 'theirPod'];
    expect(beside(processes, endPods(at('ours.sock')))).toMatchObject({ exitCode: 0, goOn: ['shim', ...theirs] });
    rmSync(at('state'), { recursive: true });
    expect(beside(processes, removeState([at('state')], at('ours.sock')))).toMatchObject({ exitCode: 0, goOn: theirs });
  });

  it('only an etcd that has this very folder is a member, whatever it calls it', () => {
    const args = [`--data-dir=${at('data')}`];
    const others = {
      docker: { name: 'etcd', cgroup: `docker/0a1b/kubepods/${STATIC}/a`, args, elsewhere: true },
      pod: { name: 'etcd', cgroup: `kubepods/${OF_API}/a`, args, elsewhere: true },
    };
    expect(beside(others, etcdProcess(at('data')))).toMatchObject({ exitCode: 0, lines: [], goOn: ['docker', 'pod'] });
    expect(beside(others, endStaticPod(at('etcd.yaml'), at('data')))).toMatchObject({
      exitCode: 0,
      goOn: ['docker', 'pod'],
    });
    expect(beside(others, clearData(at('data'), 'keep'))).toMatchObject({ exitCode: 0, goOn: ['docker', 'pod'] });
    expect(existsSync(at('data/member'))).toBe(false);

    // Somebody may have removed the directory of a static pod, and made it again, while the pod runs.
    const ours = { ...others, ours: { name: 'etcd', cgroup: `kubepods/${STATIC}/a`, args, elsewhere: true } };
    expect(beside(ours, etcdProcess(at('data'))).lines).toHaveLength(1);
    expect(beside(ours, endStaticPod(at('etcd.yaml'), at('data')))).toMatchObject({
      exitCode: 0,
      goOn: ['docker', 'pod'],
    });

    const byHand = { byHand: { name: 'etcd', cgroup: 'system.slice/etcd.service', args } };
    expect(beside(byHand, etcdProcess(at('data'))).lines).toHaveLength(1);
    expect(beside(byHand, clearData(at('data'), 'keep'))).toMatchObject({ exitCode: 70, goOn: ['byHand'] });
  });

  it('tells of an etcd that listens at an address which the machine no longer has', () => {
    const listening = (address: string): string[] => {
      const args = [`--data-dir=${at('data')}`, `--listen-peer-urls=https://${address}:2380`];
      const { lines } = beside(
        { etcd: { name: 'etcd', cgroup: 'system.slice/etcd.service', args } },
        etcdProcess(at('data')),
      );
      return lines.map((line) => line.split('|')[4] ?? 'nothing');
    };
    expect(listening('192.0.2.77')).toEqual(['moved']);
    expect(listening('[2001:db8::77]')).toEqual(['moved']);
    expect(listening('127.0.0.1')).toEqual(['']);
    expect(listening('0.0.0.0')).toEqual(['']);
  });

  it('only what has the machine’s own network is its control plane, or a kubeadm at work there', () => {
    for (const name of ['kubeadm', 'kube-scheduler']) copyFileSync('/bin/bash', at(name));
    const processes = {
      scheduler: { name: 'kube-scheduler', cgroup: `kubepods/${STATIC}/a` },
      theirScheduler: { name: 'kube-scheduler', cgroup: `docker/0a1b/kubepods/${STATIC}/a`, elsewhere: true },
      theirKubeadm: { name: 'kubeadm', cgroup: 'docker/0a1b', elsewhere: true },
    };
    const { lines } = beside(processes, nodeState([]));
    const found = lines.filter((line) => /^(?:kubeadm|process)=/.test(line));
    expect(found).toEqual([expect.stringMatching(/^process=.*\|kube-scheduler$/)]);
  });

  it('the exchange of etcd’s manifest ends no API server but the one of this machine', () => {
    const files = ['new.yaml', 'etcd.yaml', 'kube-apiserver.yaml'];
    for (const name of files) writeFileSync(at(name), 'x');
    const swap = replaceEtcdPod(
      at('new.yaml'),
      at('etcd.yaml'),
      '/run/no.sock',
      { manifest: at('kube-apiserver.yaml'), held: at('held') },
      at('units'),
    );
    const env = { argv: ['env', `KEELSON_UNFINISHED=${at('state/unfinished')}`, ...swap.argv] } as const;
    const servers = {
      docker: { name: 'kube-apiserver', cgroup: `docker/0a1b/kubepods/${STATIC}/a` },
      pod: { name: 'kube-apiserver', cgroup: `kubepods/${OF_API}/a` },
      ours: { name: 'kube-apiserver', cgroup: `kubepods/${STATIC}/a` },
    };
    expect(beside(servers, env)).toMatchObject({ exitCode: 0, goOn: ['docker', 'pod'] });
  });

  it('pods of the former pod network are those of this machine’s kubelet', () => {
    const pods = {
      ours: { name: 'nginx', cgroup: `kubepods/${OF_API}/a`, elsewhere: true },
      docker: { name: 'nginx', cgroup: `docker/0a1b/kubepods/${OF_API}/a`, elsewhere: true },
    };
    expect(beside(pods, leaveFormerSubnet('10.244.0.1/24'))).toMatchObject({ exitCode: 0, goOn: ['docker'] });
  });
});
