import { expect } from 'vitest';
import type { Finding } from '../../../src/model/finding.ts';
import type { PlanDocument } from '../../e2e/drifts.ts';
import type { Case } from '../journey.ts';

const CONTROLLER_MANAGER = '/etc/kubernetes/manifests/kube-controller-manager.yaml';
const ETCD = '/etc/kubernetes/manifests/etcd.yaml';

export const driftCase: Case = {
  name: 'drift is repaired: a disabled kubelet, edited and missing manifests, and a missing kubeconfig',
  run: async (cluster) => {
    const [machine, worker] = [cluster.machine('cp-0'), cluster.machine('worker-0')];
    await worker.exec(['systemctl', 'disable', '--now', 'kubelet']);
    await machine.exec([
      'rm',
      '/etc/kubernetes/manifests/kube-scheduler.yaml',
      '/etc/kubernetes/controller-manager.conf',
    ]);
    await machine.exec(['sed', '-i', 's/--leader-elect=true/--leader-elect=false/', CONTROLLER_MANAGER]);
    const status = await cluster.keelson(['status', '-o', 'json']);
    const { findings }: { findings: readonly Finding[] } = JSON.parse(status.stdout);
    expect(findings.map(({ code }) => code)).toEqual(
      expect.arrayContaining(['status.kubelet', 'status.manifest-missing', 'status.kubeconfig-missing']),
    );
    // The kubelet follows at once, and without etcd status would tell of little else.
    await machine.exec(['sed', '-i', 's/initial-cluster-state=existing/initial-cluster-state=new/', ETCD]);
    const plan: PlanDocument = await cluster.document(2, ['plan', '--detailed-exitcode']);
    expect(JSON.stringify(plan.steps)).toContain(ETCD);
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    expect((await worker.exec(['systemctl', 'is-enabled', 'kubelet'])).stdout.trim()).toBe('enabled');
    expect(await machine.readFile(CONTROLLER_MANAGER)).toContain('--leader-elect=true');
    expect(await machine.readFile(ETCD)).toContain('--initial-cluster-state=existing');
    await machine.exec(['pidof', 'kube-scheduler']);
  },
};
