import { paths } from '../../../src/desired/paths.ts';
import { asKeelsonError } from '../../../src/model/errors.ts';
import { type RotatedName, rotate } from '../../../src/operations/rotate.ts';
import type { IntentOf } from '../../../src/plan/types.ts';
import { releaseLock } from '../sim/commands.ts';
import { targetIn } from '../sim/target.ts';
import { policy, subjectOf } from '../sim/world.ts';
import type { Kinds } from './kind.ts';
import type { Life } from './life.ts';

const HOURS = 12 * 3_600_000;

/** The files of the vault that a rotation changes. */
export const vaultFiles = ['rotation', 'keyRotation', 'clusterKeys'] as const;

/** git or a copy program leaves one file out, or brings back what it held before its last change. */
export interface KeysEvent {
  is: 'vault-file';
  file: (typeof vaultFiles)[number];
  becomes: 'missing' | 'stale';
}

function formerContent({ sim, formerVaults }: Life, file: KeysEvent['file']) {
  return formerVaults
    .map((vault) => vault[file])
    .findLast((content) => Boolean(content) && content !== sim.vault[file]);
}

export const keysKinds: Kinds<KeysEvent> = {
  'vault-file': {
    fits: (life, { file, becomes }) =>
      life.sim.vault.identity?.history !== undefined &&
      (becomes === 'stale'
        ? formerContent(life, file) !== undefined
        : file !== 'clusterKeys' && Boolean(life.sim.vault[file])),
    happens: (life, { file, becomes }) => {
      const content = becomes === 'missing' ? null : formerContent(life, file);
      life.sim.vault = { ...life.sim.vault, [file]: content, isDamaged: true };
    },
    line: ({ file, becomes }) => `the vault’s file of ${file} is ${becomes}`,
  },
};

/** Returns a pass of `rotate --stolen` with the theft that the command would record. */
export async function withTheftOf(life: Life, intent: IntentOf<'rotate'>): Promise<IntentOf<'rotate'>> {
  if (intent.stolen !== true) return intent;
  const { sim, shape } = life;
  await using target = targetIn(await life.start(), subjectOf(shape));
  const names = intent.keys ?? [intent.encryption === true ? 'encryption-key' : 'etcd-ca'];
  const { record = [] } = (await sim.clock.drive(Promise.resolve(target.theft?.(names)), HOURS)) ?? {};
  return record.length === 0 ? intent : { ...intent, theft: record };
}

/** Runs the command that `status` names for stolen keys. Returns whether there was one. */
export async function replaceStolenKeys(life: Life): Promise<boolean> {
  const { sim, shape, mutation } = life;
  const process = await life.start();
  await using target = targetIn(process, subjectOf(shape), { policy: mutation.policy ?? policy });
  if ((sim.vault.identity?.history?.thefts.length ?? 0) === 0) return false;
  const { report } = await sim.clock.drive(target.status(new AbortController().signal), HOURS);
  const words = report.findings
    .find(({ code }) => code === 'status.keys-stolen')
    ?.action.match(/keelson rotate (.*) --stolen/)?.[1];
  if (words === undefined) return false;
  const before = { ...sim.vault };
  const request = { names: words.split(' ') as RotatedName[], stolen: true, confirm: async () => true };
  const failure = await sim.clock.drive(rotate(target, request), HOURS).then(() => null, asKeelsonError);
  if (failure !== null) sim.note(`rotate fails: ${failure.message}`);
  // An apply with nothing to do does not meet the lock of a run that has failed.
  if (failure?.code === 'lock.held') await sim.clock.drive(releaseLock(sim, sim.desk));
  life.compare(before);
  return true;
}

/** Checks that no control plane of a cluster at rest trusts a Kubernetes CA that an operator has given up as stolen. */
export function checkThefts({ sim, stolenCas }: Life): void {
  for (const { id, files } of sim.machines.values())
    if (sim.lists(id) && [...stolenCas].some((ca) => files.get(paths.kubernetesCa)?.content.includes(ca)))
      sim.violate('status-tells', `${id} trusts a stolen CA, and status names no command`);
}
