import { isAddonName, LOCAL_DNS } from '../../config/fields/addons.ts';
import type { KubeManifest } from '../../config/fields/kube-manifests.ts';
import { type Addon, addonFile, cacheIntercepts, namedAddons, podsAskCache } from '../../desired/addons.ts';
import type { HelmRelease } from '../../desired/charts.ts';
import { withoutNamespace } from '../../desired/default-namespace.ts';
import { APPLIED } from '../../desired/network.ts';
import { serviceAddresses } from '../../desired/service-addresses.ts';
import { keyOf } from '../../facts/kube-refs.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { joinWords } from '../../model/text.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { retryWhenApiReady } from '../kubernetes/control-plane/api-server.ts';
import { verdictFor } from '../lib/compare.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { installChart } from './chart-install.ts';
import { type ChartChange, chartChanges, riskOf, withoutRisks } from './chart-plan.ts';
import { chartRefusal } from './chart-refusals.ts';
import { removeParam } from './dropped-objects.ts';
import { foreignObjects } from './foreign-objects.ts';
import { startedHooks, withHooks } from './hooks.ts';
import { isWorkload, mustApply, mustRemove, titleOf, unapplied } from './manifest-changes.ts';
import { disturbsPods, manifestChanges, removeReplacedJobs } from './manifest-plan.ts';

/**
 * Installs `spec.addons` in their order, with helm or by server-side apply, and deletes a built-in add-on that is no longer listed. The step does not change
 * objects that a GitOps tool has taken over. It never deletes a Helm release, or the objects of a user's file, because they may hold data.
 */
export const addonsApplied = defineStep({
  kind: 'addons-applied',
  traits: { changesCluster: true, seenByApi: true, mayWait: true, besideEtcd: true, appliesManifests: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 10_000,
  parse: removeParam,
  title: () => 'install the add-ons',
  reads: () => ['kube'],
  judge: ({ remove }, view) => {
    const left = liveCluster(view)?.addons?.left ?? [];
    if (left.some(isCache) && podsAskCache(view.desired.config)) return { is: 'blocked', finding: cacheInUse(view) };
    const manifests = view.desired.addons.flatMap((addon) => missing(view, addon));
    const finding = addonRefusal(view, view.desired.addons);
    // Before the cluster exists, nothing is urgent, and the user corrects the mistake first.
    if (finding !== null && liveCluster(view) === null) return { is: 'blocked', finding };
    if (finding !== null) return { is: 'blocked', finding, waits: { asWithout: 'addon-charts' } };
    const deleted = left.map((object) => deletionOf(view, object));
    const applied = view.desired.addons.flatMap((addon): readonly ChartChange[] => {
      const release = releaseOf(view, addon);
      return release === undefined
        ? withHooks(view, fileOf(view, addon), changesOf(view, addon))
        : chartChanges(view, release, remove);
    });
    const disturbs = left.some(isWorkload) || disturbsPods(view, manifests);
    const check = verdictFor(
      [...deleted, ...withoutRisks(applied)],
      riskOf(applied) ?? (disturbs ? 'disruptive' : undefined),
    );
    return applied.length === 0 ? { ...check, title: 'remove the add-ons that cluster.yaml no longer lists' } : check;
  },
  apply: async ({ remove }, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const call = { on: cluster.through, signal: ctx.signal };
    const hooks = view.desired.addons.flatMap((addon) => startedHooks(view, fileOf(view, addon)));
    await mustRemove(ctx, call, [...hooks, ...(cluster.addons?.left ?? [])]);
    const earlier: KubeManifest[] = [];
    for (const addon of view.desired.addons) {
      const release = releaseOf(view, addon);
      if (release !== undefined) {
        await installChart(
          ctx,
          call,
          view,
          release,
          remove,
          earlier.some(({ object }) => isWorkload(object)),
        );
        earlier.push(...(release.chart?.manifests ?? []));
        continue;
      }
      await removeReplacedJobs(ctx, call, view, missing(view, addon));
      // Reading an object may need a webhook that this same add-on installs. So the readable objects are applied first, and an unreadable object is reported
      // only afterwards.
      await mustApply(ctx, call, missing(view, addon), earlier);
      earlier.push(...missing(view, addon));
      const [problem] = unreadOf(view, addon);
      if (problem !== undefined) throw new KeelsonError('kube.refused', problem, { host: call.on });
    }
  },
});

/** Returns the first reason why one of these add-ons must not be applied; otherwise null. */
export function addonRefusal(view: View, addons: readonly Addon[]): Finding | null {
  const manifests = addons.flatMap((addon) => missing(view, addon));
  const releases = addons.flatMap((addon) => releaseOf(view, addon) ?? []);
  const [unplaced] = addons.flatMap((addon) => needsNamespace(view, addon));
  return unplaced ?? foreignObjects(view, manifests) ?? chartRefusal(view, releases);
}

function releaseOf({ desired }: View, { entry, isChart }: Addon): HelmRelease | undefined {
  return desired.releases.find(({ id }) => isChart && id === entry);
}

function fileOf({ desired }: View, { entry }: Addon): readonly KubeManifest[] {
  return addonFile(desired.config, entry, desired.files.addons);
}

function cacheInUse({ desired }: View): Finding {
  const message = `spec.addons no longer lists node-local-dns, but spec.kubelet.clusterDNS still sends the DNS queries of pods to it at ${LOCAL_DNS}`;
  const action = `Put the add-on back into spec.addons, set spec.kubelet.clusterDNS to [${serviceAddresses(desired.config).dns}], and run keelson apply. Running pods keep the old DNS address, so restart them. Only then remove the add-on from spec.addons.`;
  return finding('config.addon', 'error', message, { action });
}

/**
 * Refuses an add-on file whose objects name no namespace, because they would land in `default`. The file is accepted if such objects already exist, or may
 * come with a restored backup.
 */
function needsNamespace(view: View, addon: Addon): readonly Finding[] {
  const fact = liveCluster(view)?.addons;
  const all = withoutNamespace(addon.manifests);
  const isThere = ({ object }: KubeManifest) =>
    fact?.applied.has(keyOf(object)) === true || fact?.unread.has(keyOf(object)) === true;
  if (all.length === 0 || all.some(isThere) || (fact === undefined && view.desired.cluster.seed !== null)) return [];
  const names = missing(view, addon).flatMap((one) =>
    all.includes(one) ? [`${titleOf(one.object)} (${one.where})`] : [],
  );
  if (names.length === 0) return [];
  const action = `Write the entry of spec.addons as { file: ${addon.entry}, namespace: NAME }, with the namespace that the file expects.`;
  return [
    finding('config.addon', 'error', `${addon.entry} has objects that state no namespace: ${joinWords(names, 3)}`, {
      action,
    }),
  ];
}

function isCache({ kind, metadata }: KubeObject): boolean {
  return kind === 'DaemonSet' && metadata.name === 'node-local-dns';
}

function deletionOf(view: View, object: KubeObject): Change {
  const isAsked = isCache(object) && liveCluster(view)?.kubeletConfig?.includes(LOCAL_DNS) === true;
  return {
    summary: `delete ${titleOf(object)}${isAsked ? ': DNS lookups fail in running pods until you restart them' : ''}`,
  };
}

function unreadOf(view: View, { manifests }: Addon): readonly string[] {
  const unread = liveCluster(view)?.addons?.unread;
  return manifests.flatMap(({ object, where }) => {
    const why = unread?.get(keyOf(object));
    return why === undefined ? [] : [`${where}: ${titleOf(object)} cannot be read: ${why}`];
  });
}

function missing(view: View, { manifests }: Addon): readonly KubeManifest[] {
  const fact = liveCluster(view)?.addons;
  // An object counts as applied if a GitOps tool owns it or keelson cannot read it. This also affects Jobs that are deleted when they finish: `unapplied`
  // counts such a missing Job as applied if the add-on's last object counts as applied.
  const applied = new Map(fact?.applied);
  for (const { object } of manifests) {
    const key = keyOf(object);
    if (fact?.takenOver.has(key) || fact?.unread.has(key))
      applied.set(key, object.metadata.annotations?.[APPLIED] ?? '');
  }
  return unapplied(manifests, applied);
}

function changesOf(view: View, addon: Addon): readonly Change[] {
  const { entry } = addon;
  const { config, software } = view.desired;
  const changes = [
    ...missing(view, addon).flatMap((manifest) => manifestChanges(view, manifest)),
    ...unreadOf(view, addon).map((summary) => ({ summary })),
  ];
  if (changes.length === 0 || !isAddonName(entry)) return changes;
  const { image } = namedAddons[entry];
  const lacks = software.source === 'bundle' && !software.bundle.manifest.images.some(({ name }) => name === image);
  const source = lacks ? ', which nodes must pull: the bundle lacks it (keelson bundle create --addons)' : '';
  const isIdle = entry === 'node-local-dns' && !cacheIntercepts(config) && !podsAskCache(config);
  const use = isIdle ? `; pods use it only when spec.kubelet.clusterDNS is [${LOCAL_DNS}]` : '';
  return [{ summary: `${entry} runs ${image}${source}${use}` }, ...changes];
}
