import type { View } from '../../../facts/types.ts';
import { advise, getNewestFile, run } from '../../../model/advice.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import { hostId } from '../../../model/ids.ts';
import { joinWords, plainText } from '../../../model/text.ts';
import { countsForLock } from '../../../ports/lock-roles.ts';
import { recordedHosts } from '../../../ports/vault.ts';
import { describeVersion, type Keeper } from '../../../ports/vault-versions.ts';
import { factIfKnown } from '../../../state/fact.ts';
import { claimedMark, newerMark } from '../../../state/vault/marks.ts';
import type { Intent } from '../../types.ts';

const AFTER_LOSSES: readonly Intent['kind'][] = ['restore', 'survivors', 'put-back', 'reset'];

/**
 * Refuses a plan if a machine was changed with a newer version of the vault, which no machine has handed out. A restore or reset goes on if that version was
 * lost with machines that keelson knows, because its own refusals then decide whether these may still run.
 */
export function newerVersion(view: View, { kind }: Intent): Finding[] {
  const newer = newerMark(view);
  const { vault } = view.facts;
  if (vault.is === 'known' && vault.value.is === 'absent' && kind !== 'reset') return keptElsewhere(view);
  if (newer === undefined || vault.is !== 'known' || vault.value.is !== 'open') return [];
  const open = vault.value;
  const { host, mark } = newer;
  const known = new Set([...view.desired.config.spec.hosts, ...recordedHosts(open)].map((one) => one.address));
  const unknown = mark.keepers.filter(({ address }) => !known.has(address));
  if (unknown.length === 0 && (AFTER_LOSSES.includes(kind) || open.identity.seed !== undefined)) return [];
  const where = placesOf(unknown.length > 0 ? unknown : mark.keepers);
  const changed = `${host} was changed with a newer vault, ${describeVersion(mark)}`;
  const goOn = run('vault', 'choose', 'local');
  if (unknown.length > 0)
    return [
      {
        ...refusal('safety.vault-old', `${changed}. The cluster has moved to ${where}, which cluster.yaml lacks`, host),
        ...advise`${getNewestFile}, and the host keys. ${advise`Only if these machines are permanently lost, ${goOn}.`}`,
      },
    ];
  return [
    {
      ...refusal('safety.vault-old', `${changed}, and keelson could not fetch it from ${where}`, host),
      ...advise`Bring one of these machines back, or copy the vault’s directory from that computer. Only if all of these are permanently lost, ${goOn}.`,
    },
  ];
}

/** Refuses, if there is no vault, a cluster.yaml whose control planes and etcd machines are bare, while a worker names other machines that keep the vault. */
function keptElsewhere(view: View): Finding[] {
  const { host, mark } = claimedMark(view) ?? {};
  const listed = view.desired.config.spec.hosts;
  const unknown = mark?.keepers.filter(({ address }) => !listed.some((one) => one.address === address)) ?? [];
  const isBare = (name: string): boolean => factIfKnown(view.facts, hostId(name), 'record')?.is === 'absent';
  if (unknown.length === 0 || !listed.every(({ name, roles }) => !countsForLock(roles) || isBare(name))) return [];
  const message = `${host} says that the vault is on ${placesOf(unknown)}, which cluster.yaml lacks`;
  const advice = advise`${getNewestFile}, and the host keys. If these machines are permanently lost, restore the vault’s directory from a backup.`;
  return [{ ...refusal('safety.vault-lost', message, host), ...advice }];
}

function placesOf(keepers: readonly Keeper[]): string {
  return plainText(joinWords(keepers.map(({ name, address }) => `${name} (${address})`)), 300);
}
