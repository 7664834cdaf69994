import { join } from 'node:path';
import { cacheDir, ownArchitecture } from '../../lab/bundle/index.ts';
import { defaultKubernetesVersion } from '../../lab/bundle/versions.ts';
import type { Demo } from './demos.ts';
import { keelson } from './keelson.ts';

/** Where a demo's bundle comes from: `built` from Go modules, or made of the projects' own release files. */
export type Software = 'built' | 'releases';

export type ChosenSoftware = { is: 'software'; software: Software } | { is: 'refused'; why: string };

/** Returns the software for a value of SOFTWARE. The empty value means the bundle that is built. */
export function chooseSoftware(given: string, demo: Pick<Demo, 'etcdFile'>): ChosenSoftware {
  if (given === '') return { is: 'software', software: 'built' };
  if (given !== 'releases')
    return {
      is: 'refused',
      why: `SOFTWARE=${given} is nothing; there is SOFTWARE=releases, and none for the bundle that is built here.`,
    };
  if (demo.etcdFile === undefined) return { is: 'software', software: 'releases' };
  const why = 'This demo builds cert-manager from source, and needs the bundle that is built here: leave SOFTWARE out.';
  return { is: 'refused', why };
}

/** Makes the bundle as a person would, and returns its directory, or the exit code. `args` are further ones, such as mirrors. */
export async function bundleOfReleases(
  root: string,
  content: Demo['content'],
  args: readonly string[],
): Promise<string | number> {
  const architecture = ownArchitecture();
  const folder = join(cacheDir(), 'releases', [defaultKubernetesVersion, architecture, content].join('-'));
  const wanted = ['--kubernetes', defaultKubernetesVersion, '--arch', architecture, '--content', content];
  const code = await keelson(root, ['bundle', 'create', ...wanted, '--out', folder, ...args]);
  return code === 0 ? folder : code;
}
