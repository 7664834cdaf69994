import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { WriteCommand } from '../../command.ts';
import { removePaths } from '../files/files.ts';
import { clearData, forgetMachine, removeState } from './reset.ts';

// The tests mount a volume below a directory that is removed. The scripts run with a mount table of their own.

const canRun = process.platform === 'linux' && process.getuid?.() === 0;
let folder: string;
const at = (path: string): string => join(folder, path);
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson remove-'));
  put('disk/volume/theirs');
});
afterEach(() => rmSync(folder, { recursive: true }));

function put(...paths: readonly string[]): void {
  for (const path of paths) {
    mkdirSync(dirname(at(path)), { recursive: true });
    writeFileSync(at(path), 'x');
  }
}

const left = (path = ''): string[] => readdirSync(at(path), { recursive: true, encoding: 'utf8' }).sort();

/** Runs a command while the volume is mounted at these places, in this order. */
function run({ argv }: WriteCommand, ...places: readonly string[]) {
  const mounts =
    'while [ "$1" != -- ]; do mkdir -p -- "$2" && mount --bind -- "$1" "$2" || exit 99; shift 2; done; shift; exec "$@"';
  const pairs = places.flatMap((place) => [at('disk/volume'), at(place)]);
  const alone = ['--mount', '--propagation', 'private', 'sh', '-c', mounts, 'sh', ...pairs, '--', ...argv];
  const { status, stdout, stderr } = spawnSync('unshare', alone, { encoding: 'utf8' });
  return { exitCode: status, stdout, stderr };
}

describe.runIf(canRun)('a volume on the same disk keeps its files', () => {
  it('when the folders of kubelet and containerd are reached by a link from above', () => {
    mkdirSync(at('disk/lib'));
    symlinkSync(at('disk/lib'), at('lib'));
    put('lib/kubelet/config.yaml', 'lib/kubelet/pods/uid/etc-hosts', 'lib/containerd/io.containerd.x/y');
    const volume = 'disk/lib/kubelet/pods/uid/volumes/kubernetes.io~local-volume/a b';
    const ended = run(removeState([at('lib/containerd'), at('lib/kubelet')]), volume);
    expect(ended).toEqual({ exitCode: 0, stdout: '', stderr: '' });
    expect(left('disk')).toEqual(['lib', 'volume', 'volume/theirs']);
  });

  it('when it is mounted twice, one in the other', () => {
    put('kubelet/pods/uid/x', 'disk/volume/inner/y');
    const places = ['kubelet/pods/uid/volumes/v', 'kubelet/pods/uid/volumes/v/inner', 'kubelet/pods/uid/volumes/v'];
    expect(run(removeState([at('kubelet')]), ...places)).toMatchObject({ exitCode: 0, stderr: '' });
    expect(left()).toEqual(['disk', 'disk/volume', 'disk/volume/inner', 'disk/volume/inner/y', 'disk/volume/theirs']);
  });

  it('when it is a memory disk of somebody’s in a folder of the kubelet', () => {
    put('kubelet/config.yaml');
    mkdirSync(at('kubelet/mine'));
    const { argv } = removeState([at('kubelet')]);
    const mounted = ['sh', '-c', 'mount -t tmpfs mine "$0" && >"$0/x" && "$@"; echo "$?"; ls "$0"', at('kubelet/mine')];
    const ended = spawnSync('unshare', ['--mount', ...mounted, ...argv], { encoding: 'utf8' });
    expect(ended.stdout).toBe('1\nx\n');
    expect(ended.stderr).toContain(`${at('kubelet/mine')} is mounted below ${at('kubelet')}, which stays as it is`);
    expect(left('kubelet')).toEqual(['config.yaml', 'mine']);
  });

  const commands: Record<string, () => WriteCommand> = {
    'remove-state': () => removeState([at('state')]),
    'remove-paths': () => removePaths([at('state')]),
    'clear-data': () => clearData(at('state'), 'remove'),
    'forget-machine': () => forgetMachine(at('state/host.json'), at('none'), []),
  };
  it.each(Object.entries(commands))('when somebody has mounted it below what %s removes', (_name, command) => {
    put('state/host.json', 'state/member/a/x');
    const before = left();
    const ended = run(command(), 'state/member/b c');
    expect(ended.exitCode).not.toBe(0);
    expect(ended.stderr).toContain(`${at('state/member/b c')} is mounted below ${folder}`);
    expect(left()).toEqual([...before, 'state/member/b c'].sort());
    expect(run(command()).exitCode).toBe(0);
    expect(existsSync(at('state/member'))).toBe(false);
  });

  it('when the folder itself is the mount point: it is emptied, and no other one', () => {
    put('state/x', 'disk/other/y');
    const { argv } = removePaths([at('state')]);
    const mounted = [
      'sh',
      '-c',
      'mount --bind -- "$1" "$2" && shift 2 && exec "$@"',
      'sh',
      at('disk/other'),
      at('state'),
    ];
    expect(spawnSync('unshare', ['--mount', ...mounted, ...argv]).status).toBe(0);
    expect(left()).toEqual(['disk', 'disk/other', 'disk/volume', 'disk/volume/theirs', 'state', 'state/x']);
  });
});

describe.runIf(canRun)('a folder of state that is a link', () => {
  it('stays, and loses what the programs have kept in it; the rest is told', () => {
    put(
      'disk/big/config.yaml',
      'disk/big/pki/kubelet.key',
      'disk/big/pods/uid/x',
      'disk/big/.cache/y',
      'disk/big/photos/z',
      'disk/big/photo_of_me',
    );
    symlinkSync(at('disk/big'), at('kubelet'));
    const ended = run(removeState([at('kubelet')]), 'disk/big/pods/uid/volumes/v');
    expect(ended).toMatchObject({ exitCode: 0, stderr: '' });
    expect(ended.stdout.trim().split('\n').sort()).toEqual(
      ['.cache', 'photo_of_me', 'photos'].map((name) => `kept|${at(`disk/big/${name}`)}`),
    );
    expect(left('disk')).toEqual([
      'big',
      'big/.cache',
      'big/.cache/y',
      'big/photo_of_me',
      'big/photos',
      'big/photos/z',
      'volume',
      'volume/theirs',
    ]);
    expect(left()).toContain('kubelet');
  });
});
