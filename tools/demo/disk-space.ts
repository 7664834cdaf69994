import { existsSync, readdirSync, statfsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Software } from '../../lab/bundle/versions.ts';
import { size } from '../../src/model/text.ts';
import type { Demo } from './demos.ts';

const GiB = 2 ** 30;

/** Estimates in GiB: a machine with its binaries and images, and a bundle with the machines' base image. A build also fills Go's caches. */
const SIZES = {
  etcd: { machine: 0.5, releases: 1.5, build: 5 },
  cluster: { machine: 2, releases: 3, build: 8 },
} as const;
/** The kubelets of the demos report disk pressure below this. */
const EVICTION_GIB = 1;

interface Start {
  demo: Demo;
  software: Software;
  /** The lab's cache, which holds bundles and machines. */
  cache: string;
  hasMachines: boolean;
}

/** Returns why the disk is too full for what the demo still has to make; null if it has enough space. */
export function spaceProblem({ demo, software, cache, hasMachines }: Start, freeBytes = freeAt(cache)): string | null {
  const sizes = SIZES[demo.content];
  const bundle = software === 'releases' ? sizes.releases : hasBundle(cache, demo) ? 0 : sizes.build;
  const needed = (EVICTION_GIB + (hasMachines ? 0 : bundle + demo.machines.length * sizes.machine)) * GiB;
  if (freeBytes >= needed) return null;
  return `The demo needs about ${size(needed)} in ${cache}, but only ${size(freeBytes)} are free. Free some disk space, and run it again.`;
}

/** A bundle for clusters needs all the programs that one for etcd needs. */
function hasBundle(cache: string, { content }: Demo): boolean {
  const folder = join(cache, 'bundles');
  return (existsSync(folder) ? readdirSync(folder) : []).some(
    (name) => existsSync(join(folder, name, 'bundle.json')) && (content === 'etcd' || name.includes('-cluster-')),
  );
}

function freeAt(path: string): number {
  if (!existsSync(path)) return freeAt(dirname(path));
  const { bavail, bsize } = statfsSync(path);
  return bavail * bsize;
}
