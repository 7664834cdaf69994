import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import type { Machine } from '../../lab/index.ts';
import type { TestCluster } from './harness.ts';
import type { Running } from './keelson-process.ts';
import { kubectl } from './nodes.ts';

const BACKUP = 'with-ledger.backup';
const PATIENT = { timeout: 180_000, interval: 2_000 };

const ledger = `
apiVersion: v1
kind: Namespace
metadata: { name: ledger }
---
apiVersion: v1
kind: Secret
metadata: { name: db, namespace: ledger }
stringData: { PASSWORD: swordfish }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: ledger }
spec:
  storageClassName: ledger
  persistentVolumeReclaimPolicy: Retain
  capacity: { storage: 1Mi }
  accessModes: [ReadWriteOnce]
  local: { path: /srv/ledger }
  nodeAffinity:
    required: { nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: In, values: [cp-0] }] }] }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db, namespace: ledger }
spec:
  selector: { matchLabels: { app: db } }
  template:
    metadata: { labels: { app: db } }
    spec:
      terminationGracePeriodSeconds: 1
      tolerations: [{ key: node-role.kubernetes.io/control-plane, operator: Exists }]
      containers:
        - name: db
          image: keelson.dev/lab/busybox:1.35.0
          command: [sleep, 1d]
          envFrom: [{ secretRef: { name: db } }]
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { storageClassName: ledger, accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Mi } } }
`;

/** Deletes a namespace, and gets its StatefulSet back from a backup, with the data of its retained volume. */
export async function deletedNamespaceComesBack(cluster: TestCluster): Promise<void> {
  const machine = cluster.machine('cp-0');
  const inDb = (line: string) => kubectl(machine, '-n', 'ledger', 'exec', 'db-0', '--', 'sh', '-c', line);
  const apply = async (manifests: string): Promise<void> => {
    await machine.writeFile('/root/ledger.yaml', manifests);
    await kubectl(machine, 'apply', '-f', '/root/ledger.yaml');
    await kubectl(machine, '-n', 'ledger', 'rollout', 'status', 'statefulset/db', '--timeout=180s');
  };
  await machine.exec(['mkdir', '-p', '/srv/ledger']);
  await apply(ledger);
  await inDb('echo 42 >/data/balance');
  await cluster.keelsonEnds(0, ['backup', 'create', '--out', BACKUP, '--force']);
  await kubectl(machine, 'create', 'configmap', 'later');
  await kubectl(machine, 'delete', 'namespace', 'ledger');
  const before = await traces(machine);

  const get = ['backup', 'kubectl', BACKUP, '--', 'get', 'statefulsets', 'db', 'other', '-n', 'ledger', '-o', 'name'];
  const looked = await cluster.keelsonEnds(1, get, await withKubectl());
  expect(looked.stderr).toContain('"other" not found');
  expect(looked.stdout).toBe('statefulset.apps/db\n');

  const exported = await cluster.keelsonEnds(0, ['backup', 'export', BACKUP, '--namespace', 'ledger']);
  expect(exported.stderr).toContain('The volume ledger of the claim data-db-0 binds again');
  expect(await traces(machine)).toEqual(before);
  expect(await kubectl(machine, 'get', 'namespace', 'ledger', '--ignore-not-found')).toBe('');
  await apply(exported.stdout);
  expect(await inDb('cat /data/balance; echo $PASSWORD')).toBe('42\nswordfish\n');
  expect(await kubectl(machine, 'get', 'configmap', 'later', '-o', 'name')).toBe('configmap/later\n');
}

/** Expects that a running copy is isolated and changes no plan, and that the machine removes it after keelson was killed. */
export async function killedCopyLeavesNothing(cluster: TestCluster): Promise<void> {
  const machine = cluster.machine('cp-0');
  const before = await traces(machine);
  const running = await watchBackup(cluster);
  const links = 'nsenter --net --target "$(cat /var/lib/keelson/copy-*/server.pid)" ip -o link show up | cut -d: -f2';
  expect((await machine.exec(['sh', '-c', links])).stdout.trim()).toBe('lo');
  await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  running.kill('SIGKILL');
  await running.done;
  expect(await traces(machine)).not.toEqual(before);
  await expect.poll(() => traces(machine), PATIENT).toEqual(before);
}

/** Kills the copy's API server, as the kernel does at the memory limit. */
export async function deadCopyIsReported(cluster: TestCluster): Promise<void> {
  const running = await watchBackup(cluster);
  await cluster.machine('cp-0').exec(['sh', '-c', 'kill -KILL "$(cat /var/lib/keelson/copy-*/server.pid)"']);
  expect(await running.done).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('API server was killed') });
}

/** Cuts the power of cp-0 while it serves a copy. */
export async function powerCutLeavesNoCopy(cluster: TestCluster): Promise<void> {
  const machine = cluster.machine('cp-0');
  const before = await traces(machine);
  const running = await watchBackup(cluster);
  await machine.powerOff();
  expect((await running.done).stderr).toContain('host.unreachable');
  await machine.boot();
  await expect.poll(() => traces(machine), PATIENT).toEqual(before);
  await expect.poll(() => kubectl(machine, 'get', '--raw', '/readyz'), PATIENT).toBe('ok');
}

async function watchBackup(cluster: TestCluster): Promise<Running> {
  await cluster.keelsonEnds(0, ['backup', 'create', '--out', BACKUP, '--force']);
  const { promise: printed, resolve: interact } = Promise.withResolvers<string>();
  const args = ['backup', 'kubectl', BACKUP, '--', 'get', 'namespaces', '--watch'];
  const running = cluster.start(args, { ...(await withKubectl()), interact });
  expect(await Promise.race([printed, running.done.then(({ stderr }) => stderr)])).toMatch(/^NAME/);
  return running;
}

async function withKubectl(): Promise<{ env: Record<string, string> }> {
  const { dir, manifest } = await ensureBundle({ content: 'cluster' });
  const path = manifest.files.find(({ name }) => name === 'kubectl')?.path ?? '';
  return { env: { PATH: `${dirname(join(dir, path))}:${process.env.PATH}` } };
}

/** Lists the machine's images, and the files, units, containers, mounts and processes of copies. */
export async function traces(machine: Machine): Promise<readonly string[]> {
  const script = `{
    find /var/lib/keelson /etc/systemd/system /run/containerd /sys/fs/cgroup -maxdepth 3
    systemctl list-units --plain; ctr -n k8s.io containers ls -q; ctr -n k8s.io snapshots ls
    cat /proc/mounts /proc/[0-9]*/cgroup
  } 2>/dev/null | grep 'keelson[-/]copy-'; ctr -n k8s.io images ls -q`;
  return (await machine.exec(['sh', '-c', script])).stdout.split('\n').toSorted();
}
