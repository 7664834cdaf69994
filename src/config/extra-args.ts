import type { ConfigDraft } from './draft.ts';
import { controlPlaneComponents } from './fields/reserved-arguments.ts';
import type { ClusterConfig } from './schema.ts';
import type { Path } from './yaml/path.ts';

/** The components that have `extraArgs` in cluster.yaml. */
export const argumentOwners = [...controlPlaneComponents, 'etcd'] as const;
export type ArgumentOwner = (typeof argumentOwners)[number];

/** An entry of `extraArgs`. An entry without a value means that the component runs without this flag. */
interface Entry {
  name: string;
  value?: string | undefined;
}

/**
 * Returns a component's `extraArgs` on `host`. Without `host`, returns only the cluster-wide entries. A host's own entry replaces all cluster-wide entries for
 * the same flag.
 */
export function entriesOf({ spec }: ClusterConfig, of: ArgumentOwner, host?: string): readonly Entry[] {
  const common = of === 'etcd' ? spec.etcd.extraArgs : (spec.controlPlane?.[of].extraArgs ?? []);
  const own = spec.hosts.find(({ name }) => name === host)?.extraArgs?.[of] ?? [];
  return withEntries(common, own);
}

/** Returns `base` without the flags that `entries` name, followed by `entries`. */
export function withEntries(base: readonly Entry[], entries: readonly Entry[]): readonly Entry[] {
  return [...base.filter(({ name }) => !entries.some((entry) => entry.name === name)), ...entries];
}

/** Returns the `extraArgs` entries that have a value. An entry without a value removes its flag, and is left out. */
export function flagsSetBy(entries: readonly Entry[]): { name: string; value: string }[] {
  return entries.flatMap(({ name, value }) => (value === undefined ? [] : [{ name, value }]));
}

interface PlacedEntry {
  name: string;
  /** The flag's value; null when the entry removes the flag with `omit: true`, and undefined when the value is invalid. */
  value: string | null | undefined;
  path: Path;
  isAdopted: boolean;
  /** The index of the host whose list has the entry; absent for the common list. */
  host?: number;
}

/** Returns all `extraArgs` entries for a component: the cluster-wide ones, and those of each host. Each entry comes with its path in cluster.yaml. */
export function placedEntries(
  { spec }: { spec?: Pick<NonNullable<ConfigDraft['spec']>, 'etcd' | 'controlPlane' | 'hosts'> | undefined },
  of: ArgumentOwner,
): readonly PlacedEntry[] {
  const lists = [
    of === 'etcd'
      ? { list: spec?.etcd?.extraArgs, path: ['spec', 'etcd', 'extraArgs'] }
      : { list: spec?.controlPlane?.[of]?.extraArgs, path: ['spec', 'controlPlane', of, 'extraArgs'] },
    ...(spec?.hosts ?? []).map((one, host) => ({
      list: one?.extraArgs?.[of],
      path: ['spec', 'hosts', host, 'extraArgs', of],
      host,
    })),
  ];
  return lists.flatMap(({ list = [], path, ...place }) =>
    list.flatMap((entry, index) =>
      entry?.name === undefined
        ? []
        : [
            {
              name: entry.name,
              value: entry.omit === true ? null : entry.value,
              isAdopted: entry.adopted === true,
              path: [...path, index],
              ...place,
            },
          ],
    ),
  );
}
