import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { quorumOf } from '../../model/quorum.ts';
import { countsForLock } from '../../ports/lock-roles.ts';
import { isBootstrapped, type VaultState } from '../../ports/vault.ts';
import { isProven, markIn, type VersionMark } from '../../ports/vault-versions.ts';
import { factIfKnown } from '../fact.ts';

type OpenVault = Extract<VaultState, { is: 'open' }>;

function openIn({ facts: { vault } }: View): OpenVault | undefined {
  return vault.is === 'known' && vault.value.is === 'open' ? vault.value : undefined;
}

export function markOn(view: View, host: HostId): VersionMark | null {
  return markIn(factIfKnown(view.facts, host, 'files')?.text.get(paths.vaultSerial) ?? '');
}

/** Returns the newest version that a machine records, if it is newer than the vault. A vault without a serial cannot check the proof. */
export function newerMark(view: View): { host: HostId; mark: VersionMark } | undefined {
  const { identity, version } = openIn(view) ?? {};
  const known = version?.known;
  let newest: { host: HostId; mark: VersionMark } | undefined;
  for (const host of view.facts.hosts.keys()) {
    const mark = markOn(view, host);
    const above = newest?.mark.serial ?? Math.max(known?.mark.serial ?? 0, version?.overrules ?? 0);
    if (mark === null || mark.clusterUid !== identity?.clusterUid || mark.serial <= above) continue;
    if (known === undefined || isProven(mark, known)) newest = { host, mark };
  }
  return newest;
}

/** Returns the mark of a machine that belongs to a cluster of this name. */
export function claimedMark(view: View): { host: HostId; mark: VersionMark } | undefined {
  for (const host of view.facts.hosts.keys()) {
    const [mark, record] = [markOn(view, host), factIfKnown(view.facts, host, 'record')];
    if (
      mark?.cluster === view.desired.cluster.name &&
      record?.is === 'record' &&
      record.record.clusterUid === mark.clusterUid
    )
      return { host, mark };
  }
  return undefined;
}

/** Returns the highest serial that any machine records for this cluster, proven or not; 0 if there is none. */
export function highestSerial(view: View, clusterUid: string): number {
  const marks = [...view.facts.hosts.keys()].map((host) => markOn(view, host));
  return marks.reduce((most, mark) => (mark?.clusterUid === clusterUid ? Math.max(most, mark.serial) : most), 0);
}

/**
 * Returns the vault's serial, or 0 without one, if a majority of the lock's machines lacks the vault as it is in this directory. A bootstrap and an adoption
 * store it in any case.
 */
export function unstoredSerial(view: View): number | undefined {
  const { version, identity } = openIn(view) ?? {};
  if (version === undefined || !isBootstrapped(view.desired.cluster.phase) || identity?.adopted?.unfinished) return;
  const serial = version.known?.mark.serial ?? 0;
  const keepers = view.desired.config.spec.hosts.filter(({ roles }) => countsForLock(roles));
  const lacking = keepers
    .map(({ name }) => name as HostId)
    .filter((host) => factIfKnown(view.facts, host, 'record')?.is === 'record')
    .filter(
      (host) => factIfKnown(view.facts, host, 'files') !== undefined && (markOn(view, host)?.serial ?? 0) < serial,
    );
  return !version.isStored || lacking.length >= quorumOf(keepers.length) ? serial : undefined;
}
