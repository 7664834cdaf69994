import type { View } from '../../../facts/types.ts';
import { advise, run } from '../../../model/advice.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import { joinWords, plainText } from '../../../model/text.ts';
import { recordedHosts } from '../../../ports/vault.ts';
import { describeVersion } from '../../../ports/vault-versions.ts';
import { newerMark } from '../../../state/vault/marks.ts';
import type { Intent } from '../../types.ts';

const AFTER_LOSSES: readonly Intent['kind'][] = ['restore', 'survivors', 'put-back', 'reset'];

/**
 * Refuses a plan if a machine was changed with a newer version of the vault, which no machine has handed out. A restore or reset goes on if that version was
 * lost with machines that keelson knows, because its own refusals then decide whether these may still run.
 */
export function newerVersion(view: View, { kind }: Intent): Finding[] {
  const newer = newerMark(view);
  const { vault } = view.facts;
  if (newer === undefined || vault.is !== 'known' || vault.value.is === 'sealed') return [];
  const open = vault.value.is === 'open' ? vault.value : undefined;
  const { host, mark } = newer;
  const known = new Set([...view.desired.config.spec.hosts, ...recordedHosts(open ?? {})].map((one) => one.address));
  const unknown = mark.keepers.filter(({ address }) => !known.has(address));
  if (unknown.length === 0 && (AFTER_LOSSES.includes(kind) || open === undefined || open.identity.seed !== undefined))
    return [];
  const names = (unknown.length > 0 ? unknown : mark.keepers).map(({ name, address }) => `${name} (${address})`);
  const where = plainText(joinWords(names), 300);
  const changed = `${host} was changed with a newer vault, ${describeVersion(mark)}`;
  const goOn = open === undefined ? run('restore', 'FILE') : run('vault', 'choose', 'local');
  if (unknown.length > 0)
    return [
      {
        ...refusal('safety.vault-old', `${changed}. The cluster has moved to ${where}, which cluster.yaml lacks`, host),
        ...advise`Get the newest cluster.yaml and host keys. Only if these machines are permanently lost, ${goOn}.`,
      },
    ];
  return [
    {
      ...refusal('safety.vault-old', `${changed}, and keelson could not fetch it from ${where}`, host),
      ...advise`Bring one of these machines back, or copy the vault’s directory from that computer. Only if all of these are permanently lost, ${goOn}.`,
    },
  ];
}
