import { KeelsonError } from '../model/errors.ts';
import { publicHalvesIn } from '../model/trusted.ts';
import {
  type AnyRecord,
  entryFor,
  type History,
  isDropped,
  isSameRotation,
  type KeyName,
  keyIds,
  NO_HISTORY,
  nameOfKey,
  type PastRotation,
  withRotation,
} from './history.ts';
import type { KeyRotationRecord } from './key-rotation.ts';
import { type RotationRecord, rankOf } from './rotation.ts';

// Any file of a vault can be missing, left over or reverted. For example, a user forgets to add a new file to git, or copies the vault with a program that
// never deletes files. These functions compare the files with the vault's rotation history, so that a wrong file is never mistaken for the current state.

/** The files of a vault that rotations change. */
export interface RotatedFiles {
  rotation: RotationRecord | null;
  keyRotation: KeyRotationRecord | null;
  /** The content of each key's public file (a CA certificate or a public key), by key name. */
  halves: ReadonlyMap<KeyName, string>;
}

export interface Reconciled extends Omit<RotatedFiles, 'halves'> {
  history: History | undefined;
}

/**
 * Compares the vault's rotation files with the vault's stored history of rotations. Returns the rotations in progress, and a history that includes them. A
 * leftover file of a finished rotation is ignored. Throws `vault.unreadable` if the files come from older and newer copies of the vault. `folder` is used only
 * in that error.
 */
export function reconcile(stored: History | undefined, files: RotatedFiles, folder: string): Reconciled {
  const entryOf = (record: AnyRecord) => stored?.rotations.find((one) => isSameRotation(one, entryFor(record)));
  const running = <T extends AnyRecord>(record: T | null): T | null =>
    record === null || entryOf(record)?.ended === true ? null : record;
  const [rotation, keyRotation] = [running(files.rotation), running(files.keyRotation)];
  const records = [rotation, keyRotation].flatMap((record) => record ?? []);
  const entries = records.map(entryFor);
  const problem =
    recordProblem(stored ?? NO_HISTORY, entries) ?? keyProblem(stored ?? NO_HISTORY, entries, files.halves);
  if (problem !== undefined)
    throw new KeelsonError(
      'vault.unreadable',
      `the files in ${folder} come from different copies of the vault: ${problem}`,
      {
        where: folder,
        action:
          'Restore the whole directory from its newest copy. With git, look for a file that was never added. If there is no such copy, run keelson vault recover.',
      },
    );
  const history = records.reduce<History | undefined>((before, record) => withRotation(before, record), stored);
  return { rotation, keyRotation, history };
}

function fileOf({ to }: PastRotation): string {
  return to.some((id) => nameOfKey(id) === 'etcd-ca') ? 'rotation.age' : 'key-rotation.age';
}

/**
 * Describes the problem if a rotation's record file is missing, or is older than the vault's history says. A newer record is valid, because the record is
 * written before the history.
 */
function recordProblem({ rotations }: History, entries: readonly PastRotation[]): string | undefined {
  for (const known of rotations.filter(({ ended }) => ended !== true)) {
    const entry = entries.find((one) => isSameRotation(one, known));
    if (entry === undefined)
      return `${fileOf(known)} of the rotation that began on ${known.begunAt.slice(0, 10)} is missing`;
    if (rankOf(entry) < rankOf(known)) return `${fileOf(known)} is of an earlier pass than cluster.age`;
  }
  return undefined;
}

/**
 * Compares each CA certificate and public key in the vault (`halves`) with the vault's rotation records and history. Returns a description of the first
 * contradiction. A key file may be older than its rotation record, because keelson writes the record first and the key files last.
 */
function keyProblem(
  history: History,
  entries: readonly PastRotation[],
  halves: RotatedFiles['halves'],
): string | undefined {
  for (const [name, pem] of halves) {
    const entry = entries.find(({ to }) => to.some((id) => nameOfKey(id) === name));
    if (entry === undefined && name !== 'etcd-ca' && publicHalvesIn(pem).length > 1)
      return `${name} is being replaced, and key-rotation.age is missing`;
    if (entry === undefined && history.serial === 0) continue;
    const [signer = '', other] = keyIds(name, pem);
    if (entry === undefined) {
      if (isDropped(history, signer)) return `the files of ${name} have a key that a rotation has replaced`;
    } else if (
      !entry.from.includes(signer) &&
      (!entry.to.includes(signer) || (other === undefined && entry.pass !== 'drop'))
    )
      return `${fileOf(entry)} is older than the files of ${name}`;
  }
  return undefined;
}
