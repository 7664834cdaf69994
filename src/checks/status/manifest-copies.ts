import { posix } from 'node:path';
import { components } from '../../desired/components.ts';
import { paths } from '../../desired/paths.ts';
import { finding } from '../../model/finding.ts';
import { list, said } from '../text.ts';
import type { StatusCheck } from './types.ts';

/** Matches names such as `etcd.yaml.backup`, `etcd.old.yaml` and `etcd-orig.yaml`, but not those of other pods, such as `etcd-backup.yaml`. */
const OF_POD = new RegExp(`^(${['etcd', 'kube-vip', ...components].join('|')})(?:\\.|[-_ ](?:bak|old|orig|copy)\\b)`);

/** Finds copies of manifests among the static pods: https://github.com/kubernetes/kubernetes/issues/129364 */
export const manifestCopies: StatusCheck = ({ view }) =>
  [...view.facts.hosts].flatMap(([host, { files }]) => {
    const names = (files.is === 'known' ? files.value.entries : [])
      .filter(({ type, path }) => type !== 'directory' && posix.dirname(path) === paths.manifestDirectory)
      .map(({ path }) => posix.basename(path));
    const copies = names.filter((name) => {
      const own = `${OF_POD.exec(name)?.[1]}.yaml`;
      return name !== own && names.includes(own);
    });
    if (copies.length === 0) return [];
    const message = `${paths.manifestDirectory} on ${host} has ${list(copies.map(said))}: the kubelet may run such a copy instead of the manifest`;
    return [finding('status.manifest-copy', 'warning', message, { host })];
  });
