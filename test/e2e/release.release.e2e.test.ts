import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { defaultKubernetesVersion as NEWEST, olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import { BundleManifest } from '../../src/desired/bundle.ts';
import type { TestCluster } from './harness.ts';
import { createNodes, kubectl } from './nodes.ts';

describe('a control plane and a worker with encryption, an audit log and a patch', () => {
  let cluster: TestCluster;
  let upgrade: { first: string; others: string };
  const sh = async (name: string, line: string) =>
    (await cluster.machine(name).exec(['sh', '-ec', line], { timeoutMs: 600_000 })).stdout;
  const ask = (line: string) => kubectl(cluster.machine('cp-0'), ...line.split(' '));
  const secret = (name: string) => ask(`get secret ${name} -o jsonpath={.data.word}`);

  beforeAll(async () => {
    cluster = await createNodes({
      name: 'e2e-release',
      source: 'bundle',
      kubernetesVersion: olderKubernetesVersion,
      machines: [{ name: 'cp-0' }, { name: 'worker-0' }],
    });
    const patches = join(cluster.folder, 'patches');
    mkdirSync(patches);
    writeFileSync(join(patches, 'kube-scheduler.yaml'), 'metadata:\n  labels:\n    team: platform\n');
    cluster.editConfig(({ spec }) => {
      Object.assign(spec, { encryption: { resources: ['secrets'] }, audit: { space: '100Mi' } });
      spec.pki = { ...spec.pki, autoRenew: true };
      spec.kubeadm.patches = patches;
      spec.hosts[1].kubelet = { maxPods: 42 };
    });
    await cluster.install();
    await ask('create secret generic before --from-literal=word=horse');
  }, 1_200_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('are released, and keelson then leaves them alone', { timeout: 600_000 }, async () => {
    const { handover } = await cluster.document(0, ['release', '--yes']);
    expect(handover).toMatchObject({ differences: [], vault: expect.stringContaining('/released-') });
    upgrade = handover.upgrade;
    expect(await secret('before')).toBe(btoa('horse'));
    const left = `
      ls -d /etc/keelson /etc/systemd/system/keelson-* 2>/dev/null | grep -v keelson-lab || :
      ls /var/lib/keelson | grep -vx -e fence -e last || :
      systemctl list-units --all --plain --no-legend 'keelson-[a-z]*' | grep -v keelson-lab || :
      grep -rlsx '# Written by keelson.' /etc || :`;
    for (const name of ['cp-0', 'worker-0']) expect(await sh(name, left)).toBe('');
    expect((await cluster.keelsonEnds(5, ['apply', '--yes'])).stderr).toContain('safety.foreign-');
    expect(await cluster.document(0, ['reset', '--confirm', 'lab'])).toMatchObject({ outcome: 'nothing-to-do' });
  });

  it('are upgraded by plain kubeadm with the printed commands, and keep their settings', {
    timeout: 900_000,
  }, async () => {
    const { dir } = await ensureBundle({ content: 'cluster' });
    const { files, images } = BundleManifest.parse(JSON.parse(readFileSync(join(dir, 'bundle.json'), 'utf8')));
    for (const machine of cluster.machines()) {
      for (const { path, install } of files.filter(({ name }) => name === 'kubeadm'))
        await machine.writeFile(install, readFileSync(join(dir, path)), 0o755);
      for (const { path } of images)
        await machine.exec(['ctr', '-n', 'k8s.io', 'images', 'import', '--local', '-'], {
          stdin: readFileSync(join(dir, path)),
          timeoutMs: 300_000,
        });
    }
    await sh('cp-0', `${upgrade.first.replace('VERSION', NEWEST)} --yes`);
    await sh('worker-0', upgrade.others);

    expect(JSON.parse(await ask('get --raw /version')).gitVersion).toBe(NEWEST);
    expect(await secret('before')).toBe(btoa('horse'));
    await ask('create secret generic after --from-literal=word=never-in-clear');
    expect(await sh('cp-0', 'grep -rl never-in-clear /var/lib/etcd || :')).toBe('');
    await expect
      .poll(() => sh('cp-0', 'grep -c \'"name":"after"\' /var/log/kubernetes/audit/audit.log || :'))
      .not.toBe('0\n');
    expect(await sh('cp-0', 'cat /etc/kubernetes/manifests/kube-scheduler.yaml')).toContain('team: platform');
    expect(await sh('cp-0', 'cat /etc/kubernetes/manifests/etcd.yaml')).toContain('initial-cluster-state=existing');
    expect(await sh('worker-0', 'cat /var/lib/kubelet/config.yaml')).toContain('maxPods: 42');
  });
});
