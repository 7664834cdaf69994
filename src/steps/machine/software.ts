import { type Bundle, isOfRuntime, programOf, sandboxImageOf } from '../../desired/bundle.ts';
import { paths, socketPath } from '../../desired/paths.ts';
import { CONTAINERD } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { runRead } from '../../ports/answer.ts';
import { makeDirectory, removePaths } from '../../ports/commands/files/files.ts';
import { images } from '../../ports/commands/machine.ts';
import { systemctl } from '../../ports/commands/services.ts';
import { importImage, pinImages } from '../../ports/commands/software/software.ts';
import type { Artefact } from '../../ports/host.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { containerdConfig } from '../../render/containerd-config.ts';
import { containerdUnit, kubeletUnit } from '../../render/systemd.ts';
import { programsFor } from '../../state/adoption/adopted-software.ts';
import { factOf, fileExists, newerThan } from '../../state/fact.ts';
import { imagesOf } from '../../state/software/bundle-images.ts';
import { bundledContainerd, runsOtherContainerd } from '../../state/software/bundle-runtime.ts';
import { withAdditions } from '../../state/software/containerd-additions.ts';
import { isPublicImage } from '../../state/software/public-images.ts';
import { changeOn } from '../../state/software/workers-behind.ts';
import { fileChanges, restartRisk, verdictFor } from '../lib/compare.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { containerdService, previousFiles, restartService } from '../lib/service.ts';
import { type Change, defineStep, WRITES } from '../lib/types.ts';
import { foreignSoftware } from './foreign-software.ts';

function bundleOf(view: View): Bundle {
  if (view.desired.software.source !== 'bundle') throw new Error('a bundle step without a bundle');
  return view.desired.software.bundle;
}

/** kubeadm is not part of any service and runs only briefly, so replacing it disturbs nothing. */
const STARTED_BY_NOBODY = 'kubeadm';

/** Installs the bundle's programs: kubelet, kubeadm, containerd, runc, CNI plug-ins. */
export const bundlePrograms = placesPrograms('bundle-programs', 'binaries', () => true);

/** Installs only the bundle's container runtime. An upgrade does this before it replaces the Kubernetes programs. */
export const runtimePrograms = placesPrograms('runtime-programs', 'container runtime', isOfRuntime);

/** Returns a bundle's program as a file to upload, with its source path and its installation path on a machine. */
export function artefactOf({ directory }: Bundle, file: Bundle['manifest']['files'][number]): Artefact {
  const { path, install, mode, sha256, sizeBytes } = file;
  return { source: `${directory}/${path}`, path: install, mode: mode.replace(/^0/, ''), sha256, sizeBytes };
}

/** Sends a file of a bundle, and notes the progress under `label`. Machines pass a public file on to each other, unencrypted. */
export async function sendBundleFile(
  ctx: StepContext,
  { desired }: View,
  file: Artefact,
  label: string,
  isPublic = true,
): Promise<void> {
  const { machines, config } = desired;
  const isShared = isPublic && machines.length > 1 && config.spec.software.peerTransfer !== false;
  const peerAddress = isShared ? machines.find(({ id }) => id === ctx.host.id)?.address : undefined;
  ctx.note(label);
  const note: StepContext['note'] = (text, level) => ctx.note(`${label}: ${text}`, level);
  await ctx.host.putArtefact({ ...file, peerAddress, note, idle: ctx.idle }, ctx.signal);
}

/** Returns the end of a transfer's label: which of several files this is, and how much follows it. */
export function positionIn(files: readonly { sizeBytes: number }[], n: number): string {
  if (files.length === 1) return '';
  const following = files.slice(n + 1).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  return ` (${n + 1} of ${files.length}${following === 0 ? '' : `, ${Math.ceil(following / 1e6)} MB to follow`})`;
}

/**
 * Defines a step that installs the bundle's programs that `takes` selects. The step restarts nothing. It still counts as disruptive for a running etcd member,
 * because services and containers use the new programs at their next start.
 */
function placesPrograms(kind: string, what: string, takes: (program: string) => boolean) {
  return defineStep({
    kind,
    traits: { sparesEtcd: true },
    risk: 'safe',
    attempts: 2,
    title: (_params, on) => `place the bundle’s ${what} on ${on}`,
    reads: (_params, on) => [
      { on, fact: 'artefacts' },
      { on, fact: 'foundSoftware' },
      { on, fact: 'files' },
      { on, fact: 'units' },
    ],
    judge: (_params, view, on) => {
      const placed = factOf(view, on, 'artefacts');
      const missing = programsFor(view, on).filter((f) => takes(f.name) && placed.get(f.install) !== f.sha256);
      const finding = missing.length === 0 ? null : foreignSoftware(view, on, bundleOf(view).manifest);
      if (finding !== null) return { is: 'blocked', finding };
      const check = verdictFor(
        missing.map((f) => ({
          summary: `place ${f.install} (${f.name} ${f.version}, ${Math.ceil(f.sizeBytes / 1e6)} MB)`,
          [WRITES]: f.install,
        })),
        missing.some((f) => f.name !== STARTED_BY_NOBODY) ? restartRisk(view, on) : 'safe',
      );
      return check.is === 'needed' && check.risk === 'disruptive'
        ? {
            ...check,
            effect: 'nothing is restarted now; the next start of a service, or of a container, uses the new binary',
          }
        : check;
    },
    apply: async (_params, ctx, view, on) => {
      const placed = factOf(view, on, 'artefacts');
      const missing = programsFor(view, on).filter((f) => takes(f.name) && placed.get(f.install) !== f.sha256);
      for (const [n, file] of missing.entries()) {
        const label = `${file.name} ${file.version}${positionIn(missing, n)}`;
        await sendBundleFile(ctx, view, artefactOf(bundleOf(view), file), label);
      }
    },
  });
}

/**
 * Runs containerd as a service, with the systemd cgroup driver and the bundle's sandbox image. Containers keep running while containerd restarts, but probes
 * fail and no container can start. Machines with a running etcd member therefore restart containerd one at a time.
 */
export const containerRuntime = defineStep({
  kind: 'container-runtime',
  traits: { sparesEtcd: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 60_000,
  title: (_params, on) => `run containerd on ${on}`,
  reads: (_params, on) => [
    { on, fact: 'machine' },
    { on, fact: 'files' },
    { on, fact: 'units' },
    { on, fact: 'artefacts' },
    { on, fact: 'foundSoftware' },
  ],
  judge: (_params, view, on) => {
    const files = factOf(view, on, 'files');
    const unit = factOf(view, on, 'units').get(CONTAINERD);
    const changes: Change[] = runtimeFiles(view, on).flatMap((spec) => fileChanges(files, spec));
    if (unit === undefined || !unit.enabled) changes.push({ summary: `enable ${CONTAINERD}` });
    if (unit?.active !== 'active') changes.push({ summary: `start ${CONTAINERD}` });
    else if (runsOtherContainerd(view, on))
      changes.push({ summary: `restart ${CONTAINERD} as ${bundledContainerd(view)} (containers keep running)` });
    else if (changes.length > 0 || unit.needsReload || newerThan(files, paths.containerdConfig, unit.startedAt)) {
      changes.push({ summary: `restart ${CONTAINERD} (containers keep running)` });
    }
    const finding = changes.length === 0 ? null : foreignSoftware(view, on, bundleOf(view).manifest);
    if (finding !== null) return { is: 'blocked', finding };
    return verdictFor(changes, restartRisk(view, on));
  },
  apply: async (_params, ctx, view, on) => {
    const files = runtimeFiles(view, on);
    await placeFiles(ctx, view, on, files);
    if (factOf(view, on, 'units').get(CONTAINERD)?.enabled !== true)
      await runOrThrow(ctx, systemctl('enable', [CONTAINERD]));
    await runOrThrow(ctx, systemctl('daemon-reload'));
    await restartService(ctx, view, containerdService, { previous: previousFiles(view, on, files) });
  },
});

export function runtimeFiles(view: View, on: HostId): FileSpec[] {
  const { manifest } = bundleOf(view);
  return [
    {
      path: paths.containerdConfig,
      mode: '644',
      content: withAdditions(
        view,
        on,
        containerdConfig({
          sandboxImage: sandboxImageOf(manifest) ?? '',
          runc: programOf(manifest, 'runc')?.install ?? 'runc',
          mayLowerOomScore: factOf(view, on, 'machine').mayLowerOomScore,
          syncsPulls: view.desired.config.spec.runtime.syncImagePulls,
          hasRegistries: (view.desired.config.spec.registries ?? []).length > 0,
        }),
      ),
    },
    {
      path: paths.containerdUnit,
      mode: '644',
      content: containerdUnit(programOf(manifest, 'containerd')?.install ?? '/usr/local/bin/containerd'),
    },
    {
      path: paths.kubeletUnit,
      mode: '644',
      content: kubeletUnit(programOf(manifest, 'kubelet')?.install ?? '/usr/local/bin/kubelet'),
    },
  ];
}

/**
 * Imports the bundle's images that the machine needs. An etcd machine needs the etcd and sandbox images. A node needs the images of all system pods that run on
 * it.
 */
export const bundleImages = defineStep({
  kind: 'bundle-images',
  risk: 'safe',
  attempts: 2,
  settleMs: 10_000,
  title: (_params, on) => `import the bundle’s images on ${on}`,
  reads: (_params, on) => [
    { on, fact: 'images' },
    { on, fact: 'files' },
    { on, fact: 'units' },
  ],
  judge: (_params, view, on) => {
    const present = factOf(view, on, 'images');
    const unit = present === null ? factOf(view, on, 'units').get(CONTAINERD) : undefined;
    const unseen = unit?.loaded === true && unit.active !== 'active';
    const missing = missingImages(view, on, bundleOf(view));
    return verdictFor([
      ...(unseen
        ? [{ summary: `import what is missing: ${CONTAINERD} cannot tell before it runs` }]
        : missing.map((image) => ({ summary: `import ${image.name} (${Math.ceil(image.sizeBytes / 1e6)} MB)` }))),
      ...leftovers(view, on).map((path) => ({
        summary:
          path === paths.imageDirectory && missing.length > 0
            ? `resume the interrupted transfer to ${path}, and then remove that directory`
            : `remove ${path}, left by an interrupted run`,
      })),
    ]);
  },
  apply: async (_params, ctx, view, on) => {
    await importImages(ctx, view, on, bundleOf(view));
  },
});

/** Returns the bundle's images that this machine needs but does not have. While containerd is not running, all needed images count as missing. */
export function missingImages(view: View, on: HostId, bundle: Bundle): Bundle['manifest']['images'] {
  const present = factOf(view, on, 'images');
  return imagesOf(view, on, bundle).filter((image) => !present?.includes(image.name));
}

export async function importImages(ctx: StepContext, view: View, on: HostId, bundle: Bundle): Promise<void> {
  const socket = socketPath(view.desired.criSocket);
  await runOrThrow(ctx, makeDirectory(paths.imageDirectory, '700'));
  // Each archive is transferred while containerd imports the one before it.
  let imports = async (): Promise<unknown> => undefined;
  const missing = missingImages(view, on, bundle);
  for (const [n, { name, path: file, sha256, sizeBytes }] of missing.entries()) {
    const path = `${paths.imageDirectory}/${sha256}.tar`;
    const artefact = { source: `${bundle.directory}/${file}`, path, mode: '600', sha256, sizeBytes };
    const label = `importing ${name}${positionIn(missing, n)}`;
    const both = await Promise.allSettled([imports(), sendBundleFile(ctx, view, artefact, label, isPublicImage(name))]);
    for (const ended of both) if (ended.status === 'rejected') throw ended.reason;
    imports = () => runOrThrow(ctx, importImage(socket, name, path));
  }
  await imports();
  // Pins the images, so that the kubelet does not garbage-collect them. During an upgrade, the old version's images stay pinned too (`also`).
  await runOrThrow(ctx, pinImages(socket, changeOn(view, on) === null ? 'only' : 'also', bundledImages(view)));
  await runOrThrow(ctx, removePaths([...new Set([paths.imageDirectory, ...leftovers(view, on)])]));
  await mustHaveStayed(ctx, view, on, bundle);
}

/** Returns the names of all images in the bundle, including those of intermediate versions. */
export function bundledImages({ desired: { software } }: View): readonly string[] {
  const bundles = software.source === 'bundle' ? [software.bundle, ...(software.way ?? [])] : [];
  return [...new Set(bundles.flatMap(({ manifest }) => manifest.images.map(({ name }) => name)))];
}

/** Rejects when the kubelet has already removed some of the bundle's images. On a nearly full disk, it removes those that are neither used nor pinned. */
async function mustHaveStayed(ctx: StepContext, view: View, on: HostId, bundle: Bundle): Promise<void> {
  const listed = await runRead(ctx.host, images(socketPath(view.desired.criSocket)), ctx.signal);
  const there = listed.stdout.split('\n');
  const gone = imagesOf(view, on, bundle).filter(({ name }) => !there.includes(name));
  if (listed.exitCode !== 0 || gone.length === 0) return;
  const names = gone.map(({ name }) => name).join(', ');
  throw new KeelsonError(
    'software.images-removed',
    `the kubelet on ${on} has removed images that were just imported: ${names}`,
    {
      host: on,
    },
  );
}

/**
 * Returns the paths that an interrupted image import or reset has left behind. A reset creates `containerdSeen` to record that containerd had no containers of
 * other programs. The machine is in use again, so this record is outdated.
 */
function leftovers(view: View, on: HostId): string[] {
  const files = factOf(view, on, 'files');
  return [paths.imageDirectory, paths.containerdSeen].filter((path) => fileExists(files, path));
}
