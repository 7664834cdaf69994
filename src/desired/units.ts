export const CONTAINERD = 'containerd.service';

export const KUBELET = 'kubelet.service';
/** The timer that starts backups on each machine with a member of etcd. */
export const BACKUP_TIMER = 'keelson-backup.timer';
export const BACKUP_SERVICE = 'keelson-backup.service';
export const HAPROXY = 'haproxy.service';
/** The haproxy of `loadBalancer: { kind: local }`. */
export const LOCAL_HAPROXY = 'haproxy-local.service';

export const KEEPALIVED = 'keepalived.service';

// haproxy comes first: keepalived checks haproxy before the machine may hold the virtual IP.
export const PROGRAMS = ['haproxy', 'keepalived'] as const;

export type Program = (typeof PROGRAMS)[number];
