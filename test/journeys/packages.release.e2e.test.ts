import { expect } from 'vitest';
import { defaultKubernetesVersion } from '../../lab/bundle/versions.ts';
import { shellOn } from '../e2e/certificate-reader.ts';
import type { TestCluster } from '../e2e/harness.ts';
import { createNodes, holderOf, virtualIpOf, withVirtualIp } from '../e2e/nodes.ts';
import { sh } from './commands.ts';
import { journey } from './journey.ts';
import { ownFileCases, writeOwnFiles } from './packages/own-files.ts';

// A control plane and a worker run Debian 13. They get Debian's own containerd, runc, haproxy and keepalived.

async function create(): Promise<TestCluster> {
  const cluster = await createNodes({
    name: 'packages',
    source: 'packages',
    containerd: 'debian-13',
    machines: ['cp-0', 'worker-0'].map((name) => ({ name, debian: 13 })),
    config: (file, lab) => {
      withVirtualIp(file, lab);
    },
  });
  writeOwnFiles(cluster);
  return cluster;
}

journey(create, [
  {
    name: 'Debian 13 counts as a tested system, and becomes a cluster',
    needed: true,
    run: async (cluster) => {
      await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
      const { stdout, stderr } = await cluster.keelsonEnds(0, ['check']);
      expect(stdout + stderr).not.toContain('keelson is tested on');
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      expect(await holderOf(cluster, virtualIpOf(cluster.lab))).toEqual(['cp-0']);
      await sh(cluster, 'apt-get -q -y install kubectl');
    },
  },
  {
    name: 'the packages are held at the exact version, and Debian’s containerd finds the CNI plug-ins',
    run: async (cluster) => {
      const packaged = `${defaultKubernetesVersion.slice(1)}-1.1`;
      for (const on of cluster.machines().map(shellOn)) {
        const versions = (names: string) => on(`dpkg-query -W -f '\${Package} \${Version}\\n' ${names}`);
        expect(await versions('kubeadm kubelet')).toBe(`kubeadm ${packaged}\nkubelet ${packaged}\n`);
        expect(await versions('containerd runc')).toMatch(/^containerd 1\.7\.\S*deb13\S*\nrunc 1\.1\.15/);
        expect((await on('apt-mark showhold')).split('\n')).toEqual(expect.arrayContaining(['kubeadm', 'kubelet']));
        expect(await on('readlink /proc/$(pgrep -x kubelet)/exe')).toBe('/usr/bin/kubelet\n');
        expect(await on('containerd config dump | grep -E "bin_dirs? ="')).toContain('/opt/cni/bin');
      }
    },
  },
  ...ownFileCases,
]);
