/** The directory with a copy of a member's data, inside its data directory. A temporary etcd runs with this copy, so that keelson can read the data. */
export const SURVIVOR_COPY = '.etcd-survivor';
/** The port of the temporary etcd on the loopback address. */
export const SURVIVOR_PORT = 23_790;
/** The cluster id of the temporary etcd if it has only a member's database. etcd derives it from its default peer URL and cluster token. */
export const DATABASE_ALONE = 'cdf818194e3a8c32';
