import { expect, it } from 'vitest';
import { TARGET_HOST_KEYS } from '../../../src/desired/backup.ts';
import { paths } from '../../../src/desired/paths.ts';
import { BACKUP_TIMER } from '../../../src/desired/units.ts';
import { Secret } from '../../../src/model/secret.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';
import { apply, describeApplied } from '../sim/apply.ts';
import { founded } from '../sim/founded.ts';
import { differencesFromNew, reset } from '../sim/reset.ts';
import { configOf, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const HOUR = 3_600_000;

it.each(['3', 'stacked-3+1'])('the members of %s make backups as long as cluster.yaml says so', async (text) => {
  const shape = shapeOf(text, 'packages');
  const scheduled: Shape = { ...shape, changed: ['backups by the machines'] };
  const sim = await founded(shape, 1);
  const timers = () => [...sim.machines.values()].map(({ units }) => units.get(BACKUP_TIMER)?.state ?? 'none');
  const applied = async (wanted: Shape) => {
    sim.reconfigure(configOf(wanted));
    return describeApplied(await sim.clock.drive(apply(sim.process(), wanted), HOUR));
  };
  const members = [...sim.machines.keys()].map((id) => !id.startsWith('worker'));

  sim.vault.backupAccess = new Map([[TARGET_HOST_KEYS, new Secret('10.0.0.9 ssh-ed25519 AAAA\n')]]);
  expect(await applied(scheduled)).toBe('done');
  expect(timers()).toEqual(members.map((is) => (is ? 'active' : 'none')));
  expect(await applied(scheduled)).toBe('nothing-to-do');
  const [first] = sim.machines.values();
  const settings = first?.files.get(paths.backupSettings)?.content;
  expect(settings).toContain('1 backup@10.0.0.9:/srv/etcd ssh backup@10.0.0.9 22 /srv/etcd\n');
  expect(settings).toContain('2 https://s3.example.com/etcd/ s3 https://s3.example.com us-east-1 etcd\n');
  // The vault has made the SSH key. Nobody has given credentials for S3 yet.
  expect(first?.files.get(`${paths.backupAccess}/ssh`)?.mode).toBe('600');
  expect(first?.files.has(`${paths.backupAccess}/s3-2`)).toBe(false);
  // A server that takes the target's place is no stranger to a machine that meets it for the first time.
  expect(first?.files.get(`${paths.backupState}/known_hosts`)?.content).toBe('10.0.0.9 ssh-ed25519 AAAA\n');

  expect(await applied(shape)).toBe('done');
  expect(timers()).toEqual(members.map((is) => (is ? 'inactive' : 'none')));
  expect(first?.children(paths.backupAccess)).toEqual([]);
  expect(first?.files.has(paths.backupTimer)).toBe(false);
  expect(await applied(shape)).toBe('nothing-to-do');
});

it('a reset ends them', async () => {
  const shape: Shape = { members: 3, source: 'preinstalled', changed: ['backups by the machines'] };
  const sim = await founded(shape, 1);
  sim.ending = true;
  expect(describeApplied(await sim.clock.drive(reset(sim.process(), subjectOf(shape)), 6 * HOUR))).toBe('done');
  expect(differencesFromNew(sim, shape)).toEqual([]);
  expect(sim.vault).toEqual(emptyVault());
});
