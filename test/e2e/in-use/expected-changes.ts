/** Matches differences by the name of the file or object, and optionally by the path of the field. */
export interface Expected {
  readonly name: RegExp;
  readonly field?: RegExp;
}

/** These things change without keelson, or are its own records. No plan has to show them. */
export const BY_ITSELF: readonly Expected[] = [
  // Controllers count the revisions of a template. The template itself is compared.
  { name: /^(Deployment|DaemonSet) /, field: /^metadata > annotations > \S+(\/revision|\.template\.generation)$/ },
  // flannel publishes the address of its interface, which a boot creates again.
  { name: /^Node /, field: /^metadata > annotations > flannel\.alpha\.coreos\.com\/backend-data$/ },
];

const UPGRADED = ['control-plane-upgraded', 'worker-upgraded'];

/**
 * These changes are shown in other words: a step of one of the kinds in `by` says "kubelet v1.35.4 -> v1.36.3", and need
 * not name the file. An entry must never cover a setting that a user may have chosen.
 */
export const IMPLIED: readonly (Expected & { readonly by: readonly string[] })[] = [
  { by: UPGRADED, name: /\/bin\/kube(adm|let|ctl)$/, field: /^content$/ },
  { by: ['control-plane-upgraded'], name: /^\/etc\/kubernetes\/manifests\//, field: / > image$/ },
  { by: ['cluster-settings-upgraded'], name: /^(DaemonSet kube-proxy|Deployment coredns)$/, field: / > image$/ },
  { by: ['cluster-settings-upgraded'], name: /^ConfigMap kubeadm-config$/, field: / > kubernetesVersion$/ },
];
