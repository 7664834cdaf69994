import type { HostId } from '../../model/ids.ts';
import { memoize } from '../../model/memoize.ts';
import { minorOf } from '../../model/version.ts';

/** How many minor versions a kubelet may be behind an API server. */
const KUBELET_BEHIND = 3;

const minorIn = memoize(minorOf);

export interface KubeletOf {
  machine: HostId;
  version: string;
  /** The machines whose API server the kubelet may connect to. */
  uses: readonly HostId[];
}

/** Finds violations of Kubernetes' version skew policy: https://kubernetes.io/releases/version-skew-policy/ */
export function skewsOf(servers: ReadonlyMap<HostId, string>, kubelets: readonly KubeletOf[]): string[] {
  const byAge = [...servers].sort(([, a], [, b]) => minorOf(a) - minorOf(b));
  const [oldest, newest] = [byAge[0], byAge.at(-1)];
  const found: string[] = [];
  if (oldest !== undefined && newest !== undefined && minorOf(newest[1]) - minorOf(oldest[1]) > 1)
    found.push(`the API servers of ${oldest[0]} (${oldest[1]}) and ${newest[0]} (${newest[1]}) are too far apart`);
  for (const { machine, version, uses } of kubelets) {
    for (const on of uses) {
      const server = servers.get(on);
      if (server === undefined) continue;
      const ahead = minorIn(version) - minorIn(server);
      if (ahead > 0 || ahead < -KUBELET_BEHIND)
        found.push(
          `the kubelet of ${machine} (${version}) is too ${ahead > 0 ? 'new' : 'old'} for the API server of ${on} (${server})`,
        );
    }
  }
  return found;
}
