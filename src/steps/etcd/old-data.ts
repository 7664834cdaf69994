import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { BEFORE_RESTORE, putBack, RESTORED } from '../../ports/commands/etcd/restore.ts';
import { removePaths } from '../../ports/commands/files/files.ts';
import { canPutBack, copiedTo, keptOn } from '../../state/etcd/set-aside-data.ts';
import { factOf } from '../../state/fact.ts';
import { verdictFor } from '../lib/compare.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';
import { placeMember } from './etcd-member.ts';

/**
 * Deletes the old etcd data that was moved aside during earlier restores. Also deletes what an interrupted restore has left: unused data, and its copy of the backup.
 */
export const oldDataRemoved = defineStep({
  kind: 'etcd-old-data-removed',
  traits: { besideEtcd: true, restores: true },
  risk: 'destructive',
  attempts: 2,
  settleMs: 5_000,
  stops: () => [],
  title: (_params, on) => `remove the old data that earlier restores kept on ${on}`,
  reads: (_params, on) => [{ on, fact: 'etcdData' }],
  judge: (_params, view, on) => verdictFor(oldFolders(view, on).map((path) => ({ summary: `remove ${path}` }))),
  apply: (_params, ctx, view, on) => runOrThrow(ctx, removePaths(oldFolders(view, on))),
});

function oldFolders(view: View, on: HostId): readonly string[] {
  const kept = keptOn(view, on).map((name) => `${BEFORE_RESTORE}${name}`);
  const unused = (factOf(view, on, 'etcdData').restored ?? []).map((name) => `${RESTORED}${name}`);
  const data = [...kept, ...unused].map((name) => `${view.desired.config.spec.etcd.dataDir}/${name}`);
  return copiedTo(view, on).length > 0 ? [...data, paths.restoreDirectory] : data;
}

/**
 * Undoes an interrupted restore on one member: moves the old data back, and starts the member. The old data still has the revision that clients saw last. The
 * apply that follows undoes the restore's other changes, such as stopped API servers. But keelson may refuse that apply, for example because a machine is
 * unreachable. Thanks to this step, etcd at least runs with the old data in that case.
 */
export const oldDataBack = defineStep({
  kind: 'etcd-old-data-back',
  traits: { besideEtcd: true, restores: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 5_000,
  title: (_params, on) => `put etcd’s data back on ${on}`,
  reads: (_params, on) => [...(['files', 'etcdData', 'etcdProcess'] as const).map((fact) => ({ on, fact })), 'vault'],
  judge: (_params, view, on) => {
    if (!canPutBack(view).includes(on)) return { is: 'satisfied' };
    return verdictFor([{ summary: 'as it was when a restore put it aside: no other data has been used since' }]);
  },
  apply: async (_params, ctx, view, on) => {
    const { config, cluster, hosts } = view.desired;
    await runOrThrow(ctx, putBack(config.spec.etcd.dataDir, cluster.etcdClusterId ?? ''));
    if (hosts.has(on)) await placeMember(ctx, view, on);
  },
});
