import { installerPaths, SET_ASIDE } from '../../desired/installers.ts';
import { setAside } from '../../ports/commands/conversion/conversion.ts';
import { replacedSources, uncopiedPrograms } from '../../state/adoption/adopted-software.ts';
import { verdictFor } from '../lib/compare.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';

/** apt and dnf ignore a file with this ending, without a warning. */
const DISABLED = '.disabled';

/** Sets aside the owner's package source for Kubernetes, or copies the binaries that a bundle will replace. Later steps install keelson's. */
export const softwareConverted = defineStep({
  kind: 'software-converted',
  traits: { sparesEtcd: true },
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `take over the Kubernetes software on ${on}`,
  reads: (_params, on) => [
    ...(['files', 'units', 'artefacts', 'foundSoftware', 'traits'] as const).map((fact) => ({ on, fact })),
    'vault',
  ],
  judge: (_params, view, on) =>
    verdictFor([
      ...replacedSources(view, on).map((path) => ({ summary: `rename ${path} to ${path}${DISABLED}` })),
      ...uncopiedPrograms(view, on).map((path) => ({ summary: `keep a copy of ${path} as ${path}${SET_ASIDE}` })),
    ]),
  apply: async (_params, ctx, view, on) => {
    const [sources, programs] = [replacedSources(view, on), uncopiedPrograms(view, on)];
    if (sources.length > 0) await runOrThrow(ctx, setAside('move', DISABLED, sources));
    if (programs.length === 0) return;
    await runOrThrow(ctx, setAside('copy', SET_ASIDE, programs));
    const content = programs.map((path) => `${path}${SET_ASIDE}\n`).join('');
    await placeFiles(ctx, view, on, [{ path: installerPaths.copiedPrograms, mode: '600', content }]);
  },
});
