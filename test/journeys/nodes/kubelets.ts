import { expect } from 'vitest';
import { type HostId, hostId } from '../../../src/model/ids.ts';
import { expectOwnLabelsRestored, expectRegistrationAtStart } from '../../contract/kubelet-registration.ts';
import { hostsOf, type TestCluster } from '../../e2e/harness.ts';
import { expectWorkload } from '../../e2e/workload.ts';
import { ctl } from '../commands.ts';
import type { Case } from '../journey.ts';
import { becomesHealthy } from '../settled.ts';
import {
  applyToKubelets,
  contractSubject,
  PATIENT,
  reported,
  setKubelets,
  shOn,
  statusOf,
  unwrapped,
} from './fixture.ts';

export const registrationCase: Case = {
  name: 'kubelets register their nodes as the simulation’s do, and apply brings a deleted Node back',
  run: async (cluster) => {
    const subject = {
      ...(await contractSubject(cluster)),
      controlPlane: hostId('cp-0'),
      worker: hostId('worker-0'),
      restartKubelet: async (on: HostId) => {
        await shOn(cluster, on, 'systemctl restart kubelet');
      },
    };
    await expectOwnLabelsRestored(subject);
    await expectRegistrationAtStart(subject);
    await ctl(cluster, 'delete', 'node', 'worker-0');
    const plan = await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode']);
    expect(unwrapped(plan.stdout)).toMatch(/start its pods again: .* and the node was deleted/);
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    await expectWorkload(cluster.machine('cp-0'), 2);
  },
};

export const kubeletCases: readonly Case[] = [
  {
    name: 'status names kubelets that wait for serving certificates, which a person can approve or keelson can sign',
    run: async (cluster) => {
      try {
        await applyToKubelets(cluster, { serverTLSBootstrap: true });
        const { action } = await reported(cluster, /kubectl logs and exec fail on worker-0/);
        expect(action).toContain('kubectl certificate approve');
        expect(action).toContain('spec.pki.signKubelets to true');
        // Each repair gets one node, because an `apply` that causes this fault waits three minutes for a healthy cluster.
        await approveRequestsOf(cluster, 'worker-0');
        await expect.poll(() => hostsWithErrors(cluster), PATIENT).toEqual(['cp-0']);
      } finally {
        setKubelets(cluster, { serverTLSBootstrap: undefined });
      }
      cluster.editConfig(({ spec }) => Object.assign(spec, { pki: { signKubelets: true } }));
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      await becomesHealthy(cluster);
      cluster.editConfig(({ spec }) => Object.assign(spec, { pki: undefined }));
      await cluster.keelsonEnds(0, ['apply', '--yes']);
    },
  },
  {
    name: 'a kubelet that exits with a new setting is rolled back, and status names one that has got a proxy',
    run: async (cluster) => {
      await expectRollback(cluster);
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      await becomesHealthy(cluster);
      await expectProxyNamed(cluster);
      await becomesHealthy(cluster);
    },
  },
];

/** The worker has the CPU manager's policy from its group already. It is drained for that of the memory manager. */
export const policiesCase: Case = {
  name: 'new policies of the CPU and memory managers reach each node after its drain',
  run: async (cluster) => {
    setKubelets(cluster, {
      cpuManagerPolicy: 'static',
      memoryManagerPolicy: 'Static',
      kubeReserved: { cpu: '100m', memory: '100Mi' },
      reservedMemory: [{ numaNode: 0, limits: { memory: '100Mi' } }],
    });
    const plan = unwrapped((await cluster.keelsonEnds(0, ['plan'])).stdout);
    expect(plan).toContain('drain the node');
    expect(plan).toContain('remove /var/lib/kubelet/cpu_manager_state');
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    for (const machine of hostsOf(cluster)) {
      expect(await machine.readFile('/var/lib/kubelet/cpu_manager_state')).toContain('"policyName":"static"');
      expect(await machine.readFile('/var/lib/kubelet/memory_manager_state')).toContain('"policyName":"Static"');
    }
    expect(await ctl(cluster, 'get', 'nodes')).not.toContain('SchedulingDisabled');
  },
};

async function approveRequestsOf(cluster: TestCluster, node: string): Promise<void> {
  const ofNode = `jsonpath={.items[?(@.spec.username=="system:node:${node}")].metadata.name}`;
  const serving = '--field-selector=spec.signerName=kubernetes.io/kubelet-serving';
  const requests = await ctl(cluster, 'get', 'csr', serving, '-o', ofNode);
  await ctl(cluster, 'certificate', 'approve', ...requests.split(' '));
}

async function hostsWithErrors(cluster: TestCluster): Promise<readonly unknown[]> {
  const { findings } = await statusOf(cluster);
  return findings.filter(({ severity }) => severity === 'error').map(({ host }) => host);
}

async function expectRollback(cluster: TestCluster): Promise<void> {
  setKubelets(cluster, { reservedSystemCPUs: '999' });
  try {
    const { error } = await cluster.document(1, ['apply', '--yes']);
    expect(error.code).toBe('kubelet.ends');
    expect(error.message).toMatch(/online-cpus.*It runs again with its previous configuration/);
  } finally {
    setKubelets(cluster, { reservedSystemCPUs: undefined });
  }
}

async function expectProxyNamed(cluster: TestCluster): Promise<void> {
  const restart = 'systemctl daemon-reload; systemctl restart kubelet';
  const restartWith = (lines: string) =>
    shOn(cluster, 'worker-0', `printf '${lines}' >/etc/default/kubelet; ${restart}`);
  // Nothing listens on this port of the worker.
  const proxy = 'HTTPS_PROXY=http://user:hidden@127.0.0.1:9\\n';
  const { address } = cluster.machine('cp-0');
  try {
    await restartWith(`${proxy}NO_PROXY=localhost\\n`);
    const { message } = await reported(cluster, /kubelet on worker-0 runs with HTTPS_PROXY/);
    expect(message).toContain(`lacks ${address}:`);
    expect(JSON.stringify(await statusOf(cluster))).not.toContain('hidden');
    await restartWith(`${proxy}NO_PROXY=localhost,${address}/24\\n`);
    await becomesHealthy(cluster);
    expect(JSON.stringify(await statusOf(cluster))).not.toContain('check.proxy');
  } finally {
    await restartWith('');
  }
}
