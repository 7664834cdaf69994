import type { Cause } from '../../diagnosis/component-cause.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { desiredNode } from '../../state/cluster-view.ts';
import { CNI_FOLDER, foreignNetwork } from '../../state/network/foreign-networks.ts';
import { sanitizedLine } from '../text.ts';
import { nodeStateOf } from './kubernetes.ts';
import type { StatusCheck } from './types.ts';

/** Returns the missing or unusable file behind a kubelet's complaint about the pod network. The container runtime does not name it. */
export function unloadedNetwork(view: View, host: HostId, complaint: string): Cause | undefined {
  const state = nodeStateOf(view, host);
  if (state === null || !complaint.includes('NetworkPluginNotReady')) return undefined;
  const { isFlannel, isInstalled, cniFile } = view.desired.podNetwork;
  const { name } = desiredNode(view, host);
  const rewrite = isFlannel
    ? `A new flannel pod writes ${cniFile} again: kubectl -n kube-flannel delete pod --field-selector spec.nodeName=${name}`
    : `${isInstalled ? 'Restart' : 'Install a pod network, or restart'} the pod network’s pod on ${name}, which writes the file.`;
  const [first] = [...(state.cniFiles ?? [])].toSorted();
  if (first === undefined) return { message: `${CNI_FOLDER} on ${host} has no CNI configuration`, action: rewrite };
  return {
    message: `its container runtime has not loaded ${CNI_FOLDER}/${sanitizedLine(first)}`,
    action: `Move the file away if it is damaged. ${rewrite}`,
  };
}

/** Finds nodes on which another program's CNI file comes before the pod network's. Multus does that by design. */
export const foreignCniFiles: StatusCheck = ({ view }) =>
  view.desired.nodes.flatMap(({ host }) => {
    const state = nodeStateOf(view, host);
    const files = [...(state?.cniFiles ?? [])];
    if (!view.desired.podNetwork.isInstalled || !state?.kubeconfigs.has('kubelet')) return [];
    const found = files.some((file) => file.includes('multus')) ? null : foreignNetwork(view.desired, host, files);
    return found === null ? [] : [{ ...found, severity: 'warning', part: 'pod-network', isOwn: true }];
  });
