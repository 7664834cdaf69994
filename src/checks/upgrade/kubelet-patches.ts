import { mergedKubeletPatches } from '../../config/fields/kubeadm-patches.ts';
import { isLeftOut } from '../../config/fields/kubelet-fields.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { fieldDifferences } from '../../render/fields.ts';
import { merge } from '../../render/merge.ts';
import { factIfKnown } from '../../state/fact.ts';
import { joinWords } from '../text.ts';
import type { UpgradeCheck } from './types.ts';

/**
 * Warns about nodes whose kubelet configuration does not match their kubeadm patches. Either a patch has changed since the node joined, or an older keelson
 * dropped the patched settings during an upgrade. An upgrade does not apply the patches, because the kubelet might then not start, for example after a change
 * of `cpuManagerPolicy`.
 */
export const kubeletPatches: UpgradeCheck = ({ view }) => {
  const lacking = view.desired.nodes.map(({ host }) => ({ host, fields: lackingOn(view, host).join(', ') }));
  return [...Map.groupBy(lacking, ({ fields }) => fields)]
    .filter(([fields]) => fields !== '')
    .map(([fields, nodes]) =>
      finding(
        'upgrade.setting',
        'warning',
        `the kubelet on ${joinWords(nodes.map(({ host }) => host))} does not have the values that your kubeadm patches set for ${fields}, and the upgrade will not apply them`,
        {
          action: `Patches apply only when a node joins. Move these fields to spec.kubelet or to a group in spec.groups, or set them in ${paths.nodeKubeletConfig} and run keelson apply.`,
        },
      ),
    );
};

function lackingOn({ desired, facts }: View, on: HostId): readonly string[] {
  const text = factIfKnown(facts, on, 'files')?.text.get(paths.nodeKubeletConfig);
  const wanted = mergedKubeletPatches(desired.files.patches[on] ?? []).reduce(merge, {});
  const isRemoved = (path: readonly string[], value: unknown) => value === null || isLeftOut(path, value);
  return fieldDifferences(text ?? '', wanted, {}, isRemoved)
    .map(({ path }) => path.join('.'))
    .filter((field) => !field.includes('$'));
}
