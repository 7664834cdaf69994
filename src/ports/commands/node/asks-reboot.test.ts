import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, uptime } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { shellFile } from '../../../model/shell-file.ts';
import { reboot } from './reboot.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'asks-reboot-'));
  for (const name of ['run', 'rpm', 'bin', 'boot']) mkdirSync(join(folder, name));
});
afterEach(() => rmSync(folder, { recursive: true }));

function program(name: string, text: string): void {
  writeFileSync(join(folder, 'bin', name), `#!/bin/sh\n${text}\n`);
  chmodSync(join(folder, 'bin', name), 0o755);
}

function runs(text: string, args: readonly string[] = []): { status: number | null; lines: readonly string[] } {
  const here = text
    .replaceAll('/var/lib/', `${folder}/`)
    .replaceAll(/ \/(run|boot)\b/g, ` ${folder}/$1`)
    .replaceAll('>/run/', `>${folder}/run/`)
    .replaceAll('/proc/1/stat', existsSync(join(folder, 'stat')) ? `${folder}/stat` : '/proc/1/stat');
  const env = { ...process.env, PATH: `${folder}/bin:${process.env.PATH}` };
  const { status, stdout } = spawnSync('sh', ['-c', here, 'sh', ...args], { encoding: 'utf8', env });
  return { status, lines: stdout.split('\n').filter((line) => line !== '') };
}

const asks = (): readonly string[] => runs(shellFile(import.meta.url, '../lib/asks-reboot.sh')).lines;

it('says nothing about a machine that asks for nothing', () => {
  program('needs-restarting', 'exit 0');
  writeFileSync(join(folder, 'rpm', 'rpmdb.sqlite'), '');
  expect(asks()).toEqual([]);
});

it('names the packages for which Debian and Ubuntu ask', () => {
  writeFileSync(join(folder, 'run/reboot-required'), '');
  expect(asks()).toEqual(['rebootFor=']);
  writeFileSync(join(folder, 'run/reboot-required.pkgs'), 'linux-base\nlibc6\nlinux-base\n');
  expect(asks()).toEqual(['rebootFor=', 'rebootFor=libc6', 'rebootFor=linux-base']);
});

it('asks Red Hat’s tool only when a package has changed since the boot', () => {
  program(
    'needs-restarting',
    "printf 'Core libraries or services have been updated since boot-up:\\n  * glibc\\n  * kernel-core\\n\\nReboot is required.\\n'; exit 1",
  );
  expect(asks()).toEqual([]);
  writeFileSync(join(folder, 'rpm', 'rpmdb.sqlite'), '');
  expect(asks()).toEqual(['rebootFor=', 'rebootFor=glibc', 'rebootFor=kernel-core']);
});

it('says so when Red Hat’s tool fails or is missing after an update, and on an unknown distribution', () => {
  writeFileSync(join(folder, 'rpm', 'rpmdb.sqlite'), '');
  expect(asks()).toEqual(['rebootUnknown=packages have changed since the boot, and needs-restarting is not installed']);
  program('needs-restarting', 'exit 124');
  expect(asks()).toEqual(['rebootUnknown=needs-restarting -r has failed with exit code 124']);
  program('needs-restarting', 'echo "No such command" >&2; exit 1');
  expect(asks()).toEqual(['rebootUnknown=needs-restarting -r has failed with exit code 1']);
  rmSync(join(folder, 'rpm'), { recursive: true });
  expect(asks()).toEqual(['rebootUnknown=the machine has neither dpkg nor rpm']);
});

describe('Debian without unattended-upgrades', () => {
  const install = (path: string): void => writeFileSync(join(folder, path), '');
  /** Lets the first process start after all files were written. Its name has a space, as names may. */
  const boot = (): void =>
    writeFileSync(join(folder, 'stat'), `1 (my init) S ${'0 '.repeat(18)}${Math.ceil(uptime() + 5) * 100} 0 0\n`);
  beforeEach(() => {
    mkdirSync(join(folder, 'dpkg/info'), { recursive: true });
    install('dpkg/info/dpkg.list');
    program('uname', 'echo 6.1.0-9-amd64');
  });

  it('needs a reboot for a newer kernel, and not for an older one', () => {
    install('boot/vmlinuz-6.1.0-8-amd64');
    expect(asks()).toEqual([]);
    install('boot/vmlinuz-6.1.0-10-amd64');
    install('boot/vmlinuz-6.1.0-32-amd64');
    expect(asks()).toEqual(['rebootFor=linux-image-6.1.0-32-amd64']);
  });

  it('needs a reboot when the running kernel or libc was replaced', () => {
    for (const path of ['boot/vmlinuz-6.1.0-9-amd64', 'dpkg/info/libc6:amd64.list', 'dpkg/info/libc6:i386.list'])
      install(path);
    expect(asks()).toEqual(['rebootFor=libc6', 'rebootFor=linux-image-6.1.0-9-amd64']);
  });

  it('needs no second reboot when the boot loader has chosen the older kernel again', () => {
    for (const path of ['boot/vmlinuz-6.1.0-32-amd64', 'dpkg/info/libc6:amd64.list']) install(path);
    boot();
    expect(asks()).toEqual([]);
  });
});

it('a machine reboots only in the boot that is to end', () => {
  program('systemd-run', `echo "$@"`);
  const present = spawnSync('cat', ['/proc/sys/kernel/random/boot_id'], { encoding: 'utf8' }).stdout.trim();
  const told = (boot: string) => runs(reboot(boot).argv[2] ?? '', [boot]);
  expect(told('another')).toEqual({ status: 0, lines: [] });
  expect(asks()).toEqual([]);
  expect(told(present)).toEqual({ status: 0, lines: [expect.stringMatching(/--on-active=1 .*systemctl reboot$/)] });
  expect(asks()).toEqual(['reboots=yes']);
  program('systemd-run', 'exit 1');
  expect(told(present).status).toBe(1);
  expect(asks()).toEqual([]);
});
