import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { etcdClusterFacts, isTrue, unmet } from '../state/set.ts';

/**
 * Waits until cert-manager has issued the certificates. Without this wait, pods would start without their Secrets, and Kubernetes retries such pods with
 * growing delays.
 */
export const setCertificatesReady = defineStep<Record<string, never>, Readonly<Record<string, never>>, EtcdClusterView>(
  {
    kind: 'set-certificates-ready',
    traits: { onlyWaits: true },
    risk: 'safe',
    settleMs: 120_000,
    title: () => 'wait until the certificates are issued',
    reads: () => ['kube'],
    judge: (_params, view): StepVerdict => {
      const certificates = [...etcdClusterFacts(view).objects].filter(([key]) => key.startsWith('Certificate '));
      const waiting = certificates.flatMap(([key, { live }]) => {
        if (live !== null && isTrue(live, 'Ready')) return [];
        const why = live === null ? '' : unmet(live, 'Ready');
        return [{ summary: `${key} is not issued yet${why === '' ? '' : `: ${why}`}` }];
      });
      return waiting.length === 0 ? { is: 'satisfied' } : { is: 'needed', changes: waiting };
    },
    apply: async () => undefined,
  },
);
