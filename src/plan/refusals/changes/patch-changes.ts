import { kubeletEdits } from '../../../config/kubelet/settings.ts';
import { PATCHED } from '../../../facts/kube.ts';
import { advise, kubectl, runAgain } from '../../../model/advice.ts';
import { finding } from '../../../model/finding.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { nameOfObject } from '../../../state/control-plane/lost-objects.ts';
import { editedKubeletFields, unappliedPatches } from '../../../state/edited-patches.ts';
import type { PlanRefusal } from '../types.ts';

/** Refuses an edit of the patches of CoreDNS or kube-proxy, until the user has made it in the object. A repair of the API servers is not refused. */
export const objectPatchChanges: PlanRefusal = (view) =>
  (liveCluster(view) === null ? [] : unappliedPatches(view)).map(({ target, ref, digest }) => {
    const object = ['-n', 'kube-system', ref.kind.toLowerCase(), ref.name];
    const message = `the ${target} patches have changed, but keelson cannot apply them to the existing ${nameOfObject(ref)}`;
    const confirm = kubectl('annotate', '--overwrite', ...object, `${PATCHED}=${digest}`);
    const advice = advise`Restore the old patches, or make the same change yourself: ${kubectl('edit', ...object)}. To confirm it, ${confirm}, and ${runAgain}.`;
    return finding('change.setting', 'error', message, advice);
  });

/** Refuses an edit of a node's kubelet patches if keelson cannot work out their result. */
export const kubeletPatchChanges: PlanRefusal = (view) =>
  view.desired.nodes
    .filter(({ host }) => editedKubeletFields(view, host).length > 0)
    .flatMap(({ host }) => (view.desired.files.patches[host] ?? []).flatMap(kubeletEdits))
    .filter(({ unfollowed }) => unfollowed.length > 0)
    .map(({ file }) =>
      finding(
        'change.setting',
        'error',
        `the kubelet’s patches have changed, but keelson cannot apply ${file} to existing nodes`,
        {
          action:
            'Give the whole value of each field in that file, without a list index, move, copy or $patch. Or restore the old patches.',
        },
      ),
    );
