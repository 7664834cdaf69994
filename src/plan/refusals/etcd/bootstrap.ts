import { paths } from '../../../desired/paths.ts';
import type { View } from '../../../facts/types.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import { isBootstrapped } from '../../../ports/vault.ts';
import { holdsData } from '../../../state/etcd/new-member.ts';
import { givenUpBy } from '../../../state/etcd/replaced-cluster-id.ts';
import { factIfKnown, textOn } from '../../../state/fact.ts';
import type { PlanRefusal } from '../types.ts';

/**
 * Refuses a bootstrap unless two things are certain: the vault records no cluster, and no machine has etcd data. Data from an interrupted bootstrap is
 * accepted. keelson recognises such data by its host record on the machine, and by the token in the machine's kubeadm configuration.
 */
export const unsafeBootstrap: PlanRefusal = (view) => {
  if (isBootstrapped(view.desired.cluster.phase)) return [];
  return view.desired.members.flatMap(({ host }) => {
    const facts = view.facts.hosts.get(host);
    if (facts === undefined || facts.etcdData.is === 'unknown') {
      const because = facts?.etcdData.is === 'unknown' ? facts.etcdData.because : 'keelson has not collected it';
      return [
        refusal(
          'safety.unknown-fact',
          `cannot tell whether ${host} holds etcd data (${because}); keelson creates a cluster only on machines that are certainly empty`,
          host,
        ),
      ];
    }
    const record = facts.record.is === 'known' && facts.record.value.is === 'record' ? facts.record.value.record : null;
    // The machine's record names a cluster, but without a vault there is no cluster uid to compare it with. A separate check, `ownership`, already refuses such
    // a machine, so nothing is reported here.
    if (record !== null && view.desired.cluster.uid === null) return [];
    // This bootstrap may replace a lost etcd cluster. keelson's record on the machine may still name that cluster, because a manual `kubeadm reset` does not
    // delete the record. Such a machine is accepted if it has no etcd data.
    const isGivenUp = !holdsData(view, host) && givenUpBy(view.desired.cluster.token) === record?.etcdClusterId;
    if (record?.etcdClusterId !== undefined && !isGivenUp) return [unknownCluster(view, host, record.etcdClusterId)];
    // `foreignControlPlaneFiles` is skipped for a stacked etcd: those machines are also Kubernetes nodes, and
    // `foreignNodes` already does this check for nodes.
    const stacked = view.desired.config.spec.etcd.topology === 'stacked';
    return [...dataFindings(view, host, record !== null), ...(stacked ? [] : foreignControlPlaneFiles(view, host))];
  });
};

/**
 * Refuses a machine whose host record names an etcd cluster that the vault does not know. Usually the vault is outdated. But if keelson is restoring a lost
 * cluster, the machine may instead have missed an earlier restore, so the advice names both causes.
 */
function unknownCluster(view: View, host: HostId, id: string): Finding {
  const found = refusal(
    'safety.vault-old',
    `${host} belongs to etcd cluster ${id}, but this vault does not know that cluster`,
    host,
  );
  if (holdsData(view, host) || givenUpBy(view.desired.cluster.token) === undefined) return found;
  const action = `Restore the newest copy of the vault directory. If this copy is the newest, ${host} has missed an earlier restore: delete ${paths.record} there, and run the same command again.`;
  return { ...found, action };
}

function dataFindings(view: View, host: HostId, recorded: boolean): Finding[] {
  const data = factIfKnown(view.facts, host, 'etcdData');
  if (data === undefined) return [];
  const { dataDir } = view.desired.config.spec.etcd;
  if (data.is === 'foreign')
    return [
      refusal(
        'safety.foreign-data',
        `${dataDir} on ${host} contains files that are not from etcd: ${data.entries.slice(0, 3).join(', ')}`,
        host,
      ),
    ];
  if (data.is !== 'data' && data.is !== 'remains') return [];
  const config = textOn(view, host, paths.kubeadmConfig);
  const { token, phase } = view.desired.cluster;
  // The data is ours if the machine's kubeadm configuration has the vault's `initial-cluster-token`. A stacked etcd skips this test, because the configuration
  // no longer has the token once kubeadm manages the member.
  const stacked = view.desired.config.spec.etcd.topology === 'stacked';
  if (phase === 'founding' && recorded && (stacked || (token !== null && config?.includes(token)))) return [];
  return [
    refusal(
      'safety.foreign-data',
      `${dataDir} on ${host} holds the data of an etcd that this vault does not know`,
      host,
    ),
  ];
}

/** Finds static pod manifests and CA keys on the machine that belong to another cluster's control plane. */
function foreignControlPlaneFiles(view: View, host: HostId): Finding[] {
  const files = factIfKnown(view.facts, host, 'files');
  if (files === undefined) return [];
  const managed = new Set(files.at.keys());
  const strange = files.entries.filter(
    (e) =>
      e.type !== 'directory' &&
      !managed.has(e.path) &&
      (isManifest(e.path) || /\/(?:ca|sa|apiserver|front-proxy-ca)\.(?:key|crt|pub)$/.test(e.path)),
  );
  if (strange.length === 0) return [];
  return [
    refusal(
      'safety.foreign-control-plane',
      `${host} already has ${strange
        .slice(0, 3)
        .map((e) => e.path)
        .join(', ')}`,
      host,
    ),
  ];
}

/** Whether the kubelet reads the file as a manifest. The kubelet ignores names that start with a dot, and the kubelet package installs one such file. */
function isManifest(path: string): boolean {
  return path.startsWith(`${paths.manifestDirectory}/`) && !path.startsWith(`${paths.manifestDirectory}/.`);
}
