import { clusterRecipe } from './cluster-recipe.ts';
import { program, type Recipe } from './recipe.ts';

/** The cluster's bundle has the same rows, so each program is built once for both. kubeadm names etcd's version. */
const shared = ['kubeadm', 'etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];

/** The programs of a control plane without machines. KWOK (https://kwok.sigs.k8s.io) plays the kubelets. */
export const controlPlaneRecipe = {
  goModules: {
    kubernetes: clusterRecipe.goModules.kubernetes,
    'etcd-server': clusterRecipe.goModules['etcd-server'],
    kwok: { path: 'sigs.k8s.io/kwok', version: 'v0.8.0', versionVariables: [] },
  },
  goPrograms: [
    ...clusterRecipe.goPrograms.filter(({ name }) => shared.includes(name)),
    program('kwok', 'kwok', 'sigs.k8s.io/kwok/cmd/kwok'),
  ],
  debianPrograms: [],
  images: [],
} satisfies Recipe;
