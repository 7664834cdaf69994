import { posix } from 'node:path';
import { staticPodComponents } from '../../desired/components.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { factIfKnown } from '../../state/fact.ts';
import { copyFindings } from '../common/manifests.ts';
import type { StatusCheck } from './types.ts';

/** Matches names such as `etcd.yaml.backup`, `etcd.old.yaml` and `etcd-orig.yaml`, but not those of other pods, such as `etcd-backup.yaml`. */
const OF_POD = new RegExp(
  `^(${['etcd', 'kube-vip', ...staticPodComponents].join('|')})(?:\\.|[-_ ](?:bak|old|orig|copy)\\b)`,
);

export const manifestCopies: StatusCheck = ({ view }) =>
  [...view.facts.hosts.keys()].flatMap((host) => copyFindings(host, manifestsByPod(view, host)));

/** Groups a machine's manifests by their names, because only `inspect` reads their text. */
export function manifestsByPod({ facts }: View, host: HostId): ReadonlyMap<string | undefined, readonly string[]> {
  const names = (factIfKnown(facts, host, 'files')?.entries ?? [])
    .filter(({ type, path }) => type !== 'directory' && posix.dirname(path) === paths.manifestDirectory)
    .map(({ path }) => posix.basename(path));
  return Map.groupBy(names.sort(), (name) => OF_POD.exec(name)?.[1]);
}
