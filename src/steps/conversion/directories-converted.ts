import { installerPaths } from '../../desired/installers.ts';
import { paths } from '../../desired/paths.ts';
import { reverseLink } from '../../ports/commands/conversion/conversion.ts';
import { ownByRoot } from '../../ports/commands/files/files.ts';
import { hasLinkedPki, othersDirectories } from '../../state/adoption/conversion.ts';
import { verdictFor } from '../lib/compare.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';

/**
 * Makes root the owner of kubeadm's directories. If the PKI directory is a symbolic link, turns it into a real directory. keelson never writes a key where
 * another user could replace it.
 */
export const directoriesConverted = defineStep({
  kind: 'directories-converted',
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `lay out /etc/kubernetes on ${on} as kubeadm does`,
  reads: (_params, on) => [{ on, fact: 'files' }, 'vault'],
  judge: (_params, view, on) =>
    verdictFor([
      ...othersDirectories(view, on).map((path) => ({ summary: `make root the owner of ${path}` })),
      ...(hasLinkedPki(view, on)
        ? [{ summary: `rename ${installerPaths.ssl} to ${paths.pkiDirectory}, and leave a link at the old path` }]
        : []),
    ]),
  apply: async (_params, ctx, view, on) => {
    const isLinked = hasLinkedPki(view, on);
    const directories = [...othersDirectories(view, on), ...(isLinked ? [installerPaths.ssl] : [])];
    await runOrThrow(ctx, ownByRoot(directories));
    if (isLinked) await runOrThrow(ctx, reverseLink(paths.pkiDirectory, installerPaths.ssl));
  },
});
