import { KeelsonError } from '../../model/errors.ts';
import { textParams } from '../../steps/lib/params.ts';
import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import { waitUntil } from '../../steps/lib/wait.ts';
import { grownClaim, whyNotGrown } from '../facts/storage.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { etcdClusterFacts } from '../state/set.ts';
import { applyObject } from './writes.ts';

const GROWS_MS = 600_000;
const POLL_MS = 2_000;

/**
 * Requests a larger volume, and waits until the storage driver has expanded it; the member keeps running. This must happen before etcd's quota is raised: if
 * the disk fills up before the quota is reached, etcd exits.
 */
export const setVolumeGrown = defineStep<{ claim: string }, { claim: string }, EtcdClusterView>({
  kind: 'set-volume-grown',
  risk: 'safe',
  attempts: 3,
  settleMs: 10_000,
  parse: textParams('claim'),
  title: ({ claim }) => `let volume ${claim} grow`,
  reads: () => ['kube'],
  judge: ({ claim }, view): StepVerdict => {
    const gap = etcdClusterFacts(view).storage.find((one) => one.claim === claim);
    return gap?.grows === true ? { is: 'needed', changes: [{ summary: gap.what }] } : { is: 'satisfied' };
  },
  apply: async ({ claim }, ctx, { desired: { config } }, on) => {
    const wanted = grownClaim(config, claim);
    await applyObject(ctx, on, wanted);
    const { apiVersion, kind, metadata } = wanted;
    const ref = { apiVersion, kind, name: claim, namespace: metadata.namespace ?? 'default' };
    const fails = (why: string) => new KeelsonError('set.volume-size', `volume ${claim} was not expanded: ${why}`);
    const wait = { withinMs: GROWS_MS, everyMs: POLL_MS, mayStop: true, tells: true };
    const why = await waitUntil(ctx, wait, async () => {
      const got = await ctx.kube.get({ on, signal: ctx.signal }, ref);
      const late = got.is === 'ok' ? whyNotGrown(got.object) : { why: 'it cannot be read', isFinal: false };
      if (late?.isFinal) throw fails(late.why);
      return late?.why ?? null;
    });
    if (why !== null) throw fails(why);
  },
});
