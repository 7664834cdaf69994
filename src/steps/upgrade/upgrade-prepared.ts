import type { Bundle } from '../../desired/bundle.ts';
import { components } from '../../desired/components.ts';
import { paths, socketPath } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { isUnknown } from '../../model/kubernetes/minors.ts';
import { compareVersions } from '../../model/version.ts';
import { tryArguments, tryServer } from '../../ports/commands/upgrade/other-version.ts';
import type { World } from '../../ports/world.ts';
import { manifestCommand, manifestImage, manifestMounts, manifestVersion } from '../../render/manifest.ts';
import { etcdObstacle, etcdStop } from '../../state/etcd-change.ts';
import { factOf, isThere } from '../../state/fact.ts';
import { hasReached, intermediateMinors, isControlPlaneAt, kubeletVersion } from '../../state/upgrade.ts';
import { mustReadLog } from '../etcd/try-member.ts';
import { socketAnnotationChanges } from '../kubernetes/kubeadm/socket-annotation.ts';
import { fileChanges } from '../lib/compare.ts';
import { defineStep } from '../lib/types.ts';
import { sourceFiles } from '../machine/packages.ts';
import { importImages, missingImages } from '../machine/software.ts';
import { hopParams, type StoredHop } from './hop.ts';
import { tryKubeadmOnNode } from './kubeadm-trial.ts';
import { kubeletMustRead, mustRead } from './must-read.ts';
import { folderOf, manifestFiles, newManifests, preparedText } from './new-manifests.ts';
import { intermediateBundle, intermediateVersion, waitingPrograms } from './new-programs.ts';
import { pullNewImages } from './next-images.ts';
import { fetchNextPackages } from './next-packages.ts';

/**
 * Copies the new programs to a machine, beside the current ones, and tests whether they accept the machine's current settings. So an unknown flag or feature
 * gate is found before anything is stopped.
 */
export const upgradePrepared = defineStep<{ from: string; to: string }, StoredHop>({
  kind: 'upgrade-prepared',
  risk: 'safe',
  attempts: 2,
  settleMs: 0,
  parse: hopParams,
  title: ({ to }, on) => `prepare Kubernetes ${to} on ${on}`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'machine' },
    { on, fact: 'tools' },
    { on, fact: 'node' },
    { on, fact: 'images' },
    'kube',
    'vault',
  ],
  judge: (hop, view, on) => {
    const isServer = view.desired.controlPlanes.has(on);
    const kubelet = kubeletVersion(view, on);
    const isThere = isServer ? isControlPlaneAt(view, on, hop) : kubelet !== null && hasReached(kubelet, hop);
    const images = intermediateImages(view, on, hop.to);
    const isPrepared = preparedIn(view, on).includes(preparedText(view, on, hop.to)) && images.length === 0;
    if (isThere || isPrepared) return { is: 'satisfied' };
    const tried = isServer ? 'kubelet, API server, controller manager and scheduler' : 'kubelet';
    return {
      is: 'needed',
      changes: [
        ...images.map(({ name, sizeBytes }) => ({ summary: `import ${name} (${Math.ceil(sizeBytes / 1e6)} MB)` })),
        ...(view.desired.software.source === 'packages' ? sourceFiles(view, on, hop.to) : []).flatMap((file) =>
          fileChanges(factOf(view, on, 'files'), file),
        ),
        ...(view.desired.software.source === 'preinstalled'
          ? []
          : [{ summary: `place kubeadm and kubelet ${hop.to} next to the current binaries` }]),
        { summary: `test the current settings with the new ${tried}` },
        ...(view.desired.nodes.some(({ host }) => host === on) ? socketAnnotationChanges(view, on) : []),
      ],
    };
  },
  apply: async (hop, world, view, on) => {
    const { to } = hop;
    // The marker file is created first. If the upgrade is abandoned during this step, the marker tells the next apply that files have to be cleaned up.
    if (!isThere(factOf(view, on, 'files'), paths.upgradePrepared))
      await world.host.putFiles([{ path: paths.upgradePrepared, mode: '600', content: '' }], world.signal);
    for (const bundle of intermediateBundles(view, on, to)) await importImages(world, view, on, bundle);
    if (view.desired.software.source === 'packages') await fetchNextPackages(world, view, on, to);
    for (const program of waitingPrograms(view, to)) {
      world.note(`copying ${program.path.split('/').at(-1)}`);
      await world.host.putArtefact(program, world.signal);
    }
    await prepareManifests(world, view, on, to);
    await tryKubeadmOnNode(world, view, on, hop);
    // The file has one line for each prepared version, because all intermediate versions are prepared before the first upgrade begins. A rollback discards the
    // lines of all earlier preparations.
    const isWayBack = compareVersions(to, hop.from) < 0;
    const lines = isWayBack ? [] : preparedIn(view, on).split(/(?<=\n)/);
    const others = lines.filter((line) => !line.startsWith(`${to} `)).join('');
    const file = { path: paths.upgradePrepared, mode: '600', content: `${others}${preparedText(view, on, to)}` };
    await world.host.putFiles([file], world.signal);
  },
});

function preparedIn(view: View, on: HostId): string {
  return factOf(view, on, 'files').text.get(paths.upgradePrepared) ?? '';
}

/**
 * Returns the bundles of intermediate versions whose images this step imports. A separate step imports those of the final version. A worker is prepared only
 * once, but it runs the kube-proxy and CoreDNS of every intermediate version.
 */
function intermediateBundles(view: View, on: HostId, to: string): readonly Bundle[] {
  const versions = view.desired.controlPlanes.has(on)
    ? [to]
    : intermediateMinors(view, { to }).flatMap((minor) => intermediateVersion(view, minor) ?? []);
  return versions.flatMap((version) => intermediateBundle(view, version) ?? []);
}

/** Returns the images of these bundles that the machine lacks, each once. */
function intermediateImages(view: View, on: HostId, to: string): Bundle['manifest']['images'] {
  const images = intermediateBundles(view, on, to).flatMap((bundle) => missingImages(view, on, bundle));
  return [...new Map(images.map((image) => [image.name, image])).values()];
}

/** Generates the new manifests, and tests whether the new programs accept their arguments. */
async function prepareManifests(world: World, view: View, on: HostId, to: string): Promise<void> {
  const made = await newManifests(world, view, on, to);
  const socket = socketPath(view.desired.criSocket);
  if (view.desired.software.source !== 'bundle') await pullNewImages(world, view, made, to);
  await kubeletMustRead(world, view, on, to);
  for (const name of components) {
    const text = made.components?.[name];
    const image = text === undefined ? null : manifestImage(text);
    if (text === undefined || image === null) continue;
    world.note(`trying the arguments of ${name}`);
    const argv = manifestCommand(text);
    await mustRead(world, on, `${name} ${to}`, tryArguments(socket, image, argv));
    // The API server is also started as a test, because it validates many settings only at startup.
    if (name === 'kube-apiserver')
      await mustRead(world, on, `${name} ${to}`, tryServer(socket, image, manifestMounts(text), argv));
  }
  const image = made.etcd === null ? null : manifestImage(made.etcd);
  if (made.etcd === null || image === null) return;
  await mustTakeData(world, view, on, manifestVersion(made.etcd));
  world.note('trying the arguments of etcd');
  await mustRead(world, on, `the etcd of ${to}`, tryArguments(socket, image, manifestCommand(made.etcd)));
}

/** Rejects when the member cannot be upgraded to the etcd version that the new kubeadm has actually chosen. */
async function mustTakeData(world: World, view: View, on: HostId, version: string | null): Promise<void> {
  const obstacle = version === null ? null : etcdObstacle(view, on, version, etcdStop(view));
  if (obstacle !== null && isUnknown(view.desired.config.spec.kubernetesVersion))
    throw new KeelsonError('upgrade.etcd', obstacle.message, { host: on, action: obstacle.action });
  await mustReadLog(world, view, on, version);
}

/** Writes the new manifests to the upgrade folder of their version. A single command later moves all of them into place. */
export async function placeNewManifests(world: World, view: View, on: HostId, to: string) {
  const made = await newManifests(world, view, on, to);
  const files = [...manifestFiles(made)].map(([name, content]) => ({
    path: `${folderOf(to)}/${name}.yaml`,
    mode: '600',
    content,
  }));
  await world.host.putFiles(files, world.signal);
  return made;
}
