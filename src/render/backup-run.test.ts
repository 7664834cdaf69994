import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import {
  backUp,
  configure,
  DAY,
  environment,
  folder,
  job,
  makeMachine,
  nameAt,
  OTHERS,
  onMachine,
  onTarget,
  place,
  put,
  record,
  removeMachine,
  target,
} from '../../test/backup-machine.ts';
import { etcdTools } from '../../test/backup-stand-ins.ts';
import { isRunning } from '../files/local-process.ts';

beforeEach(makeMachine);
afterEach(removeMachine);

it('a backup is named after its cluster and its uid', () => {
  expect(backUp().status).toBe(0);
  expect(onTarget()).toEqual([expect.stringMatching(/^lab-\d{8}T\d{6}Z-1a2b3c4d\.backup$/)]);
  expect(record()).toMatchObject({ name: onTarget()[0], targets: [{ target, ok: true }] });
});

it.each([
  ['the others agree on another hash', 1, [88, 88], 1],
  ['one other member differs', 1, [77, 88], 0],
  ['there is only one other member', 1, [88], 0],
  ['the others have compacted further', 10, [88, 88], 0],
])('a member makes a backup unless it is outvoted: %s', (_name, compacted, others, status) => {
  const entry = (hash: number, at: number) => ({ HashKV: { header: { revision: 9 }, hash, compact_revision: at } });
  put('hashes', JSON.stringify([entry(77, 1), ...others.map((hash) => entry(hash, compacted))]));
  expect([backUp().status, onTarget().length]).toEqual([status, 1 - status]);
});

it('a machine without targets keeps its backup, and records it', () => {
  configure({ targets: [] });
  expect(backUp().status).toBe(0);
  expect(record()).toMatchObject({ name: onMachine()[0], targets: [] });
});

it('a machine keeps its backup when no target takes it', () => {
  put('mounted', '');
  expect(backUp().status).toBe(1);
  expect(onMachine()).toHaveLength(1);
});

it('a machine that has waited for another one keeps a backup of its own, and sends none', () => {
  put('key', `{"ended":${Math.floor(Date.now() / 1000) + 60},"name":"other"}\n`);
  expect(backUp().status).toBe(0);
  expect([onMachine().length, onTarget(), record().name]).toEqual([1, [], 'other']);
});

function keepAlready(seconds: readonly number[], content = 'x'): readonly string[] {
  const names = seconds.map((at) => nameAt(at));
  for (const name of names) put(`machine/kept/${name}`, content);
  return names;
}

it('a series of backups does not displace those of the days before', () => {
  // It is noon for the job.
  const noon = DAY / 2 - (Math.floor(Date.now() / 1000) % DAY);
  const days = keepAlready([4, 3, 2, 1].map((day) => noon - day * DAY));
  const series = keepAlready([50, 40, 30, 20, 10].map((minutes) => noon - minutes * 60));
  backUp(noon);
  expect(onMachine()).toEqual([...days.slice(2), ...series.slice(2), record().name]);
});

it('backups from the future are limited in number, and never displace the new one', () => {
  keepAlready(Array.from({ length: 12 }, (_, n) => (n + 1) * DAY));
  backUp();
  expect([onMachine().length, onMachine()[0]]).toEqual([8, record().name]);
});

it('the kept backups take a tenth of the disk at most, and the newest always stays', () => {
  const old = keepAlready([-300, -200, -100], 'x'.repeat(2 ** 20));
  backUp(0, { DISK_KIB: '15000' });
  expect(onMachine()).toEqual([old[2], record().name]);
  backUp(5, { DISK_KIB: '10' });
  expect(onMachine()).toEqual([record().name]);
});

it('a disk that the job would fill gets no snapshot, and the kept backups stay', () => {
  const old = keepAlready([-100]);
  expect(backUp(0, { FREE_KIB: '300000' })).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('needs 320 MiB'),
  });
  expect(onMachine()).toEqual(old);
});

it.each(['My Clusters', `it's "$(id)"`, '-rf', 'a\nb', 'a*[b]\\'])('a download over SSH arrives in %j', (name) => {
  put('machine/access/ssh', 'key');
  put('My', 'precious');
  put(`${name}/.keep`, '');
  // Like sftp, this splits its command at blanks.
  put('bin/sftp', '#!/bin/sh\nread -r _ from to _\ncp "$from" "$to"\n', 0o755);
  const [backup = ''] = place(nameAt(0));
  configure({ targets: [['backup@nas:/srv', 'ssh', 'backup@nas', '22', target]] });
  expect(job('get', backup, join(folder, name, name)).status).toBe(0);
  const argv = [join(folder, 'machine/job'), 'get', backup, `${name}/relative`];
  expect(spawnSync('sh', argv, { cwd: folder, env: environment() }).status).toBe(0);
  expect(readdirSync(join(folder, name)).toSorted()).toEqual(['.keep', name, 'relative'].toSorted());
  expect(readFileSync(join(folder, 'My'), 'utf8')).toBe('precious');
});

it('an image of etcd 3.5 without etcdutl gives a backup, which its etcdctl has proven', () => {
  rmSync(join(folder, 'tools/usr/local/bin/etcdutl'));
  const restoring =
    'case "$*" in "snapshot status"*) echo \'{"revision":7}\' ;; "snapshot restore"*) : >"$STAND/proven" ;; esac';
  put('tools/usr/local/bin/etcdctl', `${etcdTools.etcdctl.replace('3.6.8', '3.5.21')}${restoring}\n`, 0o755);
  expect(backUp()).toMatchObject({ status: 0 });
  expect([onTarget().length, existsSync(join(folder, 'proven'))]).toEqual([1, true]);
});

it('a backup from a clock that was ahead keeps nobody from making the next ones', () => {
  backUp(30 * DAY);
  backUp();
  expect(onTarget()).toHaveLength(2);
  expect(record().ended).toBeLessThan(Date.now() / 1000 + 60);
});

it('the backup just made stays, whatever later names the target has, and these are told', () => {
  configure({ keep: { last: 1 } });
  const later = place(nameAt(30 * DAY), nameAt(31 * DAY), 'lab-99999999T999999Z.backup');
  const earlier = place(nameAt(-DAY));
  backUp();
  const { name, targets } = record();
  expect(onTarget()).toEqual([...later, name].toSorted());
  expect(onTarget()).not.toContain(earlier[0]);
  expect(targets).toEqual([{ target, ok: true, ahead: 'lab-99999999T999999Z.backup' }]);
});

it('the rules clear nothing away of another cluster with the same name, nor what it is just sending', () => {
  configure({ keep: { last: 1 } });
  const others = place(nameAt(-3 * DAY, OTHERS), nameAt(-2 * DAY, OTHERS), `.${nameAt(0, OTHERS)}.partial`);
  place(nameAt(-DAY), `.${nameAt(-DAY)}.partial`);
  backUp();
  expect(onTarget()).toEqual([...others, record().name].toSorted());
});

it('backups with names of older versions are cleared away in the end', () => {
  configure({ keep: { last: 2 } });
  const old = place(nameAt(-12 * DAY, null), nameAt(-11 * DAY, null), nameAt(-10 * DAY, null));
  // The last thing that the older job did.
  put('key', `{"ended":1,"name":"${old[2]}"}\n`);
  backUp();
  expect(onTarget()).toEqual([old[2], record().name].toSorted());
  expect(record().old).toBe(old[2]);
});

it.each([
  ['may still write', -2, []],
  ['still writes', -10, [-1]],
])('backups with older names stay while another cluster of the same name %s', (_what, lastOfOurs, ofOther) => {
  configure({ keep: { last: 1 } });
  const old = place(...[-13, -12, lastOfOurs, ...ofOther].map((day) => nameAt(day * DAY, null)));
  put('key', `{"ended":1,"name":"${nameAt(lastOfOurs * DAY, null)}"}\n`);
  backUp();
  backUp();
  expect(onTarget()).toEqual([...old, record().name].toSorted());
});

it('a folder where nothing is mounted takes no backup, however its disk fills', () => {
  put('mounted', '');
  expect(backUp()).toMatchObject({ status: 1, stderr: expect.stringContaining('nothing is mounted there') });
  expect(onTarget()).toEqual([]);
});

it('a folder that is on another disk than at the first backup takes no further one', () => {
  put('mounted', `${folder}/other\n${target}\n`);
  backUp();
  // The disk that was mounted there is gone, and below it is another one of the machine.
  put('mounted', `${dirname(folder)}\n${folder}/machine\n`);
  expect(backUp()).toMatchObject({ status: 1, stderr: expect.stringContaining(`${target} is not mounted`) });
  expect(onTarget()).toHaveLength(1);
});

it('a folder that was mounted only after its first backup takes none when it is not mounted again', () => {
  const below = `${dirname(folder)}\n${folder}/machine\n`;
  put('mounted', below);
  expect(backUp().status).toBe(0);
  put('mounted', `${below}${target}\n`);
  expect(backUp().status).toBe(0);
  put('mounted', below);
  expect(backUp()).toMatchObject({ status: 1, stderr: expect.stringContaining(`${target} is not mounted`) });
});

it('a target that hangs does not hold up the others', () => {
  put('machine/access/ssh', 'key');
  put(
    'bin/sftp',
    `#!/bin/sh\nuntil [ -n "$(ls "${target}")" ]; do sleep 0.1; done\necho 'it was slow' >&2\nexit 1\n`,
    0o755,
  );
  const targets = [
    ['backup@nas:/srv', 'ssh', 'backup@nas', '22', '/srv'],
    [target, 'folder', target],
  ];
  configure({ targets });
  backUp();
  expect(record().targets).toEqual([
    { target: 'backup@nas:/srv', ok: false, why: 'it was slow' },
    { target, ok: true },
  ]);
});

it.each(['rm', 'cp', 'sha256sum', 'mv'])('neither does a folder whose server goes away before %s', (program) => {
  const second = join(folder, 'second');
  mkdirSync(second);
  put('mounted', `${target}\n${second}\n`);
  put(
    `bin/${program}`,
    `#!/bin/sh\ncase "$*" in *"${target}"*) exec sleep 60 ;; esac\nexec /usr/bin/${program} "$@"\n`,
    0o755,
  );
  // Each call has a second.
  const timeout = '#!/bin/sh\n[ "$2" != -k ] || shift 2\nshift 2\nexec /usr/bin/timeout --foreground -k 1 1 "$@"\n';
  put('bin/timeout', timeout, 0o755);
  configure({ targets: [target, second].map((path) => [path, 'folder', path]) });
  backUp();
  expect(record().targets).toEqual([
    { target, ok: false, why: expect.stringContaining('it has not answered for') },
    { target: second, ok: true },
  ]);
});

it('outdated backups go away over one connection, after the backup is on record', () => {
  put('machine/access/ssh', 'key');
  put('bin/ssh', '#!/bin/sh\nexit 1\n', 0o755);
  const old = [5, 4, 3, 2].map((days) => nameAt(-days * DAY));
  const list = [...old, 'new'].map((name) => `-rw------- 1 0 0 9 Dec 21 18:00 /srv/${name}`).join('\n');
  put(
    'bin/sftp',
    `#!/bin/sh
cat >"$STAND/batch"
{ cat "$STAND/batch"; echo "record: $(wc -c <"$STAND/key")"; } >>"$STAND/calls"
case $(cat "$STAND/batch") in
  *put*) file=$(sed -n 's/^put \\([^ ]*\\) .*/\\1/p' "$STAND/batch"); echo "-rw------- 1 0 0 $(wc -c <"$file") Dec 21 18:00 x" ;;
  ls*) printf '%s\\n' '${list}' ;;
esac
`,
    0o755,
  );
  configure({ keep: { last: 2 }, targets: [['backup@nas:/srv', 'ssh', 'backup@nas', '22', '/srv']] });
  backUp();
  const last = readFileSync(join(folder, 'calls'), 'utf8')
    .split(/^record: .*\n/m)
    .at(-2);
  expect(last).toBe(
    `${old
      .slice(0, 2)
      .toReversed()
      .map((name) => `-rm /srv/${name}\n`)
      .join('')}`,
  );
  expect(readFileSync(join(folder, 'calls'), 'utf8')).toMatch(/record: [1-9]\d+\n$/);
});

it('an upload over SSH removes what interrupted jobs have left, but not what another job is sending', () => {
  put('machine/access/ssh', 'key');
  const left = [`.${nameAt(-DAY)}.partial`, `.${nameAt(-3_600)}.0badc0de.partial`];
  const kept = [`.${nameAt(-60)}.0badc0de.partial`, `.${nameAt(-DAY, OTHERS)}.partial`, nameAt(-DAY)];
  put('list', [...left, ...kept].map((name) => `-rw------- 1 0 0 9 Dec 21 18:00 /srv/${name}\n`).join(''));
  put('bin/sftp', '#!/bin/sh\ncat >>"$STAND/calls"\ncat "$STAND/list"\n', 0o755);
  configure({ targets: [['backup@nas:/srv', 'ssh', 'backup@nas', '22', '/srv']] });
  backUp();
  const calls = readFileSync(join(folder, 'calls'), 'utf8');
  expect(calls.match(/^-rm .*/gm)).toEqual(left.map((name) => `-rm /srv/${name}`));
  expect(calls).toMatch(/^put \S+ \/srv\/\.lab-\S+\.backup\.[0-9a-f]{8}\.partial$/m);
});

it('a look at the targets that is interrupted leaves no part of a backup, and no program', async () => {
  put('nas/lab-20261221T180000Z.backup', 'x');
  put('bin/cp', '#!/bin/sh\necho $$ >"$2"\nexec sleep 30\n', 0o755);
  mkdirSync(join(folder, 'tmp'));
  const child = spawn('sh', [join(folder, 'machine/job'), 'get', 'lab-20261221T180000Z.backup', join(folder, 'out')], {
    env: { ...environment(), TMPDIR: join(folder, 'tmp') },
    detached: true,
    stdio: 'ignore',
  });
  const part = join(folder, `.keelson-download-${child.pid}.partial`);
  const program = () => (existsSync(part) ? Number(readFileSync(part, 'utf8')) : 0);
  await expect.poll(program, { timeout: 10_000 }).toBeGreaterThan(0);
  const copying = program();
  process.kill(-(child.pid ?? 0), 'SIGTERM');
  await once(child, 'close');
  expect([existsSync(part), readdirSync(join(folder, 'tmp'))]).toEqual([false, []]);
  await expect.poll(() => isRunning(copying)).toBe(false);
});
