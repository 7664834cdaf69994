import { refusal } from '../../model/finding.ts';
import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { isTrustCut, refuseOneAnother } from '../state/certificates.ts';
import { etcdClusterFacts, isReady, isRunning, podIn, whyNotReady } from '../state/set.ts';
import { letAnotherLead, membersThrough, podParam, throughOther } from './membership.ts';
import { removeObject } from './writes.ts';

/**
 * Restarts a member that started before its CA was renewed or rotated. Without a restart, the member would reject all other members when the old CA certificate
 * expires. If the CA has a new key, the member would reject the others at once.
 */
export const setTrustRenewed = defineStep<{ pod: string }, { pod: string }, EtcdClusterView>({
  kind: 'set-trust-renewed',
  risk: 'disruptive',
  attempts: 3,
  settleMs: 600_000,
  parse: podParam,
  title: ({ pod }) => `restart ${pod}, so that it trusts the renewed CA`,
  reads: () => ['kube'],
  judge: ({ pod }, view): StepVerdict => {
    const { oldTrust, rotation } = etcdClusterFacts(view);
    const whom = rotation?.pass === 'drop' ? 'refuses the dropped CA' : 'trusts both CAs';
    const title = rotation === null ? {} : { title: `restart ${pod}, so that it ${whom}` };
    const isCut = refuseOneAnother(view);
    const effect =
      'The CA has a new key, so the members reject each other. A majority must be restarted before etcd serves clients again.';
    if (oldTrust.some((one) => one.pod === pod))
      return { is: 'needed', changes: [{ summary: `restart ${pod}` }], ...title, ...(isCut ? { effect } : {}) };
    const [silent] = (rotation?.ports ?? []).flatMap((one) =>
      one.pod === pod && one.acceptsOther.is === 'failed' ? [one.acceptsOther.message] : [],
    );
    if (silent !== undefined)
      return {
        is: 'blocked',
        finding: refusal('rotate.not-proved', `${pod} does not report which CAs it trusts: ${silent}`),
      };
    const now = podIn(view, pod);
    // While the members reject each other's certificates (`isCut`), this member cannot become ready. So a running pod is enough in that case.
    if (isReady(now) || (isCut && isRunning(now))) return { is: 'satisfied' };
    return { is: 'needed', ...title, changes: [{ summary: `${pod} is not ready: ${whyNotReady(now)}` }] };
  },
  apply: async ({ pod }, ctx, view, on) => {
    const { oldTrust, pods } = etcdClusterFacts(view);
    const there = podIn(view, pod);
    if (there === undefined || !oldTrust.some((one) => one.pod === pod)) return;
    // If members reject keelson's certificate, keelson cannot transfer the leadership, and the members elect another leader by themselves.
    if (!isTrustCut(view) && pods.length > 1)
      await letAnotherLead(ctx, view, pod, await membersThrough(ctx, throughOther(view, pod)));
    const { uid } = there.metadata;
    await removeObject(ctx, on, there, uid === undefined ? {} : { uid });
  },
});
