import { stringify } from 'yaml';
import { certManagerImage, certManagerManifests } from './cert-manager.ts';
import { addImage } from './extra-images.ts';
import type { Machine } from './machine.ts';

/** The volumes of each machine. One that had a member is not used again. */
const DISKS = [...'abcdefgh'];

/** Gives a Kubernetes cluster of lab machines what an etcd on Kubernetes needs: cert-manager, and volumes on each machine. */
export async function prepareForEtcdSets(machines: readonly Machine[], controlPlane: string): Promise<void> {
  const machine = machines.find(({ name }) => name === controlPlane);
  if (machine === undefined) throw new Error(`there is no machine ${controlPlane}`);
  await addImage(machines, await certManagerImage());
  // The volumes are folders of the machines, and Kubernetes does not give those to the user of a pod.
  const folders = DISKS.map((disk) => `/srv/${disk}`).join(' ');
  for (const one of machines) await one.exec(['sh', '-c', `mkdir -p ${folders} && chown 65532:65532 ${folders}`]);
  const volumes = machines.flatMap(({ name }) => DISKS.map((disk, n) => volumeOn(name, disk, n < LARGE)));
  const classes = [storageClass, largeStorageClass];
  const texts = [await certManagerManifests(), ...[...classes, ...volumes].map((one) => stringify(one))];
  await machine.writeFile('/root/for-etcd-sets.yaml', texts.join('\n---\n'));
  const kubectl = ['kubectl', '--kubeconfig=/etc/kubernetes/admin.conf', 'apply', '--server-side'] as const;
  await machine.exec([...kubectl, '-f', '/root/for-etcd-sets.yaml']);
}

/** Empties the volumes that nobody uses any more, and offers them again. */
export async function freeVolumes(machines: readonly Machine[], controlPlane: string): Promise<void> {
  const first = machines.find(({ name }) => name === controlPlane);
  for (const machine of machines) await machine.exec(['sh', '-c', 'rm -rf /srv/?/member /srv/?/wal']);
  const kubectl = 'kubectl --kubeconfig=/etc/kubernetes/admin.conf';
  const released = `${kubectl} get pv -o jsonpath='{.items[?(@.status.phase=="Released")].metadata.name}'`;
  const free = `${kubectl} patch pv $one --type=merge --patch='{"spec":{"claimRef":null}}'`;
  await first?.exec(['sh', '-ec', `for one in $(${released}); do ${free}; done`]);
}

/** A volume is chosen when its pod has a node: two members must not get volumes of the same one. */
export const storageClass = {
  apiVersion: 'storage.k8s.io/v1',
  kind: 'StorageClass',
  metadata: { name: 'local' },
  provisioner: 'kubernetes.io/no-provisioner',
  volumeBindingMode: 'WaitForFirstConsumer',
};

/** Volumes of this class may grow. Nobody makes them larger, so that they are larger from the beginning. */
export const largeStorageClass = { ...storageClass, metadata: { name: 'large' }, allowVolumeExpansion: true };
/** How many volumes of each machine have that class. */
const LARGE = 2;

function volumeOn(node: string, disk: string, isLarge: boolean): object {
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }];
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: `${node}-${disk}` },
    spec: {
      storageClassName: (isLarge ? largeStorageClass : storageClass).metadata.name,
      capacity: { storage: isLarge ? '16Gi' : '8Gi' },
      accessModes: ['ReadWriteOnce'],
      persistentVolumeReclaimPolicy: 'Retain',
      hostPath: { path: `/srv/${disk}` },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
    },
  };
}
