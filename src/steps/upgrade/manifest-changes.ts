import { componentManifests, staticPodComponents } from '../../desired/components.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { minorOf } from '../../model/version.ts';
import { manifestImage } from '../../render/manifest.ts';
import { sameManifest } from '../../render/manifest-difference.ts';
import { configuredEtcd } from '../../state/etcd/etcd-change.ts';
import { factOf } from '../../state/fact.ts';
import { versionsOfManifests } from '../../state/software/upgrade.ts';
import { memberConfigChanges } from '../etcd/etcd-member.ts';
import { diffLines } from '../lib/diff.ts';
import type { Change } from '../lib/types.ts';
import { withPresentEtcd } from './new-manifests.ts';

/**
 * Returns the files that the upgrade of a control plane replaces, with diffs. The diffs show settings that changed in cluster.yaml along with the version, and
 * manual edits that will be lost. They omit changes that only the new kubeadm makes. The reason is that planning does not install the new kubeadm, so the
 * machine's current kubeadm generates the manifests for the diffs.
 */
export function manifestChanges(view: View, on: HostId, to: string): readonly Change[] {
  const { components: made, manifests } = view.facts.hosts.get(on) ?? {};
  const texts = made?.is === 'known' && made.value?.is === 'made' ? made.value.texts : undefined;
  const member = manifests?.is === 'known' ? manifests.value.running : undefined;
  const isStacked = view.desired.config.spec.etcd.topology === 'stacked';
  return [
    ...staticPodComponents.map((name) => {
      const next = texts === undefined ? undefined : withPresentEtcd(view, on, texts[name]);
      return replaced(view, on, componentManifests[name], next);
    }),
    ...lostFlexVolume(view, on, to),
    ...(isStacked ? [replaced(view, on, paths.manifest, member?.is === 'made' ? member.text : undefined)] : []),
    ...(isStacked ? renamedEtcdFlags(view, on, to) : []),
    ...memberConfigChanges(view, on).map(({ summary }) => ({ summary })),
    { summary: 'point /etc/kubernetes/kubelet.conf at the machine’s own API server' },
  ];
}

/** Returns the plan's line for a removed volume: kubeadm 1.36 no longer mounts the FlexVolume directory into the controller manager. */
function lostFlexVolume(view: View, on: HostId, to: string): readonly Change[] {
  const [name, path] = ['flexvolume-dir', componentManifests['kube-controller-manager']];
  const isKept = view.desired.config.spec.controlPlane?.controllerManager.extraVolumes.some((one) => one.name === name);
  const isMounted = factOf(view, on, 'files').text.get(path)?.includes(`name: ${name}\n`) === true;
  if (minorOf(to) < 36 || !isMounted || isKept === true) return [];
  return [{ summary: `remove the volume ${name} from ${path}: FlexVolume drivers now need it in extraVolumes` }];
}

/** Returns the plan's line for two flags that are no longer experimental in etcd 3.6. kubeadm renames them from 1.34 on, unless etcd stays older. */
function renamedEtcdFlags(view: View, on: HostId, to: string): readonly Change[] {
  const [check, interval] = ['--experimental-initial-corrupt-check', 'watch-progress-notify-interval'];
  if (minorOf(to) < 34 || factOf(view, on, 'files').text.get(paths.manifest)?.includes(check) !== true) return [];
  const [present = to] = versionsOfManifests(view, on);
  const isRenamedOnTheWay = minorOf(to) - 1 > Math.max(33, minorOf(present));
  if (minorOf(configuredEtcd(view, to)) < 6 || isRenamedOnTheWay) return [];
  const flags = `${check} to --feature-gates, and --experimental-${interval} to --${interval}`;
  return [{ summary: `rename flags in ${paths.manifest} for etcd 3.6: ${flags}` }];
}

function replaced(view: View, on: HostId, path: string, next: string | undefined): Change {
  const summary = `replace ${path}`;
  const present = factOf(view, on, 'files').text.get(path);
  if (present === undefined || next === undefined) return { summary };
  // The image tag is left out of the comparison, because it differs for each version, and other lines of the plan show it.
  const [old, image] = [manifestImage(present), manifestImage(next)];
  const tag = /:[^:/]+$/;
  const text = image === null ? next : next.replace(image, image.replace(tag, tag.exec(old ?? '')?.[0] ?? '$&'));
  return sameManifest(text, present) ? { summary } : { summary, diff: diffLines(present, text) };
}
