/** Matches differences by the name of the file or object, and optionally by the path of the field. */
export interface Expected {
  readonly name: RegExp;
  readonly field?: RegExp;
}

/** These things change without keelson, or are its own records. No plan has to show them. */
export const BY_ITSELF: readonly Expected[] = [
  // Controllers count the revisions of a template. The template itself is compared.
  { name: /^(Deployment|DaemonSet) /, field: /^metadata > annotations > \S+(\/revision|\.template\.generation)$/ },
  // Each controller creates its own service account, and a new version has new controllers.
  { name: /^ServiceAccount .*-controller$/, field: /^created$/ },
  // kubeadm's preflight check runs this Job, which Kubernetes deletes a few seconds later.
  { name: /^Job upgrade-health-check-/ },
  // The token cleaner deletes the token of kubeadm init when it has expired.
  { name: /^Secret bootstrap-token-/, field: /^removed$/ },
  // Kubernetes publishes the CAs from the control planes' files, which are compared.
  { name: /^ConfigMap (kube-root-ca\.crt|extension-apiserver-authentication)$/, field: /ca(\.crt|-file)$/ },
  // A kubelet renews its own client certificate.
  { name: /^\/var\/lib\/kubelet\/pki\/kubelet-client-/ },
  // flannel's pod copies its CNI plug-in to the machine at each start.
  { name: /^\/opt\/cni\/bin\/flannel$/, field: /^content$/ },
  // flannel publishes the address of its interface, which a boot creates again.
  { name: /^Node /, field: /^metadata > annotations > flannel\.alpha\.coreos\.com\/backend-data$/ },
  // keelson records in the cluster when the last rotation began.
  { name: /^ConfigMap kubeadm-config$/, field: / > keelson\.dev\/last-rotation$/ },
  // keelson records the state before a rollout of kube-proxy, and the run after a failed rollout removes that record.
  { name: /^DaemonSet kube-proxy$/, field: / > keelson\.dev\/before-upgrade$/ },
  // keelson records what it has done on a machine. No other program reads these files.
  { name: /^\/etc\/keelson\/(host|kubelet-keys|key-rotation)\.json$/ },
];

/** The steps in which the new kubeadm updates the kubelet's files. */
const SETTLING = ['cluster-settings-upgraded', 'node-settings-upgraded', 'worker-upgraded'];

/**
 * These changes are shown in other words by a step of one of the kinds in `by`: "v1.35.4 -> v1.36.3" need not name
 * each image. An entry must never hide the loss of a user's setting.
 */
export const IMPLIED: readonly (Expected & { readonly by: readonly string[] })[] = [
  // An upgrade shows its versions.
  { by: ['control-plane-upgraded', 'worker-upgraded'], name: /^\/etc\/containerd\//, field: /^sandbox = .*\/pause:/ },
  { by: ['control-plane-upgraded'], name: /\/kubeadmcfg\.yaml$/, field: / > kubernetesVersion$/ },
  { by: ['control-plane-upgraded'], name: /^\/etc\/kubernetes\/manifests\//, field: / > image$/ },
  { by: ['cluster-settings-upgraded'], name: /^(DaemonSet kube-proxy|Deployment coredns)$/, field: / > image$/ },
  { by: ['cluster-settings-upgraded'], name: /^ConfigMap kubeadm-config$/, field: / > kubernetesVersion$/ },
  // A new controller manager creates an account for each of its new controllers.
  { by: ['control-plane-upgraded'], name: /^ServiceAccount /, field: /^created$/ },
  // kubeadm 1.34 gives the ports of probes a name. They keep their numbers.
  {
    by: ['control-plane-upgraded', 'cluster-settings-upgraded'],
    name: /^(\/etc\/kubernetes\/manifests\/|Deployment coredns$)/,
    field: /Probe > httpGet > port$| > ports > (probe-port|liveness-probe|readiness-probe) > /,
  },
  // The plan says that keelson records which labels and taints come from cluster.yaml.
  {
    by: ['node-settings', 'node-reassigned'],
    name: /^Node /,
    field: /^metadata > annotations > keelson\.dev\/(labels|taints)$/,
  },
  // The plan says that the runtime's socket moves. kubeadm keeps a copy of each file that it changes for that.
  { by: SETTLING, name: /^Node /, field: /\/cri-socket$/ },
  { by: SETTLING, name: /^\/var\/lib\/kubelet\//, field: /^(containerRuntimeEndpoint|--container-runtime-endpoint)$/ },
  { by: SETTLING, name: /\/instance-config\.yaml$|^\/etc\/kubernetes\/tmp\/kubeadm-kubelet-/, field: /^created$/ },
  // The kubelet 1.35 no longer knows this flag of kubeadm.
  { by: SETTLING, name: /\/kubeadm-flags\.env$/, field: /^--pod-infra-container-image$/ },
  // A rotation says that it makes these kubeconfigs again. It has no diff for them, because they hold keys.
  { by: ['control-plane-kubeconfigs'], name: /^\/etc\/kubernetes\/[\w-]+\.conf$/, field: /-data$/ },
  { by: ['kubelet-keys'], name: /^\/etc\/kubernetes\/kubelet\.conf$/ },
  // The plan names the copies of the user's files, and shows no diff of them.
  { by: ['backup-schedule'], name: /^\/etc\/keelson\/backup\/(cluster\.yaml|files\.json)$/ },
  // The plan names keelson's copies of the vault's records. Their content is known only when the step runs.
  { by: ['vault-copied'], name: /^\/etc\/keelson\/(history\.json|backup\/(keys\.json|vault\.age))$/ },
  // The name of an EncryptionConfiguration follows from a key that the run makes.
  { by: ['encryption-file-placed'], name: /\/pki\/encryption-\d+-\w+\.yaml$/, field: /^created$/ },
  { by: ['encryption-file-placed'], name: /\/kube-apiserver\.yaml$/, field: / > --encryption-provider-config$/ },
  // The plan says that it restarts kube-proxy, and does so by an annotation.
  {
    by: ['kube-proxy-config'],
    name: /^(DaemonSet|ConfigMap) kube-proxy$/,
    field: / > keelson\.dev\/kube-proxy-config$/,
  },
  // The plan says that it enables these units.
  { by: ['load-balancer'], name: /\.wants\/(haproxy|keepalived)\.service$/, field: /^created$/ },
  // A rotation says that it restarts these pods, and does so by an annotation.
  {
    by: ['trust-published', 'tokens-renewed', 'former-keys-cleared'],
    name: /^(DaemonSet|Deployment) /,
    field: / > keelson\.dev\/rotation$/,
  },
];
