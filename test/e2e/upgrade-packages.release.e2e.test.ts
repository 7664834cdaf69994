import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { defaultKubernetesVersion, olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import { shellOn } from './certificate-reader.ts';
import type { TestCluster } from './harness.ts';
import { configureForUse, putToUse, survives } from './in-use/index.ts';
import { createNodes, kubectl } from './nodes.ts';
import { bringImages } from './upgrade-cases.ts';

const FROM = olderKubernetesVersion;
const TO = defaultKubernetesVersion;
const VERSIONS = "dpkg-query -W -f '${Package} ${Version} ${db:Status-Abbrev}\\n' kubeadm kubectl kubelet";

describe('a control plane and a worker in use, with packages and Debian’s containerd', () => {
  let cluster: TestCluster;
  const on = (name: string) => shellOn(cluster.machine(name));
  beforeAll(async () => {
    cluster = await createNodes({
      name: 'e2e-up-deb',
      source: 'packages',
      kubernetesVersion: FROM,
      machines: [{ name: 'cp-0' }, { name: 'worker-0' }],
      containerd: 'debian',
      config: configureForUse,
    });
    await cluster.install();
    await on('cp-0')('apt-get -q -y install kubectl');
    await putToUse(cluster);
  }, 900_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('are told that a repository lacks the new version, and go on as they were', async () => {
    cluster.editConfig(({ spec }) => {
      spec.kubernetesVersion = TO;
    });
    const { stderr } = await cluster.keelsonEnds(1, ['apply', '--yes']);
    expect(stderr.replace(/\s+/g, ' ')).toContain('software.no-package');
    expect(await on('cp-0')('kubelet --version')).toBe(`Kubernetes ${FROM}\n`);
  });

  it('get the new version from another repository, also in the package manager’s own record', async () => {
    const { dir } = await ensureBundle({ content: 'cluster' });
    await Promise.all(cluster.machines().map((machine) => bringImages(machine, dir)));
    const { url, requests } = await cluster.lab.serveAptRepository(dir, 'debian');
    cluster.editConfig(({ spec }) => {
      spec.software.repository.url = url;
    });
    await cluster.keelsonEnds(0, ['prepare', '--yes'], { timeoutMs: 400_000 });
    const downloads = () => requests().filter((line) => line.endsWith('.deb'));
    const prepared = downloads();
    expect(prepared.filter((line) => line.includes('kubelet_'))).toHaveLength(2);
    const ran = await survives(cluster, () => cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 900_000 }));
    process.stderr.write(ran.stderr);
    expect(downloads()).toEqual(prepared);
    const path = 'jsonpath={.items[*].status.nodeInfo.kubeletVersion}';
    expect(await kubectl(cluster.machine('cp-0'), 'get', 'nodes', '-o', path)).toBe(`${TO} ${TO}`);
    const held = (name: string) => `${name} ${TO.slice(1)}-1.1 hi `;
    expect(await on('cp-0')(VERSIONS)).toBe(`${held('kubeadm')}\nkubectl ${TO.slice(1)}-1.1 ii \n${held('kubelet')}\n`);
    expect(await on('worker-0')(`${VERSIONS} 2>/dev/null; true`)).toBe(`${held('kubeadm')}\n${held('kubelet')}\n`);
    expect(await cluster.document(0, ['plan'])).toMatchObject({ steps: [] });
  }, 1_400_000);

  it('are warned about their containerd, and get that of a bundle while their pods go on', async () => {
    const checked = await cluster.keelson(['check']);
    expect(`${checked.stdout}${checked.stderr}`.replace(/\s+/g, ' ')).toContain('spec.software.containerdFrom');
    const { dir, manifest } = await ensureBundle({ content: 'cluster' });
    cluster.editConfig(({ spec }) => {
      spec.software.containerdFrom = dir;
    });
    await survives(cluster, () => cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 600_000 }));
    const wanted = `containerd://${manifest.files.find(({ name }) => name === 'containerd')?.version.slice(1)}`;
    const path = 'jsonpath={.items[*].status.nodeInfo.containerRuntimeVersion}';
    await expect
      .poll(() => kubectl(cluster.machine('cp-0'), 'get', 'nodes', '-o', path), { timeout: 120_000 })
      .toBe(`${wanted} ${wanted}`);
    expect(await cluster.document(0, ['plan'])).toMatchObject({ steps: [] });
    // The new containerd stops the pods that the old one has started, and starts others.
    await survives(cluster, () => cluster.keelsonEnds(0, ['reboot', 'worker-0', '--yes'], { timeoutMs: 600_000 }));
  }, 1_300_000);

  it('have only the containerd of their package after a reset', async () => {
    await cluster.keelsonEnds(0, ['reset', '--confirm', 'lab'], { timeoutMs: 600_000 });
    expect(await on('worker-0')('systemctl start containerd && readlink /proc/$(pidof containerd)/exe')).toBe(
      '/usr/bin/containerd\n',
    );
  }, 700_000);
});
