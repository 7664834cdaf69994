// The separator in the etcd cluster token of a cluster that is rebuilt from a backup: `TOKEN-instead-of-ID`. `ID` is the id of the lost etcd cluster.
// keelson's record on a machine (`/etc/keelson/host.json`) may still name the lost cluster, for example after a manual `kubeadm reset`. The id in the token
// lets the bootstrap accept such a machine. The bootstrap refuses a machine whose record has any other id, because that machine may belong to a newer cluster
// than this copy of the vault knows.
const MARK = '-instead-of-';

/** Returns the token for a cluster that replaces the etcd cluster with the id `former`. */
export function tokenInstead(token: string, former: string | undefined): string {
  return former === undefined ? token : `${token}${MARK}${former}`;
}

/** Returns the id of the old etcd cluster that the cluster with this token replaces; undefined if it replaces none. */
export function givenUpBy(token: string | null): string | undefined {
  return token?.split(MARK)[1];
}
