import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { hostId, type RunId, type StepId } from '../../src/model/ids.ts';
import { Secret } from '../../src/model/secret.ts';
import { chooseVault } from '../../src/operations/vault/choose.ts';
import { fetchVault } from '../../src/operations/vault/fetch.ts';
import { type Sharing, shareVault } from '../../src/operations/vault/share.ts';
import { removePaths } from '../../src/ports/commands/files/files.ts';
import { markIn } from '../../src/ports/vault-versions.ts';
import { realFileSystem } from '../../src/vault/files.ts';
import { createRunStore } from '../../src/vault/run-store.ts';
import { sealVersion } from '../../src/vault/version-file.ts';
import { identity } from './scenarios.ts';
import { NAMES, never, team } from './team.ts';

// These machines have no facts, and so no marks beside their copies.
vi.mock('../../src/operations/run/run.ts', async (original) => ({
  ...(await original()),
  readSome: async () => ({ facts: { hosts: new Map() } }),
}));

const BOTH = ['ann', 'bob'];
const [CP0, CP1, CP2] = [hostId('cp-0'), hostId('cp-1'), hostId('cp-2')];

/** Returns a team whose vault has the secret `first`, in version 2. Both people have fetched it. */
async function founded() {
  const made = team();
  const [ann, bob] = [await made.checkout('ann', BOTH), await made.checkout('bob', BOTH)];
  await ann.run(({ vault }) => vault.create(identity));
  await ann.stores('first');
  await bob.fetch();
  return { ...made, ann, bob };
}
type Person = Awaited<ReturnType<typeof founded>>['ann'];

let ids = 0;
function opened({ ports, owner }: Person): Sharing {
  const config = { metadata: { name: 'lab' }, spec: { hosts: [] } };
  const random = { hex: () => String(++ids) };
  const operator = async () => ({ owner, isDead: () => false });
  return { subject: { config }, ports: { ...ports, random }, operator } as unknown as Sharing;
}

const choose = (person: Person, name?: string) =>
  chooseVault(opened(person), { ...(name && { name }), confirm: async () => true, signal: never });
const setAsideIn = ({ folder }: Person) => readdirSync(folder).filter((name) => name.startsWith('set-aside'));

describe('a second operator', () => {
  it('gets the whole vault with nothing but an identity', async () => {
    const { ann, bob, serials } = await founded();
    expect(serials()).toEqual([2, 2, 2]);
    expect(await bob.vault.read()).toEqual(await ann.vault.read());
    await bob.stores('second');
    expect(await ann.fetch()).toEqual({ isChanged: true });
    expect([await ann.secrets(), ann.notes, setAsideIn(ann)]).toEqual([['first', 'second'], [], []]);
  });

  it('cannot write with a vault that has become old since the command began', async () => {
    const { ann, bob, serials } = await founded();
    await ann.stores('second');
    await expect(bob.run(({ store }) => store())).rejects.toMatchObject({ code: 'vault.changed' });
    expect([serials(), await bob.secrets()]).toEqual([
      [3, 3, 3],
      ['first', 'second'],
    ]);
  });

  it('is told who has changed the vault if it is not sealed for them', async () => {
    const { checkout } = await founded();
    const eve = await checkout('eve', BOTH);
    expect(await eve.fetch()).toMatchObject({ problem: { code: 'vault.identity-wrong' }, closed: { by: 'ann@desk' } });
    expect(existsSync(eve.folder)).toBe(false);
  });

  it('gives a removed person nothing, although their cluster.yaml still lists that person', async () => {
    const { checkout, bob, serials } = await founded();
    await (await checkout('ann', ['ann'])).run(({ vault }) => vault.reseal());
    const old = await checkout('ann', BOTH, 'old');
    await old.stores('second');
    expect(await bob.fetch()).toMatchObject({ isChanged: false, problem: { code: 'vault.identity-wrong' } });
    await expect(bob.vault.unseal(await old.vault.sealedCopy())).rejects.toMatchObject({ code: 'vault.unreadable' });
    await expect(bob.run(({ store }) => store())).rejects.toMatchObject({ code: 'vault.identity-wrong' });
    await expect(choose(bob, 'local')).rejects.toMatchObject({ code: 'vault.identity-wrong' });
    expect(serials()).toEqual([4, 4, 4]);
  });

  it('does not fetch the vault of another cluster whose machine cluster.yaml lists by mistake', async () => {
    const { checkout } = await founded();
    const other = await checkout('ann', BOTH, 'other');
    expect(await fetchVault(other.ports, 'staging', undefined, never)).toEqual({ isChanged: false });
    expect(await other.vault.read()).toEqual({ is: 'absent' });
  });
});

describe('a write', () => {
  it('needs a majority, and no read shows it before', async () => {
    const { ann, down, serials } = await founded();
    await ann.run(async ({ vault }) => {
      down.add(CP1).add(CP2);
      await expect(vault.storeBackupAccess('new', new Secret('key'))).rejects.toMatchObject({
        code: 'host.unreachable',
      });
      await expect(vault.backupAccess()).rejects.toMatchObject({ code: 'host.unreachable' });
      down.delete(CP2);
      expect([...(await vault.backupAccess()).keys()]).toContain('new');
    });
    expect(serials()).toEqual([5, 2, 5]);
  });

  it('that has reached one machine gives way to a colleague’s, and is kept', async () => {
    const { ann, bob, down, serials, stateOf } = await founded();
    await ann.run(async ({ vault }) => {
      down.add(CP1).add(CP2);
      await vault.storeBackupAccess('unused', new Secret('key')).catch(() => {});
    });
    down.clear();
    down.add(CP0);
    await bob.stores('used');
    down.clear();
    expect(await ann.fetch()).toEqual({ isChanged: true });
    expect(await ann.secrets()).toEqual(['first', 'used']);
    expect(ann.notes).toEqual([expect.stringMatching(/set-aside-2-.*Repeat the last command/)]);
    await ann.stores('last');
    expect(serials()).toEqual([4, 4, 4]);
    expect(readdirSync(stateOf(CP0)).filter((name) => /^vault-[0-9a-f]{16}$/.test(name))).toHaveLength(1);
  });

  it('without a run reaches the machines, or else stays beside a colleague’s later version', async () => {
    const { ann, bob, down, serials } = await founded();
    await bob.vault.storeBackupAccess('registry', new Secret('password'));
    expect(await shareVault(opened(bob), 'login')).toBe(true);
    expect(serials()).toEqual([3, 3, 3]);
    down.add(CP0).add(CP1);
    await bob.vault.storeBackupAccess('proxy', new Secret('password'));
    const note = vi.fn();
    expect(await shareVault(opened(bob), 'login', note)).toBe(false);
    expect(note).toHaveBeenCalledWith(expect.stringContaining('only this directory has the change'));
    down.clear();
    await ann.fetch();
    await ann.run(({ vault }) => vault.updateEtcd({ phase: 'founding' }));
    await bob.stores('third');
    await ann.fetch();
    expect([await ann.secrets(), bob.notes]).toEqual([['first', 'registry', 'proxy', 'third'], []]);
    expect(await ann.vault.read()).toMatchObject({ identity: { etcd: { phase: 'founding' } } });
  });

  it('leaves its mark on each machine that the run changes afterwards', async () => {
    const { ann, machines, stateOf } = await founded();
    await ann.run(async (keeper) => {
      await keeper.store();
      rmSync(join(stateOf(CP0), 'vault-serial'));
      const fence = Number(readFileSync(join(stateOf(CP0), 'fence'), 'utf8'));
      const binding = { run: 'run' as RunId, step: 'step' as StepId, fence, vaultMark: keeper.mark() };
      await machines
        .get(CP0)
        ?.bind(binding)
        .run(removePaths([join(stateOf(CP0), 'nothing')]), never);
    });
    expect(markIn(readFileSync(join(stateOf(CP0), 'vault-serial'), 'utf8'))).toMatchObject({ serial: 3 });
  });

  it('loses no stored secret if keelson dies at any change of a file', async () => {
    const { checkout, ann } = await founded();
    let [isWhole, kills] = [false, 0];
    for (; !isWhole; kills += 1) {
      let left = kills;
      const dying =
        <Args extends unknown[]>(call: (...args: Args) => Promise<void>) =>
        (...args: Args) =>
          String(args.at(-1)).endsWith('vault.lock') || --left >= 0
            ? call(...args)
            : Promise.reject(new Error('killed'));
      const fs = { ...realFileSystem, rename: dying(realFileSystem.rename), unlink: dying(realFileSystem.unlink) };
      await ann.stores(`ann ${kills}`);
      const killed = await checkout('bob', BOTH, 'bob', fs);
      isWhole = await killed.stores(`bob ${kills}`).then(
        () => left >= 0,
        () => false,
      );
      const again = await checkout('bob', BOTH);
      await again.stores(`again ${kills}`);
      expect((await ann.fetch()).problem).toBeUndefined();
      expect(await ann.secrets()).toEqual(expect.arrayContaining(['first', `ann ${kills}`, `again ${kills}`]));
    }
    expect(kills).toBeGreaterThan(5);
  });
});

describe('machines', () => {
  it('cannot roll the vault back', async () => {
    const { ann, copyOn, serials } = await founded();
    const old = readFileSync(copyOn(CP0));
    await ann.stores('second');
    for (const host of NAMES) writeFileSync(copyOn(host), old);
    expect(await ann.fetch()).toEqual({ isChanged: false });
    await ann.stores('third');
    expect([serials(), await ann.secrets()]).toEqual([
      [4, 4, 4],
      ['first', 'second', 'third'],
    ]);
  });

  async function forged({ keyOf, copyOn }: Awaited<ReturnType<typeof founded>>, names = BOTH) {
    const real = markIn(readFileSync(copyOn(CP1), 'utf8'));
    const next = { ...(real as NonNullable<typeof real>), serial: 99, keepers: [{ name: CP0, address: '' }] };
    const recipients = await Promise.all(names.map(keyOf));
    return (await sealVersion({ next, parent: null, overruled: [], files: { '../x': 'x' }, recipients })).text;
  }

  it.each([[BOTH], [['eve']]])('cannot forge one for %s, not even at a first fetch', async (names) => {
    const made = await founded();
    writeFileSync(made.copyOn(CP0), await forged(made, names));
    for (const person of [made.bob, await made.checkout('bob', BOTH, 'ci')]) {
      expect((await person.fetch()).problem).toBeUndefined();
      expect([await person.serial(), await person.secrets()]).toEqual([2, ['first']]);
    }
    await made.bob.stores('second');
    expect(made.serials()).toEqual([100, 100, 100]);
  });

  it('cannot replace a known vault together', async () => {
    const made = await founded();
    const text = await forged(made);
    for (const host of NAMES) writeFileSync(made.copyOn(host), text);
    expect(await made.bob.fetch()).toMatchObject({ isChanged: false, problem: { code: 'vault.diverged' } });
    expect((await choose(made.bob))?.choices).toMatchObject([{ name: 'local' }, { isForeign: true, on: NAMES }]);
  });

  it('that are all new get a serial above any that was lost with the old ones', async () => {
    const { ann, bob, copyOn, serials } = await founded();
    await ann.stores('lost');
    for (const host of NAMES) rmSync(copyOn(host));
    await bob.stores('restored');
    expect(serials()).toEqual([1003, 1003, 1003]);
  });
});

describe('versions that have diverged', () => {
  /** Each side of a partition has gone on, as after a restore with --destroyed. */
  async function diverged() {
    const made = await founded();
    made.down.add(CP1).add(CP2);
    await made.ann.stores('of ann', [CP0]);
    made.down.clear();
    made.down.add(CP0);
    await made.bob.stores('of bob');
    made.down.clear();
    return made;
  }

  it('stop every write', async () => {
    const { ann, bob, checkout, serials } = await diverged();
    for (const person of [ann, bob, await checkout('bob', BOTH, 'ci')])
      expect((await person.fetch()).problem).toMatchObject({ code: 'vault.diverged' });
    await expect(ann.stores('more')).rejects.toMatchObject({ code: 'vault.diverged' });
    expect(serials()).toEqual([3, 3, 3]);
  });

  it.each([0, 1])('are both kept when one person chooses number %i, and the choice can be taken back', async (n) => {
    const { ann, bob } = await diverged();
    const [chosen, other] = n === 0 ? ['of ann', 'of bob'] : ['of bob', 'of ann'];
    const report = await choose(ann, (await choose(ann))?.choices[n]?.name);
    expect(report).toMatchObject({ isStored: true, setAside: [expect.any(String)] });
    expect(await bob.fetch()).toEqual({ isChanged: true });
    expect([await bob.secrets(), setAsideIn(bob).length]).toEqual([['first', chosen], 1 - n]);
    await choose(ann, report?.setAside[0]);
    await bob.fetch();
    expect(await bob.secrets()).toEqual(['first', other]);
  });

  it('are not what an old directory has: choosing it takes nothing back', async () => {
    const { ann, bob, serials } = await founded();
    await ann.stores('second');
    await choose(bob, 'local');
    expect([await bob.secrets(), serials()]).toEqual([
      ['first', 'second'],
      [3, 3, 3],
    ]);
  });
});

describe('the directory', () => {
  it.each([
    ['an old file', (old: string) => old],
    ['a conflict of git', (old: string) => `<<<<<<< ours\n${old}=======\n${old}>>>>>>> theirs\n`],
  ])('sets %s aside, also while no machine answers', async (_what, damaged) => {
    const { ann, down } = await founded();
    const file = join(ann.folder, 'backup-access.age');
    const text = damaged(readFileSync(file, 'utf8'));
    await ann.stores('second');
    writeFileSync(file, text);
    for (const host of NAMES) down.add(host);
    expect(await ann.fetch()).toEqual({ isChanged: true });
    expect(await ann.secrets()).toEqual(['first', 'second']);
    expect(setAsideIn(ann).map((one) => readFileSync(join(ann.folder, one, 'backup-access.age'), 'utf8'))).toEqual([
      text,
    ]);
  });

  it('of an earlier keelson gives way to the machines, and is kept', async () => {
    const { ann, checkout } = await founded();
    const old = await checkout('bob', BOTH, 'old');
    cpSync(ann.folder, old.folder, { recursive: true });
    rmSync(join(old.folder, 'version'));
    await ann.stores('second');
    await old.fetch();
    expect([await old.secrets(), setAsideIn(old)]).toEqual([
      ['first', 'second'],
      [expect.stringMatching(/^set-aside-0-/)],
    ]);
  });

  it('gives git only the host keys, unless the team commits its vault', async () => {
    const { ann, checkout } = await founded();
    const git = (...args: string[]) => execFileSync('git', args, { cwd: ann.folder, encoding: 'utf8' }).split('\n');
    git('init', '--quiet', dirname(ann.folder));
    writeFileSync(join(ann.folder, 'known_hosts'), '');
    await (await createRunStore({ folder: ann.folder }).open('run-1' as RunId)).close();
    git('add', '.');
    expect(git('ls-files')).toEqual(['known_hosts', '']);
    git('add', '--force', 'cluster.age');
    await (await checkout('ann', BOTH)).stores('second');
    git('add', '.');
    expect(git('ls-files')).toEqual(expect.arrayContaining(['backup-access.age', 'version']));
    expect(git('ls-files').filter((name) => /runs|gitignore/.test(name))).toEqual([]);
  });
});
