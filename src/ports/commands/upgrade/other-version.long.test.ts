import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { WriteCommand } from '../../command.ts';
import { exchangeControlPlane, exchangeKubelet } from './other-version.ts';

// Runs the scripts themselves, in namespaces of their own: with another /etc and /var/lib than this computer's, and with a systemctl that only writes down.

const canRun = process.platform === 'linux' && process.getuid?.() === 0;
const PODS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];
const GONE = ['pod-infra-container-image'];
const MANIFESTS = 'etc/kubernetes/manifests';
const FLAGS = 'var/kubelet/kubeadm-flags.env';

let folder: string;
const at = (name: string): string => join(folder, name);

function put(name: string, content: string, mode = 0o600): void {
  mkdirSync(dirname(at(name)), { recursive: true });
  writeFileSync(at(name), content);
  chmodSync(at(name), mode);
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'other-version-'));
  for (const name of ['units', 'state', 'work-etc', 'work-var']) mkdirSync(at(name));
  put('bin/systemctl', `#!/bin/sh\necho "$*" >>${at('systemctl')}\n`, 0o755);
  put('bin/openssl', '#!/bin/sh\necho "HTTP/1.0 200 OK"\n', 0o755);
  prepare();
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

/** Makes a control plane of the old version, beside which the new one lies. */
function prepare(): void {
  for (const name of PODS) put(`${MANIFESTS}/${name}.yaml`, 'old\n');
  for (const name of PODS) put(`next/${name}.yaml`, 'new\n');
  put('usr/kubelet', 'old\n', 0o755);
  put('next/kubelet', 'new\n', 0o755);
  put('etc/kubernetes/kubelet.conf', 'clusters:\n- cluster:\n    server: https://10.0.0.100:6443\n');
  put(FLAGS, 'KUBELET_KUBEADM_ARGS="--node-ip=10.0.0.1 --pod-infra-container-image=registry.k8s.io/pause:3.10"\n');
  rmSync(at('systemctl'), { force: true });
}

const programs = () => [{ name: 'kubelet', path: at('usr/kubelet') }];
const ofControlPlane = (patience = 1): WriteCommand =>
  exchangeControlPlane(
    {
      folder: at('next'),
      programs: programs(),
      server: '10.0.0.1:6443',
      serverEndsMs: 5_000,
      goneFlags: GONE,
      patience,
    },
    at('units'),
  );

const MOUNTS = [
  'mount -t overlay overlay -o "lowerdir=/etc,upperdir=$1/etc,workdir=$1/work-etc" /etc',
  'mount -t overlay overlay -o "lowerdir=/var/lib,upperdir=$1/var,workdir=$1/work-var" /var/lib',
  'shift; "$@"; exit $?',
].join(' && ');

function run(argv: readonly string[]) {
  const env = {
    PATH: `${at('bin')}:/usr/sbin:/usr/bin:/sbin:/bin`,
    LC_ALL: 'C',
    KEELSON_UNFINISHED: at('state/unfinished-test'),
  };
  const alone = ['--pid', '--mount', '--fork', '--kill-child', '--mount-proc', 'sh', '-c', MOUNTS, 'sh', folder];
  return spawnSync('unshare', [...alone, ...argv], { env, encoding: 'utf8', cwd: '/' });
}

/** Runs the script, and kills it before the n-th command in it. Returns false when the script came to its end first. */
function endedBefore(n: number, { argv }: WriteCommand): boolean {
  const [, , text, ...args] = argv;
  const kill = `count=0; trap 'count=$((count + 1)); [ $count -ne ${n} ] || kill -KILL $$' DEBUG; set -T`;
  return run(['bash', '-c', `${kill}\n${text}`, ...args]).status !== 0;
}

/** Runs the script that the command has left, as the command's unit does at its end, and the machine when it boots. */
function finish(): boolean {
  const left = at('state/unfinished-test');
  rmSync(`${left}.new`, { force: true });
  if (!existsSync(left)) return false;
  expect(run(['sh', left])).toMatchObject({ status: 0, stderr: '' });
  return true;
}

const read = (name: string) => readFileSync(at(name), 'utf8');
const manifests = () =>
  Object.fromEntries(
    readdirSync(at(MANIFESTS))
      .filter((name) => !name.startsWith('.'))
      .map((name) => [name.replace('.yaml', ''), read(`${MANIFESTS}/${name}`)]),
  );
const all = (content: string) => Object.fromEntries(PODS.map((name) => [name, content]));

/** Checks that a kubelet of the new version starts with what it finds, and uses no older API server. */
function expectKubeletReady(): void {
  expect(read(FLAGS)).toBe('KUBELET_KUBEADM_ARGS="--node-ip=10.0.0.1"\n');
  expect(read('etc/kubernetes/kubelet.conf')).toContain('    server: https://10.0.0.1:6443\n');
}

describe.runIf(canRun)('the exchange of a control plane', () => {
  it('replaces all pods and the kubelet, and leaves nothing behind', () => {
    const [program, ...args] = ofControlPlane().argv;
    expect(run([program, ...args])).toMatchObject({ status: 0, stderr: '' });
    expect([manifests(), read('usr/kubelet'), readdirSync(at('usr'))]).toEqual([all('new\n'), 'new\n', ['kubelet']]);
    expectKubeletReady();
    expect(read('systemctl')).toBe('stop kubelet.service\nstart kubelet.service\n');
    expect([readdirSync(at('state')), readdirSync(at('next'))]).toEqual([[], ['kubelet']]);
  });

  it('starts the other components when the API server is not ready within the timeouts', () => {
    put('bin/openssl', `#!/bin/sh\necho >>${at('polls')}\n`, 0o755);
    expect(run(ofControlPlane(0.01).argv)).toMatchObject({ status: 0, stderr: '' });
    expect(manifests()).toEqual(all('new\n'));
    expect(read('polls').length).toBeLessThan(30);
  });

  it('ends nothing when a program or a manifest is missing', () => {
    rmSync(at('next/kubelet'));
    expect(run(ofControlPlane().argv).status).toBe(66);
    expect([manifests(), existsSync(at('systemctl'))]).toEqual([all('old\n'), false]);
  });

  it('is finished by the machine, wherever it is killed', () => {
    const ways = new Set<string>();
    let n = 1;
    for (; endedBefore(n, ofControlPlane()); n += 1) {
      const isBegun = finish();
      const isNew = manifests()['kube-apiserver'] === 'new\n';
      expect([n, manifests(), read('usr/kubelet')]).toEqual([
        n,
        all(isNew ? 'new\n' : 'old\n'),
        isNew ? 'new\n' : 'old\n',
      ]);
      if (isNew) expectKubeletReady();
      if (isBegun)
        expect([n, read('systemctl').trim().split('\n').at(-1)]).toEqual([n, expect.stringContaining('start')]);
      ways.add(`${isBegun} ${isNew}`);
      prepare();
    }
    expect(n).toBeGreaterThan(60);
    // Some of the kills came before anything ended, and some in the middle.
    expect([...ways].sort()).toEqual(['false false', 'true true']);
  });
});

it.runIf(canRun)('the exchange of a worker’s kubelet leaves no flag with which the new one does not start', () => {
  const command = (): WriteCommand => exchangeKubelet(at('next'), programs(), GONE);
  let n = 1;
  for (; endedBefore(n, command()); n += 1) {
    if (read('usr/kubelet') === 'new\n') expect([n, read(FLAGS)]).toEqual([n, expect.not.stringContaining('infra')]);
    prepare();
  }
  expect(n).toBeGreaterThan(10);
  expect([read('usr/kubelet'), read('systemctl')]).toEqual(['new\n', 'stop kubelet.service\nstart kubelet.service\n']);
});
