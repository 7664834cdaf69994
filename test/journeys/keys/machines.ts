export const MEMBERS = ['etcd-0', 'etcd-1', 'etcd-2'];

/** These machines stay bare until they join. A case that runs alone does not have them in cluster.yaml. */
export const JOINING = [
  { name: 'cp-1', roles: ['control-plane'] },
  { name: 'worker-1', roles: ['worker'] },
];
