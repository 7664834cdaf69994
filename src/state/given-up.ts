// When a lost cluster is rebuilt from a backup, keelson's record on a machine may still name the lost etcd cluster, for example after a manual `kubeadm reset`.
// keelson appends this separator and the lost cluster's id to the new etcd cluster token. The bootstrap then accepts records with that id only. A record with
// another id is refused, because it may belong to a newer cluster than this copy of the vault knows.
const MARK = '-instead-of-';

/** Returns the token for a cluster that replaces the etcd cluster with the id `former`. */
export function tokenInstead(token: string, former: string | undefined): string {
  return former === undefined ? token : `${token}${MARK}${former}`;
}

/** Returns the id of the old etcd cluster that the cluster with this token replaces; undefined if it replaces none. */
export function givenUpBy(token: string | null): string | undefined {
  return token?.split(MARK)[1];
}
