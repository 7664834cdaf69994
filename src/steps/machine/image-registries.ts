import { paths } from '../../desired/paths.ts';
import { CA, HOSTS, loginsOf, passwordName, type Registry, registriesOf } from '../../desired/registries.ts';
import type { View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { MARK } from '../../model/mark.ts';
import { Secret } from '../../model/secret.ts';
import { removePaths } from '../../ports/commands/files/files.ts';
import { sweepFolders } from '../../ports/commands/reset/reset.ts';
import { registryHosts } from '../../render/registry-hosts.ts';
import { factOf, fileExists } from '../../state/fact.ts';
import { registryFiles, registryFolders } from '../../state/software/registry-files.ts';
import { unheardRegistries } from '../../state/software/unheard-registries.ts';
import { fileChanges, verdictFor } from '../lib/compare.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { passwordFingerprint, withoutPassword } from './passwords.ts';

/**
 * Configures registry mirrors, accounts and CAs for containerd. containerd reads these files at each pull, so nothing is restarted. keelson never reads the
 * files back, because they may contain passwords. Instead it compares a separate record file, which has digests in place of the passwords.
 */
export const imageRegistries = defineStep({
  kind: 'image-registries',
  traits: { besideEtcd: true },
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `configure the image registries for containerd on ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'runtime' }, { on, fact: 'tools' }, 'vault'],
  judge: (_params, view, on) => {
    const blocked = withoutPassword(view, loginsOf({ registries: view.desired.config.spec.registries }));
    if (blocked !== null) return { is: 'blocked', finding: blocked };
    const files = factOf(view, on, 'files');
    const obsolete = obsoleteFiles(view, on).map((path) => ({ summary: `remove ${path}` }));
    const registries = registriesOf(view.desired);
    if (registries.length === 0) return verdictFor(obsolete);
    const record = recordOf(view, registries);
    const changes = [
      ...registries.flatMap((registry) => pathsOf(registry).flatMap((path) => opaqueChanges(view, on, path))),
      ...fileChanges(files, record),
      ...obsolete,
    ];
    // containerd may be configured to ignore the registry files. That blocks this step only when the files must change, so that a renewal or a restore with
    // unchanged files can still run.
    const unheard = changes.length === 0 ? null : unheardRegistries(view, on, 'error');
    return unheard === null ? verdictFor(changes) : { is: 'blocked', finding: unheard };
  },
  apply: async (_params, ctx, view, on) => {
    const registries = registriesOf(view.desired);
    const passwords = await ctx.vault.backupAccess();
    const files = registries.flatMap((registry): FileSpec[] => {
      const parts = registryHosts(registry.servers, ({ host, user }) => {
        const password = passwords.get(passwordName(host));
        if (password === undefined) throw new Error(`no password for ${host}`);
        return password.after(`${user}:`).base64().after('Basic ');
      });
      const hosts = { path: `${registry.folder}/${HOSTS}`, mode: '600', content: Secret.join(parts) };
      if (registry.ca === null) return [hosts];
      return [{ path: `${registry.folder}/${CA}`, mode: '644', content: registry.ca }, hosts];
    });
    const obsolete = obsoleteFiles(view, on);
    // The record is written last, because it states that all the other files exist.
    if (registries.length > 0) await placeFiles(ctx, view, on, [...files, recordOf(view, registries)]);
    if (obsolete.length === 0) return;
    await runOrThrow(ctx, removePaths(obsolete));
    await runOrThrow(ctx, sweepFolders([], registryFolders(obsolete)));
  },
});

function pathsOf({ folder, ca }: Registry): readonly string[] {
  return [...(ca === null ? [] : [`${folder}/${CA}`]), `${folder}/${HOSTS}`];
}

/**
 * Returns the file in which keelson records the registry configuration that it gave to containerd. The file lists the path and content of each registry file,
 * without passwords.
 */
function recordOf(view: View, registries: readonly Registry[]): FileSpec {
  const texts = registries.flatMap((registry) => {
    const hosts = registryHosts(
      registry.servers,
      ({ host, user }) => `Basic of ${user}, ${passwordFingerprint(view, host)}`,
    );
    return [
      ...(registry.ca === null ? [] : [`## ${registry.folder}/${CA}\n${registry.ca.trimEnd()}\n`]),
      `## ${registry.folder}/${HOSTS}\n${hosts.slice(1).join('').trim()}\n`,
    ];
  });
  const content = `${MARK}\n# What containerd was told of registries, without passwords.\n${texts.join('')}`;
  return { path: paths.registries, mode: '600', content: content.replace(/\n\n+/g, '\n') };
}

/**
 * Returns the plan's line if one of containerd's registry files is missing or was written by somebody else. keelson never reads these files back, so it
 * compares modification times. keelson writes its record file (`paths.registries`) last, so a newer registry file was changed by somebody else.
 */
function opaqueChanges(view: View, on: HostId, path: string): Change[] {
  const { at } = factOf(view, on, 'files');
  const [file, record] = [at.get(path), at.get(paths.registries)];
  if (file?.is !== 'file') return [{ summary: `create ${path}` }];
  if (record?.is !== 'file') return [{ summary: `replace ${path}, which keelson has not written` }];
  return file.mtime > record.mtime ? [{ summary: `write ${path} again: somebody has changed it` }] : [];
}

/**
 * Returns the files that keelson has written for registries that cluster.yaml no longer lists. If no registry is left, the result also includes
 * `paths.registries`, which is keelson's list of these files.
 */
function obsoleteFiles(view: View, on: HostId): readonly string[] {
  const files = factOf(view, on, 'files');
  const wanted = new Set(registriesOf(view.desired).flatMap(pathsOf));
  const left = registryFiles(files).filter((path) => !wanted.has(path));
  return wanted.size === 0 && fileExists(files, paths.registries) ? [...left, paths.registries] : left;
}
