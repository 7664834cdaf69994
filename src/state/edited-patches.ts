import { type PatchFile, type PatchTarget, parsePatchName } from '../config/fields/kubeadm-patches.ts';
import { reservedKubeletFields } from '../config/fields/reserved-fields.ts';
import { kubeletEdits } from '../config/kubelet/settings.ts';
import { readGoYaml } from '../config/yaml/go-yaml.ts';
import { paths } from '../desired/paths.ts';
import { PROXY_DAEMON_SET } from '../facts/kube.ts';
import { DNS } from '../facts/kube-dns.ts';
import type { View } from '../facts/types.ts';
import { digestOf } from '../model/canonical-json.ts';
import type { HostId } from '../model/ids.ts';
import type { KubeRef } from '../ports/kube-api.ts';
import { liveCluster } from './cluster-view.ts';
import { isControlPlane } from './control-plane/control-plane.ts';
import { factIfKnown, textOn } from './fact.ts';
import { recordedKubelet } from './nodes/own-kubelet.ts';

// kubeadm applies the patches of the kubelet, of CoreDNS and of kube-proxy only when it creates them. The copies on the machines show what was edited since.

/** Returns the patches for one target that a machine has, and those that it should have; null if they are the same, or unknown. */
function editOf(view: View, on: HostId, target: PatchTarget): Record<'placed' | 'wanted', readonly PatchFile[]> | null {
  const [files, { patches, unusable = [] }] = [factIfKnown(view.facts, on, 'files'), view.desired.files];
  if (files === undefined || unusable.some(({ input }) => input === 'patches')) return null;
  const prefix = `${paths.patchDirectory}/`;
  const ofTarget = (all: readonly PatchFile[]) =>
    all.filter(({ name }) => parsePatchName(name)?.target === target).toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const placed = ofTarget(
    files.entries
      .filter(({ path }) => path.startsWith(prefix) && path !== paths.ownKubelet)
      .map(({ path }) => ({ name: path.slice(prefix.length), content: files.text.get(path) ?? '' })),
  );
  const wanted = ofTarget(patches[on] ?? []);
  const isPlaced = ({ name, content }: PatchFile, n: number) =>
    placed[n]?.name === name && placed[n].content === content;
  return placed.length === wanted.length && wanted.every(isPlaced) ? null : { placed, wanted };
}

/**
 * Returns the top-level fields of a node's kubelet that an edit of its patches concerns: all that the former or the present patches set. Without an edit
 * there are none, so that a kubelet whose config.yaml was changed by hand is not restarted.
 */
export function editedKubeletFields(view: View, on: HostId): readonly string[] {
  if (textOn(view, on, paths.nodeKubeletConfig) === undefined) return [];
  const { placed = [], wanted = [] } = editOf(view, on, 'kubeletconfiguration') ?? {};
  const names = [...placed, ...wanted]
    .flatMap(kubeletEdits)
    .flatMap(({ fields, unfollowed }) => [...Object.keys(fields), ...unfollowed]);
  const all = new Set([...recordedKubelet(view, on).edited, ...names]);
  return [...all].filter((name) => !reservedKubeletFields.has(name)).toSorted();
}

export interface UnappliedPatch {
  target: PatchTarget;
  ref: KubeRef;
  /** The value of the annotation `PATCHED` that confirms the edit. */
  digest: string;
}

/** Returns the edits of the patches of CoreDNS and kube-proxy that the object may lack. An object that is missing gets its patches when it is put back. */
export function unappliedPatches(view: View): readonly UnappliedPatch[] {
  const cluster = liveCluster(view);
  const objects = [
    { target: 'corednsdeployment', ref: DNS, isMissing: cluster?.dns === null },
    { target: 'kubeproxydaemonset', ref: PROXY_DAEMON_SET, isMissing: cluster?.kubeProxy === null },
  ] as const;
  const known = [...view.desired.controlPlanes.keys()].filter(
    (on) => factIfKnown(view.facts, on, 'files') !== undefined && factIfKnown(view.facts, on, 'node') !== undefined,
  );
  return objects.flatMap(({ target, ref, isMissing }) => {
    if (isMissing || known.every((on) => editOf(view, on, target) === null)) return [];
    // The edit counts as applied if any control plane has the present patches, because an earlier run has then accepted them.
    const edits = known.filter((on) => isControlPlane(view, on)).map((on) => editOf(view, on, target));
    const [first] = edits;
    if (!first) return [];
    const digest = meaningOf(first.wanted);
    const isApplied = edits.some((edit) => edit === null || meaningOf(edit.placed) === digest);
    return isApplied || cluster?.patched?.get(ref.name) === digest ? [] : [{ target, ref, digest }];
  });
}

/** Returns a digest that ignores the patches' comments and file names. */
function meaningOf(patches: readonly PatchFile[]): string {
  const documents = patches.flatMap(({ name, content }) =>
    readGoYaml(content).map(({ value }) => [parsePatchName(name)?.type, value ?? null]),
  );
  return digestOf(documents).slice(-12);
}
