import { posix } from 'node:path';
import type { HostId } from '../model/ids.ts';
import { rememberedByIdentity } from '../model/memoize.ts';
import { accessPaths, type BackupConfig } from './backup.ts';
import { certificateFiles, etcdCa } from './certificates.ts';
import { clusterKeyFiles, controlPlaneCertificateFiles } from './cluster-keys.ts';
import { type FilesConfig, fileSetsOf } from './component-files.ts';
import { componentManifests, nextManifest, staticPodComponents } from './components.ts';
import { encryptionFile } from './encryption.ts';
import { packagedKubeletUnits } from './hardening.ts';
import { KUBELET_SERVING, type ServingConfig, signsKubelets } from './kubelet-serving.ts';
import { metricsUnits } from './metrics.ts';
import type { Node } from './nodes.ts';
import { ownTimers } from './own-timers.ts';
import { paths } from './paths.ts';
import { CA, HOSTS, registriesOf } from './registries.ts';
import { plainPaths } from './release.ts';
import { roleOf } from './role-of.ts';
import { secretKeysFile } from './secret-keys.ts';
import type { Desired, DesiredMachine } from './types.ts';
import { dutiesOf, successorOf } from './upkeep.ts';

export interface ManagedPaths {
  /** Files whose content keelson may read. */
  text: readonly string[];
  /** Text files that other programs write. They are read together by a single process on the machine, which is cheaper. */
  plain: readonly string[];
  /** Private keys. Their content never leaves the machine: keelson reads only mode, owner and public key. */
  keys: readonly string[];
  folders: readonly string[];
}

/** The files that keelson writes for either software source, packages or bundle. All of them are always inspected, because the source may have changed. */
const software = [
  paths.kubeletUnit,
  paths.containerdUnit,
  paths.containerdConfig,
  paths.aptSource,
  paths.aptKey,
  paths.dnfSource,
  paths.dnfKey,
  paths.registries,
  paths.proxyDropIn,
  paths.runtimeDropIn,
];

/** The files that keelson inspects on every machine, whether or not it has an etcd member. */
const common: ManagedPaths = {
  text: [
    paths.record,
    ...software,
    paths.kubeletConfig,
    paths.kubeletDropIn,
    etcdCa.certPath,
    ...certificateFiles.map((c) => c.certPath),
    paths.kubeadmConfig,
    paths.preparedManifest,
    paths.manifest,
    paths.upgradePrepared,
    paths.upgradeSettled,
    ...ownTimers.flatMap(({ servicePath, timerPath }) => [servicePath, timerPath]),
  ],
  plain: [paths.history, paths.vaultSerial, paths.cpuCheckpoint, paths.memoryCheckpoint],
  keys: [etcdCa.keyPath, ...certificateFiles.map((c) => c.keyPath)],
  folders: [
    paths.pkiDirectory,
    paths.etcdPkiDirectory,
    paths.manifestDirectory,
    paths.imageDirectory,
    paths.containerdSeen,
    paths.runtimeTrial,
    paths.proxyVariables,
  ],
};

/**
 * Additional paths that are inspected only on nodes. On an external etcd machine, files at these paths would belong to a control plane that keelson does not
 * manage.
 */
const ofNodes: ManagedPaths = {
  text: [
    paths.heldApiServer,
    paths.nodeModules,
    paths.nodeSysctls,
    paths.kubeadmDropIn,
    paths.kubeletEnvironment,
    paths.localHaproxyConfig,
    paths.localHaproxyUnit,
    ...clusterKeyFiles.map((file) => file.public),
    ...controlPlaneCertificateFiles.map((file) => file.certPath),
  ],
  plain: [
    ...staticPodComponents.flatMap((name) => [componentManifests[name], nextManifest(name)]),
    paths.nodeKubeletConfig,
    paths.kubeletFlags,
    paths.kubeletInstanceConfig,
    paths.ownKubelet,
    paths.rebuild,
    paths.containerdReplaced,
    paths.keyRotation,
    paths.kubeletKeys,
    paths.signingCa,
    paths.trustedCas,
  ],
  keys: clusterKeyFiles.map((file) => file.key),
  folders: [paths.patchDirectory, paths.kubeletKubeconfig],
};

/**
 * The files of every kind of load balancer, as services and as static pods. All are inspected, because only these files show which kinds a machine has run
 * before.
 */
const ofBalancers: ManagedPaths = {
  text: [
    paths.haproxyConfig,
    paths.keepalivedConfig,
    paths.checkScript,
    paths.haproxyManifest,
    paths.keepalivedManifest,
    paths.kubeVipManifest,
  ],
  plain: [nextManifest('kube-vip')],
  keys: [],
  folders: [],
};

/** Additional paths on machines that make backups. The files with keys and credentials are inspected, but never read. */
function backupPaths({ config }: { config: BackupConfig }): readonly ManagedPaths[] {
  if (config.spec.backup === undefined) return [];
  const text = [
    paths.backupRecipients,
    paths.backupConfiguration,
    paths.backupFilesMark,
    paths.backupDone,
    paths.backupFailed,
  ];
  return [
    {
      text,
      plain: [paths.backupJob, paths.backupSettings, paths.backupKeys],
      keys: [],
      folders: [...accessPaths, paths.backupVault, paths.backupFiles, paths.epelSource],
    },
  ];
}

/** Additional paths on machines with scheduled maintenance or renewal. */
function upkeepPaths(desired: Parameters<typeof dutiesOf>[0], on: HostId): readonly ManagedPaths[] {
  if (dutiesOf(desired, on).length === 0) return [];
  const next = certificateFiles.map(successorOf);
  return [
    {
      text: [paths.maintenanceFailed, paths.renewalFailed, ...next.map(({ certPath }) => certPath)],
      plain: [paths.upkeepJob, paths.upkeepSettings, paths.upkeepKubeadm],
      keys: next.map(({ keyPath }) => keyPath),
      folders: [],
    },
  ];
}

/**
 * Returns the paths of the file with the encryption keys for Secrets, and of its directory. Only their metadata is inspected. The content is read only when
 * keelson makes an encrypted copy of the file.
 */
function secretKeysPaths({
  config,
  encryption,
}: Pick<Desired, 'encryption'> & { config: Parameters<typeof secretKeysFile>[0] }): ManagedPaths {
  const own = encryptionFile(encryption);
  const path = secretKeysFile(config);
  const folders = [...(own === null ? [] : [own]), ...(path === null ? [] : [path, posix.dirname(path)])];
  return { text: [], plain: [], keys: [], folders };
}

/**
 * Returns the files that keelson manages on a machine for `spec.monitoring`: systemd units and a metrics script. If that field is not set, only the `.socket`
 * units are inspected, to find leftovers.
 */
function metricsPaths({ spec }: ServingConfig): ManagedPaths {
  const sockets = metricsUnits.map(({ socketPath }) => socketPath);
  if (spec.monitoring === undefined) return { text: [], plain: [], keys: [], folders: sockets };
  const plain = [...sockets, ...metricsUnits.map(({ servicePath }) => servicePath), paths.metricsScript];
  return { text: [], plain, keys: [], folders: [] };
}

function kubeletPaths(config: ServingConfig): ManagedPaths {
  const folders = config.spec.hardening === undefined ? [] : packagedKubeletUnits;
  return { text: signsKubelets(config) ? [KUBELET_SERVING.certPath] : [], plain: [], keys: [], folders };
}

interface Listed {
  nodes: readonly Pick<Node, 'host'>[];
  machines: readonly Pick<DesiredMachine, 'id' | 'role'>[];
}

const hostsOf = rememberedByIdentity((nodes: Listed['nodes']) => new Set(nodes.map(({ host }) => host)));

/**
 * Whether the machine is a node, or may have been one. If the configuration no longer lists a machine, only the machine's own files show whether it was a node.
 */
export function mayBeNode({ nodes, machines }: Listed, on: HostId): boolean {
  return hostsOf(nodes).has(on) || roleOf(machines, on) === undefined;
}

/**
 * Whether the machine may have files of a load balancer. The current load balancer in cluster.yaml is ignored, because the cluster may have used a different
 * one before.
 */
export function mayBalance({ machines }: Pick<Listed, 'machines'>, on: HostId): boolean {
  const role = roleOf(machines, on);
  return role !== 'worker' && role !== 'etcd';
}

export function managedPaths(
  desired: Listed &
    Pick<Desired, 'files' | 'encryption'> &
    Parameters<typeof dutiesOf>[0] & {
      config: BackupConfig &
        FilesConfig &
        ServingConfig &
        Parameters<typeof secretKeysFile>[0] &
        Parameters<typeof registriesOf>[0]['config'];
    },
  on: HostId,
): ManagedPaths {
  const node = mayBeNode(desired, on)
    ? [ofNodes, patchPaths(desired, on), secretKeysPaths(desired), kubeletPaths(desired.config)]
    : [];
  const parts = [
    common,
    ...node,
    ...(mayBalance(desired, on) ? [ofBalancers] : []),
    ...backupPaths(desired),
    ...upkeepPaths(desired, on),
    metricsPaths(desired.config),
    registryPaths(desired),
    componentFilePaths(desired, on),
    ...(desired.files.released === true ? [releasePaths(desired, on)] : []),
  ];
  return {
    text: parts.flatMap((part) => part.text),
    plain: parts.flatMap((part) => part.plain),
    keys: parts.flatMap((part) => part.keys),
    folders: parts.flatMap((part) => part.folders),
  };
}

/** Returns the paths of containerd's registry files. Only their metadata is inspected, because they may contain passwords. */
function registryPaths(desired: Parameters<typeof registriesOf>[0]): ManagedPaths {
  const folders = registriesOf(desired).flatMap(({ folder }) => [`${folder}/${CA}`, `${folder}/${HOSTS}`]);
  return { text: [], plain: [], keys: [], folders };
}

/** Returns the paths of the components' files on a control plane. Only their metadata is inspected, because they may contain secrets. */
function componentFilePaths(
  desired: Listed & Pick<Desired, 'files'> & { config: FilesConfig },
  on: HostId,
): ManagedPaths {
  const isControlPlane = roleOf(desired.machines, on) === 'control-plane';
  const sets = isControlPlane ? fileSetsOf(desired.config, desired.files) : [];
  const folders = sets.flatMap(({ folder, files }) => [folder, ...files.map(({ name }) => `${folder}/${name}`)]);
  return { text: [], plain: [], keys: [], folders };
}

function patchPaths({ files }: Pick<Desired, 'files'>, on: HostId): ManagedPaths {
  const patches = files.patches[on] ?? [];
  return { text: patches.map(({ name }) => `${paths.patchDirectory}/${name}`), plain: [], keys: [], folders: [] };
}

function releasePaths({ files }: Pick<Desired, 'files'>, on: HostId): ManagedPaths {
  const patches = [...(files.patches[on] ?? []).map(({ name }) => name), posix.basename(paths.ownKubelet)];
  const text = patches.map((name) => `${plainPaths.patchDirectory}/${name}`);
  return { text: [...text, plainPaths.kubeadmConfig, plainPaths.kubeletConfig], plain: [], keys: [], folders: [] };
}

/** Directories in which keelson lists all files, to find files that are not its own. */
export const ownFolders: readonly string[] = [
  paths.pkiDirectory,
  paths.manifestDirectory,
  paths.kubeletDropInDirectory,
  paths.patchDirectory,
  paths.componentFiles,
];
