import { isLeftOut } from '../../../config/fields/kubelet-fields.ts';
import { kubeletSettings } from '../../../config/kubelet/settings.ts';
import { KUBEADM_GIVES, kubeletOf } from '../../../desired/kubelet.ts';
import { paths } from '../../../desired/paths.ts';
import type { View } from '../../../facts/types.ts';
import type { Fields } from '../../../model/fields.ts';
import type { HostId } from '../../../model/ids.ts';
import { type FieldDifference, fieldDifferences, parsedFields } from '../../../render/fields.ts';
import { merge } from '../../../render/merge.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { editedKubeletFields } from '../../../state/edited-patches.ts';
import { textOn } from '../../../state/fact.ts';
import { type OwnKubelet, recordedKubelet } from '../../../state/nodes/own-kubelet.ts';
import { computedByKubeadm, forNewNodes } from './kubelet-config.ts';

/** Returns the changes to a node's config.yaml after an edit of its patches. Each field that the edit concerns gets the value of a node that joins now. */
export function patchDifferences(view: View, on: HostId): readonly FieldDifference[] {
  const edited = editedKubeletFields(view, on);
  if (edited.length === 0) return [];
  const text = textOn(view, on, paths.nodeKubeletConfig) ?? '';
  const stored = liveCluster(view)?.kubeletConfig ?? null;
  const common = (stored === null ? null : parsedFields(forNewNodes(view, stored))) ?? KUBEADM_GIVES;
  const patches = view.desired.files.patches[on] ?? [];
  const { fields, isKnown } = kubeletSettings(merge(common, kubeletOf(view.desired, on)), patches);
  const names = edited.filter((name) => isKnown(name) && (name in fields || !computedByKubeadm.has(name)));
  const only = (all: Fields): Fields =>
    Object.fromEntries(Object.entries(all).filter(([name]) => names.includes(name)));
  return fieldDifferences(text, only(fields), only(parsedFields(text) ?? {}), isLeftOut);
}

/**
 * Returns the node's record with the fields of its edited patches; null if the edit adds none. Write it before the node's patches or its config.yaml change,
 * because then only the record shows the edit.
 */
export function recordOfPatchEdit(view: View, on: HostId): OwnKubelet | null {
  const [recorded, edited] = [recordedKubelet(view, on), editedKubeletFields(view, on)];
  const isNew = edited.some((name) => !recorded.edited.includes(name));
  return isNew && patchDifferences(view, on).length > 0 ? { ...recorded, edited } : null;
}
