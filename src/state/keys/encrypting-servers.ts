import { componentManifests, nextManifest } from '../../desired/components.ts';
import { ENCRYPTION_FLAG, serialOf, servedFile } from '../../desired/encryption.ts';
import { paths } from '../../desired/paths.ts';
import type { FilesFact, View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { manifestCommand } from '../../render/manifest.ts';
import { argumentsDigest } from '../control-plane/arguments-digest.ts';

// These functions tell which EncryptionConfigurations each control plane has, and which one its API server uses.

const MANIFEST = componentManifests['kube-apiserver'];

/** Returns keelson's files with encryption keys on a machine. */
export function encryptionFilesIn({ entries }: FilesFact): readonly string[] {
  return entries.map(({ path }) => path).filter((path) => serialOf(path) !== null);
}

/** Whether the machine has the EncryptionConfiguration for the vault's current encryption state, with the right content. */
export function hasEncryptionFile({ desired }: View, files: FilesFact): boolean {
  const path = servedFile(desired);
  const fact = path === null ? undefined : files.at.get(path);
  return path === null || (fact?.is === 'file' && fact.sha256 === desired.encryption?.sha256);
}

/**
 * Returns the path of the EncryptionConfiguration in each kube-apiserver manifest on the machine; null for a manifest without that flag. Manifests that are
 * kept for a pending restart are included.
 */
export function namedFiles({ text }: FilesFact): readonly (string | null)[] {
  const flag = `--${ENCRYPTION_FLAG}=`;
  return [MANIFEST, nextManifest('kube-apiserver'), paths.heldApiServer].flatMap((path) => {
    const manifest = text.get(path);
    if (manifest === undefined) return [];
    const argument = manifestCommand(manifest).findLast((one) => one.startsWith(flag));
    return [argument?.slice(flag.length) ?? null];
  });
}

/** Whether a manifest of the machine's API server refers to an EncryptionConfiguration that does not match the vault's encryption state. */
export function namesOtherFile({ desired }: View, files: FilesFact): boolean {
  const own = (path: string | null): string | null => (path !== null && serialOf(path) !== null ? path : null);
  return desired.encryption !== undefined && namedFiles(files).some((path) => own(path) !== servedFile(desired));
}

/** Returns the machines on which an API server runs or may start. Machines whose state is unknown are included. */
export function possibleServers({ desired, facts }: View): readonly HostId[] {
  const staying = [...desired.controlPlanes.keys()].filter((on) => {
    const { files, node } = facts.hosts.get(on) ?? {};
    if (files?.is !== 'known' || node?.is !== 'known') return true;
    return (
      namedFiles(files.value).length > 0 || (node.value?.componentArguments.get('kube-apiserver') ?? []).length > 0
    );
  });
  const leaving = desired.leaving.filter(({ role }) => role === 'control-plane').map(({ host }) => host);
  return [...new Set([...staying, ...leaving])];
}

/** Describes each API server that is not verified to run with the vault's encryption state. */
export function serversBehind(view: View): readonly string[] {
  return possibleServers(view).flatMap((on) => {
    if (view.desired.leaving.some(({ host }) => host === on)) return `${on} has not left the cluster yet`;
    const { files, node } = view.facts.hosts.get(on) ?? {};
    if (files?.is !== 'known' || node?.is !== 'known') return `${on} does not report which keys its API server has`;
    const running = node.value?.componentArguments.get('kube-apiserver') ?? [];
    const digest = argumentsDigest(files.value.text.get(MANIFEST) ?? '');
    const isBehind =
      namesOtherFile(view, files.value) ||
      !hasEncryptionFile(view, files.value) ||
      running.some((one) => one !== digest);
    return isBehind ? `the API server on ${on} has yet to load the current encryption keys` : [];
  });
}
