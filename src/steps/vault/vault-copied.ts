import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { digestOf } from '../../model/canonical-json.ts';
import type { HostId } from '../../model/ids.ts';
import { makeDirectory } from '../../ports/commands/files/files.ts';
import { factIfKnown, factOf, fileExists } from '../../state/fact.ts';
import { historyOf } from '../../state/history.ts';
import { backupKeysOf } from '../../state/keys/backup-keys.ts';
import { verdictFor } from '../lib/compare.ts';
import { textParams } from '../lib/params.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';
import { wordOf } from '../rotation/pass-names.ts';

/**
 * Copies the vault's history of key rotations to a machine, so that keelson can recognise an outdated vault. A machine that makes backups
 * also gets an encrypted copy of the vault, which it cannot decrypt. The param `after` only distinguishes two such steps in one plan.
 */
export const vaultCopied = defineStep<{ after: string }, { after: 'inventory' | 'rotation' }>({
  kind: 'vault-copied',
  traits: { besideEtcd: true, mayWait: true },
  risk: 'safe',
  attempts: 2,
  parse: textParams('after'),
  title: (_params, on) => `update the vault’s copy on ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }, 'vault'],
  judge: (_params, view, on) => {
    const files = factOf(view, on, 'files');
    const isOld = ({ path, content }: Marker): boolean => files.text.get(path) !== content;
    const [history, keys] = [historyFile(view), keysFile(view, on)];
    const copies = keys.length > 0 && (keys.some(isOld) || !fileExists(files, paths.backupVault));
    return verdictFor([
      ...history.filter(isOld).map(({ path }) => ({ summary: `write ${path}: the history of rotations and thefts` })),
      ...(copies
        ? [{ summary: `write ${paths.backupVault} and ${paths.backupKeys}: the sealed vault for each backup` }]
        : []),
    ]);
  },
  apply: async (_params, ctx, view, on) => {
    const keys = keysFile(view, on);
    if (keys.length > 0) await runOrThrow(ctx, makeDirectory(paths.backupFolder, '700'));
    const copy = keys.length === 0 ? [] : [{ path: paths.backupVault, content: await ctx.vault.sealedCopy() }];
    const files = [...historyFile(view), ...copy, ...keys];
    await placeFiles(
      ctx,
      view,
      on,
      files.map((file) => ({ ...file, mode: '600' })),
    );
  },
});

interface Marker {
  path: string;
  content: string;
}

/** Whether the machines need a file with the history of key rotations: a history already exists, or a rotation in this plan starts one. */
function hasHistory(view: View): boolean {
  const { rotation, keyRotation, encryption } = view.desired;
  return historyOf(view).serial > 0 || (rotation ?? keyRotation ?? encryption?.rotation?.stolen) !== undefined;
}

/** Returns the machines that get a copy of the vault or of its history: etcd members and control planes. */
export function vaultCopyHosts(view: View): readonly HostId[] {
  const { members, controlPlanes, config } = view.desired;
  const hosts = members.map(({ host }) => host);
  if (hasHistory(view)) return [...new Set([...hosts, ...controlPlanes.keys()])];
  return config.spec.backup === undefined ? [] : hosts;
}

/**
 * Returns the pass (stage) that each rotation reaches in this plan. The step `vaultCopied` includes a digest of this value in the files that it writes to a
 * machine. So when a plan advances a rotation, these files become outdated, and the step writes them again.
 */
function passesOf({ desired: { rotation, keyRotation, encryption } }: View): unknown {
  return [rotation && wordOf(rotation), keyRotation && wordOf(keyRotation), encryption?.serial].map(
    (one) => one ?? null,
  );
}

function historyFile(view: View): readonly Marker[] {
  if (!hasHistory(view)) return [];
  return [
    {
      path: paths.history,
      content: `${JSON.stringify({ ...historyOf(view), digest: digestOf(passesOf(view)) })}\n`,
    },
  ];
}

/**
 * Returns keys.json, which records which of the cluster's keys are in use. This file describes vault.age, the machine's encrypted copy of the vault. It is
 * written after vault.age.
 */
function keysFile(view: View, on: HostId): readonly Marker[] {
  const { desired, facts } = view;
  if (desired.config.spec.backup === undefined || !desired.members.some(({ host }) => host === on)) return [];
  const vault = facts.vault.is === 'known' && facts.vault.value.is === 'open' ? facts.vault.value : undefined;
  const machineIds = [...desired.machines, ...desired.away].map(({ id }) => {
    const machine = factIfKnown(facts, id, 'machine');
    return machine !== undefined
      ? machine.machineId
      : (vault?.inventory?.hosts.find(({ name }) => name === id)?.machineId ?? '');
  });
  const access = Object.fromEntries(vault?.backupAccess ?? []);
  const digest = digestOf([
    passesOf(view),
    desired.files.configuration ?? desired.config,
    machineIds.toSorted(),
    desired.cluster.etcdClusterId,
    vault?.recipients ?? [],
    access,
  ]);
  return [{ path: paths.backupKeys, content: `${JSON.stringify({ ...backupKeysOf(view), digest })}\n` }];
}
