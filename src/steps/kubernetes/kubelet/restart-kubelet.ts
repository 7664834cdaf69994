import { KUBELET } from '../../../desired/units.ts';
import { exitReason } from '../../../diagnosis/exit-reason.ts';
import { nodeLogsText } from '../../../diagnosis/node-logs.ts';
import type { View } from '../../../facts/types.ts';
import type { FileSpec } from '../../../model/file.ts';
import type { HostId } from '../../../model/ids.ts';
import type { World } from '../../../ports/world.ts';
import { restartReplacesPods } from '../../../state/nodes/pod-cgroup.ts';
import { letAnotherLead } from '../../etcd/leadership.ts';
import { previousFiles, restartService, type Service } from '../../lib/service.ts';
import { wordsOf } from '../kubeadm/kubeadm.ts';
import { podsReplaced } from './pods-replaced.ts';

export const kubeletUnit: Service = {
  unit: KUBELET,
  name: 'the kubelet',
  code: 'kubelet.ends',
  // A kubelet that rejects its configuration exits within a second.
  staysMs: () => 5_000,
  log: async (world) => {
    const words = await wordsOf(world, (text) => text);
    return words === null ? { reason: '' } : { reason: exitReason(words.complaints), output: nodeLogsText(words) };
  },
};

/**
 * Restarts a node's kubelet, which reads `config` at startup, and waits until the kubelet stays up. If the restart recreates the node's pods, also waits until
 * they run again. If the kubelet exits, the files in `written` are rolled back.
 */
export async function restartKubelet(
  world: World,
  view: View,
  on: HostId,
  config: string,
  written: readonly FileSpec[] = [],
): Promise<void> {
  const replaces = restartReplacesPods(view, on, config);
  if (replaces) await letAnotherLead(world, view, on);
  await restartService(world, view, kubeletUnit, { previous: previousFiles(view, on, written) });
  if (replaces) await podsReplaced(world, view, on);
}
