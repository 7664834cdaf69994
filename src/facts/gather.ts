import { isDeepStrictEqual } from 'node:util';
import { configDigest } from '../config/digest.ts';
import type { ClusterConfig } from '../config/schema.ts';
import type { desire } from '../desired/desire.ts';
import type { OperatorFiles } from '../desired/operator-files.ts';
import type { Desired, Software } from '../desired/types.ts';
import { asKeelsonError } from '../model/errors.ts';
import type { Clock } from '../ports/clock.ts';
import type { EtcdAdmin } from '../ports/etcd-admin.ts';
import type { KubeApi } from '../ports/kube-api.ts';
import type { Vault, VaultState } from '../ports/vault.ts';
import { readEtcd } from './etcd.ts';
import { differ } from './etcd-hashes.ts';
import { type HostSources, type Memory, NOT_READ, readHosts } from './hosts.ts';
import { readKube } from './kube.ts';
import { withDryRuns } from './kube-dry-runs.ts';
import { withPreviews } from './release-preview.ts';
import { sharingReads } from './shared-reads.ts';
import type { ClusterFacts, Fact, FactRef, View } from './types.ts';

export interface FactSources extends HostSources {
  config: ClusterConfig;
  software: Software;
  /** PEM of the CA that the configuration names; null when keelson creates the CA. */
  configuredCa: string | null;
  files: OperatorFiles;
  etcd: EtcdAdmin;
  kube: KubeApi;
  vault: Pick<Vault, 'read' | 'appliedConfig'>;
  desire: typeof desire;
}

/**
 * Reads the facts in `refs`, or all facts. The remaining facts are copied from `known`, or are unknown if `known` is null. A caller that starts several
 * readings at once must merge the results, as the engine's view store does.
 */
export type ReadView = (refs: readonly FactRef[] | 'all', known: View | null, signal: AbortSignal) => Promise<View>;

/**
 * Reads all facts of a machine in one round trip. When a machine cannot be reached, its facts are unknown, and the other machines are not affected. The desired
 * state is computed again when the vault has changed.
 */
export function viewReader(given: FactSources): ReadView {
  const sources = { ...given, kube: sharingReads(given.kube) };
  const memory: Memory = { kept: null };
  const [digest, desiredFrom] = [configDigest(sources.config), desiring(sources)];
  return async (refs, last, signal) => {
    const vault = last === null || wants(refs, 'vault') ? await readVault(sources, digest) : last.facts.vault;
    const desired = last?.facts.vault === vault ? last.desired : desiredFrom(vault);
    const [hosts, etcd, kube] = await Promise.all([
      readHosts(sources, memory, desired, refs, last, signal),
      wants(refs, 'etcd') ? readEtcdFact(sources, desired, vault, refs, last, signal) : (last?.facts.etcd ?? NOT_READ),
      wants(refs, 'kube') ? readKubeFact(sources, desired, vault, last, signal) : (last?.facts.kube ?? NOT_READ),
    ]);
    return { desired, facts: { hosts, etcd, kube, vault } };
  };
}

/**
 * Returns a function that computes the desired state from the vault. The result is cached until the vault's content changes, because most steps read the vault
 * again, and the computation is slow for a large cluster. If the vault cannot be read, the cluster token is unknown, and files that need the token get a
 * placeholder.
 */
function desiring({
  desire,
  config,
  software,
  configuredCa,
  files,
}: FactSources): (vault: Fact<VaultState>) => Desired {
  let kept: { state: VaultState; desired: Desired } | undefined;
  return (vault) => {
    const state: VaultState = vault.is === 'known' ? vault.value : { is: 'absent' };
    if (kept === undefined || !isDeepStrictEqual(kept.state, state))
      kept = { state, desired: desire(config, state, software, configuredCa, files) };
    return kept.desired;
  };
}

function wants(refs: readonly FactRef[] | 'all', what: 'etcd' | 'kube' | 'vault'): boolean {
  return refs === 'all' || refs.includes(what);
}

async function readVault(sources: FactSources, wanted: string): Promise<Fact<VaultState>> {
  try {
    const state = await sources.vault.read();
    const digest = state.is === 'open' ? state.inventory?.configDigest : undefined;
    const applied = digest === undefined || digest === wanted ? null : await sources.vault.appliedConfig();
    return known(applied === null ? state : { ...state, applied }, sources.clock);
  } catch (error) {
    const { message, code } = asKeelsonError(error);
    return { is: 'unknown', because: message, code };
  }
}

async function readEtcdFact(
  sources: FactSources,
  desired: Desired,
  vault: Fact<VaultState>,
  refs: readonly FactRef[] | 'all',
  last: View | null,
  signal: AbortSignal,
): Promise<ClusterFacts['etcd']> {
  if (vault.is === 'unknown') return { is: 'unknown', because: vault.because };
  if (vault.value.is === 'sealed') return { is: 'unknown', because: `the vault is sealed: ${vault.value.because}` };
  // No member can answer yet if the vault has no CA, or if this is a plan before the bootstrap.
  const nothingToAsk =
    vault.value.is === 'absent' || !vault.value.hasCaKey || (refs === 'all' && desired.cluster.phase === 'new');
  if (nothingToAsk) return known({ endpoints: new Map() }, sources.clock);
  // Steps read etcd too often to hash its data each time. They do so only until a known difference is gone.
  const before = last?.facts.etcd.is === 'known' ? [...last.facts.etcd.value.endpoints.values()] : [];
  const compares = refs === 'all' || last === null || differ(before.map(({ hash }) => hash));
  return known(await readEtcd(desired, sources.etcd, signal, sources.hosts, compares), sources.clock);
}

async function readKubeFact(
  sources: FactSources,
  desired: Desired,
  vault: Fact<VaultState>,
  last: View | null,
  signal: AbortSignal,
): Promise<ClusterFacts['kube']> {
  if (vault.is === 'unknown') return { is: 'unknown', because: vault.because };
  if (vault.value.is === 'sealed') return { is: 'unknown', because: `the vault is sealed: ${vault.value.because}` };
  // No API server can exist before the cluster has a CA.
  if (!desired.clusterKeys.has('kubernetes-ca')) return known({ servers: new Map(), cluster: null }, sources.clock);
  // The fact has the time of the start. With many nodes or charts, the reading takes longer than a lease lasts, which would then look expired.
  const at = sources.clock.now().toISOString();
  const facts = await readKube(desired, sources.kube, signal, sources.hosts);
  const before = last?.facts.kube.is === 'known' ? last.facts.kube.value : null;
  const tried = await withDryRuns(facts, before, sources.kube, signal);
  return { is: 'known', value: await withPreviews(tried, before, desired.releases, sources.kube, signal), at };
}

function known<T>(value: T, clock: Clock): Fact<T> {
  return { is: 'known', value, at: clock.now().toISOString() };
}
