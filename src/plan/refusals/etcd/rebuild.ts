import { appliedInventory } from '../../../facts/inventory.ts';
import { refusal } from '../../../model/finding.ts';
import { compareVersions, minorOf } from '../../../model/version.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { memberHealth } from '../../../state/etcd/member-health.ts';
import { holdsData } from '../../../state/etcd/new-member.ts';
import { hasOurRecord } from '../../../state/owner.ts';
import { versionsOfManifests } from '../../../state/software/upgrade.ts';
import type { IntentOf } from '../../types.ts';
import { backupRefusals } from '../backup.ts';
import type { PlanRefusal } from '../types.ts';
import { oldCluster } from '../vault/old-cluster.ts';
import { oldVault } from '../vault/old-vault.ts';
import { mountsBeforeRestore } from './missing-mounts.ts';

type RestoreRefusal = PlanRefusal<IntentOf<'restore'>>;

/**
 * Refuses a rebuild from a backup while the cluster still has machines that cluster.yaml no longer lists. These machines could keep running beside the rebuilt
 * cluster. The vault would also forget them, although their private keys stay valid.
 */
const heldElsewhere: RestoreRefusal = (view, { destroyed }) => {
  const { cluster, leaving, nodes } = view.desired;
  const held = leaving.filter(
    ({ host, replaced }) => !replaced && !destroyed.includes(host) && hasOurRecord(view, host),
  );
  if (held.length === 0) return [];
  const works = held.some(({ host, member }) => member !== null && memberHealth(view, host) === null);
  const names = held.map(({ host }) => host).join(', ');
  const action =
    works && (nodes.length === 0 || liveCluster(view) !== null)
      ? 'Run keelson apply, which moves the data to the machines in cluster.yaml. After that you can restore a backup there.'
      : `Put ${names} back into cluster.yaml, then run the same command again. Afterwards keelson apply can remove them. If these machines never come back, switch them off instead, and name each with --destroyed.`;
  return held.map(({ host }) => {
    const message = holdsData(view, host)
      ? `${host}, which cluster.yaml does not list, has the data of ${cluster.name}: keelson would create a second cluster`
      : `${host}, which cluster.yaml does not list, has private keys of ${cluster.name}, and a new cluster would not know this machine`;
    return { ...refusal('restore.may-live', message, host), action };
  });
};

/** Refuses to rebuild a lost cluster with an older minor version. Its workers still run, and a kubelet must not be newer than an API server. */
const olderVersion: RestoreRefusal = (view) => {
  const before = appliedInventory(view)?.kubernetesVersion;
  const { nodes, config } = view.desired;
  const now = config.spec.kubernetesVersion;
  if (before === undefined || minorOf(now) >= minorOf(before) || !nodes.some(({ role }) => role === 'worker'))
    return [];
  const message = `the workers run Kubernetes ${before}, and cluster.yaml says ${now}`;
  const action = `Write ${before} into spec.kubernetesVersion, and run the same command again. Afterwards keelson apply can change the version.`;
  return [{ ...refusal('change.kubernetes-version', message), action }];
};

/**
 * Refuses a newer Kubernetes version when control planes have survived the loss of etcd. The restore would upgrade them with `kubeadm init`, without the
 * checks of an upgrade.
 */
const newerVersion: RestoreRefusal = (view) => {
  const { controlPlanes, config } = view.desired;
  const now = config.spec.kubernetesVersion;
  const [before, ...others] = new Set([...controlPlanes.keys()].flatMap((host) => versionsOfManifests(view, host)));
  if (before === undefined || others.length > 0 || compareVersions(before, now) >= 0) return [];
  const message = `the control planes run Kubernetes ${before}, and cluster.yaml says ${now}`;
  const action = `Write ${before} into spec.kubernetesVersion, with its software, and run the same command again. Afterwards keelson apply can upgrade.`;
  return [{ ...refusal('change.kubernetes-version', message), action }];
};

/**
 * The checks that can refuse to rebuild a cluster from a backup. A rebuild is needed when no machine in cluster.yaml has any data of the cluster. The rebuild
 * then creates the cluster with an `apply`, whose own checks run when that `apply` is planned.
 */
export const rebuildRefusals: readonly RestoreRefusal[] = [
  mountsBeforeRestore,
  heldElsewhere,
  oldVault,
  ...backupRefusals,
  olderVersion,
  newerVersion,
  oldCluster,
];
