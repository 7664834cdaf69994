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

export async function namedFiles(config: ClusterConfig, folder: string): Promise<NamedFiles> {
  const unread: string[] = [];
  const read = async (paths: readonly string[], encoding: BufferEncoding): Promise<(readonly [string, string])[]> => {
    const found: (readonly [string, string])[] = [];
    for (const path of paths) {
      const place = resolvePath(path, folder);
      try {
        if ((await stat(place)).isFile()) found.push([path, await readFile(place, encoding)]);
        else
          found.push(
            ...(await read(
              (await namesIn(place)).map((name) => join(path, name)),
              encoding,
            )),
          );
      } catch {
        unread.push(path);
      }
    }
    return found;
  };
  const paths = namedPaths(config);
  const [plain, secret] = [await read(paths.plain, 'utf8'), await read(paths.secret, 'base64')];
  return {
    plain: Object.fromEntries(plain),
    ...(secret.length > 0 && { secret: new Secret(JSON.stringify(Object.fromEntries(secret))) }),
    unread,
  };
}

async function namesIn(directory: string): Promise<readonly string[]> {
  const names = (await readdir(directory)).filter((name) => !name.startsWith('.') || name === '.helmignore');
  return names.toSorted((a, b) => a.localeCompare(b));
}
