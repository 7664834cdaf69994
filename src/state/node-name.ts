import { paths } from '../desired/paths.ts';
import { KUBELET } from '../desired/units.ts';
import type { View } from '../facts/types.ts';
import type { FileSpec } from '../model/file.ts';
import type { HostId } from '../model/ids.ts';
import { nodeFactOf } from './cluster-view.ts';
import { newerThan } from './fact.ts';

// A kubelet without --hostname-override takes its node's name from the host name, at each start. kubeadm sets the flag only if the two differ at the join.
// cloud-init and DHCP change host names at a boot, and the API server then refuses the kubelet: https://github.com/kubernetes/kubeadm/issues/144

const ARGUMENTS = /^(KUBELET_KUBEADM_ARGS=)"?(.*?)"?[ \t\r]*$/m;

/** Returns kubeadm's flags file with the node's name added. Returns null if the file has a name, is missing, or may be written by kubeadm now. */
export function flagsWithNodeName({ desired, facts }: View, on: HostId): FileSpec | null {
  const name = desired.nodes.find(({ host }) => host === on)?.name;
  const { files, node } = facts.hosts.get(on) ?? {};
  if (name === undefined || files?.is !== 'known' || node?.is !== 'known') return null;
  if (node.value?.kubeconfigs.has('kubelet') !== true || node.value.kubeadmPids.length > 0) return null;
  const [fact, text = ''] = [files.value.at.get(paths.kubeletFlags), files.value.text.get(paths.kubeletFlags)];
  const flags = ARGUMENTS.exec(text)?.[2];
  if (fact?.is !== 'file' || flags === undefined || /["'\\]|--hostname-override\b/.test(flags)) return null;
  const content = text.replace(
    ARGUMENTS,
    (_line, start) => `${start}"${`${flags} --hostname-override=${name}`.trim()}"`,
  );
  return { path: paths.kubeletFlags, content, mode: fact.mode };
}

/** Returns the host name that the running kubelet has taken for its node's name, which it cannot register. Returns null in all other cases. */
export function wrongNodeName(view: View, on: HostId): string | null {
  const name = view.desired.nodes.find(({ host }) => host === on)?.name;
  const { machine, files, units } = view.facts.hosts.get(on) ?? {};
  if (name === undefined || machine?.is !== 'known' || files?.is !== 'known' || units?.is !== 'known') return null;
  const hostname = machine.value.hostname.toLowerCase();
  const unit = units.value.get(KUBELET);
  if (hostname === name || unit?.active !== 'active' || nodeFactOf(view, name)?.silent !== true) return null;
  const startedWithout =
    flagsWithNodeName(view, on) !== null || newerThan(files.value, paths.kubeletFlags, unit.startedAt);
  const hasFlag = unit.argv.some((arg) => arg.startsWith('--hostname-override'));
  return startedWithout && !hasFlag ? hostname : null;
}
