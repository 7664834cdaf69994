import type { Bundle } from '../../desired/bundle.ts';
import { paths, socketPath } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { isUnknown } from '../../model/kubernetes/minors.ts';
import { compareVersions } from '../../model/version.ts';
import { pinImages } from '../../ports/commands/software/software.ts';
import { tryArguments } from '../../ports/commands/upgrade/other-version.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { manifestCommand, manifestImage, manifestVersion } from '../../render/manifest.ts';
import { etcdObstacle, etcdStop } from '../../state/etcd/etcd-change.ts';
import { factOf, fileExists } from '../../state/fact.ts';
import { sourceFiles } from '../../state/software/package-source.ts';
import {
  hasReached,
  intermediateMinors,
  isControlPlaneAt,
  kubeletVersion,
  type VersionChange,
} from '../../state/software/upgrade.ts';
import { refuseV2Requests } from '../etcd/try-member.ts';
import { socketAnnotationChanges } from '../kubernetes/kubeadm/socket-annotation.ts';
import { fileChanges, verdictFor } from '../lib/compare.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { bundledImages, importImages, missingImages, positionIn, sendBundleFile } from '../machine/software.ts';
import { hopParams, type StoredHop } from './hop.ts';
import { tryKubeadmOnNode } from './kubeadm-trial.ts';
import { folderOf, manifestFiles, newManifests, preparedText } from './new-manifests.ts';
import { intermediateBundle, intermediateVersion, stagedBinaries } from './new-programs.ts';
import { pullKubeadmImages, pullNewImages, pullRestoreImage } from './next-images.ts';
import { fetchNextPackages } from './next-packages.ts';
import { parseOrThrow, tryComponents, tryKubeletConfig } from './try-settings.ts';

const common = {
  risk: 'safe',
  attempts: 2,
  parse: hopParams,
  reads: (_params: unknown, on: HostId) =>
    [
      { on, fact: 'files' },
      { on, fact: 'machine' },
      { on, fact: 'tools' },
      { on, fact: 'node' },
      { on, fact: 'images' },
      'kube',
      'vault',
    ] as const,
} as const;

/**
 * Copies the new programs to a machine, beside the current ones, and tests whether they accept the machine's current settings. So an unknown flag or feature
 * gate is found before anything is stopped.
 */
export const upgradePrepared = defineStep<{ from: string; to: string }, StoredHop>({
  kind: 'upgrade-prepared',
  ...common,
  title: ({ to }, on) => `prepare Kubernetes ${to} on ${on}`,
  judge: (hop, view, on) => {
    const changes = changesUntil(preparedText(view, on, hop.to), view, on, hop);
    const isNode = view.desired.nodes.some(({ host }) => host === on);
    return verdictFor(changes.length > 0 && isNode ? [...changes, ...socketAnnotationChanges(view, on)] : changes);
  },
  apply: async (hop, ctx, view, on) => {
    const { to } = hop;
    await bringAndTry(ctx, view, on, to, '');
    if (compareVersions(to, hop.from) > 0) await pullKubeadmImages(ctx, view, on, to);
    await tryKubeadmOnNode(ctx, view, on, hop);
    // The marker file `paths.upgradePrepared` has one line for each prepared version, because all intermediate versions are prepared before the first upgrade
    // begins. When the version to prepare is a downgrade, all earlier lines are dropped.
    const lines = compareVersions(to, hop.from) < 0 ? [] : linesIn(view, on);
    await record(ctx, [...lines.filter((line) => !line.startsWith(`${to} `)), preparedText(view, on, to)]);
  },
});

/**
 * Does the work of {@link upgradePrepared} in advance, for `keelson prepare`. The upgrade does not count as begun afterwards: days may pass, so `apply` still
 * runs all its checks, and tests the settings again.
 */
export const upgradeStaged = defineStep<{ from: string; to: string }, StoredHop>({
  kind: 'upgrade-staged',
  ...common,
  title: ({ to }, on) => `bring Kubernetes ${to} to ${on}`,
  judge: (hop, view, on) => verdictFor(changesUntil(`staged ${preparedText(view, on, hop.to)}`, view, on, hop)),
  apply: async ({ to }, ctx, view, on) => {
    await bringAndTry(ctx, view, on, to, 'staged in part\n');
    const others = linesIn(view, on).filter((line) => !line.startsWith(`staged ${to} `));
    await record(ctx, [...others, `staged ${preparedText(view, on, to)}`]);
  },
});

/**
 * Returns the changes that prepare a machine for the upgrade to `hop.to`. There are none if the machine already runs that version.
 * A finished preparation writes `line` to the marker file `paths.upgradePrepared`. So there are also no changes if that file contains `line`, and no image of
 * an intermediate version is missing.
 */
function changesUntil(line: string, view: View, on: HostId, hop: VersionChange): readonly Change[] {
  const isServer = view.desired.controlPlanes.has(on);
  const kubelet = kubeletVersion(view, on);
  const isThere = isServer ? isControlPlaneAt(view, on, hop) : kubelet !== null && hasReached(kubelet, hop);
  const images = intermediateImages(view, on, hop.to);
  if (isThere || (linesIn(view, on).includes(line) && images.length === 0)) return [];
  const { source } = view.desired.software;
  const tried = isServer ? 'kubelet, API server, controller manager and scheduler' : 'kubelet';
  const isStaged = source === 'bundle' && linesIn(view, on).some((one) => one.startsWith(`staged ${hop.to} `));
  const bytes = isStaged ? 0 : stagedBinaries(view, hop.to).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const size = bytes === 0 ? '' : ` (${Math.ceil(bytes / 1e6)} MB with kubectl)`;
  return [
    ...images.map(({ name, sizeBytes }) => ({ summary: `import ${name} (${Math.ceil(sizeBytes / 1e6)} MB)` })),
    ...(source === 'packages' ? sourceFiles(view, on, hop.to) : []).flatMap((file) =>
      fileChanges(factOf(view, on, 'files'), file),
    ),
    ...(source === 'preinstalled'
      ? []
      : [
          {
            summary: `${isStaged ? 'check' : 'place'} kubeadm and kubelet ${hop.to} next to the current binaries${size}`,
          },
        ]),
    { summary: `test the current settings with the new ${tried}` },
  ];
}

async function bringAndTry(ctx: StepContext, view: View, on: HostId, to: string, marker: string): Promise<void> {
  // The marker file is created first. If the upgrade is abandoned during this step, the marker tells the next apply that files have to be cleaned up.
  if (!fileExists(factOf(view, on, 'files'), paths.upgradePrepared)) await record(ctx, [marker]);
  for (const bundle of intermediateBundles(view, on, to)) await importImages(ctx, view, on, bundle);
  // An abandoned upgrade leaves the new images on the machine, and unpins them. They are not imported again, so this step pins them.
  if (view.desired.software.source === 'bundle' && factOf(view, on, 'images') !== null)
    await runOrThrow(ctx, pinImages(socketPath(view.desired.criSocket), 'also', bundledImages(view)));
  if (view.desired.software.source === 'packages') await fetchNextPackages(ctx, view, on, to);
  const programs = stagedBinaries(view, to);
  for (const [n, program] of programs.entries())
    await sendBundleFile(ctx, view, program, `copying ${program.path.split('/').at(-1)}${positionIn(programs, n)}`);
  await prepareManifests(ctx, view, on, to);
}

async function record(ctx: StepContext, lines: readonly string[]): Promise<void> {
  await ctx.host.putFiles([{ path: paths.upgradePrepared, mode: '600', content: lines.join('') }], ctx.signal);
}

/** Returns the lines of the marker file, each with its line end. */
function linesIn(view: View, on: HostId): readonly string[] {
  return (factOf(view, on, 'files').text.get(paths.upgradePrepared) ?? '').split(/(?<=\n)/);
}

/**
 * Returns the bundles from which this step imports images, in an upgrade across several minor versions. The final version's bundle is never returned, because a
 * separate step imports its images.
 * - A control plane is prepared for one version at a time, so it needs only the bundle of `to`.
 * - A worker is prepared only once, but runs the kube-proxy and CoreDNS of every intermediate version. So it needs the bundles of all these versions.
 */
function intermediateBundles(view: View, on: HostId, to: string): readonly Bundle[] {
  const versions = view.desired.controlPlanes.has(on)
    ? [to]
    : intermediateMinors(view, { to }).flatMap((minor) => intermediateVersion(view, minor) ?? []);
  return versions.flatMap((version) => intermediateBundle(view, version) ?? []);
}

/** Returns the images that the machine still lacks from the bundles of intermediate versions. Each image is listed once. */
function intermediateImages(view: View, on: HostId, to: string): Bundle['manifest']['images'] {
  const images = intermediateBundles(view, on, to).flatMap((bundle) => missingImages(view, on, bundle));
  return [...new Map(images.map((image) => [image.name, image])).values()];
}

/** Generates the new manifests, and tests whether the new programs accept their arguments. */
async function prepareManifests(ctx: StepContext, view: View, on: HostId, to: string): Promise<void> {
  const made = await newManifests(ctx, view, on, to);
  const socket = socketPath(view.desired.criSocket);
  if (view.desired.software.source !== 'bundle') await pullNewImages(ctx, view, made, to);
  await tryKubeletConfig(ctx, view, on, to);
  if (made.components !== null) await tryComponents(ctx, view, on, made.components, to);
  const image = made.etcd === null ? null : manifestImage(made.etcd);
  if (made.etcd === null || image === null) return;
  await mustTakeData(ctx, view, on, manifestVersion(made.etcd));
  await pullRestoreImage(ctx, view, on, image);
  ctx.note('trying the arguments of etcd');
  await parseOrThrow(ctx, on, `the etcd of ${to}`, tryArguments(socket, image, manifestCommand(made.etcd)));
}

/** Rejects when the member cannot be upgraded to the etcd version that the new kubeadm has actually chosen. */
async function mustTakeData(ctx: StepContext, view: View, on: HostId, version: string | null): Promise<void> {
  const obstacle = version === null ? null : etcdObstacle(view, on, version, etcdStop(view));
  if (obstacle !== null && isUnknown(view.desired.config.spec.kubernetesVersion))
    throw new KeelsonError('upgrade.etcd', obstacle.message, { host: on, action: obstacle.action });
  await refuseV2Requests(ctx, view, on, version);
}

/** Writes the new manifests to the upgrade folder of their version. A single command later moves all of them into place. */
export async function placeNewManifests(ctx: StepContext, view: View, on: HostId, to: string) {
  const made = await newManifests(ctx, view, on, to);
  const files = [...manifestFiles(made)].map(([name, content]) => ({
    path: `${folderOf(to)}/${name}.yaml`,
    mode: '600',
    content,
  }));
  await ctx.host.putFiles(files, ctx.signal);
  return made;
}
