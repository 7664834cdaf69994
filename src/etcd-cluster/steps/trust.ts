import { KeelsonError } from '../../model/errors.ts';
import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { trustObject } from '../render/certificates.ts';
import { etcdClusterFacts } from '../state/set.ts';
import { applyObject, removeObject } from './writes.ts';

/** Sets which CAs members trust from their next start on: those of both issuers while the issuer changes, otherwise only the current issuer's. */
export const setTrust = defineStep<Record<string, never>, Readonly<Record<string, never>>, EtcdClusterView>({
  kind: 'set-trust',
  risk: 'safe',
  attempts: 5,
  settleMs: 10_000,
  title: () => 'publish the CAs that members trust',
  reads: () => ['kube'],
  judge: (_params, view): StepVerdict => {
    const { now, wanted, missing } = etcdClusterFacts(view).trust;
    if (now === wanted && missing.length === 0) return { is: 'satisfied' };
    const { issuers } = view.desired.tls;
    const [issuer, other] = issuers;
    const whose = issuer === other ? `${issuer}, both the new and the previous CA` : issuers.join(' and of ');
    return { is: 'needed', changes: [{ summary: `trust the CA of ${whose}` }] };
  },
  apply: async (_params, ctx, view, on) => {
    const { wanted, missing } = etcdClusterFacts(view).trust;
    if (missing.length > 0)
      throw new KeelsonError(
        'kube.refused',
        `Secret ${missing.join(' and ')} has no CA, because the certificate has not been issued`,
        {
          action:
            'If cert-manager issues the certificate, run kubectl describe certificate to see why. Then run the same command again.',
        },
      );
    const object = trustObject(view.desired.config, wanted ?? '');
    await (wanted === null ? removeObject : applyObject)(ctx, on, object);
  },
});
