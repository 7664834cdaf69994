import { etcdImageOf } from '../../desired/etcd-versions.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { compareVersions, parseVersion } from '../../model/version.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { manifestImage, manifestVersion } from '../../render/manifest.ts';
import { presentEtcd } from '../../state/etcd/etcd-change.ts';
import { lacksSpace } from '../../state/etcd/etcd-disk-space.ts';
import { lossOf } from '../../state/etcd/lost-member.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { factOf, fileExists } from '../../state/fact.ts';
import { awaitMember, bringApiServerBack, makeManifest, swapMember } from '../etcd/etcd-member.ts';
import { resignLeadership } from '../etcd/leadership.ts';
import { pullMemberImage, tryMember } from '../etcd/try-member.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { importImages } from '../machine/software.ts';
import { bundleWith } from './present-images.ts';

type Params = Readonly<Record<'version', string>>;

/**
 * Upgrades a member to the patch version that etcd requires before its next minor version. Only the image changes. This patch version is temporary, and
 * cluster.yaml never names it. The upgrade later moves the member on to etcd's next minor version.
 */
export const etcdPatched = defineStep<Params, Params>({
  kind: 'etcd-patched',
  risk: 'disruptive',
  attempts: 2,
  settleMs: 300_000,
  parse: (params) => {
    const { version, ...others } = Object(params) as Record<string, unknown>;
    if (typeof version !== 'string' || parseVersion(version) === null || Object.keys(others).length > 0)
      throw new Error('params have to be a version of etcd: version');
    return { version };
  },
  stops: (_params, { desired }) => (desired.config.spec.etcd.topology === 'stacked' ? ['kube-apiserver'] : []),
  title: ({ version }, on) => `upgrade etcd on ${on} to ${version}`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'images' },
    { on, fact: 'manifests' },
    { on, fact: 'etcdData' },
    { on, fact: 'etcdProcess' },
    { on, fact: 'units' },
    { on, fact: 'tools' },
    'etcd',
    'vault',
  ],
  judge: ({ version }, view, on) => {
    if (isPatched(view, on, version)) return { is: 'satisfied' };
    // If a running member were stopped now, it could not start again on the full disk.
    const full = lacksSpace(view, on);
    if (full !== null) return { is: 'blocked', finding: full };
    const present = presentEtcd(view, on) ?? version;
    return {
      is: 'needed',
      changes: [
        ...imageChanges(view, on, version),
        { summary: present === version ? `restart etcd ${version}` : `etcd ${present} -> ${version}` },
        { summary: `replace the image in ${paths.manifest}` },
      ],
      effect: `etcd requires at least ${version} on all members before its next minor version.`,
    };
  },
  apply: async ({ version }, ctx, view, on) => {
    const present = manifestOn(view, on) ?? (await makeManifest(ctx, view, on, 'running')).text;
    const former = manifestImage(present);
    if (former === null)
      throw new KeelsonError('etcd.ends', `${paths.manifest} on ${on} names no image`, {
        host: on,
        action: 'Restore the image field in that manifest. Then run the same command again.',
      });
    const image = etcdImageOf(former, version);
    const text = present.replaceAll(former, image);
    await bringImage(ctx, view, on, image);
    await tryMember(ctx, view, on, text);
    await bringApiServerBack(ctx, view, on);
    await resignLeadership(ctx, view, on);
    await swapMember(ctx, view, on, text);
    await awaitMember(ctx, view, on);
  },
});

function manifestOn(view: View, on: HostId): string | undefined {
  return factOf(view, on, 'files').text.get(paths.manifest);
}

/** Returns the change that imports or pulls a missing image. A user without a registry then sees in the plan that a pull is needed. */
function imageChanges(view: View, on: HostId, version: string): readonly Change[] {
  const former = manifestImage(manifestOn(view, on) ?? '');
  if (former === null) return [];
  const image = etcdImageOf(former, version);
  if (factOf(view, on, 'images')?.includes(image) === true) return [];
  if (bundleWith(view, image) !== undefined) return [{ summary: `import ${image}` }];
  return [{ summary: `pull ${image}${view.desired.software.source === 'bundle' ? ', which the bundle lacks' : ''}` }];
}

function isPatched(view: View, on: HostId, version: string): boolean {
  const present = presentEtcd(view, on);
  // A member that has lost its data never counts as patched, even if its manifest names the patched version. An earlier step recreates that member with the
  // etcd version of the machine's kubeadm.
  if (present === null || compareVersions(present, version) < 0 || lossOf(view, on) !== null) return false;
  if (manifestVersion(manifestOn(view, on) ?? '') !== version) return true;
  return memberHealth(view, on) === null && !fileExists(factOf(view, on, 'files'), paths.heldApiServer);
}

/** Imports the image if a bundle has it, and otherwise pulls it. */
async function bringImage(ctx: StepContext, view: View, on: HostId, image: string): Promise<void> {
  const bundle = bundleWith(view, image);
  if (bundle !== undefined) {
    const images = bundle.manifest.images.filter(({ name }) => name === image);
    return importImages(ctx, view, on, { ...bundle, manifest: { ...bundle.manifest, images } });
  }
  const way =
    view.desired.software.source === 'bundle'
      ? 'Make the bundle again with keelson bundle create, and name the cluster’s current version in --from'
      : `Put ${image} into the registry`;
  await pullMemberImage(ctx, view, on, image, way);
}
