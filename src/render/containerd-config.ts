import { MARK } from '../model/mark.ts';

export interface ContainerdConfig {
  sandboxImage: string;
  /** Path of runc. */
  runc: string;
  /** False when root may not lower oom_score_adj, as in some containers. containerd then gets `restrict_oom_score_adj`, without which no pod would start. */
  mayLowerOomScore: boolean;
  /** Whether cluster.yaml configures registries. */
  hasRegistries?: boolean;
  syncsPulls?: boolean | undefined;
}

export const CONTAINERD_DROP_INS = '/etc/containerd/conf.d/*.toml';

/** containerd before 1.7.12 ignores this setting. */
const SYNC_PULLS = '  image_pull_with_sync_fs = true\n';

/** Returns config.toml for a distribution's containerd. Versions 1 and 2 of containerd both read this format. */
export function packagedContainerdConfig(config: {
  cgroupDriver: 'systemd' | 'cgroupfs';
  mayLowerOomScore: boolean;
  /** Whether the file imports drop-ins. Set it if the replaced file imported them, as the default file of containerd 2.2 and later does. */
  readsDropIns?: boolean;
  syncsPulls?: boolean | undefined;
}): string {
  const cri = `plugins."io.containerd.grpc.v1.cri"`;
  return `${MARK}
version = 2
${config.readsDropIns === true ? `imports = ["${CONTAINERD_DROP_INS}"]\n` : ''}
[${cri}]
${config.syncsPulls === true ? SYNC_PULLS : ''}${config.mayLowerOomScore ? '' : '  # This machine may not lower any oom_score_adj (no CAP_SYS_RESOURCE).\n  restrict_oom_score_adj = true\n'}
[${cri}.cni]
  bin_dir = "/opt/cni/bin"
  conf_dir = "/etc/cni/net.d"

[${cri}.registry]
  config_path = "/etc/containerd/certs.d"

[${cri}.containerd.runtimes.runc]
  runtime_type = "io.containerd.runc.v2"

[${cri}.containerd.runtimes.runc.options]
  SystemdCgroup = ${config.cgroupDriver === 'systemd'}
`;
}

/**
 * Sets `config_path` to one directory. containerd's default is a list of two directories. But when containerd pulls a pod's image, it reads that list as a
 * single path, and so finds no mirror, login or CA.
 */
const REGISTRY_FOLDER = `
[plugins.'io.containerd.cri.v1.images'.registry]
  config_path = '/etc/containerd/certs.d'
`;

/** Returns `/etc/containerd/config.toml` for containerd 2. All settings that it does not contain have containerd's defaults. */
export function containerdConfig(config: ContainerdConfig): string {
  return `${MARK}
version = 3
${config.syncsPulls === true ? `\n[plugins.'io.containerd.cri.v1.images']\n${SYNC_PULLS}` : ''}
[plugins.'io.containerd.cri.v1.images'.pinned_images]
  sandbox = '${config.sandboxImage}'
${config.hasRegistries === true ? REGISTRY_FOLDER : ''}
[plugins.'io.containerd.cri.v1.runtime']
${config.mayLowerOomScore ? '' : '  # This machine may not lower any oom_score_adj (no CAP_SYS_RESOURCE).\n  restrict_oom_score_adj = true\n'}
[plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.runc]
  runtime_type = 'io.containerd.runc.v2'

[plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.runc.options]
  SystemdCgroup = true
  BinaryName = '${config.runc}'
`;
}
