/**
 * Directories that belong to the system or to other programs. They are refused as etcd's data directory, but this list does not rule out their subdirectories.
 */
const shared = new Set(
  '/bin /boot /dev /etc /home /lib /lib32 /lib64 /libx32 /media /mnt /opt /proc /root /run /sbin /srv /sys /tmp /usr /var /var/lib'.split(
    ' ',
  ),
);

/** Directories that are refused together with all their subdirectories. They contain configuration, programs, temporary files, or another program's state. */
const closed =
  '/bin /boot /dev /etc /lib /lib32 /lib64 /libx32 /proc /run /sbin /sys /tmp /usr /var/backups /var/cache /var/lock /var/log /var/mail /var/run /var/spool /var/tmp /var/lib/apt /var/lib/containerd /var/lib/containers /var/lib/dbus /var/lib/docker /var/lib/dpkg /var/lib/keelson /var/lib/kubelet /var/lib/rpm /var/lib/systemd'.split(
    ' ',
  );

/** Whether this directory is safe as etcd's data directory. keelson sets that directory's mode to 0700, and may later delete it with all its content. */
export function mayHoldData(directory: string): boolean {
  return !shared.has(directory) && !closed.some((tree) => directory === tree || directory.startsWith(`${tree}/`));
}
