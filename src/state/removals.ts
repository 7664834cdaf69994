import type { ClusterConfig } from '../config/schema.ts';
import { backupTargets } from '../desired/backup.ts';
import type { View } from '../facts/types.ts';
import { type Finding, finding } from '../model/finding.ts';
import type { Grant } from '../model/rbac.ts';
import { joinWords, sanitizedLine } from '../model/text.ts';
import type { KeyId } from '../ports/history.ts';
import type { Person, Removal } from '../ports/removal.ts';
import type { VaultState } from '../ports/vault.ts';
import { bindingName } from '../render/rights.ts';
import { revokedGrants } from './control-plane/revoked-rights.ts';
import { commandAfterTheft, keysInUse } from './history.ts';

/** The facts that say who has access. */
export interface Access {
  vault: Extract<VaultState, { is: 'open' }>;
  config: ClusterConfig;
  /** The administrators in keelson's binding whom cluster.yaml does not list. */
  bound?: readonly string[];
}

/** Returns null unless the vault is open. */
export function accessIn(view: View): Access | null {
  const { vault } = view.facts;
  if (vault.is !== 'known' || vault.value.is !== 'open') return null;
  const bound = revokedGrants(view).filter(
    (one) => one.binding === bindingName('admins') && one.namespace === undefined,
  );
  return { vault: vault.value, config: view.desired.config, bound: bound.map(listedAs) };
}

function listedAs({ subject: { kind, name, namespace } }: Grant): string {
  return kind === 'ServiceAccount' ? `serviceaccount:${namespace}/${name}` : name;
}

/** Returns the last applied configuration. The vault's state has it only if cluster.yaml has changed since. */
function applied({ vault, config }: Access): ClusterConfig {
  return (vault.applied as ClusterConfig | undefined) ?? config;
}

function listOf({ spec }: ClusterConfig, list: Person['list']): readonly string[] {
  return list === 'admins' ? (spec.access?.admins ?? []) : spec.vault.recipients;
}

function isSame(one: Person, other: Person): boolean {
  return one.list === other.list && one.id === other.id;
}

/** Returns a recipient, with the name that the present or the last applied cluster.yaml has for the key. */
export function recipientIn(access: Access, id: string): Person {
  const name = access.config.spec.vault.names?.[id] ?? applied(access).spec.vault.names?.[id];
  return { list: 'recipients', id, ...(name !== undefined && { name }) };
}

/** Returns `alice (age1365tafg53…)` for a recipient with a name. The key tells a lost identity from its successor. */
export function personText({ id, name }: Person): string {
  return sanitizedLine(name === undefined ? id : `${name} (${id.slice(0, 13)}…)`);
}

/** Returns the people whom cluster.yaml removes, and whose removal must be recorded with the present keys. */
function leavingPeople(access: Access): readonly Person[] {
  const { vault, config, bound = [] } = access;
  const { reseal, removals = [] } = vault;
  const admins = removals.filter(({ list }) => list === 'admins');
  const returned = admins.flatMap(({ id, returned }) => (returned ? [id] : []));
  // An administrator is recorded once. A restore may bring the old binding back, but not the keys that were replaced since.
  const isNew = (id: string): boolean => !admins.some((one) => one.id === id && !one.returned);
  const names = new Set([...listOf(applied(access), 'admins'), ...bound, ...returned]);
  return [
    ...(reseal?.listed === true ? reseal.remove : []).map((key) => recipientIn(access, key)),
    ...[...names]
      .filter((id) => !listOf(config, 'admins').includes(id) && isNew(id))
      .map((id): Person => ({ list: 'admins', id })),
  ];
}

function credentialsInUse({ vault, config }: Access): readonly string[] {
  return backupTargets(config).flatMap(({ access }) => vault.backupAccess?.get(access ?? '') ?? []);
}

/** Returns the vault's removals as they must be before a run applies cluster.yaml; null if they need no change. */
export function nextRemovals(access: Access, at: string): readonly Removal[] | null {
  const { vault, config } = access;
  const { removals = [] } = vault;
  const leaving = leavingPeople(access);
  const returns = (one: Removal): boolean => !one.returned && listOf(config, one.list).includes(one.id);
  if (leaving.length === 0 && !removals.some(returns)) return null;
  return [
    ...removals
      .filter((one) => !leaving.some((person) => isSame(person, one)))
      .map((one) => (returns(one) ? { ...one, returned: true as const } : one)),
    ...leaving.map((person) => {
      const { returned: _returned, ...earlier } = removals.find((one) => isSame(person, one)) ?? {
        keys: [],
        credentials: [],
      };
      const keys = [...new Set([...earlier.keys, ...keysInUse(vault)])];
      const credentials = [...new Set([...earlier.credentials, ...credentialsInUse(access)])];
      return { ...earlier, ...person, at, keys, credentials };
    }),
  ];
}

/** The access that removed people still have. */
interface KeptAccess {
  people: readonly Removal[];
  /** The keys that they may have, and that the cluster still trusts. */
  keys: readonly KeyId[];
  hasCredentials: boolean;
}

/** Returns null if no removed person has anything that still works. */
export function keptAccess(access: Access, removals = access.vault.removals ?? []): KeptAccess | null {
  if (removals.length === 0) return null;
  const [keys, credentials] = [keysInUse(access.vault), credentialsInUse(access)];
  // An old checkout lists the person too, so only an applied return counts.
  const isBack = ({ list, id }: Person): boolean =>
    [access.config, applied(access)].every((config) => listOf(config, list).includes(id));
  const gone = removals.filter((one) => !isBack(one));
  const hasKeys = (one: Removal): boolean => one.keys.some((id) => keys.includes(id));
  const hasCredentials = (one: Removal): boolean => one.credentials.some((digest) => credentials.includes(digest));
  const people = gone.filter((one) => hasKeys(one) || hasCredentials(one));
  if (people.length === 0) return null;
  return {
    people,
    keys: keys.filter((id) => people.some((one) => one.keys.includes(id))),
    hasCredentials: people.some(hasCredentials),
  };
}

/** Returns the advice that ends the access, without a full stop. */
export function endingAdvice({ keys, hasCredentials }: KeptAccess): string {
  const targets = 'keelson backup access --replace, and withdraw the old credentials on the backup targets';
  return `run ${[...(keys.length > 0 ? [commandAfterTheft(keys)] : []), ...(hasCredentials ? [targets] : [])].join('; then run ')}`;
}

function warning(message: string, kept: KeptAccess): Finding {
  return finding('access.not-ended', 'warning', message, { action: `To end that access, ${endingAdvice(kept)}.` });
}

export function keptAccessFinding(kept: KeptAccess): Finding {
  const people = kept.people.map(
    (one) =>
      `${personText(one)}, removed from ${one.list === 'admins' ? 'access.admins' : 'vault.recipients'} on ${one.at.slice(0, 10)}`,
  );
  const what = kept.keys.length > 0 ? 'keys that the cluster still trusts' : 'the credentials of the backup targets';
  return warning(`removed people may have ${what}: ${people.join('; ')}`, kept);
}

/** Returns what removed people still have in this cluster; null if nothing, or if the vault is not open. */
export function keptAccessIn(view: View): KeptAccess | null {
  const access = accessIn(view);
  return access && keptAccess(access);
}

/** Warns in a plan that a removal alone ends no access. */
export function removalWarnings(view: View): readonly Finding[] {
  const access = accessIn(view);
  const leaving = access === null ? [] : leavingPeople(access);
  const kept = access && leaving.length > 0 ? keptAccess(access, nextRemovals(access, '') ?? []) : null;
  if (kept === null) return [];
  const names = joinWords(leaving.map(personText));
  return [
    warning(`the removal alone does not end the access of ${names}, who may have copies of the cluster’s keys`, kept),
  ];
}
