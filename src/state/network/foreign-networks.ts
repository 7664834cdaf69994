import { podNetworkOf } from '../../desired/pod-network.ts';
import type { Desired } from '../../desired/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { sanitizedLine } from '../../model/text.ts';

export const CNI_FOLDER = '/etc/cni/net.d';

/** Matches CNI files of programs that run containers without Kubernetes. No pod network for Kubernetes uses these names. */
const OF_OTHERS = /podman|nerdctl|containerd-net|crio|docker|lxc|example|loopback/;

/**
 * Returns a finding when the machine's pods would use another program's CNI file. The container runtime uses the first file in name order. With flannel, any
 * file that sorts before flannel's file is a problem. With other pod networks, keelson knows neither the name of their file nor when it appears. So it reports
 * only files of programs that are known not to be pod networks.
 */
export function foreignNetwork(
  { config }: Pick<Desired, 'config'>,
  on: HostId,
  files: Iterable<string>,
): Finding | null {
  const { cniFile } = podNetworkOf(config);
  const [first] = [...files].toSorted((a, b) => (a < b ? -1 : 1));
  if (first === undefined || (cniFile === undefined ? !OF_OTHERS.test(first) : first >= cniFile)) return null;
  const file = `${CNI_FOLDER}/${sanitizedLine(first)}`;
  return finding(
    'check.cni',
    'error',
    `${on} has ${file}: pods there would use this CNI configuration instead of the cluster’s pod network`,
    {
      host: on,
      action: `Move ${file} to another directory: only the first file in the CNI directory is used.`,
    },
  );
}
