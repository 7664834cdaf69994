import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ClusterConfig } from '../../config/schema.ts';
import { resolvePath } from './paths.ts';

/**
 * Returns the text of each file that cluster.yaml refers to, by its path in cluster.yaml. Unreadable files are skipped, because the code that needs them
 * reports the problem. Private keys are skipped, because they are in the vault. `controlPlane.files` and add-ons are skipped, because they may hold secrets, and plans show these texts.
 */
export async function namedFiles({ spec }: ClusterConfig, folder: string): Promise<Readonly<Record<string, string>>> {
  const { cni } = spec.network;
  const folders = [spec.kubeadm.patches, ...spec.hosts.map(({ patches }) => patches)].flatMap((path) => path ?? []);
  const found = new Map<string, string>();
  const take = async (path: string): Promise<void> => {
    const text = await readFile(resolvePath(path, folder), 'utf8').catch(() => null);
    if (text !== null) found.set(path, text);
  };
  const certificates = [...(spec.registries ?? []), spec.access?.login].flatMap((one) => one?.ca ?? []);
  for (const path of new Set([...cni.manifests, ...certificates])) await take(path);
  for (const { containerd } of [spec, ...Object.values(spec.groups ?? {}), ...spec.hosts])
    if (containerd !== undefined) await take(containerd);
  if (spec.audit?.policy !== undefined) await take(spec.audit.policy);
  for (const path of new Set(folders)) {
    const names = await readdir(resolvePath(path, folder)).catch(() => []);
    for (const name of names.toSorted((a, b) => a.localeCompare(b)))
      if (!name.startsWith('.')) await take(join(path, name));
  }
  return Object.fromEntries(found);
}
