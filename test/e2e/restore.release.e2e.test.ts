import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { TestCluster } from './harness.ts';
import { configureForUse, putToUse, survives } from './in-use/index.ts';
import { createNodes, kubectl, withVirtualIp } from './nodes.ts';

/** A restore takes four minutes on a busy computer, and then its pod test follows. */
const RESTORE = { timeoutMs: 600_000 };
/** The longest case runs three restores. */
const LONG = { timeout: 1_800_000 };
const CONTROL_PLANES = ['cp-0', 'cp-1', 'cp-2'];

const objects = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: kegs.example.com }
spec:
  group: example.com
  names: { kind: Keg, plural: kegs }
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: sleeper }
spec:
  replicas: 2
  selector: { matchLabels: { app: sleeper } }
  template:
    metadata: { labels: { app: sleeper } }
    spec:
      terminationGracePeriodSeconds: 0
      containers:
        - { name: sleeper, image: "keelson.dev/lab/busybox:1.35.0", command: [sleep, "86400"] }
---
apiVersion: v1
kind: Service
metadata: { name: sleeper }
spec: { selector: { app: sleeper }, ports: [{ port: 80 }] }
---
apiVersion: v1
kind: Secret
metadata: { name: password }
stringData: { password: there }
`;

// The cases follow one another on one cluster.
describe('a stacked cluster in use, with a backup', () => {
  let cluster: TestCluster;
  let backup: string;
  beforeAll(async () => {
    cluster = await createNodes({
      name: 'e2e-restore',
      machines: [...CONTROL_PLANES, 'worker-0'].map((name) => ({ name })),
      config: (file, lab) => {
        withVirtualIp(file, lab);
        configureForUse(file);
      },
    });
    await cluster.install();
    await putToUse(cluster);
    backup = join(cluster.folder, 'lab.backup');
    const first = cluster.machine('cp-0');
    await first.writeFile('/root/objects.yaml', objects);
    await kubectl(first, 'apply', '-f', '/root/objects.yaml');
    await kubectl(first, 'wait', '--for=condition=Established', 'crd/kegs.example.com');
    await first.writeFile('/root/keg.yaml', 'apiVersion: example.com/v1\nkind: Keg\nmetadata: { name: stout }\n');
    await kubectl(first, 'apply', '-f', '/root/keg.yaml');
    await kubectl(first, 'rollout', 'status', 'deployment/sleeper', '--timeout=180s');
    // The token of kubeadm init expires after a minute. A backup with it would bring it back for a moment.
    const secrets = () => kubectl(first, 'get', 'secrets', '--namespace=kube-system', '-o', 'name');
    await vi.waitFor(async () => expect(await secrets()).not.toContain('bootstrap-token-'), {
      timeout: 180_000,
      interval: 1_000,
    });
    await cluster.keelsonEnds(0, ['backup', 'create', '--out', backup]);
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  /** Changes much, so that controllers and kubelets know newer revisions than the backup has. */
  async function changeMuch(): Promise<void> {
    const first = cluster.machine('cp-0');
    await kubectl(first, 'delete', 'deployment/sleeper', 'service/sleeper', 'secret/password', 'crd/kegs.example.com');
    await kubectl(first, 'create', 'configmap', 'since', '--from-literal=key=gone');
    await kubectl(
      first,
      'create',
      'deployment',
      'since',
      '--image=keelson.dev/lab/busybox:1.35.0',
      '--',
      'sleep',
      '1d',
    );
    await kubectl(first, 'rollout', 'status', 'deployment/since', '--timeout=180s');
  }

  async function expectRestored(damage?: () => Promise<void>): Promise<void> {
    const { ms } = await survives(cluster, async () => {
      await damage?.();
      return cluster.keelsonEnds(0, ['restore', backup, '--yes', '--confirm', 'lab'], RESTORE);
    });
    process.stdout.write(`restored in ${(ms / 1000).toFixed(1)} s\n`);
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    const first = cluster.machine('cp-0');
    const names = async (...what: readonly string[]): Promise<string[]> =>
      (await kubectl(first, 'get', ...what, '-o', 'name')).trim().split('\n').sort();
    expect(await names('deployments,services,secrets,kegs')).toEqual([
      'deployment.apps/sleeper',
      'keg.example.com/stout',
      'secret/password',
      'service/kubernetes',
      'service/sleeper',
    ]);
    expect(await names('configmaps')).toEqual(['configmap/kube-root-ca.crt']);
    await kubectl(first, 'rollout', 'status', 'deployment/sleeper', '--timeout=180s');
    // Controllers, scheduler and kubelets work on, without a restart by hand.
    await kubectl(first, 'scale', 'deployment/sleeper', '--replicas=4');
    await kubectl(first, 'rollout', 'status', 'deployment/sleeper', '--timeout=180s');
    await expect.poll(() => names('pods'), { timeout: 120_000 }).toHaveLength(4);
    await kubectl(first, 'scale', 'deployment/sleeper', '--replicas=2');
    await cluster.keelsonEnds(0, ['status']);
  }

  it('gets back what somebody has deleted', LONG, async () => {
    await changeMuch();
    await expectRestored();
  });

  it('gets back what was there before the restore, if that was a mistake', LONG, async () => {
    const first = () => cluster.machine('cp-0');
    await changeMuch();
    await survives(cluster, async () => {
      await cluster.keelsonEnds(0, ['restore', backup, '--yes', '--confirm', 'lab'], RESTORE);
      await cluster.keelsonEnds(0, ['restore', '--undo', '--yes', '--confirm', 'lab'], RESTORE);
    });
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    const left = (await kubectl(first(), 'get', 'deployments', '-o', 'name')).trim();
    expect(left).toBe('deployment.apps/since');
    await kubectl(first(), 'scale', 'deployment/since', '--replicas=2');
    await kubectl(first(), 'rollout', 'status', 'deployment/since', '--timeout=180s');
    await cluster.keelsonEnds(0, ['restore', '--discard-old', '--yes', '--confirm', 'lab']);
    await cluster.keelsonEnds(0, ['restore', backup, '--yes', '--confirm', 'lab'], RESTORE);
  });

  it('lives on after the loss of all disks of etcd', LONG, async () => {
    await changeMuch();
    await expectRestored(async () => {
      for (const name of CONTROL_PLANES) await cluster.machine(name).exec(['rm', '-rf', '/var/lib/etcd/member']);
    });
  });

  it('goes on when an old member is switched on again', LONG, async () => {
    await cluster.machine('cp-2').powerOff();
    await cluster.keelson(['restore', backup, '--yes', '--confirm', 'lab'], RESTORE);
    await cluster.machine('cp-2').boot();
    await expect
      .poll(async () => (await cluster.keelson(['apply', '--yes'], RESTORE)).exitCode, {
        timeout: RESTORE.timeoutMs,
        interval: 5_000,
      })
      .toBe(0);
    expect(await cluster.document(0, ['status'])).toMatchObject({ etcd: { quorum: { voters: 3, healthy: 3 } } });
  });
});
