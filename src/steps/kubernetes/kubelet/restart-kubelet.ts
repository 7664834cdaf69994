import { KUBELET } from '../../../desired/units.ts';
import { exitReason } from '../../../diagnosis/exit-reason.ts';
import { nodeLogsText } from '../../../diagnosis/node-logs.ts';
import type { View } from '../../../facts/types.ts';
import type { FileSpec } from '../../../model/file.ts';
import type { HostId } from '../../../model/ids.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { isBootstrapped } from '../../../ports/vault.ts';
import { restartReplacesPods } from '../../../state/nodes/pod-cgroup.ts';
import { resignLeadership } from '../../etcd/leadership.ts';
import { previousFiles, restartService, type Service } from '../../lib/service.ts';
import { readNodeLogs } from '../kubeadm/run-kubeadm.ts';
import { podsReplaced } from './pods-replaced.ts';

export const kubeletUnit: Service = {
  unit: KUBELET,
  name: 'the kubelet',
  code: 'kubelet.ends',
  // A kubelet that rejects its configuration exits within a second. A bootstrap has no margin, because no client depends on this kubelet yet.
  staysMs: ({ desired }) => (isBootstrapped(desired.cluster.phase) ? 5_000 : 2_000),
  log: async (ctx) => {
    const words = await readNodeLogs(ctx, (text) => text);
    return words === null ? { reason: '' } : { reason: exitReason(words.complaints), output: nodeLogsText(words) };
  },
};

/**
 * Restarts a node's kubelet, which reads `config` at startup, and waits until the kubelet stays up. If the restart recreates the node's pods, also waits until
 * they run again. If the kubelet exits, the files in `written` are rolled back.
 */
export async function restartKubelet(
  ctx: StepContext,
  view: View,
  on: HostId,
  config: string,
  written: readonly FileSpec[] = [],
): Promise<void> {
  const replaces = restartReplacesPods(view, on, config);
  if (replaces) await resignLeadership(ctx, view, on);
  await restartService(ctx, view, kubeletUnit, { previous: previousFiles(view, on, written) });
  if (replaces) await podsReplaced(ctx, view, on);
}
