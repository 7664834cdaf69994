import { bundleIn } from '../../desired/bundle.ts';
import type { Software } from '../../desired/types.ts';
import type { KnownArtefact, SimMachine } from './machine.ts';
import { etcdTagOf } from './versions.ts';
import { installPackage } from './write-handlers.ts';

const VERSIONS = {
  containerd: '2.4.2',
  runc: '1.3.3',
  haproxy: '2.6.12',
  keepalived: '2.2.7',
  curl: '7.88.1',
  age: '1.1.1',
};
const CONTAINERD_CONFIG = "version = 3\nsandbox = 'registry.k8s.io/pause:3.10.2'\nSystemdCgroup = true\n";

const FOREIGN = new Map([
  ['/etc/sysctl.d/10-theirs.conf', 'vm.swappiness = 10\n'],
  ['/etc/systemd/system/theirs.service', '[Service]\nExecStart=/opt/theirs/run\n'],
  ['/opt/cni/bin/theirs', 'a plug-in of theirs\n'],
  ['/opt/theirs/run', 'a program of theirs\n'],
  ['/var/lib/theirs/data', 'what they keep\n'],
]);

/** Sets up a machine in the state that keelson first finds it in. The state depends on the software source: preinstalled, packages or bundle. */
export function installSoftware(machine: SimMachine, software: Software, kubernetes: string, wallMs: number): void {
  for (const [path, content] of FOREIGN) machine.putFile(path, content, '644', wallMs / 1000);
  machine.foreign = FOREIGN;
  if (software.source === 'preinstalled') {
    machine.putFile('/etc/containerd/config.toml', CONTAINERD_CONFIG, '644', wallMs / 1000);
    const versions = { ...VERSIONS, kubeadm: kubernetes.slice(1), kubelet: kubernetes.slice(1) };
    for (const [tool, version] of Object.entries(versions)) installPackage(machine, tool, version, wallMs);
    machine.images.add(`registry.k8s.io/etcd:${etcdTagOf(kubernetes)}`);
  }
  learnArtefacts(machine, software);
  if (software.source === 'bundle') machine.registry = false;
}

/** Installs one of the distribution's packages, as a user does with apt-get. */
export function installByHand(machine: SimMachine, name: string, wallMs: number): void {
  const version = new Map(Object.entries(VERSIONS)).get(name);
  if (version === undefined) throw new Error(`the simulation has no package ${name}`);
  installPackage(machine, name, version, wallMs);
}

/** Registers the files of a bundle by their hashes, so that the machine recognises them as programs or images. Files of earlier bundles stay registered. */
export function learnArtefacts(machine: SimMachine, software: Software): void {
  const bundle = bundleIn(software);
  if (bundle === undefined) return;
  const known = new Map<string, KnownArtefact>(machine.artefacts);
  for (const { manifest } of [bundle, ...(software.source === 'bundle' ? (software.way ?? []) : [])]) {
    for (const file of manifest.files) known.set(file.sha256, { program: { name: file.name, version: file.version } });
    for (const image of manifest.images) known.set(image.sha256, { image: image.name });
  }
  machine.artefacts = known;
}
