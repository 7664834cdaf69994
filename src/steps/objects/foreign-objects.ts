import type { KubeManifest } from '../../config/fields/kube-manifests.ts';
import { APPLIED } from '../../desired/network.ts';
import { foreignManagers } from '../../facts/kube-owners.ts';
import { keyOf } from '../../facts/kube-refs.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { commandText, word } from '../../model/shell-word.ts';
import { joinWords } from '../../model/text.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { titleOf } from './manifest-changes.ts';
import { changeFactOf } from './manifest-plan.ts';

/** Returns the refusal if some of the manifests would overwrite objects that keelson has not made; otherwise null. */
export function foreignObjects(view: View, manifests: readonly KubeManifest[]): Finding | null {
  const foreign = manifests.flatMap(({ object, where }) => {
    const found = changeFactOf(view, object)?.live ?? null;
    const managers = found === null ? null : foreignManagers({ sent: object, found });
    if (found === null || managers === null) return [];
    const by = managers.length === 0 ? '' : `, managed by ${joinWords(managers)}`;
    return [{ found, text: `${titleOf(object)} (${where}${by})` }];
  });
  const [first] = foreign;
  if (first === undefined) return null;
  const { kind, metadata } = first.found;
  const target = `${metadata.namespace === undefined ? '' : `-n ${metadata.namespace} `}${metadata.name.startsWith('-') ? word(`${kind.toLowerCase()}/${metadata.name}`) : commandText(kind.toLowerCase(), metadata.name)}`;
  const message = `keelson does not overwrite objects that it has not created: ${joinWords(foreign.map(({ text }) => text))}`;
  const action = `Remove the add-on from cluster.yaml, or remove the object from its manifest, or delete the object from the cluster. Or run kubectl annotate ${target} ${APPLIED}= to let keelson overwrite the object.`;
  return finding('kube.foreign', 'error', message, { action });
}

/**
 * Returns warnings about objects that keelson leaves to other managers:
 * - An object's manifest has changed, but a GitOps tool manages the object.
 * - cluster.yaml no longer lists a built-in add-on, but somebody else has also applied one of its objects.
 */
export function leftToOthers(view: View): readonly Finding[] {
  const fact = liveCluster(view)?.addons;
  if (fact === undefined) return [];
  const skipped = view.desired.addons.flatMap(({ entry, manifests }) => {
    const texts = manifests.flatMap(({ object }) => {
      const manager = fact.takenOver.get(keyOf(object));
      const isApplied = fact.applied.get(keyOf(object)) === object.metadata.annotations?.[APPLIED];
      return manager === undefined || isApplied ? [] : [`${titleOf(object)} (${manager})`];
    });
    const message = `${entry}: keelson skips the manifests of objects that a GitOps tool manages: ${joinWords(texts, 20)}`;
    return texts.length === 0 ? [] : [finding('kube.skipped', 'warning', message)];
  });
  const kept = fact.kept.map(({ name, object, manager }) =>
    finding(
      'kube.skipped',
      'warning',
      `cluster.yaml no longer lists the add-on ${name}, but keelson does not delete it: somebody else has also applied its ${titleOf(object)} (field manager ${manager})`,
      {
        action: `Find the other manifest that defines this object, and apply it again, so that the object has that manifest’s settings. Then use kubectl to delete the objects of ${name} that this manifest does not define. Delete the add-on’s ServiceAccount last.`,
      },
    ),
  );
  return [...skipped, ...kept];
}
