import { recordedPrograms } from '../../src/model/kubernetes/record.ts';
import { clusterRecipe } from './cluster-recipe.ts';
import type { Recipe } from './recipe.ts';

/** The programs whose flags `npm run kubernetes` records. The cluster's bundle has the same rows, so each is built once for both. */
export const kubernetesRecipe = {
  goModules: { kubernetes: clusterRecipe.goModules.kubernetes },
  goPrograms: clusterRecipe.goPrograms.filter(({ name }) => ['kubeadm', ...recordedPrograms].includes(name)),
  debianPrograms: [],
  images: [],
} satisfies Recipe;
