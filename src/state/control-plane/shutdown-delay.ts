import { parseGoDuration } from '../../config/fields/duration.ts';
import { componentManifests } from '../../desired/components.ts';
import { SERVER_ENDS_MS } from '../../desired/kubernetes-versions.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { manifestCommand } from '../../render/manifest.ts';
import { factOf } from '../fact.ts';

const FLAG = '--shutdown-delay-duration=';

/**
 * Returns the shutdown delay in the manifest of the machine's API server, if it is longer than keelson's own; otherwise
 * null. Such a delay says how long the user's load balancer needs to notice that an API server has stopped or is back.
 */
export function longShutdownDelayMs(view: View, on: HostId): number | null {
  const manifest = factOf(view, on, 'files').text.get(componentManifests['kube-apiserver']) ?? '';
  const flag = manifestCommand(manifest).findLast((word) => word.startsWith(FLAG));
  const delayMs = (parseGoDuration(flag?.slice(FLAG.length) ?? '') ?? 0) * 1000;
  return delayMs > SERVER_ENDS_MS ? delayMs : null;
}
