import { isSameCertificate } from '../../../desired/authority.ts';
import { appliedInventory } from '../../../facts/inventory.ts';
import type { View } from '../../../facts/types.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import { tryParseCertificate } from '../../../model/x509.ts';
import { isBootstrapped } from '../../../ports/vault.ts';
import { isStaticPod } from '../../../state/etcd/member-health.ts';
import { factIfKnown } from '../../../state/fact.ts';
import { isDue } from '../../../state/keys/ca-renewal.ts';
import { isOnlyVaultBehind } from '../../../state/network/relocation.ts';
import type { PlanRefusal } from '../types.ts';
import { versionPath } from '../upgrade/version-path.ts';
import { machineChanges } from './machine-changes.ts';

/** Refuses changes that `apply` cannot make after the bootstrap. keelson does not support these changes yet, and must not apply them partly. */
export const changes: PlanRefusal = (view) => {
  const { desired, facts } = view;
  const { configuredCa, caCertificate } = desired;
  const isOther = configuredCa !== null && caCertificate !== null && !isSameCertificate(configuredCa, caCertificate);
  if (!isBootstrapped(desired.cluster.phase)) {
    // During the bootstrap, etcd's CA in the vault can be replaced only until kubeadm has given it to an API server.
    const held = facts.vault.is === 'known' && facts.vault.value.is === 'open' && facts.vault.value.caCertificate;
    const late = desired.members.find(({ host }) => isBehindApiServer(view, host));
    if (!held || held === caCertificate || late === undefined) return [];
    const action =
      'Restore the old CA. Or create a new cluster with the new CA: run keelson reset, then keelson apply.';
    const message = `the CA that cluster.yaml names is not the one that the control plane ${late.host} was made with`;
    return [{ ...refusal('change.ca', message), action }];
  }
  const inventory = appliedInventory(view);
  if (inventory === undefined) return [];
  const { spec } = desired.config;
  const found: Finding[] = [];
  for (const { id: host } of desired.machines) {
    const record = factIfKnown(facts, host, 'record');
    if (record?.is !== 'record' || record.record.clusterName === desired.cluster.name) continue;
    // `ownership` reports a machine of another cluster.
    if (record.record.clusterUid !== desired.cluster.uid) continue;
    found.push(
      refusal(
        'change.name',
        `${host} belongs to cluster ${record.record.clusterName}; cluster.yaml calls it ${desired.cluster.name}`,
        host,
      ),
    );
  }
  const ofMachines = machineChanges(
    inventory.hosts,
    [...desired.machines, ...desired.away],
    desired.localBalancer !== null,
  );
  found.push(...ofMachines.filter(({ code }) => code !== 'change.address' || !isOnlyVaultBehind(view)));
  const ports = (p: { client: number; peer: number; metrics: number }): string =>
    `client ${p.client}, peer ${p.peer}, metrics ${p.metrics}`;
  if (ports(inventory.ports) !== ports(spec.etcd.ports))
    found.push(
      refusal(
        'change.ports',
        `etcd uses the ports ${ports(inventory.ports)}; cluster.yaml says ${ports(spec.etcd.ports)}`,
      ),
    );
  // A member fills a new data directory by copying the data from other members. So a single-member etcd cannot change its directory.
  if (inventory.dataDir !== spec.etcd.dataDir && desired.members.length === 1)
    found.push(
      refusal('change.data-dir', `the data directory is ${inventory.dataDir}; cluster.yaml says ${spec.etcd.dataDir}`),
    );
  if (inventory.algorithm !== spec.pki.algorithm)
    found.push(refusal('change.algorithm', `keys are ${inventory.algorithm}; cluster.yaml says ${spec.pki.algorithm}`));
  found.push(...versionPath(view));
  // During a rotation of etcd's CA, cluster.yaml may name either the old or the new CA.
  const isComing = configuredCa !== null && isSameCertificate(configuredCa, desired.rotation?.other ?? '');
  if (isOther && !isComing && !isDue(view, 'etcd-ca')) {
    found.push(refusal('change.ca', 'the CA that cluster.yaml names is not the one that the members trust'));
  }
  // The vault's CA is not compared with the inventory during a rotation of etcd's CA. The rotation is recorded outside the inventory, so the inventory may
  // still name the old CA.
  const isHeld = desired.rotation !== undefined;
  if (
    !isHeld &&
    caCertificate !== null &&
    tryParseCertificate(caCertificate)?.fingerprint256 !== inventory.caFingerprint256
  ) {
    found.push(refusal('change.ca', 'the vault’s CA is not the one that the members trust'));
  }
  return found;
};

/**
 * Whether the machine may already have an API server. This is assumed once a stacked etcd member has its static pod manifest, because kubeadm creates the API
 * server at about the same time.
 */
function isBehindApiServer(view: View, host: HostId): boolean {
  return view.facts.hosts.get(host)?.files.is === 'known' && isStaticPod(view, host);
}
