import { etcdTagOf } from '../../desired/etcd-versions.ts';
import { fullName } from '../../desired/images.ts';
import { KUBEADM_IMAGES } from '../../desired/kubeadm-cluster.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { restoreImageOf } from '../../model/restore-tool.ts';
import { joinWords } from '../../model/text.ts';
import { manifestImage } from '../../render/manifest.ts';
import { hasOtherRuntime } from '../adoption/adopted.ts';
import { factIfKnown } from '../fact.ts';
import { isContainerdDown } from '../software/bundle-runtime.ts';

/** Returns the further image that restores need for this image of etcd, under containerd's name for it; null if they need none. */
export function furtherImage(image: string | null): string | null {
  const further = restoreImageOf(image ?? '');
  return further === null ? null : fullName(further);
}

/** Returns the image of the member on this machine; null if only a kubeadm that is not installed yet can tell, and it needs no further image. */
export function memberImage({ desired: { config }, facts }: View, on: HostId): string | null {
  const made = factIfKnown(facts, on, 'manifests')?.running;
  if (made?.is === 'made') return manifestImage(made.text);
  const { etcd, controlPlane, kubernetesVersion } = config.spec;
  const tag = etcdTagOf(config) ?? (/^v?1\.34\.[01]$/.test(kubernetesVersion) ? '3.6.4-0' : null);
  const mirror = etcd.topology === 'stacked' ? controlPlane?.imageRepository : undefined;
  return tag === null ? null : `${etcd.imageRepository ?? mirror ?? KUBEADM_IMAGES}/etcd:${tag}`;
}

/** Whether keelson can restore etcd on this machine. It needs containerd for that. */
export function restoresOn(view: View, on: HostId): boolean {
  return view.desired.criSocket.includes('containerd') && !hasOtherRuntime(view, on);
}

/** Whether the machine is known to lack the further image that `image` needs. A containerd that is down lists no images. */
export function lacksFurtherImage(view: View, on: HostId, image = memberImage(view, on)): boolean {
  const [further, present] = [furtherImage(image), factIfKnown(view.facts, on, 'images')];
  if (further === null || present === undefined || !restoresOn(view, on)) return false;
  return present === null ? !isContainerdDown(view, on) : !present.includes(further);
}

/** Returns a warning for each image among `members` that needs a further one. `action` says how the machines get that. */
export function restoreImageWarnings(
  members: readonly { host: HostId; image: string | null }[],
  action: (further: string) => string,
): readonly Finding[] {
  return [...Map.groupBy(members, ({ image }) => image)].flatMap(([image, same]) => {
    const further = furtherImage(image);
    if (further === null) return [];
    const hosts = joinWords(same.map(({ host }) => host));
    const message = `etcd’s image ${image} has no etcdutl, so restores and scheduled backups need the image ${further} on ${hosts}`;
    return [finding('backup.restore-image', 'warning', message, { action: action(further) })];
  });
}

/** Says how machines get the further image, with this cluster's source of software. */
export function howToGet({ desired: { software } }: View, further: string): string {
  const byHand = 'with ctr -n k8s.io images import';
  if (software.source !== 'bundle')
    return `keelson apply pulls it. If your mirror lacks it, copy it there, or load it on the machines ${byHand}.`;
  if (software.bundle.manifest.images.some(({ name }) => name === further))
    return 'keelson apply imports it from the bundle.';
  return `The bundle lacks it. Run the bundle’s keelson bundle create again with --image ${further}, and then keelson apply. Or load it on the machines ${byHand}.`;
}

/** Finds the members that lack the further image. */
export function lackingRestoreImages(view: View): readonly Finding[] {
  const lacking = view.desired.members.flatMap(({ host }) =>
    lacksFurtherImage(view, host) ? [{ host, image: memberImage(view, host) }] : [],
  );
  return restoreImageWarnings(lacking, (further) => howToGet(view, further));
}
