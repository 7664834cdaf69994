import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { outdatedLeaves } from '../state/certificates.ts';
import { etcdClusterFacts } from '../state/set.ts';

/** Waits until each member uses certificates of the new CA. Clients and members that trust only that CA would reject the old ones. */
export const setCertificatesShown = defineStep<Record<string, never>, Readonly<Record<string, never>>, EtcdClusterView>(
  {
    kind: 'set-certificates-shown',
    traits: { onlyWaits: true },
    risk: 'safe',
    // The timeout is long, because a kubelet updates mounted Secrets only about once a minute.
    settleMs: 300_000,
    title: () => 'wait until all members show their new certificates',
    reads: () => ['kube'],
    judge: (_params, view): StepVerdict => {
      const waiting = [
        ...outdatedLeaves(view).map(({ name }) => `${name} is not issued yet`),
        ...etcdClusterFacts(view).late.map(({ pod, certificate }) => `${pod} still shows ${certificate} of before`),
      ];
      if (waiting.length === 0) return { is: 'satisfied' };
      return { is: 'needed', changes: waiting.map((summary) => ({ summary })) };
    },
    apply: async () => undefined,
  },
);
