import type { View } from '../../facts/types.ts';
import { errorCodes } from '../../model/codes.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { type HostId, OPERATOR } from '../../model/ids.ts';
import { joinWords } from '../../model/text.ts';
import { recordedHosts } from '../../ports/vault.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { currentLists } from '../../state/etcd/member-lists.ts';
import { remainsOf } from '../../state/nodes/reset-inventory.ts';
import { resetHost } from '../../steps/machine/reset-host.ts';
import { hasOnlyVault, isLeftAlone } from '../../steps/machine/reset-problem.ts';
import { vaultRetire } from '../../steps/vault/vault-retire.ts';
import { type Candidate, candidateList, type StepKey } from '../candidate.ts';
import type { Intent } from '../types.ts';

export type ResetIntent = Extract<Intent, { kind: 'reset' }>;

/** Lists the steps of a reset, one for each machine. If the reset includes all machines of the cluster, a last step moves the vault's records aside. */
export function resetCandidates(view: View, { hosts, scope }: ResetIntent): readonly Candidate[] {
  const { found, add } = candidateList();
  const turn = scope === 'cluster' ? turns(view) : () => 0;
  const ordered = [...hosts].sort((a, b) => turn(a) - turn(b));
  const why = scope === 'cluster' ? 'the whole cluster is being reset' : 'it is no longer a member';
  const cleared = new Map<HostId, StepKey>();
  for (const on of ordered) {
    const before = ordered.filter((other) => turn(other) < turn(on)).flatMap((other) => cleared.get(other) ?? []);
    cleared.set(on, add(resetHost, on, before, why, { scope: scope === 'cluster' ? 'cluster' : 'host' }));
  }
  const left = clusterHosts(view).filter((host) => !hosts.includes(host));
  if (scope === 'cluster' && left.length === 0)
    add(vaultRetire, OPERATOR, [...cleared.values()], 'no machine is left that belongs to it', {
      hosts: hosts.join(','),
    });
  return found;
}

/**
 * Returns a function that ranks machines for a reset: workers, then control planes, then external etcd members and dedicated load balancer machines. So each
 * machine is cleared before the machines that it depends on. All etcd members are cleared together.
 */
function turns({ desired: { nodes, members, loadBalancer } }: View): (on: HostId) => number {
  const controlPlanes = new Set(nodes.filter((node) => node.role === 'control-plane').map((node) => node.host));
  const balancers = loadBalancer?.kind === 'haproxy-keepalived' ? loadBalancer.hosts : [];
  const last = new Set(nodes.length === 0 ? [] : [...members, ...balancers].map(({ host }) => host));
  return (on) => (controlPlanes.has(on) ? 1 : last.has(on) ? 2 : 0);
}

/** Returns the machines that may have this cluster's data or keys: the machines in the configuration, and the recorded ones. */
export function clusterHosts({ desired, facts }: View): HostId[] {
  const vault = facts.vault.is === 'known' && facts.vault.value.is !== 'absent' ? facts.vault.value : null;
  return [
    ...new Set([
      ...desired.machines.map((m) => m.id),
      ...(vault === null ? [] : recordedHosts(vault).map((h) => h.name)),
    ]),
  ];
}

/** Warnings that a person should read before approving the reset. */
export function resetWarnings(view: View, intent: ResetIntent): Finding[] {
  const { hosts, except } = intent;
  const retires = resetCandidates(view, intent).some((c) => c.kind === vaultRetire.kind);
  return [
    ...(intent.scope === 'cluster' ? adoptedWarnings(view) : []),
    ...hosts.flatMap((on) => hostWarnings(view, on, intent)),
    ...except.map(leftOut),
    ...(intent.scope === 'cluster' ? unknownMachines(view) : []),
    ...(retires ? vaultWarnings(view) : []),
  ];
}

function adoptedWarnings({ desired: { cluster } }: View): Finding[] {
  if (cluster.adoptedAt === undefined) return [];
  const message = `${cluster.name} is older than keelson, which adopted it on ${cluster.adoptedAt.slice(0, 10)}. A reset does not undo the adoption: it deletes the cluster with all its data`;
  return [finding('reset.adopted', 'warning', message)];
}

function hostWarnings(view: View, on: HostId, { scope }: ResetIntent): Finding[] {
  if (hasOnlyVault(view, on)) return [];
  if (isLeftAlone(view, on, scope === 'hosts' ? 'host' : scope))
    return [
      finding('reset.nothing-there', 'info', `${on} carries no record of keelson: there is nothing to do`, {
        host: on,
      }),
    ];
  const { foreign } = remainsOf(view, on);
  if (foreign.length === 0) return [];
  const shown = foreign.slice(0, 5).join(', ');
  const more = foreign.length > 5 ? ` and ${foreign.length - 5} more` : '';
  return [
    finding('reset.left-in-place', 'info', `these files are not keelson’s, so they stay on ${on}: ${shown}${more}`, {
      host: on,
    }),
  ];
}

function leftOut(on: HostId): Finding {
  const message = `the reset skips ${on}: the machine keeps its data and keys, and keelson keeps the vault`;
  return finding('reset.left-out', 'warning', message, { host: on });
}

/** Warns of the nodes and etcd members that the reset cannot reach, because neither cluster.yaml nor this copy of the vault has their machines. */
function unknownMachines(view: View): Finding[] {
  const known = new Set<string>(clusterHosts(view));
  const members = currentLists(view).flatMap((members) => members.map(({ name }) => name));
  const names = new Set([...members, ...(liveCluster(view)?.nodes.keys() ?? [])]);
  const unknown = [...names].filter((name) => name !== '' && !known.has(name));
  if (unknown.length === 0) return [];
  const message = `the reset will not remove the data and keys on ${joinWords(unknown)}: it cleans only machines that cluster.yaml or the vault lists, and the cluster has more`;
  return [finding('reset.unknown-machine', 'warning', message)];
}

/** Warns when the vault cannot be decrypted. A reset still works in that case, and the warning says which encrypted files remain. */
function vaultWarnings({ facts }: View): Finding[] {
  if (facts.vault.is !== 'known' || facts.vault.value.is !== 'sealed') return [];
  const code = 'reset.vault-sealed';
  const message = `the vault cannot be opened (${facts.vault.value.because.replace(/\.$/, '')}), but a reset works without it: keelson moves the encrypted cluster identity and CA key to the directory retired-… of the vault, where they stay`;
  return [{ code, severity: 'warning', message, action: errorCodes[code].action }];
}
