import { paths } from '../../../desired/paths.ts';
import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import { removePaths } from '../../../ports/commands/files/files.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { factOf } from '../../../state/fact.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import type { Change } from '../../lib/types.ts';

/**
 * Returns a change that removes the bootstrap kubeconfig, if an interrupted join has left it. The file contains the join token, and kubeadm removes it unless
 * kubeadm is killed. The file is obsolete only when the kubelet has its certificate. The existence of kubelet.conf is not enough, because that file is created
 * before the certificate.
 */
export function joinRemains(view: View, on: HostId): readonly Change[] {
  const state = factOf(view, on, 'node');
  if (state === null || state.kubeadmPids.length > 0 || !state.kubeletCertificate) return [];
  if (!state.kubeconfigs.has('kubelet') || !state.kubeconfigs.has('bootstrap-kubelet')) return [];
  return [{ summary: `remove ${paths.bootstrapKubeconfig}, which is left over from an interrupted join` }];
}

export async function removeJoinRemains(ctx: StepContext, view: View, on: HostId): Promise<void> {
  if (joinRemains(view, on).length > 0) await runOrThrow(ctx, removePaths([paths.bootstrapKubeconfig]));
}
