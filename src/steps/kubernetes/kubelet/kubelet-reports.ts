import { nodeFact } from '../../../facts/kube.ts';
import { mustGet } from '../../../facts/upgrade/node-pods.ts';
import type { KubeApi, KubeCall } from '../../../ports/kube-api.ts';
import { whichNode } from '../node/node-params.ts';

/** Returns what a node's kubelet reports to the API server; null when it no longer reports, or the node is gone. */
export async function kubeletReports(
  kube: KubeApi,
  call: KubeCall,
  node: string,
): Promise<'ready' | 'not-ready' | null> {
  const got = await mustGet(kube, call, whichNode(node));
  if (got === null) return null;
  const { ready, silent } = nodeFact(got);
  if (silent) return null;
  return ready ? 'ready' : 'not-ready';
}
