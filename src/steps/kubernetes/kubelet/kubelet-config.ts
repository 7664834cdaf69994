import { isLeftOut } from '../../../config/fields/kubelet-fields.ts';
import { nodeKubeletSettings } from '../../../desired/hardening.ts';
import { inPki } from '../../../desired/installers.ts';
import { KUBEADM_GIVES, kubeletOf } from '../../../desired/kubelet.ts';
import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import { at, type FieldPath, fieldDifferences, parsedFields, sameValue, withFields } from '../../../render/fields.ts';
import { isAdopted } from '../../../state/adoption/adopted.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { possiblyApplied, wasApplied } from '../../../state/last-applied.ts';
import { recordedKubelet } from '../../../state/nodes/own-kubelet.ts';
import { verdictFor } from '../../lib/compare.ts';
import { changeConfigMap } from '../../lib/config-map.ts';
import { diffLines } from '../../lib/diff.ts';
import { defineStep } from '../../lib/types.ts';
import { recordLastApplied } from '../../vault/last-applied-settings.ts';
import { retryWhenApiReady } from '../control-plane/api-server.ts';

/**
 * Fields that kubeadm computes on the machine if cluster.yaml does not set them. When such a field is later removed from cluster.yaml, keelson cannot restore
 * the computed value.
 */
export const computedByKubeadm: ReadonlySet<string> = new Set(['clusterDNS', 'resolvConf']);

/** Writes the kubelet settings of cluster.yaml to the cluster's KubeletConfiguration, which kubeadm gives to the kubelets of joining machines. */
export const kubeletConfig = defineStep({
  kind: 'kubelet-config',
  traits: { changesCluster: true, seenByApi: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 5_000,
  title: () => 'write the kubelets’ settings to kubeadm’s ConfigMap',
  reads: () => ['kube', 'vault'],
  judge: (_params, view) => {
    const text = liveCluster(view)?.kubeletConfig ?? null;
    const wanted = text === null ? null : forNewNodes(view, text);
    if (text === null || wanted === null || wanted === text) return { is: 'satisfied' };
    return verdictFor([{ summary: 'change ConfigMap kube-system/kubelet-config', diff: diffLines(text, wanted) }]);
  },
  apply: async (_params, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const place = { name: 'kubelet-config', key: 'kubelet' };
    await recordLastApplied(ctx, view);
    await changeConfigMap(ctx, cluster.through, place, (text) => ({ text: forNewNodes(view, text) }));
  },
});

/**
 * Returns the KubeletConfiguration for joining nodes, with the settings of cluster.yaml. In an adopted cluster, `clientCAFile` may name Kubespray's directory.
 * That path is replaced, because a new node has its CA in kubeadm's directory.
 */
export function forNewNodes(view: View, text: string): string {
  return withKubeletSettings(view, isAdopted(view) ? text.replace(/clientCAFile: .*/, inPki) : text);
}

/**
 * Applies the kubelet settings of cluster.yaml to the KubeletConfiguration in `text`, and returns the result. If the node `on` is given, its own settings are
 * used. Otherwise the settings common to all nodes are used.
 * The fields named in `patched` stay unchanged. So do values that kubeadm or the machine determines.
 */
export function withKubeletSettings(
  view: View,
  text: string,
  on?: HostId,
  patched: Pick<ReadonlySet<string>, 'has'> = new Set(),
): string {
  const wanted = on === undefined ? nodeKubeletSettings(view.desired.config) : kubeletOf(view.desired, on);
  const [told, own] = [possiblyApplied(view).kubelet, on === undefined ? {} : recordedKubelet(view, on).fields];
  const leftOut = (path: FieldPath, value: unknown) =>
    isLeftOut(path, value) && (wasApplied(view, 'kubelet', path, value) || sameValue(at(own, path), value));
  // When a setting for only this node is removed from cluster.yaml, the field gets the value from the cluster's kubelet ConfigMap, as on a newly joined node.
  const common = Object.keys(own).length === 0 ? null : parsedFields(liveCluster(view)?.kubeletConfig ?? '');
  const formerOwn = fieldDifferences(text, wanted, own, leftOut, common ?? KUBEADM_GIVES).filter(
    ({ path }) => at(wanted, path) === undefined && at(told, path) === undefined,
  );
  const differences = [...fieldDifferences(text, wanted, told, leftOut, KUBEADM_GIVES), ...formerOwn];
  const isKnown = (field: string): boolean =>
    !computedByKubeadm.has(field) || (common !== null && told[field] === undefined);
  return withFields(
    text,
    differences.filter(
      ({ path: [field = ''], wanted: value }) => !patched.has(field) && (value !== undefined || isKnown(field)),
    ),
  );
}
