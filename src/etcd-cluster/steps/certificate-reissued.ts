import { KeelsonError } from '../../model/errors.ts';
import type { Condition } from '../../model/kube-shapes.ts';
import { textParams } from '../../steps/lib/params.ts';
import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { outdatedLeaves } from '../state/certificates.ts';
import { objectFact } from '../state/set.ts';

/** Makes cert-manager issue a certificate again, with the issuer's current CA. Members already trust both CAs, and load the certificate without a restart. */
export const setCertificateReissued = defineStep<{ certificate: string }, { certificate: string }, EtcdClusterView>({
  kind: 'set-certificate-reissued',
  risk: 'safe',
  attempts: 3,
  settleMs: 120_000,
  parse: textParams('certificate'),
  title: ({ certificate }) => `have certificate ${certificate} issued by the new CA`,
  reads: () => ['kube'],
  judge: ({ certificate }, view): StepVerdict => {
    if (!outdatedLeaves(view).some(({ name }) => name === certificate)) return { is: 'satisfied' };
    return { is: 'needed', changes: [{ summary: `issue certificate ${certificate} again` }] };
  },
  apply: async ({ certificate }, { kube, signal, clock }, view, on) => {
    const live = objectFact(view, `Certificate ${certificate}`)?.live ?? null;
    if (live === null) throw new KeelsonError('internal', `there is no certificate ${certificate}`);
    const { conditions = [] } = (live.status ?? {}) as { conditions?: readonly Condition[] };
    // cert-manager's own renewal command sets the same condition.
    const issuing: Condition = {
      type: 'Issuing',
      status: 'True',
      reason: 'ManuallyTriggered',
      message: 'the CA of the issuer has another key',
      lastTransitionTime: `${clock.now().toISOString().slice(0, 19)}Z`,
      observedGeneration: Number(live.metadata.generation),
    };
    const { name, namespace = 'default', resourceVersion } = live.metadata;
    const answer = await kube.mergePatch(
      { on, signal },
      { apiVersion: live.apiVersion, kind: live.kind, name, namespace },
      {
        metadata: { resourceVersion },
        status: { conditions: [...conditions.filter(({ type }) => type !== 'Issuing'), issuing] },
      },
      { subresource: 'status' },
    );
    if (answer.is === 'ok') return;
    const why = answer.is === 'absent' ? 'it is gone' : answer.message;
    throw new KeelsonError('kube.refused', `Certificate ${name} could not be reissued: ${why}`);
  },
});
