/** `/etc/keelson/host.json`: the cluster that the machine belongs to. keelson writes this file before anything else. */
export interface HostRecord {
  clusterUid: string;
  clusterName: string;
  host: string;
  machineId: string;
  /** etcd's cluster id, in hexadecimal. It is set after the bootstrap, so that a machine with a deleted data directory is never mistaken for a new machine. */
  etcdClusterId?: string;
  /** The time at which keelson adopted the cluster. When keelson recovers a lost vault, it copies this time into the new vault. */
  adoptedAt?: string;
  /** The edition of the defaults with which the cluster began; absent for the first edition. A recovered vault gets it from here. */
  defaults?: number;
}

export function hostRecordText(record: HostRecord): string {
  return `${JSON.stringify({ apiVersion: 'keelson.dev/v1alpha1', kind: 'HostRecord', ...record }, null, 2)}\n`;
}

/** Parses a host record. Returns null when the text is not a host record in a format that this keelson knows. */
export function parseHostRecord(text: string): HostRecord | null {
  let value: Record<string, unknown>;
  try {
    value = JSON.parse(text) as Record<string, unknown>;
  } catch {
    return null;
  }
  if (value === null || typeof value !== 'object' || value.kind !== 'HostRecord') return null;
  const { clusterUid, clusterName, host, machineId, etcdClusterId, adoptedAt, defaults } = value;
  if (![clusterUid, clusterName, host, machineId].every((v) => typeof v === 'string')) return null;
  if (etcdClusterId !== undefined && typeof etcdClusterId !== 'string') return null;
  return {
    clusterUid: clusterUid as string,
    clusterName: clusterName as string,
    host: host as string,
    ...(typeof adoptedAt === 'string' ? { adoptedAt } : {}),
    ...(typeof defaults === 'number' ? { defaults } : {}),
    machineId: machineId as string,
    ...(etcdClusterId === undefined ? {} : { etcdClusterId }),
  };
}
