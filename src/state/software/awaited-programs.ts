import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { compareVersions } from '../../model/version.ts';
import { factIfKnown } from '../fact.ts';

/**
 * Whether the user still has to install the wanted version of this program. This applies only if `spec.software.source` is `preinstalled`. With any other
 * software source, keelson installs the programs itself.
 */
export function needsManualInstall(view: View, on: HostId, program: 'kubeadm' | 'kubelet'): boolean {
  if (view.desired.config.spec.software.source !== 'preinstalled') return false;
  const tools = factIfKnown(view.facts, on, 'tools');
  if (tools === undefined) return false;
  const version = tools.get(program)?.version;
  return version === undefined || compareVersions(`v${version}`, view.desired.config.spec.kubernetesVersion) !== 0;
}

/** Returns the machines on which the user still has to install this program: first the nodes, then the dedicated etcd machines. */
export function awaitedOn(view: View, program: 'kubeadm' | 'kubelet'): readonly HostId[] {
  const { nodes, members } = view.desired;
  const hosts = new Set([...nodes, ...members].map(({ host }) => host));
  return [...hosts].filter((host) => needsManualInstall(view, host, program));
}
