import type { Draft } from '../draft.ts';
import type { FieldProblem } from '../yaml/issues.ts';
import type { ConfigRule } from './types.ts';

const FIELDS = {
  ssh: { needed: ['url'], possible: [] },
  s3: { needed: ['endpoint', 'bucket'], possible: ['prefix', 'region'] },
  folder: { needed: ['path'], possible: [] },
} as const;
const ALL = ['url', 'endpoint', 'bucket', 'prefix', 'region', 'path'] as const;

/** The backup targets: the part of the configuration that Cluster and EtcdCluster have in common. */
type BackupDraft = Draft<{ spec: { backup: { to: { kind: keyof typeof FIELDS }[] } } }>;

/** Requires that each backup target has the fields that its kind needs, and no fields of other kinds. */
export function backupTargets(draft: BackupDraft): readonly FieldProblem[] {
  const targets = draft.spec?.backup?.to ?? [];
  return targets.flatMap((target, n): FieldProblem[] => {
    const kind = target?.kind;
    if (target === undefined || kind === undefined) return [];
    const { needed, possible } = FIELDS[kind];
    const path = ['spec', 'backup', 'to', n];
    const code = 'config.backup';
    const missing = needed.filter((field) => !(field in target));
    const strange = ALL.filter((field) => field in target && !([...needed, ...possible] as string[]).includes(field));
    return [
      ...missing.map(
        (field) => ({ code, path, message: `has no ${field}`, action: `kind: ${kind} needs it` }) as const,
      ),
      ...strange.map(
        (field) =>
          ({
            code,
            path: [...path, field],
            message: `does not belong to kind: ${kind}`,
            action: 'remove it, or choose another kind',
          }) as const,
      ),
    ];
  });
}

/** Backups must be stored in a place that survives the loss of the machines that make them. */
export const backupPlaces: ConfigRule = ({ spec }) => {
  const targets = spec?.backup?.to ?? [];
  const code = 'config.backup';
  const dataDir = spec?.etcd?.dataDir ?? '/var/lib/etcd';
  const names = targets.map((target) => JSON.stringify(target, Object.keys(target ?? {}).toSorted()));
  const found: FieldProblem[] = targets.flatMap((target, n): FieldProblem[] => {
    const path = ['spec', 'backup', 'to', n];
    const folder = target?.path ?? '';
    if (names.indexOf(names[n] ?? '') < n)
      return [{ code, path, message: 'is listed twice', action: 'remove one of them' }];
    if (`${folder}/`.startsWith(`${dataDir}/`))
      return [
        {
          code,
          path: [...path, 'path'],
          message: 'is in etcd’s own data directory',
          action: 'name a directory on another disk, which all machines of etcd mount',
        },
      ];
    return [];
  });
  const addresses = new Set((spec?.hosts ?? []).flatMap((host) => [host?.name, host?.address]));
  const own = targets.filter((target) => {
    const server = /@\[?([^\]/:]+|[^\]]+(?=\]))/.exec(target?.url ?? '')?.[1];
    return target?.kind === 'ssh' && server !== undefined && addresses.has(server);
  });
  if (targets.length === 0 || own.length < targets.length) return found;
  const message = 'lists only machines of the cluster itself: if they are lost, the backups are lost too';
  return [...found, { code, path: ['spec', 'backup', 'to'], message, action: 'add a target outside the cluster' }];
};
