import { mergedKubeletPatches } from '../config/fields/kubeadm-patches.ts';
import { isLeftOut } from '../config/fields/kubelet-fields.ts';
import { paths } from '../desired/paths.ts';
import type { View } from '../facts/types.ts';
import { type Finding, finding } from '../model/finding.ts';
import type { HostId } from '../model/ids.ts';
import { joinWords } from '../model/text.ts';
import { fieldDifferences } from '../render/fields.ts';
import { merge } from '../render/merge.ts';
import { editedKubeletFields } from '../state/edited-patches.ts';
import { factIfKnown } from '../state/fact.ts';

/**
 * Warns about kubelets that lack values of their unedited patches. Either somebody has changed config.yaml by hand, or an older keelson has ignored an edit of
 * a patch, or has dropped its settings in an upgrade. No step overwrites the file, because its values may be the intended ones.
 */
export function lackingPatches(view: View): readonly Finding[] {
  const lacking = view.desired.nodes
    .filter(({ host }) => editedKubeletFields(view, host).length === 0)
    .map(({ host }) => ({ host, fields: lackingOn(view, host).join(', ') }));
  return [...Map.groupBy(lacking, ({ fields }) => fields)]
    .filter(([fields]) => fields !== '')
    .map(([fields, nodes]) =>
      finding(
        'check.setting',
        'warning',
        `the kubelet on ${joinWords(
          nodes.map(({ host }) => host),
          8,
        )} does not have the values that your kubeadm patches set for ${fields}`,
        {
          action:
            'Correct the patch, or add a comment to it. After any edit, keelson apply gives the kubelets all its values.',
        },
      ),
    );
}

function lackingOn({ desired, facts }: View, on: HostId): readonly string[] {
  const text = factIfKnown(facts, on, 'files')?.text.get(paths.nodeKubeletConfig);
  const wanted = mergedKubeletPatches(desired.files.patches[on] ?? []).reduce(merge, {});
  const isRemoved = (path: readonly string[], value: unknown) => value === null || isLeftOut(path, value);
  return fieldDifferences(text ?? '', wanted, {}, isRemoved)
    .map(({ path }) => path.join('.'))
    .filter((field) => !field.includes('$'));
}
