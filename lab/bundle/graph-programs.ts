import { ownEtcd } from '../../src/desired/etcd-versions.ts';
import { DEFAULT_VERSION } from '../../src/model/kubernetes/minors.ts';
import { modules } from '../ecosystem/programs.ts';
import { clusterRecipe } from './cluster-recipe.ts';
import { controlPlaneRecipe } from './control-plane-recipe.ts';
import type { GoBuild } from './go-program.ts';
import { moduleOf, type Recipe } from './recipe.ts';

type GraphProgram = Omit<GoBuild, 'architecture'>;

function programsOf(recipe: Recipe): GraphProgram[] {
  // A graph has one version of a module, and flannel's plug-in needs an old one.
  return recipe.goPrograms
    .filter((row) => row.module !== 'cni-plugins-v0')
    .map((row) => {
      const { version, ...module } = moduleOf(recipe, row);
      const pinned = typeof version === 'string' ? version : `v${ownEtcd(DEFAULT_VERSION)}`;
      return { ...row, module: { ...module, version: pinned === 'kubernetes' ? DEFAULT_VERSION : pinned } };
    });
}

/** The programs for which the shared module graph is made. */
export const graphPrograms: readonly GraphProgram[] = [
  ...programsOf(clusterRecipe),
  ...programsOf(controlPlaneRecipe),
  { module: modules.helm, package: `${modules.helm.path}/cmd/helm` },
];
