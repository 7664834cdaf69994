import { type Bundle, programOf } from '../../desired/bundle.ts';
import { paths, socketPath } from '../../desired/paths.ts';
import { CONTAINERD } from '../../desired/units.ts';
import { exitReason } from '../../diagnosis/exit-reason.ts';
import { readContainerdConfig } from '../../facts/containerd-config.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { FileSpec } from '../../model/file.ts';
import { type Finding, refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { runRead } from '../../ports/answer.ts';
import { makeDirectory, removePaths } from '../../ports/commands/files/files.ts';
import { criPlugins, runtime } from '../../ports/commands/machine.ts';
import { systemctl } from '../../ports/commands/services.ts';
import { pullImages } from '../../ports/commands/upgrade/next-packages.ts';
import { withProgramsOf } from '../../ports/commands/upgrade/other-version.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { containerdDropIn } from '../../render/systemd.ts';
import { factOf, fileExists } from '../../state/fact.ts';
import { isKnownMachine } from '../../state/nodes/known-machine.ts';
import { fileChanges, verdictFor } from '../lib/compare.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { containerdService, restartService } from '../lib/service.ts';
import { defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';
import { artefactOf, sendBundleFile } from './software.ts';

const STARTS_MS = 60_000;

/**
 * Runs the containerd of a bundle instead of the distribution's. The package stays installed, and its configuration and data
 * stay in use. The new programs come before the package's in PATH, and a drop-in starts the new containerd.
 */
export const runtimeBesidePackages = defineStep({
  kind: 'runtime-beside-packages',
  traits: { sparesEtcd: true },
  risk: 'disruptive',
  settleMs: 60_000,
  stops: () => [],
  title: (_params, on) => `run the bundle’s containerd on ${on}`,
  reads: (_params, on) => [
    { on, fact: 'artefacts' },
    { on, fact: 'foundSoftware' },
    { on, fact: 'files' },
    { on, fact: 'units' },
    'vault',
  ],
  judge: (_params, view, on) => {
    const changes = [
      ...missing(view, on).map(({ install, name, version }) => ({ summary: `place ${install} (${name} ${version})` })),
      ...fileChanges(factOf(view, on, 'files'), dropIn(view)),
    ];
    const unit = factOf(view, on, 'units').get(CONTAINERD);
    const runs = unit?.active === 'active' && unit.argv[0] === programPath(view) && unit.former === undefined;
    if (changes.length > 0 || !runs || fileExists(factOf(view, on, 'files'), paths.runtimeTrial))
      changes.push({ summary: `restart ${CONTAINERD} (containers keep running)` });
    const finding = changes.length === 0 ? null : foreignFile(view, on);
    if (finding !== null) return { is: 'blocked', finding };
    return verdictFor(changes, isKnownMachine(view, on) ? 'disruptive' : 'safe');
  },
  apply: async (_params, ctx, view, on) => {
    const files = missing(view, on);
    await runOrThrow(ctx, makeDirectory(paths.runtimeTrial, '700'));
    const next = files.find(({ name }) => name === 'containerd');
    if (next !== undefined && isKnownMachine(view, on)) await tryContainerd(ctx, view, on, next);
    for (const file of files) await sendBundleFile(ctx, view, artefactOf(bundleOf(view), file), file.name);
    await placeFiles(ctx, view, on, [dropIn(view)]);
    await runOrThrow(ctx, systemctl('daemon-reload'));
    // A rollback to the distribution's containerd also removes the bundle's binaries. Otherwise the old containerd would run the bundle's newer shim, which
    // comes first in PATH.
    const isFirst = !fileExists(factOf(view, on, 'files'), paths.runtimeDropIn);
    const previous = isFirst ? [paths.runtimeDropIn, ...files.map(({ install }) => install)] : [];
    await restartService(ctx, view, containerdService, { previous });
    await mustServe(ctx, view, on);
    await runOrThrow(ctx, removePaths([paths.runtimeTrial]));
  },
});

type BundleFile = Bundle['manifest']['files'][number];

function bundleOf({ desired: { software } }: View): Bundle {
  if (software.source !== 'packages' || software.runtime === undefined) throw new Error('no bundle for containerd');
  return software.runtime;
}

function programPath(view: View): string {
  return programOf(bundleOf(view).manifest, 'containerd')?.install ?? '';
}

function dropIn(view: View): FileSpec {
  return { path: paths.runtimeDropIn, mode: '644', content: containerdDropIn(programPath(view)) };
}

function missing(view: View, on: HostId): readonly BundleFile[] {
  const placed = factOf(view, on, 'artefacts');
  return bundleOf(view).manifest.files.filter(({ install, sha256 }) => placed.get(install) !== sha256);
}

/** Returns a finding when the step would replace somebody else's program, or override somebody else's drop-in for containerd. */
function foreignFile(view: View, on: HostId): Finding | null {
  const { programs } = factOf(view, on, 'foundSoftware');
  const path =
    missing(view, on).find(({ install, sha256 }) => (programs.get(install) ?? sha256) !== sha256)?.install ??
    factOf(view, on, 'units')
      .get(CONTAINERD)
      ?.execStartFrom.find((file) => file !== paths.runtimeDropIn);
  if (path === undefined) return null;
  return {
    ...refusal(
      'software.foreign',
      `${path} on ${on} is not from keelson, and is in the way of the bundle’s containerd`,
      on,
    ),
    action: `If nobody needs it, remove ${path}. To keep it, take spec.software.containerdFrom out of cluster.yaml.`,
  };
}

/** Tests the new containerd with the current configuration, and pulls its sandbox image. Nothing that is running is changed yet. */
async function tryContainerd(ctx: StepContext, view: View, on: HostId, file: BundleFile): Promise<void> {
  const trial = { ...artefactOf(bundleOf(view), file), path: `${paths.runtimeTrial}/containerd` };
  await sendBundleFile(ctx, view, trial, file.name);
  const { stdout, stderr } = await runRead(ctx.host, withProgramsOf(paths.runtimeTrial, runtime()), ctx.signal).catch(
    (error: unknown) => {
      if (!(error instanceof KeelsonError) || error.code !== 'host.command-failed') throw error;
      const { output = '' } = error.details;
      const message = `containerd ${file.version} on ${on} refuses ${paths.containerdConfig}: ${exitReason(output.split('\n'))}`;
      const action = 'Correct that file. Then run the same command again.';
      throw new KeelsonError('check.runtime', message, { host: on, action, output });
    },
  );
  const lost = /Ignoring unknown key.* key="(registry [^"]+)"/.exec(stderr)?.[1];
  if (lost !== undefined) {
    const message = `containerd ${file.version} on ${on} would ignore "${lost}" in ${paths.containerdConfig}, because this version does not know that setting`;
    const action = `Move the settings of registries to spec.registries, or to ${paths.registryFolder}. Then run the same command again.`;
    throw new KeelsonError('check.runtime', message, { host: on, action, output: stderr });
  }
  const image = readContainerdConfig(stdout)?.sandboxImage ?? '';
  if (image === '' || factOf(view, on, 'units').get(CONTAINERD)?.active !== 'active') return;
  const pulled = await ctx.host.run(pullImages(socketPath(view.desired.criSocket), [image]), ctx.signal);
  if (pulled.exitCode === 0) return;
  throw new KeelsonError(
    'check.images',
    `${on} cannot pull ${image}, the sandbox (pause) image that the new containerd ${file.version} needs to start any pod`,
    {
      host: on,
      action: `Put that image into your registry, or import it on ${on}. Then run the same command again.`,
      output: pulled.stderr,
    },
  );
}

/** Waits until the new containerd answers, with all plug-ins that the kubelet needs. */
async function mustServe(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const wanted = `version|${programOf(bundleOf(view).manifest, 'containerd')?.version.replace(/^v/, '')}`;
  const problem = await waitUntil(ctx, { withinMs: STARTS_MS, everyMs: 500, mayStop: false }, async () => {
    const { stdout } = await runRead(ctx.host, criPlugins(socketPath(view.desired.criSocket)), ctx.signal);
    if (!stdout.split('\n').includes(wanted)) return 'it does not answer';
    const failed = /^failed\|(.+)/m.exec(stdout)?.[1];
    return failed === undefined ? null : `its plug-in ${failed} has failed`;
  });
  if (problem === null) return;
  const { reason } = await containerdService.log(ctx, (STARTS_MS / 1000) * 2);
  const said = reason === '' ? '' : `. It has logged: ${reason}`;
  throw new KeelsonError('check.runtime', `the new containerd on ${on} cannot serve the kubelet: ${problem}${said}`, {
    host: on,
    action: `Correct ${paths.containerdConfig} on ${on}. Then run the same command again.`,
  });
}
