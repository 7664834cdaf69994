import { memberEndpoint } from '../../etcd-cluster/facts/members.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { EtcdClusterContext } from './open.ts';

/** The etcd key that is read to test keelson's access. The key need not exist, because only the permission is tested. */
const ANY_KEY = 'keelson';

/** Returns a warning if etcd's authentication is enabled and denies keelson access. Without the warning, nobody would notice until a member has to be replaced. */
export async function authenticationFindings(
  { config, etcd }: Pick<EtcdClusterContext, 'config' | 'etcd'>,
  ready: readonly string[],
  signal: AbortSignal,
): Promise<Finding[]> {
  const [pod] = ready;
  if (pod === undefined) return [];
  const read = await etcd.get(memberEndpoint(config, pod), ANY_KEY, signal, { linearizable: false }).catch(() => null);
  signal.throwIfAborted();
  if (read?.is !== 'failed' || read.reason !== 'permission') return [];
  return [
    finding(
      'set.authentication',
      'warning',
      `authentication is on in etcd, and keelson connects as user ${config.metadata.name}, which has no permissions`,
    ),
  ];
}
