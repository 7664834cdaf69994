import { TOKEN_PLACEHOLDER } from '../../desired/desire.ts';
import { paths } from '../../desired/paths.ts';
import type { Fact, FilesFact, HostFacts, ManifestFact, View } from '../../facts/types.ts';
import { type HostId, OPERATOR } from '../../model/ids.ts';
import type { VaultState } from '../../ports/vault.ts';
import { givenUpBy, tokenInstead } from '../../state/etcd/replaced-cluster-id.ts';
import { bootstrapClear, bootstrapRestart, bootstrapStop, traceOf } from '../../steps/etcd/restart-founding.ts';
import { candidateList } from '../candidate.ts';
import type { Policy } from '../policy.ts';
import type { Stage } from '../stage.ts';
import { applyCandidates } from './apply/index.ts';

/**
 * Restarts a bootstrap in one plan: stops etcd on all machines, deletes etcd's data, gives the cluster a new token, and starts the bootstrap again. etcd is
 * stopped on all machines before the first machine is cleared, so that no quorum can form in the meantime.
 */
export function restartStages(view: View, desire: Policy['desire']): readonly Stage[] {
  const hosts = [...view.desired.hosts.keys()];
  const { token, phase } = view.desired.cluster;
  if (phase !== 'founding' || token === null || !hosts.some((on) => traceOf(view, on) !== null))
    return [{ view, candidates: applyCandidates(view) }];

  const end = candidateList();
  const stopped = hosts.map((on) => end.add(bootstrapStop, on, [], 'the members must not reach a quorum meanwhile'));
  const emptied = hosts.map((on) => end.add(bootstrapClear, on, stopped, 'a bootstrap begins with empty members'));
  const begin = candidateList();
  const why = 'members of two bootstraps can then never mix';
  const restarts = begin.add(bootstrapRestart, OPERATOR, emptied, why, { hosts: hosts.join(',') });
  const cleared = clearedView(view);
  const restarted = restartedView(cleared, token, desire);
  return [
    { view, candidates: end.found },
    { view: cleared, candidates: begin.found },
    { view: restarted, candidates: applyCandidates(restarted, [restarts]) },
  ];
}

/** Returns the view as it will be after the machines were cleared for a new bootstrap: no etcd runs, and there is no etcd data. */
function clearedView({ desired, facts }: View): View {
  const hosts = new Map([...facts.hosts].map(([on, host]): [HostId, HostFacts] => [on, clearedHost(host)]));
  const etcd = mapFact(facts.etcd, () => ({ endpoints: new Map() }));
  return { desired, facts: { ...facts, hosts, etcd } };
}

function clearedHost(host: HostFacts): HostFacts {
  return {
    ...host,
    files: mapFact(host.files, withoutManifest),
    etcdProcess: mapFact(host.etcdProcess, () => ({ is: 'absent' })),
    etcdData: mapFact(host.etcdData, (data) =>
      data.is === 'data' || data.is === 'remains' ? { ...data, is: 'empty' } : data,
    ),
  };
}

function withoutManifest(files: FilesFact): FilesFact {
  const at = new Map(files.at);
  const text = new Map(files.text);
  at.delete(paths.manifest);
  text.delete(paths.manifest);
  return { ...files, at, text };
}

/** Returns the view as it will be when the bootstrap restarts. It has a placeholder for the cluster token, because the run creates the new token later. */
function restartedView({ desired, facts }: View, token: string, desire: Policy['desire']): View {
  const vault = mapFact(facts.vault, withPlaceholder);
  if (vault.is === 'unknown') return { desired, facts };
  const placeholder = vault.value.is === 'open' ? vault.value.identity.clusterToken : TOKEN_PLACEHOLDER;
  const hosts = new Map(
    [...facts.hosts].map(([on, host]): [HostId, HostFacts] => [
      on,
      { ...host, manifests: mapFact(host.manifests, renew) },
    ]),
  );
  function renew(made: { founding: ManifestFact; running: ManifestFact }) {
    return { founding: renewText(made.founding), running: renewText(made.running) };
  }
  function renewText(made: ManifestFact): ManifestFact {
    return made.is === 'made' ? { ...made, text: made.text.replaceAll(token, placeholder) } : made;
  }
  return {
    desired: desire(desired.config, vault.value, desired.software, desired.configuredCa, desired.files),
    facts: { ...facts, hosts, vault },
  };
}

function withPlaceholder(vault: VaultState): VaultState {
  if (vault.is !== 'open') return vault;
  const clusterToken = tokenInstead(TOKEN_PLACEHOLDER, givenUpBy(vault.identity.clusterToken));
  return { ...vault, identity: { ...vault.identity, clusterToken } };
}

function mapFact<T>(fact: Fact<T>, map: (value: T) => T): Fact<T> {
  return fact.is === 'known' ? { ...fact, value: map(fact.value) } : fact;
}
