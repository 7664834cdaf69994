import { readDns } from '../../facts/kube-dns.ts';
import { refOf } from '../../facts/kube-refs.ts';
import type { KubePodFact } from '../../facts/types.ts';
import type { KubeCall } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { DNS_BUDGET } from '../../render/dns.ts';

/**
 * Keeps keelson's own PodDisruptionBudget for CoreDNS from blocking a drain. `held` lists the pods whose eviction was refused.
 *
 * - If the user has added a second budget for CoreDNS, the API refuses every eviction of its pods. keelson then deletes its own budget, so that only the user's
 *   budget applies.
 * - `isLate` means that the drain has waited too long for another CoreDNS pod to become ready. For example, no other node may be able to run that pod. keelson
 *   then deletes the CoreDNS pods in `held`, as if there were no budget.
 */
export async function deleteBlockedDns(
  { kube, note }: StepContext,
  call: KubeCall,
  held: readonly KubePodFact[],
  isLate: boolean,
): Promise<void> {
  if (!held.some(({ namespace }) => namespace === DNS_BUDGET.metadata.namespace)) return;
  const dns = await readDns(kube, call);
  const pods = held.filter(({ uid }) => dns?.pods.some((one) => one.uid === uid));
  if (dns?.hasOwnBudget !== true || pods.length === 0) return;
  const [other] = dns.otherBudgets;
  if (other !== undefined) {
    note(
      `deleting the PodDisruptionBudget ${DNS_BUDGET.metadata.name}: the pods of CoreDNS have ${other}`,
      'important',
    );
    await kube.remove(call, refOf(DNS_BUDGET));
    return;
  }
  for (const { namespace, name, uid } of isLate ? pods : []) {
    note(`deleting ${namespace}/${name}, although another pod of CoreDNS is not ready`, 'important');
    await kube.remove(call, { apiVersion: 'v1', kind: 'Pod', namespace, name }, { uid });
  }
}
