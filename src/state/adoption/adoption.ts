import { createHash } from 'node:crypto';
import { etcdCa } from '../../desired/certificates.ts';
import { componentManifests } from '../../desired/components.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import type { Adoption } from '../../ports/vault.ts';
import { factIfKnown } from '../fact.ts';

/** Returns a digest of each machine's settings, as `keelson adopt` found them; undefined unless an adoption is in progress. */
export function unfinishedAdoption({ facts: { vault } }: View): Adoption['unfinished'] {
  return vault.is === 'known' && vault.value.is === 'open' ? vault.value.identity.adopted?.unfinished : undefined;
}

const DESCRIBED = [
  ...Object.values(componentManifests),
  paths.manifest,
  paths.nodeKubeletConfig,
  paths.kubeletFlags,
  paths.kubernetesCa,
  etcdCa.certPath,
];

/** Returns a digest of the files from which `keelson adopt` writes cluster.yaml; null if the machine's files are unknown. */
export function settingsDigest({ facts }: View, on: HostId): string | null {
  const files = factIfKnown(facts, on, 'files');
  if (files === undefined) return null;
  const texts = DESCRIBED.map((path) => files.text.get(path) ?? null);
  return createHash('sha256').update(JSON.stringify(texts)).digest('hex');
}
