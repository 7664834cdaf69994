import { parse, stringify } from 'yaml';
import { olderKubernetesVersion } from '../../../lab/bundle/versions.ts';
import type { Lab, Machine } from '../../../lab/index.ts';
import { forDebian13, serveSoftware } from '../../../lab/stand-ins/software-server.ts';
import { kubernetesPath } from '../../../lab/stand-ins/stand-in.ts';
import { clusterText } from '../../../tools/prove/cluster-file.ts';
import { type ClusterYaml, createTestCluster, type TestCluster } from '../../e2e/harness.ts';
import { ended, startKeelson } from '../../e2e/keelson-process.ts';
import { LONG_LEASES, TIMEOUTS } from '../emulated/patience.ts';

/** Makes a server with its own kernel, and the file of `init` with its suggested lines. The file gets only the lab's key and server, and more time. */
export function createServer(): Promise<TestCluster> {
  return createTestCluster({
    name: 'ten-years',
    source: 'bundle',
    newCas: true,
    content: 'cluster',
    machines: [{ name: 'cp-0', kernel: 'own', userMode: true }],
    config: async (file, lab) => {
      await lab.machine('cp-0').addUser({ name: 'admin', sudo: 'nopasswd', authorizedKey: lab.publicKey() });
      await mountBackupDisk(lab.machine('cp-0'));
      file.spec = (await fileOfInit(lab)).spec;
      // metrics-server needs a worker.
      file.spec.hosts[0].roles.push('worker');
    },
  });
}

async function fileOfInit(lab: Lab): Promise<ClusterYaml> {
  const { url } = await serveSoftware(lab, forDebian13, { metricsServer: true });
  const flags = ['--name=lab', '--user=admin', `--control-plane=cp-0=${lab.machine('cp-0').address}`];
  const init = startKeelson(['init', '-f', '-', ...flags, `--kubernetes-version=${olderKubernetesVersion}`], {
    cwd: lab.directory,
  });
  const spec = {
    ssh: { identityFile: lab.identityFile },
    software: { repository: { url: `${url}/${kubernetesPath('v{minor}')}/deb/` } },
    registries: [{ name: '*', mirrors: [url] }],
    addons: ['metrics-server'],
    // User-mode Linux has no ipset.
    disable: ['network-policies'],
    timeouts: TIMEOUTS,
    controlPlane: LONG_LEASES,
    // kubeadm's upgrade gives its test pod 15 s, which no setting extends.
    kubeadm: { ignorePreflightErrors: ['CreateJob'] },
  };
  const recipe = { written: ended(await init.done, 0).stdout, suggested: true, settings: stringify({ spec }) };
  return parse(clusterText(recipe, olderKubernetesVersion));
}

/** The suggested target of backups must be a file system of its own, also after a reboot. */
async function mountBackupDisk(machine: Machine): Promise<void> {
  const script = [
    'mkfs.ext4 -q /srv/nas.img 1G',
    "echo '/srv/nas.img /mnt/nas ext4 loop,X-mount.mkdir 0 0' >>/etc/fstab",
    'systemctl daemon-reload',
    'mount /mnt/nas',
    'mkdir /mnt/nas/etcd',
  ];
  await machine.exec(['sh', '-ec', script.join('\n')]);
}
