import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { addonEntries, isAddonName } from '../../config/fields/addons.ts';
import { isRemoteChart } from '../../config/fields/chart.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import { chartsOf, releasesOf } from '../../desired/charts.ts';
import type { NamedFiles } from '../../desired/operator-files.ts';
import { Secret } from '../../model/secret.ts';
import { resolvePath } from './paths.ts';

/** Returns the files and directories that a backup carries. It lacks software and SSH keys. The vault has the CAs' keys, and cluster.yaml gets the hosts. */
export function namedPaths(config: ClusterConfig): Record<'plain' | 'secret', readonly string[]> {
  const { spec } = config;
  const given = (paths: readonly (string | undefined)[]) => [...new Set(paths.flatMap((path) => path ?? []))];
  return {
    plain: given([
      ...spec.network.cni.manifests,
      ...[...(spec.registries ?? []), spec.access?.login].map((one) => one?.ca),
      ...[spec, ...Object.values(spec.groups ?? {}), ...spec.hosts].map(({ containerd }) => containerd),
      spec.audit?.policy,
      ...[spec.kubeadm, ...spec.hosts].map(({ patches }) => patches),
      spec.pki.ca?.certificate,
      spec.software.source === 'packages' ? spec.software.repository.signingKey : undefined,
    ]),
    secret: given([
      // These files may be binary, or hold the key too.
      ...[spec.pki.kubernetesCa, spec.pki.frontProxyCa].map((ca) => ca?.certificate),
      ...Object.values(spec.controlPlane?.files ?? {}),
      ...addonEntries(spec.addons).filter((entry) => !isAddonName(entry)),
      ...releasesOf(config).flatMap((release) => [
        ...chartsOf(release).flatMap((one) => (isRemoteChart(one) ? [] : one.chart)),
        release.entry.values,
      ]),
    ]),
  };
}

type Read = readonly [name: string, { path: string; bytes: Buffer }];

/** The content of the files that {@link namedPaths} lists, by their paths in cluster.yaml. */
export interface NamedBytes extends Pick<NamedFiles, 'unread'> {
  plain: readonly Read[];
  secret: readonly Read[];
}

export async function readNamed(config: ClusterConfig, folder: string): Promise<NamedBytes> {
  const unread: string[] = [];
  const read = async (names: readonly string[]): Promise<Read[]> => {
    const found: Read[] = [];
    for (const name of names) {
      const path = resolvePath(name, folder);
      try {
        if ((await stat(path)).isFile()) found.push([name, { path, bytes: await readFile(path) }]);
        else found.push(...(await read((await namesIn(path)).map((inner) => join(name, inner)))));
      } catch {
        unread.push(name);
      }
    }
    return found;
  };
  const paths = namedPaths(config);
  return { plain: await read(paths.plain), secret: await read(paths.secret), unread };
}

export function forBackup({ plain, secret, unread }: NamedBytes): NamedFiles {
  const texts = (files: readonly Read[], encoding: BufferEncoding) =>
    Object.fromEntries(files.map(([name, { bytes }]) => [name, bytes.toString(encoding)]));
  return {
    plain: texts(plain, 'utf8'),
    ...(secret.length > 0 && { secret: new Secret(JSON.stringify(texts(secret, 'base64'))) }),
    unread,
  };
}

export async function namedFiles(config: ClusterConfig, folder: string): Promise<NamedFiles> {
  return forBackup(await readNamed(config, folder));
}

async function namesIn(directory: string): Promise<readonly string[]> {
  const names = (await readdir(directory)).filter((name) => !name.startsWith('.') || name === '.helmignore');
  return names.toSorted((a, b) => a.localeCompare(b));
}
