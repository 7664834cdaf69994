import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { WriteCommand } from '../../command.ts';
import { exchangeComponent, replaceEtcdPod } from './replace-static-pod.ts';

const canRun = process.platform === 'linux' && process.getuid?.() === 0;
let folder: string;
const at = (name: string): string => join(folder, name);

/** Makes the manifests of a running control plane, and the next ones, which lie ready. */
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'exchange-'));
  for (const name of ['manifests', 'keelson', 'units', 'state']) mkdirSync(at(name));
  for (const name of ['etcd', 'kube-apiserver', 'kube-scheduler']) writeFileSync(at(`manifests/${name}.yaml`), 'old\n');
  for (const name of ['etcd', 'kube-scheduler']) writeFileSync(at(`keelson/${name}.yaml`), 'new\n');
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const commands = {
  'etcd, and the API server beside it': () =>
    replaceEtcdPod(
      at('keelson/etcd.yaml'),
      at('manifests/etcd.yaml'),
      '/run/no.sock',
      { manifest: at('manifests/kube-apiserver.yaml'), held: at('keelson/held.yaml') },
      at('units'),
    ),
  'a component': () =>
    exchangeComponent(
      'kube-scheduler',
      at('keelson/kube-scheduler.yaml'),
      at('manifests/kube-scheduler.yaml'),
      at('units'),
    ),
} satisfies Record<string, () => WriteCommand>;

/** Runs the command in its own process namespace, so that it does not see the other processes of this computer. */
function run(argv: readonly string[]) {
  const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C', KEELSON_UNFINISHED: at('state/unfinished-test') };
  const alone = ['--pid', '--fork', '--kill-child', '--mount-proc'];
  return spawnSync('unshare', [...alone, ...argv], { env, encoding: 'utf8', cwd: '/' });
}

/** Runs the script, and kills its shell before the n-th command in it. Returns false when the script came to its end first. */
function endedBefore(n: number, { argv }: WriteCommand): boolean {
  const [, , text, ...args] = argv;
  const kill = `count=0; trap 'count=$((count + 1)); [ $count -ne ${n} ] || kill -KILL $BASHPID' DEBUG; set -T`;
  // The script must not be the namespace's first process, because no process in the namespace can kill that one.
  return run(['bash', '-c', 'bash -c "$@"; exit $?', 'sh', `${kill}\n${text}`, ...args]).status !== 0;
}

/** Runs the script that the command has left, as the command's unit does at its end, and the machine when it boots. */
function putBack(): void {
  const left = at('state/unfinished-test');
  if (existsSync(left)) expect(run(['sh', left])).toMatchObject({ status: 0, stderr: '' });
  rmSync(`${left}.new`, { force: true });
}

const manifests = () =>
  Object.fromEntries(readdirSync(at('manifests')).map((name) => [name, readFileSync(at(`manifests/${name}`), 'utf8')]));
const files = (name: string) => readdirSync(at(name), { recursive: true, encoding: 'utf8' });

describe.runIf(canRun).each(Object.entries(commands))('the exchange of the manifest of %s', (name, command) => {
  const changed = name === 'a component' ? 'kube-scheduler.yaml' : 'etcd.yaml';

  it('gives the kubelet the one that lies ready, and leaves nothing behind', () => {
    const [program, ...args] = command().argv;
    expect(run([program, ...args])).toMatchObject({ status: 0, stderr: '' });
    expect(manifests()).toEqual({
      'etcd.yaml': 'old\n',
      'kube-apiserver.yaml': 'old\n',
      'kube-scheduler.yaml': 'old\n',
      [changed]: 'new\n',
    });
    expect(statSync(at(`manifests/${changed}`)).mode & 0o777).toBe(0o600);
    expect([files('keelson').length, files('state'), files('units')]).toEqual([1, [], ['multi-user.target.wants']]);
    // No manifest lies ready any more.
    expect(run([program, ...args]).status).toBe(66);
    expect(manifests()[changed]).toBe('new\n');
  });

  it('is finished by the machine, wherever it is killed', () => {
    const seen = new Set<string>();
    let n = 1;
    for (; endedBefore(n, command()); n += 1) {
      seen.add(
        Object.keys(manifests())
          .filter((file) => !file.startsWith('.'))
          .join(' '),
      );
      putBack();
      expect([n, Object.keys(manifests())]).toEqual([n, ['etcd.yaml', 'kube-apiserver.yaml', 'kube-scheduler.yaml']]);
      expect([n, manifests()[changed]]).toEqual([n, expect.stringMatching(/^(?:old|new)\n$/)]);
      expect([n, files('state'), files('units').filter((file) => file.includes('unfinished'))]).toEqual([n, [], []]);
      writeFileSync(at(`keelson/${changed}`), 'new\n');
      writeFileSync(at(`manifests/${changed}`), 'old\n');
    }
    // Some of the kills came while the manifest was away.
    expect(n).toBeGreaterThan(20);
    expect([...seen].some((there) => !there.includes(changed))).toBe(true);
  });
});
