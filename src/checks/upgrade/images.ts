import { etcdTagOf } from '../../desired/etcd-versions.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import {
  furtherImage,
  howToGet,
  lacksFurtherImage,
  memberImage,
  restoreImageWarnings,
} from '../../state/etcd/restore-image.ts';
import { factIfKnown } from '../../state/fact.ts';
import { needsManualInstall } from '../../state/software/awaited-programs.ts';
import { imageName, runsOn } from '../../state/software/bundle-images.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import type { UpgradeCheck } from './types.ts';

/** Names the images of the new version that nodes must pull. This is no error, because keelson cannot tell whether a node reaches a registry. */
export const images: UpgradeCheck = ({ view, change: { to }, facts }) => {
  const { software, nodes, controlPlanes, config } = view.desired;
  const { topology } = config.spec.etcd;
  const imageTag = etcdTagOf(config) ?? to;
  const bundled = software.source === 'bundle' ? software.bundle.manifest.images.map(({ name }) => name) : [];
  // Only the new kubeadm knows the tags that cluster.yaml does not give.
  const isNew =
    software.source === 'preinstalled' &&
    ![...controlPlanes.keys()].some((on) => needsManualInstall(view, on, 'kubeadm'));
  const named = facts.images.filter((image) => isNew || image.endsWith(`:${to}`) || image.endsWith(`:${imageTag}`));
  const known = software.source === 'bundle' ? named : [...named, ...named.flatMap(forRestores)];
  const lacking = new Map<string, readonly HostId[]>();
  for (const { host, role } of nodes) {
    const present = factIfKnown(view.facts, host, 'images');
    if (present === undefined || present === null) continue;
    const there = [...present, ...bundled];
    const missing = known.filter((image) => runsOn(imageName(image), role, topology) && !there.includes(image));
    const names = joinWords(missing.map(sanitizedLine), missing.length);
    if (names !== '') lacking.set(names, [...(lacking.get(names) ?? []), host]);
  }
  const action = 'Without a registry, load these images first: ctr -n k8s.io images import FILE.';
  return [...lacking].map(([names, hosts]) =>
    finding('check.images', 'info', `${joinWords(hosts)} will pull ${names}`, { action }),
  );
};

/** Warns if the bundle brings an etcd that needs a further image for restores, and neither the bundle nor the machines have that. */
export const restoreImages: UpgradeCheck = ({ view }) => {
  const { software, members, config } = view.desired;
  const bundled = software.source === 'bundle' ? software.bundle.manifest.images.map(({ name }) => name) : [];
  const tag = etcdTagOf(config);
  const image = bundled
    .filter((name) => tag === undefined || name.endsWith(`:${tag}`))
    .find((name) => forRestores(name).some((further) => !bundled.includes(further)));
  if (image === undefined) return [];
  // A preflight check names the members that need the image already.
  const lacking = members.filter(
    ({ host }) => furtherImage(memberImage(view, host)) === null && lacksFurtherImage(view, host, image),
  );
  return restoreImageWarnings(
    lacking.map(({ host }) => ({ host, image })),
    (further) => howToGet(view, further),
  );
};

function forRestores(image: string): readonly string[] {
  const further = imageName(image) === 'etcd' ? furtherImage(image) : null;
  return further === null ? [] : [further];
}
