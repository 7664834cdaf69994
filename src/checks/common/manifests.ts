import { posix } from 'node:path';
import { paths } from '../../desired/paths.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import type { Symptom } from '../causes.ts';
import { joinWords, sanitizedLine } from '../text.ts';

/** Reports static pods without a manifest, which the kubelet stops at once. Those in `invalid` have a file that holds no pod. */
export function missingManifests(
  missing: readonly string[],
  { invalid = [], ...details }: { host: HostId; action?: string | undefined; invalid?: readonly string[] },
): readonly Symptom[] {
  if (missing.length === 0) return [];
  const files = joinWords(missing.map((pod) => `${invalid.includes(pod) ? 'valid ' : ''}${pod}.yaml`));
  const effect = missing.length === 1 ? `its ${missing[0]} does not run` : 'these do not run';
  const message = `${paths.manifestDirectory} on ${details.host} has no ${files}: ${effect}`;
  const found = finding('status.manifest-missing', 'error', message, details);
  const isVital = missing.includes('etcd') || missing.includes('kube-apiserver');
  return [isVital ? found : { ...found, part: 'standby', isOwn: true }];
}

/** Reports each static pod that has several manifests: https://github.com/kubernetes/kubernetes/issues/129364 */
export function copyFindings(
  host: HostId,
  byPod: Iterable<readonly [pod: string | undefined, files: readonly string[]]>,
): readonly Finding[] {
  return [...byPod].flatMap(([pod, files]) => {
    if (pod === undefined || files.length < 2) return [];
    const names = sanitizedLine(files.map((path) => posix.basename(path)).join(', '));
    const message = `${host} has ${files.length} manifests of ${sanitizedLine(pod)}, and the kubelet may run any of them: ${names}`;
    const action = `Check which one runs, and move the others out of ${paths.manifestDirectory}. The pod may restart then.`;
    return finding('status.manifest-copy', 'warning', message, { host, action });
  });
}
