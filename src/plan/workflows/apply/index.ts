import type { View } from '../../../facts/types.ts';
import { type HostId, OPERATOR } from '../../../model/ids.ts';
import { awaitingQuota } from '../../../state/etcd/raised-quota.ts';
import { awaitsRestoredData } from '../../../state/keys/encryption.ts';
import { networkChange } from '../../../state/network/network-change.ts';
import { isRelocating } from '../../../state/network/relocation.ts';
import { isUnreachable } from '../../../state/nodes/leaving-machine.ts';
import { situationOf } from '../../../state/situation.ts';
import { workersBehind } from '../../../state/software/workers-behind.ts';
import { clusterIdentity } from '../../../steps/etcd/cluster-identity.ts';
import { kubeletFilesClosed } from '../../../steps/kubernetes/kubelet/kubelet-file-modes.ts';
import { dnsSized } from '../../../steps/kubernetes/node/dns-sized.ts';
import { joinTokensRemoved } from '../../../steps/kubernetes/node/join-tokens-removed.ts';
import { addonsApplied } from '../../../steps/objects/addons-applied.ts';
import { rightsGiven } from '../../../steps/objects/rights-given.ts';
import { addonsReadable } from '../../../steps/objects/some-addons.ts';
import { isUpgradeLeft, upgradeRemoved } from '../../../steps/upgrade/upgrade-removed.ts';
import { inventory } from '../../../steps/vault/inventory.ts';
import { vaultCopied, vaultCopyHosts } from '../../../steps/vault/vault-copied.ts';
import { vaultReseal } from '../../../steps/vault/vault-reseal.ts';
import { type AddStep, type Candidate, candidateList } from '../../candidate.ts';
import { excludedNodes } from '../../excluded-nodes.ts';
import { changeAddresses } from './modes/change-addresses.ts';
import { convertLayout } from './modes/convert-layout.ts';
import { replaceCni } from './modes/replace-cni.ts';
import { upgradeCluster } from './modes/upgrade.ts';
import { setUpExternalEtcd } from './phases/external-etcd.ts';
import { makeCluster } from './phases/init-control-plane.ts';
import { removeMachines } from './phases/remove-machines.ts';
import { makeBackupKey, scheduleBackups } from './tasks/backups.ts';
import { completePass } from './tasks/encryption.ts';
import { retireEndpoint } from './tasks/endpoint.ts';
import { clearEtcdAlarms, defragment, raiseEtcdQuota } from './tasks/etcd-space.ts';
import { signKubelets } from './tasks/kubelet-serving.ts';
import { checkObjects } from './tasks/lost-objects.ts';
import { claims, repairCertificates } from './tasks/machines.ts';
import { scheduleMaintenance } from './tasks/maintenance-schedule.ts';
import { closeMetrics, openMetrics } from './tasks/monitoring.ts';
import { revokeRights } from './tasks/revocation.ts';
import { upgradeOutdatedWorkers } from './tasks/upgrade-workers.ts';

/**
 * Lists, in order, all steps that create a cluster or update it to match cluster.yaml. The listed steps wait for the steps whose keys are in `after`. The nodes
 * in `held` are not upgraded. By default, `held` contains every node.
 */
export function applyCandidates(
  view: View,
  after: readonly string[] = [],
  held = excludedNodes(view),
): readonly Candidate[] {
  const { found, add } = candidateList();
  const { change, etcd, layout, api } = situationOf(view);
  const network = api === 'answers' ? networkChange(view) : null;
  const members = view.desired.members.map(({ host }) => host);
  if (layout === 'installer') convertLayout(view, after, add);
  else if (isRelocating(view)) changeAddresses(view, after, add);
  else if (etcd === 'needs-certificates') repairCertificates(view, members, claims(after, add), add);
  else if (awaitingQuota(view).length > 0) raiseEtcdQuota(view, after, add);
  else if (change !== null) upgradeCluster(view, change, held, add);
  else if (network !== null) replaceCni(view, network, after, add);
  else upgradeOutdatedWorkers(view, held, [converge(view, after, add, found)], add);
  checkObjects(found, add);
  return found;
}

/** Lists the steps that bootstrap a new cluster or maintain an existing one. Returns the key of the step that writes the inventory. */
function converge(view: View, after: readonly string[], add: AddStep, found: readonly Candidate[]): string {
  const identified = add(clusterIdentity, OPERATOR, after, 'everything else refers to the cluster’s identity');
  const [identity = identified] = clearEtcdAlarms(view, [identified], add);
  revokeRights(view, [identity], add);
  if (resealNeeded(view)) add(vaultReseal, OPERATOR, [identity], 'spec.vault.recipients says who can open it');
  const { members, nodes, config } = view.desired;
  const external = members.length > 0 && config.spec.etcd.topology === 'external';
  const etcd = external ? setUpExternalEtcd(view, identity, add) : [];
  if (awaitsRestoredData(view)) return etcd.at(-1) ?? identity;
  const before = [...etcd, ...closeMetrics(view, [identity], add)];
  // If there are nodes, `makeCluster` calls `removeMachines` later, because the API servers must know etcd's new members before the old ones leave.
  const done =
    nodes.length === 0
      ? removeMachines(view, before, add)
      : closeCluster(makeCluster(view, identity, before, add), add);
  const last = defragment(view, done, add);
  const access = members.length === 0 ? [] : makeBackupKey(view, last, add);
  const kept = scheduleMaintenance(view, last, add, found);
  // Upgrade files remain on a node if an apply was interrupted after the upgrade, or if the upgrade was abandoned.
  for (const { host } of nodes)
    if (isUpgradeLeft(view, host) && !workersBehind(view).has(host))
      add(upgradeRemoved, host, last, 'no pending upgrade needs these files');
  const unseen = situationOf(view).api === 'silent';
  // No step may depend on `dnsSized`, the step that scales CoreDNS. An older keelson may have saved a plan without this step. To run such a plan, keelson must
  // leave the step out, which it can do only if no other step depends on it.
  if (nodes.length > 0 && !unseen)
    add(dnsSized, OPERATOR, last, 'DNS must scale with the cluster, and stay up during drains');
  const recorded = add(inventory, OPERATOR, [...last, ...access, ...kept], 'later changes are measured against it', {
    ...forgotten(view),
    ...(unseen ? { settings: 'keep' } : {}),
  });
  completePass(view, [recorded], add);
  // Enabling scheduled backups starts the first backup at once. That backup must include the new inventory, so the vault is copied to the machines first.
  const copied = vaultCopyHosts(view).map((on) =>
    add(vaultCopied, on, [recorded], 'the vault may be lost, or an old copy of it used', { after: 'inventory' }),
  );
  scheduleBackups(view, [recorded, ...copied], add);
  // The cluster is complete without the extra steps (such as opening the metrics ports), so they run after the inventory has been saved.
  if (!unseen) addExtras(view, [recorded], add);
  // Add-ons wait for the step that creates `spec.namespaces`, because an add-on may use such a namespace and its default resource requests.
  const spaces = found.filter(({ kind }) => kind === rightsGiven.kind).map(({ key }) => key);
  const isPartial = view.desired.files.unusable?.some(({ input }) => input.startsWith('addon-')) === true;
  if (nodes.length > 0 && !unseen)
    for (const step of isPartial ? [addonsReadable, addonsApplied] : [addonsApplied])
      add(step, OPERATOR, [recorded, ...spaces], 'they need a cluster that works');
  const addons = found.filter(({ kind }) => kind === addonsApplied.kind).map(({ key }) => key);
  retireEndpoint(view, [recorded, ...copied, ...addons], add);
  return recorded;
}

function addExtras(view: View, after: readonly string[], add: AddStep): void {
  const { config, nodes } = view.desired;
  openMetrics(view, after, add);
  signKubelets(view, 'last', after, add);
  if (config.spec.hardening !== undefined)
    for (const { host } of nodes) add(kubeletFilesClosed, host, after, 'spec.hardening asks for it');
}

function closeCluster(made: readonly string[], add: AddStep): readonly string[] {
  return [add(joinTokensRemoved, OPERATOR, made, 'whoever has one may join')];
}

/**
 * Returns the `forget` parameter of the `inventory` step. It lists the leaving machines that this plan removes completely, so that the vault can forget them.
 * While no API server answers, the plan removes no node, only dead etcd members.
 */
function forgotten(view: View): { forget?: string } {
  const { etcd, api } = situationOf(view);
  if (etcd === 'stopped') return {};
  const { leaving } = view.desired;
  const members = leaving.filter(
    ({ host, role }) => role === 'etcd' && (api !== 'silent' || isUnreachable(view, host)),
  );
  const gone = api === 'answers' ? leaving : members;
  const names = gone.map(({ host }): HostId => host);
  return names.length === 0 ? {} : { forget: names.join(',') };
}

function resealNeeded({ facts }: View): boolean {
  return facts.vault.is === 'known' && facts.vault.value.is === 'open' && facts.vault.value.reseal !== null;
}
