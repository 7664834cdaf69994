import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import { apiClient } from './api-client.ts';
import { CONTROL_PLANES, type HaCluster, tell } from './ha-cluster.ts';
import { configureForUse, putToUse } from './in-use/index.ts';
import { expectWorkloads } from './in-use/workloads.ts';
import { KILLED } from './keelson-process.ts';
import { applyInterrupted, applyKilledAt } from './killed-apply.ts';
import { kubectl } from './nodes.ts';
import { applyObjects, createOlderCluster, expectNewest, NEWEST, wantNewest } from './upgrade-cases.ts';

const SERVER = `registry.k8s.io/kube-apiserver:${NEWEST}`;

/** A webhook that every new pod has to pass, and that nobody answers. */
const deadWebhook = `
apiVersion: v1
kind: Service
metadata: { name: guard }
spec: { selector: { app: guard }, ports: [{ port: 443 }] }
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: { name: guard }
webhooks:
  - name: guard.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    clientConfig: { service: { namespace: default, name: guard } }
    rules: [{ apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods] }]
`;

// The cases are one upgrade, which meets one fault after the other.
describe('an upgrade of a cluster in use, in trouble', () => {
  let ha: HaCluster;
  const first = () => ha.machine('cp-0');
  beforeAll(async () => {
    ha = await createOlderCluster('upgrade-faults', olderKubernetesVersion, {
      machines: [
        ...CONTROL_PLANES.map((name) => ({ name })),
        { name: 'worker-0', disk: { sizeMiB: 8192, holds: 'root' } },
      ],
      config: configureForUse,
    });
    await putToUse(ha.cluster);
    await wantNewest(ha.cluster);
  }, 1_200_000);
  afterAll(() => ha?.[Symbol.asyncDispose]());

  /** Runs `apply`, which has to fail while the cluster goes on serving. Returns its message in one line. */
  const failure = async (): Promise<string> => {
    const { exitCode, stderr } = await ha.cluster.keelson(['apply', '--yes'], { timeoutMs: 600_000 });
    tell(stderr.slice(stderr.indexOf('error[')));
    expect(exitCode).not.toBe(0);
    const through = apiClient(ha.access, { label: 'upgrade-faults' });
    await expect.poll(() => through.ready().catch(() => false), { timeout: 30_000 }).toBe(true);
    through.close();
    return stderr.replace(/\s+/g, ' ');
  };
  const keepShops = (minAvailable: number) =>
    kubectl(first(), '-n', 'in-use', 'patch', 'pdb', 'shop', '-p', JSON.stringify({ spec: { minAvailable } }));
  const upgraded = async (): Promise<readonly string[]> => {
    const manifests = CONTROL_PLANES.map((name) =>
      ha.machine(name).readFile('/etc/kubernetes/manifests/kube-apiserver.yaml'),
    );
    const texts = await Promise.all(manifests);
    return CONTROL_PLANES.filter((_, n) => texts[n]?.includes(SERVER));
  };

  it('is refused for a budget that never allows an eviction, and for a webhook that blocks all pods, in one list', async () => {
    await keepShops(2);
    await applyObjects(first(), deadWebhook);
    const message = await failure();
    expect(message).toMatch(/drain\.budget.*in-use\/shop/);
    expect(message).toMatch(/guard\.example\.com.*\[upgrade\.webhook\]/);
    expect(await upgraded()).toEqual([]);
    await kubectl(first(), 'delete', 'validatingwebhookconfiguration', 'guard');
    await keepShops(1);
  });

  it('is refused for a full disk', async () => {
    // This is too little for the upgrade, and enough for the kubelet, which would evict the pods.
    await ha.machine('worker-0').fillDisk({ leaveKiB: 600 * 1024 });
    const message = await failure();
    await ha.machine('worker-0').freeDisk();
    expect(message).toMatch(/error\[check\.disk-space\].*on worker-0 has [\d.]+ MiB free/);
    expect(await upgraded()).toEqual([]);
  });

  it('stops nothing when the new kubelet of a worker refuses a flag', async () => {
    const worker = ha.machine('worker-0');
    await worker.writeFile('/etc/default/kubelet', 'KUBELET_EXTRA_ARGS=--register-schedulable=true\n');
    expect(await failure()).toMatch(/error\[upgrade\.setting\].*worker-0 has the flag register-schedulable/);
    expect(await upgraded()).toEqual([]);
    // keelson has no table of this flag: only the new kubelet can tell.
    await worker.writeFile('/etc/default/kubelet', 'KUBELET_EXTRA_ARGS=--no-such-flag\n');
    const message = await failure();
    for (const part of ['error[upgrade.refused]', 'worker-0', 'no-such-flag']) expect(message).toContain(part);
    expect(await upgraded()).toEqual([]);
    await worker.exec(['rm', '/etc/default/kubelet']);
  }, 900_000);

  it('touches no second control plane when the API server of the first one does not start', async () => {
    const exchanges = new Set<string>();
    const prepared = await applyKilledAt(ha.cluster, ({ type, step = '', plan }) => {
      for (const { id, kind } of plan?.steps ?? []) if (kind === 'control-plane-upgraded') exchanges.add(id);
      return type === 'step.started' && exchanges.has(step);
    }).done;
    expect(prepared.exitCode).toBe(KILLED);
    // The image is damaged after keelson has tried it: no check can know this in advance.
    const images = (name: string, ...args: string[]) =>
      ha.machine(name).exec(['ctr', '-n', 'k8s.io', 'images', ...args]);
    for (const name of CONTROL_PLANES)
      await images(name, 'tag', '--force', `registry.k8s.io/kube-scheduler:${NEWEST}`, SERVER);
    expect(await failure()).toMatch(/error\[kube\.component-down\].*kube-apiserver/);
    expect(await upgraded()).toHaveLength(1);
    for (const name of CONTROL_PLANES) await images(name, 'remove', SERVER);
  }, 900_000);

  it('comes to its end by the same command, although keelson is killed after each step, and kubeadm once', async () => {
    const strikes = [{ on: 'worker-0', when: 'kubeadm upgrades it', what: 'kubeadm is killed' }] as const;
    const { last, kills, after, missed } = await applyInterrupted(ha.cluster, { steps: true, strikes });
    tell(`killed ${kills} times, after:\n${[...after].join('\n')}`);
    expect({ exitCode: last.exitCode, missed }, last.stdout.slice(-3000)).toEqual({ exitCode: 0, missed: [] });
    await expectNewest(ha.cluster);
    await expectWorkloads(first());
    await ha.expectNothingLost();
  }, 2_400_000);
});
