import { describe, expect, it } from 'vitest';
import { configOf } from '../../test/scenarios/sim/world.ts';
import { desire } from '../desired/desire.ts';
import { podNetworkOf } from '../desired/pod-network.ts';
import { hostId } from '../model/ids.ts';
import { NO_RUNTIME } from '../ports/commands/machine.ts';
import type { CommandResult } from '../ports/host.ts';
import { artefactsProbe, etcdDataProbe, parseInspected, recordProbe } from './files.ts';
import { machineProbe } from './machine.ts';
import { etcdProcessProbe, manifestsProbe } from './manifests.ts';
import type { Probe } from './probe.ts';
import { unitsProbe } from './services.ts';
import { imagesProbe, runtimeProbe, toolsProbe } from './software.ts';

const desired = desire(configOf({ members: 3, source: 'preinstalled' }), { is: 'absent' }, { source: 'preinstalled' });
const said = (stdout: string, exitCode = 0): CommandResult => ({ exitCode, stdout, stderr: '' });
const read = <T>(probe: Probe<T>, ...results: CommandResult[]): T =>
  probe.parse(results, desired, hostId('etcd-0'), { sentAt: 1_000_000, receivedAt: 1_000_200 });
const failed: CommandResult = { exitCode: 2, stdout: '', stderr: 'sh: 1: Cannot fork\n' };
const base64 = (text: string): string => Buffer.from(text).toString('base64');

describe('the data directory', () => {
  const stat = said('directory|700|root|root|4096|12|1.5|/var/lib/etcd\n');
  const disk = (blocks: number, mode = 'rw'): CommandResult =>
    said(`/var/lib/etcd|/srv|${mode}|xfs|4096|25000000|${blocks}|6000000|5900000\n`);
  const holding = (...names: string[]): CommandResult =>
    said(names.map((name) => `d|700|root|/var/lib/etcd/${name}\n`).join(''));
  it.each([
    ['is not there', said(''), said(''), { is: 'absent' }],
    ['is empty', stat, said(''), { is: 'empty', mode: '700', owner: 'root:root' }],
    ['is the root of a file system', stat, holding('lost+found'), { is: 'empty', mode: '700', owner: 'root:root' }],
    [
      'has a write-ahead log',
      stat,
      holding('member', 'member/snap', 'member/wal'),
      { is: 'data', mode: '700', owner: 'root:root' },
    ],
    // Recorded with etcd 3.6.8, whose data was removed, and which was started with the state `existing` and itself as the only member.
    [
      'holds what an etcd leaves that found no cluster',
      stat,
      holding('member', 'member/snap'),
      { is: 'remains', mode: '700', owner: 'root:root' },
    ],
    ['holds something else', stat, holding('member', 'photos'), { is: 'foreign', entries: ['photos'] }],
    [
      'holds data, and a snapshot that somebody took',
      stat,
      holding('member', 'member/wal', 'snap.db'),
      { is: 'data', mode: '700', owner: 'root:root', besides: ['snap.db'] },
    ],
    [
      'is a file',
      said('regular file|644|root|root|1|12|1.5|/var/lib/etcd\n'),
      said(''),
      { is: 'foreign', entries: ['/var/lib/etcd'] },
    ],
  ])('%s', (_what, inspected, listed, fact) => {
    expect(read(etcdDataProbe, inspected, listed, disk(20_000), said(''))).toEqual(fact);
  });

  it('names each missing mount once', () => {
    const mounts = said(
      'manual|7|/var/lib\nboot|var-lib-etcd.mount|/var/lib/etcd\nboot|var-lib-etcd.mount|/var/lib/etcd\n',
    );
    expect(read(etcdDataProbe, said(''), said(''), disk(20_000), mounts).unmounted).toEqual([
      { path: '/var/lib', place: 7, atBoot: false },
      { path: '/var/lib/etcd', place: 'var-lib-etcd.mount', atBoot: true },
    ]);
  });

  it('tells when etcd cannot write another file of its log', () => {
    const full = (of: CommandResult) => read(etcdDataProbe, stat, holding('member', 'member/wal'), of, said(''));
    expect(full(disk(20_000, 'ro'))).toMatchObject({ is: 'data', full: { mount: '/srv', writable: false } });
    expect(full(disk(10_000))).toMatchObject({ is: 'data', full: { availableBytes: 40_960_000, writable: true } });
    expect(full(disk(20_000))).not.toHaveProperty('full');
  });
});

it('reads what lies at a path, whatever its name', () => {
  const sum = 'a'.repeat(64);
  const found = parseInspected(
    `regular file|600|root|root|5|7|1767225600.25|/etc/a|b\nsymbolic link|777|root|root|1|8|2|/etc/l\nsocket|755|u|g|0|9|3|/run/s\n${sum}  /etc/a|b\n`,
  );
  expect([...found]).toEqual([
    [
      '/etc/a|b',
      { is: 'file', mode: '600', owner: 'root', group: 'root', size: 5, inode: 7, mtime: 1767225600.25, sha256: sum },
    ],
    ['/etc/l', expect.objectContaining({ is: 'symlink' })],
    ['/run/s', expect.objectContaining({ is: 'other', owner: 'u', group: 'g' })],
  ]);
});

it('takes a large file for unchanged only while all of its numbers are', () => {
  const output =
    'stamp|/usr/local/bin/a|aaa|5|7|1.5|2.5\nstamp|/usr/local/bin/b|bbb|5|8|1.5|2.5\nnow|/usr/local/bin/a|5|7|1.5|2.5\nnow|/usr/local/bin/b|5|8|1.5|2.6\n';
  expect([...read(artefactsProbe, said(output))]).toEqual([['/usr/local/bin/a', 'aaa']]);
});

it('lets pods of a user’s own network replace CNI plug-ins', () => {
  const output =
    'stamp|/opt/cni/bin/a|aaa|5|7|1.5|2.5\nstamp|/opt/cni/bin/b|bbb|5|8|1.5|2.5\nnow|/opt/cni/bin/a|6|9|3|3\n';
  const { config } = desired;
  const network = { ...config.spec.network, cni: { ...config.spec.network.cni, kind: 'manifest' as const } };
  const theirs = { ...desired, podNetwork: podNetworkOf({ ...config, spec: { ...config.spec, network } }) };
  const at = { sentAt: 0, receivedAt: 0 };
  expect([...artefactsProbe.parse([said(output)], theirs, hostId('cp-0'), at)]).toEqual([['/opt/cni/bin/a', 'aaa']]);
  expect([...read(artefactsProbe, said(output))]).toEqual([]);
});

it.each([
  ['', { is: 'absent' }],
  [
    `/etc/keelson/host.json|${base64('{}')}\n`,
    { is: 'unreadable', why: 'it is not a host record that this version of keelson can read' },
  ],
  [
    `/etc/keelson/host.json|${base64('{"kind":"HostRecord","clusterUid":"u","clusterName":"lab","host":"etcd-0","machineId":"m"}')}\n`,
    { is: 'record', record: { clusterUid: 'u', clusterName: 'lab', host: 'etcd-0', machineId: 'm' } },
  ],
])('reads the machine’s own record %#', (output, fact) => {
  expect(read(recordProbe, said(output))).toEqual(fact);
});

describe('the machine', () => {
  const output =
    'machineId=0123\nbootId=b\nhostname=h\narchitecture=x86_64\nkernel=6\nosId=debian\nosVersion="12"\nosName="Debian GNU/Linux 12"\nsystemd=252\ncgroup=tmpfs\nswapKiB=100\nmissing=openssl\nmissing=ss\ncapabilities=0000000000000000\nclock=1000.400\n';
  it('is read with its clock against the middle of the round trip', () => {
    expect(read(machineProbe, said(output))).toMatchObject({
      machineId: '0123',
      os: { version: '12', name: 'Debian GNU/Linux 12' },
      cgroup: 1,
      swapKiB: 100,
      missingTools: ['openssl', 'ss'],
      clockSkewMs: 300,
      mayLowerOomScore: false,
    });
  });
  it('is unknown when it does not say who it is', () => {
    expect(() => read(machineProbe, said('hostname=h\n'))).toThrow('did not report its machine ID');
  });
});

it.each([
  ['has just been restarted for the third time', 3, 499, true],
  ['has been restarted once', 1, 499, undefined],
  ['has run for a minute since its last crash', 40, 440, undefined],
])('a service that %s: crash loop', (_what, restarts, started, expected) => {
  const output = `clock=2000.0\nuptime=500.0\n\nId=kubelet.service\nActiveState=active\nMainPID=42\nNRestarts=${restarts}\nExecMainStartTimestampMonotonic=${started}000000\n`;
  expect(read(unitsProbe, said(output)).get('kubelet.service')?.crashLoops).toBe(expected);
});

it.each([
  ['has started a new worker', 'worker=42|10000\nworker=42|20000', 'success', 1700],
  ['has only its old worker', 'worker=42|10000', 'success', 1600],
  ['was not signalled, because ExecReload has failed', 'worker=42|10000', 'exit-code', 0],
])('the last load of a reloaded haproxy that %s', (_what, workers, result, expected) => {
  const output = `clock=2000.0\nuptime=500.0\n${workers}\n\nId=haproxy.service\nActiveState=active\nMainPID=42\nReloadResult=${result}\nStateChangeTimestampMonotonic=200000000\n`;
  expect(read(unitsProbe, said(output)).get('haproxy.service')?.settledAt).toBe(expected);
});

it('reads units with the moment at which they started', () => {
  const output =
    'clock=2000.0\nuptime=500.0\ndropIn=kubelet.service|1|/usr/lib/systemd/system/kubelet.service.d/zz.conf\ndropIn=kubelet.service|1|/run/systemd/system/kubelet.service.d/b|c.conf\ndropIn=kubelet.service|1|/etc/systemd/system/kubelet.service.d/a.conf\ndropIn=kubelet.service|0|/etc/systemd/system/kubelet.service.d/zz.conf\nargv=42|L2sALS1jb25maWc9L2MA\n\nId=kubelet.service\nLoadState=loaded\nActiveState=active\nSubState=running\nUnitFileState=enabled\nNeedDaemonReload=yes\nMainPID=42\nExecMainStartTimestampMonotonic=100500000\nStateChangeTimestampMonotonic=200500000\nExecStart={ path=/k ; argv[]=/k --config=/c ; }\n\nId=containerd.service\nLoadState=not-found\nActiveState=inactive\nSubState=dead\nUnitFileState=\nMainPID=0\nExecMainStartTimestampMonotonic=0\n';
  const units = read(unitsProbe, said(output));
  expect(units.get('kubelet.service')).toEqual({
    loaded: true,
    active: 'active',
    sub: 'running',
    enabled: true,
    needsReload: true,
    mainPid: 42,
    execStart: '{ path=/k ; argv[]=/k --config=/c ; }',
    // The package's zz.conf is hidden by a file of the same name that sets no ExecStart.
    execStartFrom: ['/etc/systemd/system/kubelet.service.d/a.conf', '/run/systemd/system/kubelet.service.d/b|c.conf'],
    argv: ['/k', '--config=/c'],
    startedAt: 1600.5,
    // The kubelet's unit was reloaded after its start.
    generation: 200.5,
    settledAt: 1700.5,
  });
  expect(units.get('containerd.service')).toMatchObject({
    loaded: false,
    enabled: false,
    startedAt: 0,
    settledAt: 0,
    argv: [],
    execStartFrom: [],
  });
});

it('reads versions as the programs say them', () => {
  const output =
    'held|kubelet|hold\nkubeadm|/usr/bin/kubeadm|1-2|v1.36.3\nkubelet|/usr/bin/kubelet|1-3|Kubernetes v1.36.3\ncontainerd|/usr/bin/containerd|1-4|containerd github.com/containerd/containerd v2.4.2 abc\nrunc|/usr/sbin/runc|1-5|\n';
  expect([...read(toolsProbe, said(output))]).toEqual([
    ['kubeadm', { path: '/usr/bin/kubeadm', version: '1.36.3', stamp: '1-2' }],
    ['kubelet', { path: '/usr/bin/kubelet', version: '1.36.3', stamp: '1-3', held: true }],
    ['containerd', { path: '/usr/bin/containerd', version: '2.4.2', stamp: '1-4' }],
  ]);
});

it('reads the runtime’s configuration, old and new', () => {
  expect(read(runtimeProbe, said('', 127))).toEqual({ is: 'absent' });
  const cri = "plugins.'io.containerd.cri.v1.runtime'";
  const now = `version = 3
[plugins.'io.containerd.cri.v1.images'.pinned_images]
sandbox = 'p:1'
[plugins.'io.containerd.cri.v1.images'.registry]
config_path = '/etc/containerd/certs.d:/etc/docker/certs.d'
[${cri}]
restrict_oom_score_adj = true
[${cri}.containerd.runtimes.runc.options]
SystemdCgroup = true
[${cri}.cni]
bin_dir = ''
bin_dirs = ['/usr/lib/cni', '/opt/cni/bin']
`;
  expect(read(runtimeProbe, said(now))).toEqual({
    is: 'containerd',
    cgroupDriver: 'systemd',
    sandboxImage: 'p:1',
    restrictsOomScore: true,
    disablesCri: false,
    cniPlugins: ['/usr/lib/cni', '/opt/cni/bin'],
    registryFolders: ['/etc/containerd/certs.d', '/etc/docker/certs.d'],
    pullsByTransfer: false,
    namesMirrors: false,
  });
  const before = `version = 2
disabled_plugins = ["io.containerd.grpc.v1.cri"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "p:2"
[plugins."io.containerd.grpc.v1.cri".registry.mirrors."docker.io"]
endpoint = ["https://mirror.example"]
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
SystemdCgroup = false
`;
  expect(read(runtimeProbe, said(before))).toEqual({
    is: 'containerd',
    cgroupDriver: 'cgroupfs',
    sandboxImage: 'p:2',
    restrictsOomScore: false,
    disablesCri: true,
    cniPlugins: [],
    registryFolders: [],
    pullsByTransfer: false,
    namesMirrors: true,
  });
  expect(() => read(runtimeProbe, said('version = = 2'))).toThrow('not valid TOML');
});

it('knows no images where no runtime runs', () => {
  const ends = [said('a\nb\n'), said('', NO_RUNTIME), said('', 127)];
  expect(ends.map((end) => read(imagesProbe, end))).toEqual([['a', 'b'], null, null]);
});

it.each<[string, () => unknown]>([
  ['the record', () => read(recordProbe, failed)],
  ['etcd’s data', () => read(etcdDataProbe, failed, said(''), said(''))],
  [
    'what lies in etcd’s data',
    () => read(etcdDataProbe, said('directory|700|root|root|4096|12|1.5|/var/lib/etcd\n'), failed, said('')),
  ],
  ['etcd’s process', () => read(etcdProcessProbe, failed, said(''))],
  ['a runtime', () => read(runtimeProbe, failed)],
  ['images', () => read(imagesProbe, failed)],
  ['a manifest', () => read(manifestsProbe, failed, said('x'))],
])('%s of a machine that cannot tell is unknown, not absent', (_what, look) => {
  expect(look).toThrow(/^[a-z-]+ ended with exit code 2: sh: 1: Cannot fork$/);
});

it('finds our etcd among others by its data directory', () => {
  const process = (pid: number, dir: string): string => `${pid}|${base64(`etcd\0--data-dir=${dir}\0`)}\n`;
  expect(read(etcdProcessProbe, said(process(5, '/srv/other')), said(''))).toEqual({ is: 'absent' });
  expect(read(etcdProcessProbe, said(process(5, '/srv/other') + process(6, '/var/lib/etcd')), said(''))).toEqual({
    is: 'running',
    pid: 6,
    argv: ['etcd', '--data-dir=/var/lib/etcd'],
  });
});

it.each([
  [
    'cgroup version 2',
    '0::/kubepods.slice/kubepods-burstable.slice/x.slice/c.scope\n',
    '0::/init.scope\n',
    '/kubepods.slice',
  ],
  [
    'a root of its own',
    '0::/a.slice/a-kubepods.slice/a-kubepods-burstable.slice/c\n',
    '0::/init.scope\n',
    '/a.slice/a-kubepods.slice',
  ],
  [
    'version 1 in a container',
    '3:cpuset:/box/kubepods/burstable/podx/c\n1:name=systemd:/box/system.slice/containerd.service\n',
    '3:cpuset:/box\n1:name=systemd:/box/init.scope\n',
    '/kubepods',
  ],
  ['no kubelet has started it', '0::/keelson-founding\n', '0::/init.scope\n', undefined],
])('finds the cgroup in which the kubelet has put etcd: %s', (_case, own, ofSystem, podsIn) => {
  const line = ['7', 'etcd\0--data-dir=/var/lib/etcd\0', own, ofSystem].map((text, n) =>
    n === 0 ? text : base64(text),
  );
  expect(read(etcdProcessProbe, said(`${line.join('|')}\n`), said(''))).toEqual({
    is: 'running',
    pid: 7,
    argv: ['etcd', '--data-dir=/var/lib/etcd'],
    ...(podsIn === undefined ? {} : { podsIn }),
  });
});

it('tells a missing kubeadm from one that refuses', () => {
  expect(read(manifestsProbe, said('x'), said('', 127))).toEqual({
    running: { is: 'made', text: 'x', by: 'host', config: expect.stringContaining('existing'), stamp: '' },
    founding: { is: 'no-kubeadm' },
  });
  expect(read(manifestsProbe, { exitCode: 1, stdout: '', stderr: 'bad' }, said('x')).running).toEqual({
    is: 'failed',
    output: 'bad',
  });
});
