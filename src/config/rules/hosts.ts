import type { ConfigDraft } from '../draft.ts';
import { memberRole } from '../members.ts';
import type { Role } from '../schema.ts';
import type { Path } from '../yaml/path.ts';

export interface NumberedHost {
  path: Path;
  name: string | undefined;
  address: string | undefined;
  sshPort: number | undefined;
  sshAddress: string | undefined;
}

/** Returns the hosts, each with its path in the file. A host whose whole entry is invalid has only its path. */
export function hostsOf(draft: ConfigDraft): NumberedHost[] {
  return (draft.spec?.hosts ?? []).map((host, index) => ({
    path: ['spec', 'hosts', index],
    name: host?.name,
    address: host?.address,
    sshPort: host?.ssh?.port,
    sshAddress: host?.ssh?.address,
  }));
}

type HostDraft = NonNullable<NonNullable<NonNullable<ConfigDraft['spec']>['hosts']>[number]>;

/** Returns the groups and the hosts, each with its path in the file. A group has some of the fields of a host. */
export function groupsAndHosts({ spec }: ConfigDraft): { path: Path; fields: HostDraft }[] {
  return [
    ...Object.entries(spec?.groups ?? {}).map(([name, fields = {}]) => ({ path: ['spec', 'groups', name], fields })),
    ...(spec?.hosts ?? []).map((fields = {}, index) => ({ path: ['spec', 'hosts', index], fields })),
  ];
}

/** Counts the hosts that are etcd members. Hosts with invalid roles are included, because they were probably meant to be members. */
export function memberCount(draft: ConfigDraft): number | undefined {
  const role = memberRole(draft.spec?.etcd);
  return draft.spec?.hosts?.filter(
    (host) => host?.roles === undefined || host.roles.some((given) => given === undefined || given === role),
  ).length;
}

/** Returns the hosts that have this role, each with its path in the file. */
export function hostsWith(draft: ConfigDraft, role: Role): NumberedHost[] {
  return hostsOf(draft).filter((_host, index) => draft.spec?.hosts?.[index]?.roles?.includes(role));
}

export function isNode(host: HostDraft | undefined): host is HostDraft {
  return host?.roles?.some((role) => role === 'control-plane' || role === 'worker') === true;
}

/** Finds items that have the same key as an earlier item. Returns each duplicate together with the first item of that key. */
export function repeated<T>(items: readonly T[], keyOf: (item: T) => string | undefined): { item: T; first: T }[] {
  const seen = new Map<string, T>();
  return items.flatMap((item) => {
    const key = keyOf(item);
    if (key === undefined) return [];
    const first = seen.get(key);
    if (first === undefined) seen.set(key, item);
    return first === undefined ? [] : [{ item, first }];
  });
}
