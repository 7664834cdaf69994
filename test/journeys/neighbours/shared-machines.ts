import { expect } from 'vitest';
import type { Machine } from '../../../lab/index.ts';
import { hostsOf, type TestCluster } from '../../e2e/harness.ts';
import { networkOf, ofAll } from '../../e2e/machine-state.ts';
import { kubectl } from '../../e2e/nodes.ts';
import { sh } from '../../e2e/plain-kubeadm.ts';
import { secondKubernetesOf, startSecondKubernetes } from '../../e2e/second-kubernetes.ts';
import type { Case } from '../journey.ts';

/** The directory of somebody else's volume, beside those of kubelet and containerd, on the same file system. */
const VOLUME = '/var/lib/theirs';

/** A pod that has the directory as a local volume, and a part of it as a hostPath. The kubelet mounts both below its own directory. */
const podOn = (node: string): string => `
apiVersion: v1
kind: PersistentVolume
metadata: { name: theirs-${node} }
spec:
  capacity: { storage: 1Gi }
  accessModes: [ReadWriteOnce]
  persistentVolumeReclaimPolicy: Retain
  storageClassName: ""
  claimRef: { namespace: default, name: theirs-${node} }
  local: { path: ${VOLUME} }
  nodeAffinity:
    required: { nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: In, values: [${node}] }] }] }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: theirs-${node} }
spec:
  accessModes: [ReadWriteOnce]
  storageClassName: ""
  volumeName: theirs-${node}
  resources: { requests: { storage: 1Gi } }
---
apiVersion: v1
kind: Pod
metadata: { name: ${node} }
spec:
  nodeName: ${node}
  containers:
    - name: theirs
      image: keelson.dev/lab/busybox:1.35.0
      command: ["sleep", "100000"]
      volumeMounts:
        - { name: local, mountPath: /local }
        - { name: folder, mountPath: /folder, subPath: inner }
  volumes:
    - { name: local, persistentVolumeClaim: { claimName: theirs-${node} } }
    - { name: folder, hostPath: { path: ${VOLUME} } }
`;

/** Files of somebody else in directories that keelson, kubeadm and the pods' network use as well. */
const BESIDE = [
  '/etc/cni/net.d/theirs.txt',
  '/opt/cni/bin/theirs',
  '/etc/kubernetes/theirs.conf',
  '/etc/kubernetes/pki/theirs.pem',
];

/** /var/lib is moved to another place of the machine, and a link leads there. */
const MOVED = [
  'systemctl stop containerd && mkdir /srv/lib && mount --bind /var/lib /srv/lib && umount -l /var/lib',
  '! mountpoint -q /var/lib && rm -rf --one-file-system /var/lib && ln -s /srv/lib /var/lib && systemctl start containerd',
].join(' && ');

let foreign: Readonly<Record<string, unknown>>;
let network: Readonly<Record<string, readonly string[]>>;

async function foreignOn(machine: Machine): Promise<unknown> {
  const script = `find ${VOLUME}/ ${BESIDE.join(' ')} -type f -exec sha256sum {} + | sort -k 2`;
  const { stdout } = await machine.exec(['sh', '-c', script], { allowFailure: true });
  return { files: stdout.trim().split('\n'), second: await secondKubernetesOf(machine) };
}

/** Gives the machines somebody else's links, firewall rules and volumes. */
export async function shareMachines(cluster: TestCluster): Promise<void> {
  await sh(cluster.machine('worker-0'), MOVED);
  await sh(cluster.machine('cp-0'), 'mkdir /var/lib/big; rm -rf /var/lib/kubelet; ln -s big /var/lib/kubelet');
  // Another kube-proxy has its own rules on the machine for etcd.
  await sh(cluster.machine('etcd-0'), 'iptables -N KUBE-SERVICES && iptables -A FORWARD -j KUBE-SERVICES');
  for (const machine of hostsOf(cluster)) {
    await machine.exec(['sh', '-c', 'iptables -t nat -N KEPT && iptables -t nat -A POSTROUTING -j KEPT']);
    await machine.writeFile(`${VOLUME}/inner/file`, `of ${machine.name}\n`);
  }
  network = await ofAll(hostsOf(cluster), networkOf);
}

export const sharedMachineCases: readonly Case[] = [
  {
    name: 'somebody’s Kubernetes, volumes and files stay beside the cluster',
    needed: true,
    run: async (cluster) => {
      for (const machine of hostsOf(cluster)) for (const path of BESIDE) await machine.writeFile(path, 'theirs\n');
      await startSecondKubernetes([cluster.machine('etcd-0'), ...hostsOf(cluster, 'control-plane', 'worker')]);
      const controlPlane = cluster.machine('cp-0');
      await controlPlane.writeFile('/root/pods.yaml', ['cp-0', 'worker-0'].map(podOn).join('---\n'));
      await kubectl(controlPlane, 'apply', '-f', '/root/pods.yaml');
      await kubectl(controlPlane, 'wait', '--for=condition=Ready', 'pod/cp-0', 'pod/worker-0', '--timeout=90s');
      await kubectl(controlPlane, 'exec', 'worker-0', '--', 'sh', '-c', 'echo written >/local/by-the-pod');
      foreign = await ofAll(hostsOf(cluster), foreignOn);
      expect(foreign['worker-0']).toMatchObject({
        files: { length: BESIDE.length + 2 },
        second: expect.stringMatching(/kubepods.*\ntheirs\nkept/),
      });
      expect(await sh(cluster.machine('worker-0'), 'grep -c /theirs /proc/self/mountinfo')).toBe('2');
    },
  },
  {
    name: 'a reset leaves their files, processes and rules',
    needed: true,
    last: true,
    run: async (cluster) => {
      await cluster.keelsonEnds(0, ['reset', '--confirm', 'lab']);
      expect(await ofAll(hostsOf(cluster), foreignOn)).toEqual(foreign);
      expect(await ofAll(hostsOf(cluster), networkOf)).toEqual(network);
      expect(await sh(cluster.machine('cp-0'), 'readlink /var/lib/kubelet; ls -A /var/lib/big')).toBe('big');
      expect(await sh(cluster.machine('worker-0'), 'readlink /var/lib; ls -d /srv/lib/kubelet || true')).toBe(
        '/srv/lib',
      );
    },
  },
  {
    name: 'the machines become a cluster again',
    run: async (cluster) => {
      // A machine for etcd can belong to only one of the two clusters.
      await sh(cluster.machine('etcd-0'), 'systemctl stop second');
      const { 'etcd-0': _, ...kept } = foreign;
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      expect(await ofAll(hostsOf(cluster), foreignOn)).toMatchObject(kept);
    },
  },
];
