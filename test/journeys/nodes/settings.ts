import { expect } from 'vitest';
import { Secret } from '../../../src/model/secret.ts';
import { systemClock } from '../../../src/operations/open/local.ts';
import { createIssuer } from '../../../src/pki/issuer.ts';
import type { TestCluster } from '../../e2e/harness.ts';
import { ctl, sh } from '../commands.ts';
import type { Case } from '../journey.ts';
import { kubeletOf, nodeOf, shOn } from './fixture.ts';

const DAY_S = 86_400;

export const settingsCase: Case = {
  name: 'settings that are changed later reach all components',
  run: async (cluster) => {
    cluster.editConfig(({ spec }) => {
      const apiServer = { extraArgs: [{ name: 'profiling', value: 'false' }], certSANs: ['api.keelson.example'] };
      spec.controlPlane = { ...spec.controlPlane, apiServer };
      spec.etcd.extraArgs = [{ name: 'snapshot-count', value: '5000' }];
      spec.kubelet.maxPods = 55;
      spec.kubeProxy.metricsBindAddress = '127.0.0.1:10249';
      Object.assign(spec.hosts[1], { labels: {}, zone: 'room-2' });
    });
    const plan = await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode', '--diff']);
    for (const line of ['- --profiling=false', 'restart kube-apiserver', '+maxPods: 55', 'restart kubelet.service'])
      expect.soft(plan.stdout).toContain(line);
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    await expectSettingsInUse(cluster);
  },
};

export const renewalCase: Case = {
  name: 'a certificate in a kubeconfig is renewed before it expires, and its component restarts',
  run: async (cluster) => {
    await ageSchedulerCertificate(cluster);
    const scheduler = () => sh(cluster, 'pidof kube-scheduler');
    const before = await scheduler();
    const plan = await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode']);
    expect(plan.stdout).toContain('renew the certificate in scheduler.conf on cp-0');
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    expect(await scheduler()).not.toBe(before);
    const { certificates } = await cluster.document(0, ['certificates']);
    expect(certificates.length).toBeGreaterThan(12);
    expect(certificates[0].daysLeft).toBeGreaterThan(300);
  },
};

async function expectSettingsInUse(cluster: TestCluster): Promise<void> {
  expect(await sh(cluster, 'tr "\\0" "\\n" </proc/$(pidof kube-apiserver)/cmdline')).toContain('--profiling=false');
  const connect = `openssl s_client -connect ${cluster.machine('cp-0').address}:6443 </dev/null 2>/dev/null`;
  await expect
    .poll(() => sh(cluster, `${connect} | openssl x509 -noout -ext subjectAltName`), { timeout: 60_000 })
    .toContain('DNS:api.keelson.example');
  for (const node of ['cp-0', 'worker-0']) expect((await kubeletOf(cluster, node)).maxPods, node).toBe(55);
  const kept = await ctl(cluster, '-n', 'kube-system', 'get', 'cm', 'kubeadm-config', 'kubelet-config', '-o', 'yaml');
  for (const text of ['name: profiling', 'name: snapshot-count', 'api.keelson.example', 'maxPods: 55'])
    expect(kept).toContain(text);
  // The worker's kubelet has restarted, and must not have brought its old labels back.
  const { labels } = (await nodeOf(cluster, 'worker-0')).metadata;
  expect([labels.pool, labels['topology.kubernetes.io/zone']]).toEqual([undefined, 'room-2']);
  expect(await shOn(cluster, 'worker-0', 'curl -sf http://127.0.0.1:10249/proxyMode')).toBe('iptables');
}

/** Gives the scheduler a certificate that expires in a month. */
async function ageSchedulerCertificate(cluster: TestCluster): Promise<void> {
  const machine = cluster.machine('cp-0');
  const certificate = await machine.readFile('/etc/kubernetes/pki/ca.crt');
  const key = new Secret(await machine.readFile('/etc/kubernetes/pki/ca.key'));
  const leaf = { commonName: 'system:kube-scheduler', ekus: ['clientAuth'], dns: [], ips: [] } as const;
  const near = { algorithm: 'ecdsa-p256', validitySeconds: 30 * DAY_S, backdateSeconds: 300 * DAY_S } as const;
  const made = await createIssuer({ clock: systemClock }).issue({ ...leaf, ...near }, { certificate, key });
  const path = '/etc/kubernetes/scheduler.conf';
  const text = (await machine.readFile(path))
    .replace(/(client-certificate-data: ).*/, `$1${btoa(made.certificate)}`)
    .replace(/(client-key-data: ).*/, `$1${btoa(Secret.valueOf(made.key))}`);
  await machine.writeFile(path, text);
}
