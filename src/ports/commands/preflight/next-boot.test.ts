import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { shellFile } from '../../../model/shell-file.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'next-boot-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function put(path: string, text: string): void {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), text);
}
function mask(unit: string): void {
  put('etc/systemd/system/x', '');
  symlinkSync('/dev/null', join(folder, 'etc/systemd/system', unit));
}

/** Runs the lines with the directories of a machine below a scratch folder. */
function said(script = shellFile(import.meta.url, '../lib/next-boot.sh')): readonly string[] {
  const text = script.replaceAll(/(?<![\w/])\/(etc|run|usr\/(?:local\/)?lib)\//g, `${folder}/$1/`);
  const { stdout } = spawnSync('sh', ['-c', text], { encoding: 'utf8' });
  return stdout.split('\n').flatMap((line) => (line === '' ? [] : [line.replaceAll(folder, '')]));
}

it('says nothing about a machine that stays as it is', () => {
  put('etc/fstab', '# /dev/sda9 none swap sw 0 0\nUUID=1 / ext4 defaults 0 1\n/dev/sda3 none swap noauto 0 0\n');
  put('etc/modprobe.d/a.conf', '# blacklist overlay\nblacklist floppy\ninstall cramfs /bin/true\n');
  expect(said()).toEqual([]);
});

it('finds swap in fstab, unless its unit is masked', () => {
  put('etc/fstab', 'UUID=1 / ext4 defaults 0 1\nUUID=ab-1 none swap sw 0 0\n/swap.img none swap sw 0 0');
  const all = ['bootSwap=UUID=ab-1 in /etc/fstab', 'bootSwap=/swap.img in /etc/fstab'];
  expect(said()).toEqual(all);
  mask('dev-disk-by\\x2duuid-ab\\x2d1.swap');
  expect(said()).toEqual(all.slice(1));
  mask('swap.target');
  expect(said()).toEqual([]);
});

it('finds units for swap, zram, and services that make it', () => {
  put('etc/fstab', '');
  put('etc/systemd/system/multi-user.target.wants/swap.swap', '');
  put('run/systemd/generator.late/swap.target.wants/dev-sda3.swap', '');
  put('usr/lib/systemd/system-generators/zram-generator', '');
  put('usr/lib/systemd/zram-generator.conf', '[zram0]\n');
  put('etc/systemd/system/multi-user.target.wants/dphys-swapfile.service', '');
  expect(said()).toEqual([
    'bootSwap=swap.swap',
    'bootSwap=dev-sda3.swap',
    'bootSwap=/usr/lib/systemd/zram-generator.conf',
    'bootSwap=dphys-swapfile.service',
  ]);
  // An empty file in /etc takes the place of the distribution's.
  put('etc/systemd/zram-generator.conf', '');
  expect(said()).not.toContain('bootSwap=/usr/lib/systemd/zram-generator.conf');
});

it('finds modules that hardening keeps away', () => {
  put('etc/modprobe.d/cis.conf', 'install overlay /bin/true\nblacklist br_netfilter\n');
  expect(said()).toEqual(['denied=/etc/modprobe.d/cis.conf|overlay', 'denied=/etc/modprobe.d/cis.conf|br_netfilter']);
});

it('finds every sysctl that a file sets at boot, with its whole value', () => {
  put('etc/sysctl.d/99-sysctl.conf', '# vm.a = 1\nvm.max_map_count=65530 # old\n-net.ipv4.tcp_rmem = 1 2 3 \n');
  // Only this loop runs, because the rest of the script would read the computer that runs the test.
  const [loop = ''] =
    /^for file in \/etc\/sysctl.*?^done$/ms.exec(shellFile(import.meta.url, './node-fitness.sh')) ?? [];
  expect(said(loop)).toEqual([
    'sysctl=/etc/sysctl.d/99-sysctl.conf|vm.max_map_count|65530',
    'sysctl=/etc/sysctl.d/99-sysctl.conf|net.ipv4.tcp_rmem|1 2 3',
  ]);
});
