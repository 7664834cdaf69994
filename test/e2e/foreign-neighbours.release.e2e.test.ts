import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Machine } from '../../lab/index.ts';
import type { TestCluster } from './harness.ts';
import { networkOf, ofAll } from './machine-state.ts';
import { createNodes, kubectl } from './nodes.ts';
import { secondKubernetesOf, startSecondKubernetes } from './second-kubernetes.ts';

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

describe('machines on which somebody else has a Kubernetes, volumes and firewall rules', () => {
  let cluster: TestCluster;
  let foreign: Readonly<Record<string, unknown>>;
  let network: Readonly<Record<string, readonly string[]>>;

  const run = (name: string, script: string) => cluster.machine(name).exec(['sh', '-c', script]);

  async function foreignOn(machine: Machine): Promise<unknown> {
    const script = `find ${VOLUME}/ ${BESIDE.join(' ')} -type f -exec sha256sum {} + | sort -k 2`;
    const { stdout } = await machine.exec(['sh', '-c', script], { allowFailure: true });
    return { files: stdout.trim().split('\n'), second: await secondKubernetesOf(machine) };
  }

  beforeAll(async () => {
    cluster = await createNodes({
      name: 'foreign-reset',
      machines: ['etcd-0', 'cp-0', 'worker-0'].map((name) => ({ name })),
      config: async (_file, lab) => {
        await lab.machine('worker-0').exec(['sh', '-c', MOVED]);
        await lab
          .machine('cp-0')
          .exec(['sh', '-c', 'mkdir /var/lib/big; rm -rf /var/lib/kubelet; ln -s big /var/lib/kubelet']);
        // On the machine for etcd another kube-proxy has its own rules.
        await lab
          .machine('etcd-0')
          .exec(['sh', '-c', 'iptables -N KUBE-SERVICES && iptables -A FORWARD -j KUBE-SERVICES']);
        for (const machine of lab.machines()) {
          await machine.exec(['sh', '-c', 'iptables -t nat -N KEPT && iptables -t nat -A POSTROUTING -j KEPT']);
          await machine.writeFile(`${VOLUME}/inner/file`, `of ${machine.name}\n`);
        }
      },
    });
    network = await ofAll(cluster.machines(), networkOf);
    await cluster.install();
    for (const machine of cluster.machines()) for (const path of BESIDE) await machine.writeFile(path, 'theirs\n');
    const [first, ...others] = cluster.machines();
    if (first === undefined) throw new Error('a lab without machines');
    await startSecondKubernetes([first, ...others]);
    const controlPlane = cluster.machine('cp-0');
    await controlPlane.writeFile('/root/pods.yaml', ['cp-0', 'worker-0'].map(podOn).join('---\n'));
    await kubectl(controlPlane, 'apply', '-f', '/root/pods.yaml');
    await kubectl(controlPlane, 'wait', '--for=condition=Ready', 'pod/cp-0', 'pod/worker-0', '--timeout=90s');
    await kubectl(controlPlane, 'exec', 'worker-0', '--', 'sh', '-c', 'echo written >/local/by-the-pod');
    foreign = await ofAll(cluster.machines(), foreignOn);
  }, 600_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('what is foreign goes on beside the cluster, which takes none of it for its own', {
    timeout: 100_000,
  }, async () => {
    expect(foreign['worker-0']).toMatchObject({
      files: { length: BESIDE.length + 2 },
      second: expect.stringMatching(/kubepods.*\ntheirs\nkept/),
    });
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    expect((await run('worker-0', 'grep -c /theirs /proc/self/mountinfo')).stdout.trim()).toBe('2');
  });

  it('a reset leaves it as it is: files, processes and rules', { timeout: 300_000 }, async () => {
    await cluster.keelsonEnds(0, ['reset', '--confirm', 'lab']);
    expect(await ofAll(cluster.machines(), foreignOn)).toEqual(foreign);
    expect(await ofAll(cluster.machines(), networkOf)).toEqual(network);
    expect((await run('cp-0', 'readlink /var/lib/kubelet; ls -A /var/lib/big')).stdout).toBe('big\n');
    expect((await run('worker-0', 'readlink /var/lib; ls -d /srv/lib/kubelet || true')).stdout).toBe('/srv/lib\n');
  });

  it('the machines can be taken again', { timeout: 400_000 }, async () => {
    // A machine for etcd can belong to only one of the two clusters.
    await run('etcd-0', 'systemctl stop second');
    const { 'etcd-0': _, ...kept } = foreign;
    await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 350_000 });
    expect(await ofAll(cluster.machines(), foreignOn)).toMatchObject(kept);
  });
});
