import { argumentOwners, placedEntries } from '../extra-args.ts';
import { formatPath, type Path, quote } from '../yaml/path.ts';
import { repeated } from './hosts.ts';
import type { ConfigRule } from './types.ts';

const fields = [
  { flag: 'quota-backend-bytes', field: 'quotaBackendBytes' },
  { flag: 'heartbeat-interval', field: 'heartbeatIntervalMs' },
  { flag: 'election-timeout', field: 'electionTimeoutMs' },
] as const;

/**
 * Refuses an etcd flag that is set twice in one list, and any flag that one list both sets and omits. Only one entry would take effect, and a reader cannot know
 * which.
 */
export const duplicateArguments: ConfigRule = (draft) =>
  argumentOwners.flatMap((of) => {
    const entries = placedEntries(draft, of);
    const keyOf = ({ name, host }: { name: string; host?: number }): string => `${host} ${name}`;
    const omitted = new Set(entries.filter(({ value }) => value === null).map(keyOf));
    const given: { path: Path; name: string; host?: number }[] = [
      ...fields
        .filter(({ field }) => of === 'etcd' && draft.spec?.etcd?.[field] !== undefined)
        .map(({ field, flag }) => ({ path: ['spec', 'etcd', field], name: flag })),
      ...entries
        .filter((entry) => of === 'etcd' || omitted.has(keyOf(entry)))
        .map((entry) => ({ ...entry, path: [...entry.path, 'name'] })),
    ];
    return repeated(given, keyOf).map(({ item, first }) => ({
      code: 'config.duplicate-argument',
      path: item.path,
      message: `${quote(item.name)} is already set by ${formatPath(first.path)}`,
      action: 'keep one of them',
    }));
  });
