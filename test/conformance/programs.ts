import { join } from 'node:path';
import { buildGoProgram, type GoBuild } from '../../lab/bundle/go-program.ts';
import { cacheDir, ownArchitecture } from '../../lab/bundle/index.ts';
import { cachedProgram } from '../../lab/bundle/program-cache.ts';

const PROGRAMS = {
  ginkgo: { package: 'github.com/onsi/ginkgo/v2/ginkgo' },
  'e2e_kubeadm.test': { package: 'k8s.io/kubernetes/test/e2e_kubeadm', tests: true },
  'e2e.test': { package: 'k8s.io/kubernetes/test/e2e', tests: true },
  agnhost: { package: 'k8s.io/kubernetes/test/images/agnhost' },
  nnp: { package: 'k8s.io/kubernetes/test/images/nonewprivs' },
  'sample-apiserver': { package: 'k8s.io/sample-apiserver' },
} as const satisfies Record<string, Pick<GoBuild, 'package' | 'tests'>>;

/** The path of each program. */
export type Programs = Readonly<Record<keyof typeof PROGRAMS, string>>;

/** Builds or finds the test suites and the programs of their images. Each has the version that this release of Kubernetes requires. */
export async function ensureTestPrograms(release: string, progress: (line: string) => void): Promise<Programs> {
  const module = { path: 'k8s.io/kubernetes', version: release, staging: true, versionVariables: [] } as const;
  const paths: Record<string, string> = {};
  for (const [name, row] of Object.entries(PROGRAMS)) {
    const build = { module, ...row, architecture: ownArchitecture() };
    const program = await cachedProgram(join(cacheDir(), 'ecosystem'), name, build, async (workDir, output) => {
      progress(`${name} ${release}: building`);
      await buildGoProgram(build, workDir, output);
      return release;
    });
    paths[name] = program.path;
  }
  return paths as Programs;
}
