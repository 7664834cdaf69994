interface ReservedFlags {
  /** The names of flags. A name that ends in `*` means all flags that begin with it. */
  flags: readonly string[];
  /** Exceptions to `flags`. They are allowed when etcd runs on machines, but not when it runs on Kubernetes. */
  except?: readonly string[];
  code: 'config.reserved-argument' | 'config.unsafe-argument';
  /** The problem with the flag. The message puts this text after the flag's name. */
  why: string;
  action: string;
  /** The advice that replaces `action` when etcd runs on Kubernetes. */
  onKubernetes?: string;
}

const decided = { code: 'config.reserved-argument', why: 'is decided by keelson' } as const;
const unsafe = { code: 'config.unsafe-argument', action: 'remove it' } as const;

/**
 * Flags of etcd that cluster.yaml cannot set.
 * etcd 3.5 and 3.6: https://etcd.io/docs/v3.6/op-guide/configuration/
 */
export const reservedFlags: readonly ReservedFlags[] = [
  { flags: ['name'], ...decided, action: 'remove it; the member has the name of its host' },
  {
    flags: ['data-dir'],
    ...decided,
    action: 'use spec.etcd.dataDir',
    onKubernetes: 'remove it; the data is on the volume of spec.storage',
  },
  { flags: ['initial-*'], ...decided, action: 'remove it; keelson decides this at each start of a member' },
  {
    flags: ['listen-*', 'advertise-*'],
    except: ['listen-metrics-urls'],
    ...decided,
    action: 'use spec.etcd.ports and the address of the host',
    onKubernetes: 'remove it; members listen on the usual ports, and are reached by their names',
  },
  {
    flags: [
      'cert-file',
      'key-file',
      'trusted-ca-file',
      'ca-file',
      'auto-tls',
      'self-signed-cert-validity',
      'client-*',
      'peer-*',
    ],
    ...decided,
    action: 'remove it; certificates and client authentication are always on',
    onKubernetes: 'use spec.tls',
  },
  { flags: ['force-new-cluster', 'unsafe-*'], ...unsafe, why: 'can lose acknowledged writes' },
  // etcd's pod mounts only the data directory. A write-ahead log in another directory would be lost with the container.
  {
    flags: ['wal-dir'],
    ...unsafe,
    why: 'would put the log where the container loses it',
    onKubernetes: 'use spec.storage.wal',
  },
  { flags: ['config-file'], ...unsafe, why: 'makes etcd ignore every other flag' },
  { flags: ['discovery*', 'proxy*'], ...unsafe, why: 'would let somebody else decide who is a member' },
  {
    flags: ['experimental-initial-corrupt-check', 'experimental-peer-*'],
    ...unsafe,
    why: 'would undo a check that is always on',
  },
  { flags: ['strict-reconfig-check', 'pre-vote'], ...unsafe, why: 'would undo a protection that is on by default' },
  { flags: ['help', 'version', 'h'], ...unsafe, why: 'makes etcd only print something and exit' },
];

/** Returns why a flag cannot be set; undefined when it can. The comparison ignores dashes, blanks and capitals. */
export function reservedFlag(name: string): ReservedFlags | undefined {
  return reservedFlags.find(({ flags }) => namesOneOf(name, flags));
}

export function namesOneOf(name: string, flags: readonly string[]): boolean {
  const bare = name.trim().replace(/^-+/, '').toLowerCase();
  return flags.some((flag) => (flag.endsWith('*') ? bare.startsWith(flag.slice(0, -1)) : bare === flag));
}
