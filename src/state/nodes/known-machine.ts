import { etcdCa } from '../../desired/certificates.ts';
import { paths } from '../../desired/paths.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { desiredNode, liveCluster, liveNodeNamed } from '../cluster-view.ts';
import { factIfKnown, factOf } from '../fact.ts';
import { isMarked } from '../owner.ts';
import { trustsAnother, trustsOurs, wasNode } from './node-remains.ts';

/**
 * Whether this machine, identified by its machine-id, was part of the last finished apply, and has joined no other cluster since. If so, its files belong to
 * this cluster, even when its host record is missing.
 */
export function isKnownMachine(view: View, host: HostId): boolean {
  const before = appliedInventory(view)?.hosts.find(({ name }) => name === host);
  const facts = view.facts.hosts.get(host);
  if (before === undefined || before.replaced === true || facts?.machine.is !== 'known' || facts.files.is !== 'known')
    return false;
  return facts.machine.value.machineId === before.machineId && !trustsAnother(view, host);
}

/**
 * Whether somebody has deleted keelson's host record from a machine that still belongs to this cluster. Two things together prove that it belongs: a file that
 * keelson has written, and a CA certificate of the cluster. The certificate alone is not enough, because a company's CA may serve several clusters. A reset
 * removes the file and the certificate, so the result is false after a reset.
 */
export function hasLostRecord(view: View, host: HostId): boolean {
  const { cluster, caCertificate } = view.desired;
  if (factIfKnown(view.facts, host, 'record')?.is !== 'absent' || cluster.uid === null || !isKnownMachine(view, host))
    return false;
  const files = factOf(view, host, 'files');
  const wasMember = isMarked(files, paths.kubeletDropIn) && files.text.get(etcdCa.certPath) === caCertificate;
  return wasMember || (wasNode(view, host) && trustsOurs(view, host));
}

/** Whether the machine was a node after the last finished apply, but its Node has been deleted since. */
export function isNodeGone(view: View, host: HostId): boolean {
  return (
    liveCluster(view) !== null &&
    liveNodeNamed(view, desiredNode(view, host).name) === undefined &&
    isKnownMachine(view, host)
  );
}

/** Whether cluster.yaml lists the machine as a Kubernetes node. If so, kubeadm manages its etcd. */
export function isListedNode({ desired }: View, on: HostId): boolean {
  return desired.nodes.some((node) => node.host === on);
}
