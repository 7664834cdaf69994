import { whyNotRunning } from '../../diagnosis/pod-trouble.ts';
import { readDns } from '../../facts/kube-dns.ts';
import { refOf } from '../../facts/kube-refs.ts';
import type { KubeDnsFact, KubePodFact } from '../../facts/types.ts';
import { mustGet } from '../../facts/upgrade/node-pods.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { KubeApi, KubeCall } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { DNS_BUDGET } from '../../render/dns.ts';

/**
 * Keeps keelson's own PodDisruptionBudget for CoreDNS from blocking a drain. `held` lists the pods whose eviction was refused.
 *
 * - If the user has added a second budget for CoreDNS, the API refuses every eviction of its pods. keelson then deletes its own budget, so that only the user's
 *   budget applies.
 * - `isLate` means that the drain has waited too long for another CoreDNS pod to become ready. For example, no other node may be able to run that pod. keelson
 *   then deletes the CoreDNS pods in `held`, as if there were no budget. It rejects instead if they are the last ready ones, and a replacement has a node
 *   but cannot start: their own replacements would fail in the same way.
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
  if (!isLate) return;
  await mustKeepDns(kube, call, dns, pods);
  for (const { namespace, name, uid } of pods) {
    note(`deleting ${namespace}/${name}, although another pod of CoreDNS is not ready`, 'important');
    await kube.remove(call, { apiVersion: 'v1', kind: 'Pod', namespace, name }, { uid });
  }
}

async function mustKeepDns(
  kube: KubeApi,
  call: KubeCall,
  dns: KubeDnsFact,
  held: readonly KubePodFact[],
): Promise<void> {
  const ready = dns.pods.filter((pod) => pod.ready);
  if (ready.length === 0 || !ready.every(({ uid }) => held.some((pod) => pod.uid === uid))) return;
  for (const { name, node } of dns.pods.filter((pod) => !pod.ready && pod.node !== null)) {
    const pod = await mustGet(kube, call, { apiVersion: 'v1', kind: 'Pod', namespace: 'kube-system', name });
    const why = pod === null ? null : await whyNotRunning(kube, call, pod);
    if (why === null) continue;
    const message = `keelson keeps the last ready pod of CoreDNS, because kube-system/${name} does not start on ${node}: ${why}`;
    const action =
      'Repair CoreDNS. Running pods keep their old Corefile if the new one is wrong, so look at it first: kubectl -n kube-system edit configmap coredns. Then run the same command again.';
    throw new KeelsonError('drain.budget', message, { action });
  }
}
