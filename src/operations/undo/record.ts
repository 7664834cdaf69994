import { differences } from '../../config/differences.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import type { View } from '../../facts/types.ts';
import { digestOf } from '../../model/canonical-json.ts';
import type { Intent } from '../../plan/types.ts';
import type { LoggedApply, RunStamp } from '../../ports/applies.ts';
import type { LockHolder } from '../../ports/host.ts';
import type { Vault, VaultState } from '../../ports/vault.ts';
import { newerKeelson } from '../../state/newer-keelson.ts';
import { asFields, type ClusterFields, fieldsOf, sourceOf } from './fields.ts';
import { gitStateOf } from './git-evidence.ts';
import { markOf } from './lacking.ts';
import type { Configured } from './refusal.ts';

/** The parts of cluster.yaml that a command applies: all, or these sections of `spec`. */
type Scope = 'all' | readonly string[];

const SCOPES: Partial<Record<Intent['kind'], Scope>> = {
  apply: 'all',
  rotate: 'all',
  restore: 'all',
  revoke: ['access', 'namespaces'],
};

const MOST_ENTRIES = 200;
/** The log's size is limited, because the machines keep it, and one entry may change a field of each of 5,000 machines. */
const MOST_CHANGES = 20_000;

/** Records a run before its first step, because an interrupted run has changed the cluster too. */
export async function recordRun(
  vault: Vault,
  fact: View['facts']['vault'],
  subject: Configured,
  { kind }: Intent,
  holder: LockHolder,
): Promise<void> {
  if (fact.is !== 'known' || fact.value.is !== 'open' || kind === 'reset' || kind === 'release') return;
  // An older keelson may still make a backup, but would replace a record that it cannot read.
  if (newerKeelson(fact.value, 'error').length === 0)
    await recordApply(vault, fact.value, subject, stampOf(holder), SCOPES[kind]);
}

/** Returns the vault for a run. The first run begins without one, so it is recorded when a step creates the vault. */
export function recordingFirstRun(vault: Vault, subject: Configured, { kind }: Intent, holder: LockHolder): Vault {
  return {
    ...vault,
    create: async (identity) => {
      const created = await vault.create(identity);
      await recordApply(vault, null, subject, stampOf(holder), SCOPES[kind]);
      return created;
    },
  };
}

function stampOf({ run, user, operator, since, command }: LockHolder): RunStamp {
  return { run, who: `${user}@${operator}`, at: since, command };
}

/** Records who runs a command. With a `scope`, it also logs the fields that the command changes. */
export async function recordApply(
  vault: Pick<Vault, 'applies' | 'appliedConfig' | 'recordApplies'>,
  state: VaultState | null,
  { config, checkout }: Configured,
  stamp: RunStamp,
  scope: Scope | undefined,
): Promise<void> {
  const { appliedHere: _here, ...applies } = await vault.applies();
  if (scope === undefined) return vault.recordApplies({ ...applies, lastRun: stamp });
  const recorded = asFields(applies.fields) ?? (await lastApplied(vault, state));
  const here = fieldsOf(config, checkout, recorded);
  // Files whose digests were never recorded count as unchanged.
  const before = { ...here, ...recorded };
  const fields = scope === 'all' ? here : withSections(before, here, scope);
  const changes = differences(before, fields);
  const sources = checkout && new Set(changes.map(({ path }) => sourceOf(path, checkout)));
  const git = checkout && sources?.size ? await gitStateOf(checkout, sources) : undefined;
  const entry = { number: (applies.log.at(-1)?.number ?? 0) + 1, ...stamp, ...(git && { git }), changes };
  const log = changes.length === 0 ? applies.log : newestOf([...applies.log, entry]);
  const newest = log.at(-1);
  await vault.recordApplies({ fields, log, lastRun: stamp }, newest && markOf(newest));
}

/** Returns the fields of the last finished apply, for a vault without a log. Older versions may have left a configuration that the inventory has outlived. */
async function lastApplied(
  vault: Pick<Vault, 'appliedConfig'>,
  state: VaultState | null,
): Promise<ClusterFields | undefined> {
  const applied = await vault.appliedConfig();
  const digest = state?.is === 'open' ? state.inventory?.configDigest : undefined;
  return applied !== null && digestOf(applied) === digest ? fieldsOf(applied as ClusterConfig) : undefined;
}

function withSections(before: ClusterFields, here: ClusterFields, names: readonly string[]): ClusterFields {
  const entries = (from: ClusterFields, isNamed: boolean) =>
    Object.entries(from.spec).filter(([name]) => names.includes(name) === isNamed);
  return { ...before, spec: Object.fromEntries([...entries(before, false), ...entries(here, true)]) };
}

function newestOf(log: readonly LoggedApply[]): readonly LoggedApply[] {
  const kept = log.slice(-MOST_ENTRIES);
  let count = kept.reduce((sum, { changes }) => sum + changes.length, 0);
  while (count > MOST_CHANGES && kept.length > 1) count -= kept.shift()?.changes.length ?? 0;
  return kept;
}
