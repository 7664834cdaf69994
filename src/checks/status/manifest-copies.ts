import { posix } from 'node:path';
import { staticPodComponents } from '../../desired/components.ts';
import { paths } from '../../desired/paths.ts';
import { copyFindings } from '../common/manifests.ts';
import type { StatusCheck } from './types.ts';

/** Matches names such as `etcd.yaml.backup`, `etcd.old.yaml` and `etcd-orig.yaml`, but not those of other pods, such as `etcd-backup.yaml`. */
const OF_POD = new RegExp(
  `^(${['etcd', 'kube-vip', ...staticPodComponents].join('|')})(?:\\.|[-_ ](?:bak|old|orig|copy)\\b)`,
);

/** Finds copies of manifests by their names, because `status` does not read their text. */
export const manifestCopies: StatusCheck = ({ view }) =>
  [...view.facts.hosts].flatMap(([host, { files }]) => {
    const names = (files.is === 'known' ? files.value.entries : [])
      .filter(({ type, path }) => type !== 'directory' && posix.dirname(path) === paths.manifestDirectory)
      .map(({ path }) => posix.basename(path));
    const byPod = Map.groupBy(names.sort(), (name) => OF_POD.exec(name)?.[1]);
    return copyFindings(host, byPod);
  });
