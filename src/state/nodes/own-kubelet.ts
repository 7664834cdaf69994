import { ownKubeletFields } from '../../config/node-layers.ts';
import { kubeletFlagsOf } from '../../desired/kubelet.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import type { Fields } from '../../model/fields.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { MARK } from '../../model/mark.ts';
import { parsedFields } from '../../render/fields.ts';
import { merge } from '../../render/merge.ts';
import { yamlText } from '../../render/yaml.ts';
import { textOn } from '../fact.ts';

// The file `paths.ownKubelet` holds the kubelet settings and flags that apply only to this node. kubeadm applies the file as a patch when the node joins. The
// file is also a record on the node: when a setting is deleted from cluster.yaml, keelson sees there that it must remove the setting. This works even if the
// node was down or the vault was lost.

export interface OwnKubelet {
  fields: Fields;
  /** The names of the kubelet flags that keelson has recorded for this node. */
  flags: readonly string[];
  /** The top-level fields that an edit of the node's patches concerns, until the kubelet has them. */
  edited: readonly string[];
}

const FLAGS = '# Flags of the kubelet:';
const EDITED = '# Fields of edited patches:';

/**
 * Returns the kubelet settings and flags that keelson has recorded for this node alone. The record may also list settings that the kubelet does not use at
 * present.
 */
export function recordedKubelet(view: View, on: HostId): OwnKubelet {
  const text = textOn(view, on, paths.ownKubelet) ?? '';
  const listed = (label: string): readonly string[] =>
    (text.split('\n').find((line) => line.startsWith(label)) ?? '').slice(label.length).match(/\S+/g) ?? [];
  return { fields: parsedFields(text) ?? {}, flags: listed(FLAGS), edited: listed(EDITED) };
}

/**
 * Returns the file that lists the kubelet settings specific to this node; an empty list if there are none. `former` holds the node's previous settings. They
 * are listed too, because they must stay in the file until the kubelet no longer uses them.
 */
export function ownKubeletFiles(
  { desired }: View,
  on: HostId,
  former?: OwnKubelet,
): (FileSpec & { content: string })[] {
  const fields = merge(former?.fields ?? {}, ownKubeletFields(desired.config, on));
  const flags = [...new Set([...(former?.flags ?? []), ...kubeletFlagsOf(desired, on).keys()])].toSorted();
  const lists = [
    [FLAGS, ...flags],
    [EDITED, ...(former?.edited ?? [])],
  ].filter((list) => list.length > 1);
  if (Object.keys(fields).length + lists.length === 0) return [];
  const header = [MARK, ...lists.map((list) => list.join(' '))];
  return [{ path: paths.ownKubelet, mode: '600', content: `${header.join('\n')}\n${yamlText(fields)}` }];
}
