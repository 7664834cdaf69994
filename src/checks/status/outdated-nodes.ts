import { finding } from '../../model/finding.ts';
import { hostId } from '../../model/ids.ts';
import { compareVersions, parseVersion } from '../../model/version.ts';
import { isPreparedFor } from '../../state/software/workers-behind.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import { ofCluster } from './nodes.ts';

const MOST_NAMES = 8;

/** Finds machines whose API server or kubelet is older than the version in cluster.yaml. Makes one finding for each old version. */
export const behind = ofCluster(({ view }, { servers, nodes }) => {
  const wanted = view.desired.config.spec.kubernetesVersion;
  const running = [...servers, ...nodes.map(({ host, kubeletVersion: version }) => ({ host, version }))];
  const hostsOf = new Map<string, Set<string>>();
  for (const { host, version } of running)
    if (host !== null && version !== null && parseVersion(version) !== null && compareVersions(version, wanted) < 0)
      hostsOf.set(version, (hostsOf.get(version) ?? new Set<string>()).add(host));
  return [...hostsOf].map(([version, hosts]) => {
    const who = `${joinWords([...hosts], MOST_NAMES)} still ${hosts.size === 1 ? 'runs' : 'run'}`;
    const prepared = [...hosts].filter((host) => isPreparedFor(view, hostId(host), wanted)).length;
    const progress = prepared === 0 ? '' : `, which is prepared on ${prepared} of ${hosts.size}`;
    return finding(
      'status.behind',
      'info',
      `${who} Kubernetes ${sanitizedLine(version)}; cluster.yaml names ${wanted}${progress}`,
    );
  });
});
