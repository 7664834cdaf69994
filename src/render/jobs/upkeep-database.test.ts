import type { ChildProcess } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { machine, removeMachines, scratch, standIn } from '../../../test/upkeep-machine.ts';

afterEach(removeMachines);

/** Lets machines mount an image of etcd, and returns the directory of its programs. */
function imageOfEtcd(folder: string): string {
  const programs = join(folder, 'image/usr/local/bin');
  mkdirSync(programs, { recursive: true });
  standIn(
    join(folder, 'bin/ctr'),
    `case "$*" in
  *"images mount"*) for to; do :; done; cp -r ${folder}/image/. "$to" ;;
  *"images unmount"*) for to; do :; done; rm -rf "$to/usr" ;;
esac`,
  );
  return programs;
}

/** A machine whose member leads an etcd of three, with these sizes and a quota of a million bytes. */
function leader({ size, used, apply = '' }: { size: number; used: number; apply?: string }) {
  const folder = scratch();
  const made = machine(join(folder, 'etcd-0'), { member: 'etcd-0' });
  const image = imageOfEtcd(folder);
  standIn(join(folder, 'bin/sleep'), 'exit 0');
  const header = { member_id: 1, revision: 9 };
  const status = { header, dbSize: size, leader: 1, dbSizeInUse: used, dbSizeQuota: 1e6 };
  const member = (n: number, learner = false) => `${n + 1}, started, etcd-${n}, peer, https://etcd-${n}, ${learner}`;
  standIn(
    join(image, 'etcdctl'),
    `case "$*" in
  'endpoint status'*) echo '[${JSON.stringify({ Status: status })}]' ;;
  'member list') printf '%s\\n' '${[member(0), member(1), member(2), member(3, true)].join("' '")}' ;;
  'get --print-value-only keelson/apply') printf %s '${apply}' ;;
  'lock --ttl 60 keelson/locks/upkeep '*)
    echo "lock through $ETCDCTL_ENDPOINTS" >>${folder}/calls
    shift 4
    ETCD_LOCK_KEY=keelson/locks/upkeep/694d exec "$@"
    ;;
  *) echo "$*" >>${folder}/calls ;;
esac`,
  );
  const manifest = '    image: etcd\n    - --advertise-client-urls=https://etcd-0\n';
  writeFileSync(made.at('kubernetes/manifests/etcd.yaml'), manifest);
  const calls = () => readFileSync(join(folder, 'calls'), 'utf8').trim().split('\n');
  return { ...made, calls };
}

describe('the database of a member', () => {
  it('is defragmented while the others keep the lock, and another one leads', () => {
    const { run, calls } = leader({ size: 8e6, used: 1e6 });
    expect(run('maintenance')).toMatchObject({ status: 0, stdout: 'gave back 6 MiB\n', stderr: '' });
    expect(calls()).toEqual([
      'lock through https://etcd-1,https://etcd-2',
      'put --lease=694d keelson/upkeep etcd-0',
      'endpoint health --cluster',
      'move-leader 2',
      '--command-timeout=15m defrag',
    ]);
  });

  it('waits while an apply is at work', () => {
    const { run, calls } = leader({ size: 8e6, used: 1e6, apply: '20261221t101500z-3f9a1c' });
    expect(run('maintenance')).toMatchObject({ status: 0, stdout: 'keelson apply is at work\n' });
    expect(calls()).not.toContain('--command-timeout=15m defrag');
  });

  it.each([
    ['a quarter of the quota, and more than half of it free', 250_000, 124_999, true],
    ['less than a quarter of the quota', 249_999, 1, false],
    ['half of it in use', 250_000, 125_000, false],
  ])('is defragmented by the bounds of apply: %s', (_what, size, used, pays) => {
    const { run } = leader({ size, used });
    expect(run('maintenance').stdout).toBe(pays ? 'gave back 0 MiB\n' : 'there is little to give back\n');
  });
});

/** Three machines with an etcd that is full. A member that writes its database anew answers nobody. */
function fullEtcd() {
  const folder = scratch();
  const image = imageOfEtcd(folder);
  const state = join(folder, 'state');
  mkdirSync(state);
  standIn(join(folder, 'bin/sleep'), 'exec /bin/sleep 0.05');
  standIn(
    join(image, 'etcdctl'),
    `cd ${state} || exit 1
n=\${ETCDCTL_ENDPOINTS##*-}
one() {
  tries=0
  while [ -e busy-$1 ]; do tries=$((tries + 1)); [ $tries -lt 20 ] || { echo 'context deadline exceeded' >&2; exit 1; }; /bin/sleep 0.01; done
  alarm=$(cat alarm 2>/dev/null)
  printf '{"Endpoint":"https://etcd-%s","Status":{"header":{"cluster_id":1,"member_id":1844674407370955161%s,"revision":9},"version":"3.6.8","dbSize":%s,"leader":7,"dbSizeInUse":%s,"dbSizeQuota":1000000,"errors":["%s"]}}' $1 $1 "$(cat size-$1)" "$(cat used)" "$alarm"
}
case "$*" in
  'endpoint status -w json') echo "[$(one $n)]" ;;
  'endpoint status --cluster -w json') all=$(one 0) && all=$all,$(one 1) && all=$all,$(one 2) && echo "[$all]" ;;
  *defrag) : >busy-$n; ls busy-* | wc -l >>most; /bin/sleep 0.3; cat used >size-$n; rm busy-$n ;;
  'get --prefix --keys-only keelson/locks/upkeep') cat locks 2>/dev/null || : ;;
  'alarm disarm') rm alarm ;;
esac`,
  );
  for (const n of [0, 1, 2]) writeFileSync(join(state, `size-${n}`), '1000000');
  writeFileSync(join(state, 'used'), '1000');
  writeFileSync(join(state, 'alarm'), 'memberID:1 alarm:NOSPACE ');
  const machines = [0, 1, 2].map((n) => {
    const made = machine(join(folder, `etcd-${n}`), { member: `etcd-${n}` });
    const manifest = `    image: etcd\n    - --advertise-client-urls=https://etcd-${n}\n`;
    writeFileSync(made.at('kubernetes/manifests/etcd.yaml'), manifest);
    return made;
  });
  return { state, machines };
}

const ended = (child: ChildProcess): Promise<string> =>
  new Promise((resolve) => {
    let said = '';
    for (const stream of [child.stdout, child.stderr]) stream?.on('data', (piece) => (said += String(piece)));
    child.once('close', () => resolve(said.trim()));
  });

describe('an etcd that is full', () => {
  it('gets room from one member at a time, and takes writes again', async () => {
    const { state, machines } = fullEtcd();
    const said = await Promise.all(machines.map(({ start }) => ended(start('maintenance'))));
    expect(readFileSync(join(state, 'most'), 'utf8')).toBe('1\n1\n1\n');
    expect(existsSync(join(state, 'alarm'))).toBe(false);
    expect(said).toContain('etcd has room again, and takes writes');
  });

  it('is left alone while a member is still at work that began before, and while an apply is', async () => {
    const { state, machines } = fullEtcd();
    writeFileSync(join(state, 'locks'), 'keelson/locks/upkeep/694d');
    const [first] = machines;
    const child = first?.start('maintenance');
    if (first === undefined || child === undefined) throw new Error('no machine');
    const end = ended(child);
    await new Promise((resolve) => setTimeout(resolve, 500));
    expect(existsSync(join(state, 'most'))).toBe(false);
    writeFileSync(first.at('var/lock'), '20261221t101500z-3f9a1c\n{}\n');
    rmSync(join(state, 'locks'));
    expect(await end).toBe('keelson apply is at work');
    expect(existsSync(join(state, 'most'))).toBe(false);
  });
});
