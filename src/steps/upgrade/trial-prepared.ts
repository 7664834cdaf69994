import { type Component, componentManifests, staticPodComponents } from '../../desired/components.ts';
import { fullName } from '../../desired/images.ts';
import { socketPath } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { pullImages } from '../../ports/commands/upgrade/next-packages.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { manifestImage } from '../../render/manifest.ts';
import { withVersion } from '../../render/trial.ts';
import { isControlPlane } from '../../state/control-plane/control-plane.ts';
import { factOf, textOn } from '../../state/fact.ts';
import { keepImages } from '../lib/keep-images.ts';
import { defineStep, type StepVerdict } from '../lib/types.ts';
import { importImages } from '../machine/software.ts';
import { bundleWith } from './present-images.ts';
import { forbiddenInTrial, missingTrialBundle } from './trial-obstacles.ts';
import { tryComponents } from './try-settings.ts';

type Manifests = Readonly<Record<Component, string>>;

/**
 * Brings a control plane the images with which it enters or leaves the trial of an upgrade, and tests the new binaries with its settings. The ordinary steps
 * for components then restart them. The engine runs this step on all machines before any of those.
 */
export const trialPrepared = defineStep({
  kind: 'trial-prepared',
  traits: { leavesNoTrace: true, besideEtcd: true, sparesEtcd: true },
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `prepare the rollback of the trial on ${on}`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'node' },
    { on, fact: 'components' },
    { on, fact: 'images' },
    'vault',
  ],
  judge: (_params, view, on): StepVerdict => {
    const { trial } = view.desired;
    const wanted = wantedManifests(view, on);
    if (wanted === null) return { is: 'satisfied' };
    const missing = missingImages(view, on, wanted);
    const fetches = missing.map((image) => ({ summary: `${bundleWith(view, image) ? 'import' : 'pull'} ${image}` }));
    // A rollback is never refused. Its components are tested one by one, before each restarts.
    if (trial === undefined) return fetches.length === 0 ? { is: 'satisfied' } : { is: 'needed', changes: fetches };
    const [obstacle] = [
      ...staticPodComponents.map((name) => forbiddenInTrial(view, on, name, wanted[name], trial)),
      missing.length === 0 ? undefined : missingTrialBundle(view, trial),
    ].filter((one) => one !== undefined);
    if (obstacle !== undefined) return { is: 'blocked', finding: obstacle };
    if (missing.length === 0 && !changesImage(view, on, wanted)) return { is: 'satisfied' };
    const test = { summary: 'test the current settings with the new API server, controller manager and scheduler' };
    return { is: 'needed', title: `prepare the trial of Kubernetes ${trial.to} on ${on}`, changes: [...fetches, test] };
  },
  apply: async (_params, ctx, view, on) => {
    const { trial } = view.desired;
    const wanted = wantedManifests(view, on);
    if (wanted === null) return;
    await fetchImages(ctx, view, on, missingImages(view, on, wanted));
    if (trial === undefined) return;
    // The old images are pinned too. No pod uses them during the trial, and the rollback may come after weeks.
    const images = imagesOf(wanted);
    await keepImages(ctx, view, [...images, ...images.map((image) => withVersion(image, trial.from))]);
    await tryComponents(ctx, view, on, wanted, trial.to);
  },
});

/** Returns null for a machine that has yet to join. It joins with the cluster's own version, and a follow-up plan takes it into the trial. */
function wantedManifests(view: View, on: HostId): Manifests | null {
  const made = factOf(view, on, 'components');
  return made?.is === 'made' && isControlPlane(view, on) ? made.texts : null;
}

function imagesOf(manifests: Manifests): readonly string[] {
  return staticPodComponents.flatMap((name) => manifestImage(manifests[name]) ?? []).map(fullName);
}

function changesImage(view: View, on: HostId, wanted: Manifests): boolean {
  return staticPodComponents.some((name) => {
    const present = textOn(view, on, componentManifests[name]);
    return present !== undefined && manifestImage(present) !== manifestImage(wanted[name]);
  });
}

/** A containerd that is down lists no images. They then count as missing only if the manifests name others. */
function missingImages(view: View, on: HostId, wanted: Manifests): readonly string[] {
  const present = factOf(view, on, 'images');
  if (present === null) return changesImage(view, on, wanted) ? imagesOf(wanted) : [];
  return imagesOf(wanted).filter((image) => !present.includes(image));
}

async function fetchImages(ctx: StepContext, view: View, on: HostId, images: readonly string[]): Promise<void> {
  for (const [bundle, names] of Map.groupBy(images, (image) => bundleWith(view, image))) {
    if (bundle === undefined) await pull(ctx, view, on, names);
    else {
      const only = bundle.manifest.images.filter(({ name }) => names.includes(name));
      await importImages(ctx, view, on, { ...bundle, manifest: { ...bundle.manifest, images: only } });
    }
  }
}

async function pull(ctx: StepContext, { desired }: View, on: HostId, images: readonly string[]): Promise<void> {
  ctx.note('pulling the images');
  const { exitCode, stderr } = await ctx.host.run(pullImages(socketPath(desired.criSocket), images), ctx.signal);
  if (exitCode === 0) return;
  throw new KeelsonError('upgrade.image', `${on} cannot pull ${images.join(', ')}. Its components keep running`, {
    host: on,
    output: stderr,
    action: `Check the version, and let ${on} reach the registry. Or load the images there: ctr -n k8s.io images import FILE. Then run the same command again.`,
  });
}
