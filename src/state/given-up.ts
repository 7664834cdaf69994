// When a lost cluster is rebuilt from a backup, machines may still have a record of the old etcd cluster, for example after a manual `kubeadm reset`. keelson
// appends this separator and the old cluster's id to the new etcd cluster token. So an old copy of the vault cannot mistake a later cluster for the old one.
const MARK = '-instead-of-';

/** Returns the token for a cluster that replaces the etcd cluster with the id `former`. */
export function tokenInstead(token: string, former: string | undefined): string {
  return former === undefined ? token : `${token}${MARK}${former}`;
}

/** Returns the id of the old etcd cluster that the cluster with this token replaces; undefined if it replaces none. */
export function givenUpBy(token: string | null): string | undefined {
  return token?.split(MARK)[1];
}
