import { PROXY_VARIABLES } from '../ports/commands/software/proxy.ts';

/** Every path that keelson uses on a machine, in one place. */
export const paths = {
  record: '/etc/keelson/host.json',
  kubeadmConfig: '/etc/keelson/kubeadmcfg.yaml',
  /** The directory that keelson passes to kubeadm as `patches.directory`. */
  patchDirectory: '/etc/keelson/patches',
  /** The kubelet settings that apply only to this node, as a patch for kubeadm. keelson also reads the file to learn which settings it applied earlier. */
  ownKubelet: '/etc/keelson/patches/kubeletconfiguration-keelson+merge.yaml',
  /** Holds the extra files for control plane components, in a separate subdirectory for each component. */
  componentFiles: '/etc/keelson/files',
  /** The path where etcd's new manifest is stored until it replaces the old one. */
  preparedManifest: '/etc/keelson/etcd.yaml',
  apiServerManifest: '/etc/kubernetes/manifests/kube-apiserver.yaml',
  /** The path where the API server's manifest is kept out of the kubelet's sight while etcd's manifest is replaced. */
  heldApiServer: '/etc/keelson/kube-apiserver.yaml',
  // kubeadm's documentation puts this file into the kubelet's drop-in folder, with the extension .conf. keelson does not, because systemd would read it as a
  // unit file and log a warning.
  kubeletConfig: '/etc/keelson/kubelet.yaml',
  /** The kubelet's configuration on a node, which kubeadm creates. */
  nodeKubeletConfig: '/var/lib/kubelet/config.yaml',
  cpuCheckpoint: '/var/lib/kubelet/cpu_manager_state',
  memoryCheckpoint: '/var/lib/kubelet/memory_manager_state',
  /** The kubelet's flags on a node, which kubeadm creates. */
  kubeletFlags: '/var/lib/kubelet/kubeadm-flags.env',
  /** The runtime's socket, which kubeadm merges into the kubelet's configuration. */
  kubeletInstanceConfig: '/var/lib/kubelet/instance-config.yaml',
  /** The kubelet's permanent kubeconfig. `bootstrapKubeconfig` below holds a node's join token: kubeadm creates that file, and removes it after the join. */
  kubeletKubeconfig: '/etc/kubernetes/kubelet.conf',
  bootstrapKubeconfig: '/etc/kubernetes/bootstrap-kubelet.conf',
  kubeletDropInDirectory: '/etc/systemd/system/kubelet.service.d',
  // The last ExecStart takes effect, so the name begins with 99. It sorts after the packages' 10-kubeadm.conf and other drop-ins.
  kubeletDropIn: '/etc/systemd/system/kubelet.service.d/99-etcd-service-manager.conf',
  kubeletUnit: '/etc/systemd/system/kubelet.service',
  containerdUnit: '/etc/systemd/system/containerd.service',
  containerdConfig: '/etc/containerd/config.toml',
  /** keelson's record of the original values in `containerdConfig`, from before it merged the user's drop-in files into that file. */
  containerdReplaced: '/etc/keelson/containerd-replaced.yaml',
  /** containerd's directory for registry settings, with a subfolder for each registry. */
  registryFolder: '/etc/containerd/certs.d',
  /** keelson's record of the files in `registryFolder`. It is a copy of their content without the passwords. */
  registries: '/etc/keelson/registries',
  proxyVariables: PROXY_VARIABLES,
  containerdDropIns: '/etc/systemd/system/containerd.service.d',
  // Many people have their own drop-in named http-proxy.conf. This name sorts after it, so keelson's settings take precedence.
  proxyDropIn: '/etc/systemd/system/containerd.service.d/keelson-proxy.conf',
  /** Starts the containerd of `spec.software.containerdFrom` instead of the package's. */
  runtimeDropIn: '/etc/systemd/system/containerd.service.d/keelson-runtime.conf',
  /** The directory for a trial run of a new containerd. It is removed once the new containerd runs as the service, with all plug-ins that the kubelet needs. */
  runtimeTrial: '/var/lib/keelson/next-containerd',
  /** containerd's images, containers and volumes, including those of other programs. */
  containerdState: '/var/lib/containerd',
  manifestDirectory: '/etc/kubernetes/manifests',
  manifest: '/etc/kubernetes/manifests/etcd.yaml',
  pkiDirectory: '/etc/kubernetes/pki',
  /** The Kubernetes CA's certificate on each node. It shows which cluster the node has joined. */
  kubernetesCa: '/etc/kubernetes/pki/ca.crt',
  /** The controller manager's two CA files while two Kubernetes CAs are trusted: one with the signing CA, and one with both CAs. */
  signingCa: '/etc/kubernetes/pki/signing-ca.crt',
  trustedCas: '/etc/kubernetes/pki/trusted-cas.crt',
  /** The file in which a control plane records the last key rotation pass that was applied to it. */
  keyRotation: '/etc/keelson/key-rotation.json',
  /** The file that records which keys a node's kubelet has loaded. A key rotation writes it after restarting the kubelet. */
  kubeletKeys: '/etc/keelson/kubelet-keys.json',
  /** The machine's copy of the vault's history of key rotations and stolen keys. */
  history: '/etc/keelson/history.json',
  etcdPkiDirectory: '/etc/kubernetes/pki/etcd',
  kubeadmDropIn: '/etc/systemd/system/kubelet.service.d/10-kubeadm.conf',
  /** A drop-in that removes the machine's proxy variables from the kubelet's environment. */
  kubeletEnvironment: '/etc/systemd/system/kubelet.service.d/20-keelson-environment.conf',
  nodeModules: '/etc/modules-load.d/keelson.conf',
  nodeSysctls: '/etc/sysctl.d/99-keelson.conf',
  haproxyConfig: '/etc/haproxy/haproxy.cfg',
  /** The packages of Debian and of Red Hat both create this directory, and SELinux allows haproxy's sockets in it. */
  haproxySocket: '/var/lib/haproxy/keelson.sock',
  localHaproxyConfig: '/etc/haproxy/haproxy-local.cfg',
  localHaproxySocket: '/var/lib/haproxy/haproxy-local.sock',
  localHaproxyUnit: '/etc/systemd/system/haproxy-local.service',
  keepalivedConfig: '/etc/keepalived/keepalived.conf',
  checkScript: '/etc/keepalived/check_apiserver.sh',
  kubeVipManifest: '/etc/kubernetes/manifests/kube-vip.yaml',
  haproxyManifest: '/etc/kubernetes/manifests/haproxy.yaml',
  keepalivedManifest: '/etc/kubernetes/manifests/keepalived.yaml',
  cniPlugins: '/opt/cni/bin',
  stateDirectory: '/var/lib/keelson',
  /** The machine's copy of the vault. Only machines that count for the lock have one. */
  vaultCopy: '/var/lib/keelson/vault',
  /** The mark of the vault's version with which a run has last changed the machine. */
  vaultSerial: '/var/lib/keelson/vault-serial',
  artefactStamps: '/var/lib/keelson/artefacts',
  restoreDirectory: '/var/lib/keelson/restore',
  /** The snapshot from which etcd's data is restored. It is removed after the restore. */
  snapshot: '/var/lib/keelson/restore/etcd.db',
  backupFolder: '/etc/keelson/backup',
  backupState: '/var/lib/keelson/backup',
  /** The directory with the backups that a machine keeps. */
  keptBackups: '/var/lib/keelson/backup/kept',
  /** The package source from which Red Hat's family gets age. */
  epelSource: '/etc/yum.repos.d/epel.repo',
  backupJob: '/etc/keelson/backup/job',
  backupSettings: '/etc/keelson/backup/settings',
  backupRecipients: '/etc/keelson/backup/recipients',
  /** The copy of cluster.yaml that each backup includes. */
  backupConfiguration: '/etc/keelson/backup/cluster.yaml',
  /** A JSON file with the contents of all files that cluster.yaml refers to. Each backup includes this JSON file. */
  backupFiles: '/etc/keelson/backup/files.json',
  /** Says what the encrypted part of files.json was made from. */
  backupFilesMark: '/etc/keelson/backup/files.digest',
  /** Each backup includes these two files. vault.age is an encrypted copy of the vault. keys.json records which of the cluster's keys are in use. */
  backupVault: '/etc/keelson/backup/vault.age',
  backupKeys: '/etc/keelson/backup/keys.json',
  /** The directory with the keys and credentials for the backup targets. */
  backupAccess: '/etc/keelson/backup/access',
  /** The previous SSH key. It is kept because some targets may not accept the new key yet. */
  backupSshKeyBefore: '/etc/keelson/backup/access/ssh-before',
  unitDirectory: '/etc/systemd/system',
  backupService: '/etc/systemd/system/keelson-backup.service',
  backupTimer: '/etc/systemd/system/keelson-backup.timer',
  /** The record of the last successful backup. */
  backupDone: '/var/lib/keelson/backup/last.json',
  /** The record of the last failure since the last successful backup. */
  backupFailed: '/var/lib/keelson/backup/failed.json',
  metricsFolder: '/etc/keelson/metrics',
  metricsScript: '/etc/keelson/metrics/answer',
  upkeepFolder: '/etc/keelson/upkeep',
  upkeepState: '/var/lib/keelson/upkeep',
  upkeepJob: '/etc/keelson/upkeep/job',
  upkeepSettings: '/etc/keelson/upkeep/settings',
  /** The configuration with which a control plane's kubeadm renews certificates. */
  upkeepKubeadm: '/etc/keelson/upkeep/kubeadm.yaml',
  /** The directory with certificates that were issued in advance. They replace the current certificates before those expire. */
  nextCertificates: '/etc/keelson/upkeep/next',
  maintenanceFailed: '/var/lib/keelson/upkeep/maintenance-failed.json',
  renewalFailed: '/var/lib/keelson/upkeep/renewal-failed.json',
  /** Contains a directory for each version to which the machine will be upgraded. */
  upgradeFolder: '/var/lib/keelson/upgrade',
  /**
   * A file with one line for each version that is prepared for an upgrade. The line also has a digest of the settings with which keelson has successfully
   * tested that version's programs.
   */
  upgradePrepared: '/var/lib/keelson/upgrade/prepared',
  /** A file with the version to which kubeadm has last upgraded the machine's settings. */
  upgradeSettled: '/var/lib/keelson/upgrade/settled',
  imageDirectory: '/var/lib/keelson/images',
  /**
   * A marker folder. A reset creates it after verifying that containerd holds no other program's data. A resumed reset needs the marker, because containerd may
   * be stopped by then, and the check cannot be repeated.
   */
  containerdSeen: '/var/lib/keelson/containerd-seen',
  /** The phase of the node's rebuild. The file exists only until that has ended. */
  rebuild: '/var/lib/keelson/rebuild',
  aptSource: '/etc/apt/sources.list.d/keelson.sources',
  aptKey: '/etc/apt/keyrings/keelson.asc',
  dnfSource: '/etc/yum.repos.d/keelson.repo',
  dnfKey: '/etc/pki/rpm-gpg/RPM-GPG-KEY-keelson',
} as const;

/** Returns the path of a socket URL such as `unix:///run/containerd/containerd.sock`. containerd's own client expects only the path. */
export function socketPath(criSocket: string): string {
  return criSocket.replace(/^unix:\/\//, '');
}
