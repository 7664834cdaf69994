import { paths } from '../../desired/paths.ts';
import { readContainerdConfig } from '../../facts/containerd-config.ts';
import type { View } from '../../facts/types.ts';
import type { ErrorCode } from '../../model/codes.ts';
import type { Finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';

/** A missing setting of containerd. Without it, no pod starts, or no pod gets a network. */
export interface Lack {
  code: ErrorCode;
  /** The problem, as a phrase that follows `containerd on HOST`. */
  says: string;
  /** The setting to write, and its place in the file. */
  set: string;
}

/** Returns the settings that the machine's containerd lacks. Returns an empty list when too little is known about the machine. */
export function containerdLacks({ desired, facts }: View, on: HostId): readonly Lack[] {
  const { machine, files, runtime: shown } = facts.hosts.get(on) ?? {};
  if (machine?.is !== 'known' || files?.is !== 'known' || shown?.is !== 'known') return [];
  const file = readContainerdConfig(files.value.text.get(paths.containerdConfig) ?? '');
  // The configuration that containerd itself reports takes precedence, because its defaults differ between distributions. The configuration file is used only
  // while containerd is not installed.
  const config = shown.value.is === 'containerd' ? shown.value : file;
  if (config === null) return [];
  const { cgroupDriver, restrictsOomScore, disablesCri, cniPlugins = [] } = config;
  const { runtime } = desired.config.spec;
  const wantsFlannel = desired.podNetwork.plugin !== undefined && desired.nodes.some(({ host }) => host === on);
  const cri = criSection(file?.version ?? 1);
  // The advice below names `bin_dirs` if the file already uses it. containerd 2.1 added `bin_dirs`, and does not accept it together with `bin_dir`.
  const hasList = file?.settings.some(({ name }) => name === 'bin_dirs') === true;
  const found: Lack[] = [];
  if (disablesCri === true)
    found.push({
      code: 'check.runtime',
      says: 'has its cri plug-in disabled, as in Docker’s package: no kubelet can use it',
      set: 'disabled_plugins = []',
    });
  else if (wantsFlannel && cniPlugins.length > 0 && !cniPlugins.includes(paths.cniPlugins))
    found.push({
      code: 'check.runtime',
      says: `looks for CNI plug-ins in ${cniPlugins.join(' and ')}, and flannel’s is in ${paths.cniPlugins}: no pod would get a network`,
      set: `${hasList ? `bin_dirs = ["${paths.cniPlugins}"]` : `bin_dir = "${paths.cniPlugins}"`} in [${cri}.cni]`,
    });
  if (!machine.value.mayLowerOomScore && !restrictsOomScore)
    found.push({
      code: 'check.oom-score',
      says: 'would lower oom_score_adj, which root is not allowed to do on this machine: no system pod would start',
      set: `restrict_oom_score_adj = true in [${cri}]`,
    });
  if (runtime.cgroupDriver !== undefined && runtime.cgroupDriver !== cgroupDriver)
    found.push({
      code: 'check.cgroup-driver',
      says: `uses ${cgroupDriver}, and spec.runtime.cgroupDriver says ${runtime.cgroupDriver}`,
      set: `SystemdCgroup = ${runtime.cgroupDriver === 'systemd'} in [${cri}.containerd.runtimes.runc.options]`,
    });
  return found;
}

/** Returns the finding for these missing settings. The list must not be empty. */
export function unfitContainerd(on: HostId, lacks: readonly Lack[], action = ''): Finding {
  const [first] = lacks;
  if (first === undefined) throw new Error('nothing is lacking');
  return {
    code: first.code,
    severity: 'error',
    host: on,
    message: `containerd on ${on} ${lacks.map(({ says }) => says).join('; it ')}`,
    action: `Set ${lacks.map(({ set }) => set).join(', and ')} of ${paths.containerdConfig}, and restart containerd${action}.`,
  };
}

function criSection(version: number): string {
  if (version >= 3) return "plugins.'io.containerd.cri.v1.runtime'";
  return version === 2 ? 'plugins."io.containerd.grpc.v1.cri"' : 'plugins.cri';
}
