import { FLANNEL_FILE } from '../../desired/pod-network.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { flannelCniConfig } from '../../render/flannel.ts';
import { factOf } from '../../state/fact.ts';
import { CNI_FOLDER, foreignNetwork } from '../../state/network/foreign-networks.ts';
import { verdictFor } from '../lib/compare.ts';
import { placeFiles } from '../lib/place-files.ts';
import { defineStep } from '../lib/types.ts';

/**
 * Prevents the pods of a new node from using another program's network. Podman and other programs leave CNI files behind, and the container runtime would use
 * one of them until the cluster's own file exists. keelson therefore writes flannel's file in advance, so that pods wait for flannel. Other files are not
 * changed.
 */
export const podNetworkFile = defineStep({
  kind: 'pod-network-file',
  traits: { besideEtcd: true },
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `keep the cluster’s pods off other CNI networks on ${on}`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'node' },
  ],
  judge: (_params, view, on) => {
    const others = filesBefore(view, on);
    const finding = foreignNetwork(view.desired, on, others);
    const { isInstalled, isFlannel } = view.desired.podNetwork;
    if (finding !== null && isInstalled) return { is: 'blocked', finding };
    const [first] = others;
    if (first === undefined || !isFlannel || others.has(FLANNEL_FILE)) return { is: 'satisfied' };
    return verdictFor([{ summary: `create ${CNI_FOLDER}/${FLANNEL_FILE}, which takes precedence over ${first}` }]);
  },
  apply: (_params, ctx, view, on) =>
    placeFiles(ctx, view, on, [{ path: `${CNI_FOLDER}/${FLANNEL_FILE}`, mode: '644', content: flannelCniConfig }]),
});

/** Returns the CNI files of a machine that is not a node yet. For an existing node the result is empty, because its CNI files are not checked. */
function filesBefore(view: View, on: HostId): ReadonlySet<string> {
  const state = factOf(view, on, 'node');
  return state === null || state.kubeconfigs.has('kubelet') ? new Set() : (state.cniFiles ?? new Set());
}
