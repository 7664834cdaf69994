import { supportedUntil } from '../../desired/kubernetes-versions.ts';
import { finding } from '../../model/finding.ts';
import { ofCluster } from './nodes.ts';

/** The end of a Kubernetes version's support is reported this long in advance, because an upgrade of many machines needs planning. */
const AHEAD_MS = 90 * 24 * 3_600_000;

/** Reports when the Kubernetes project ends its support for the cluster's version, three months in advance. */
export const supportEnds = ofCluster(({ view: { desired }, now }) => {
  const { kubernetesVersion } = desired.config.spec;
  const until = supportedUntil(kubernetesVersion);
  if (until === null) return [];
  const leftMs = Date.parse(until) - now;
  if (!(leftMs < AHEAD_MS)) return [];
  const ended = leftMs < 0;
  const message = `the Kubernetes project ${ended ? 'ended' : 'ends'} its support for ${kubernetesVersion} on ${until}`;
  return [finding('status.kubernetes-support', ended ? 'warning' : 'info', message)];
});
