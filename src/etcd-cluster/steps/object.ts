import { canonicalJson } from '../../model/canonical-json.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { yamlText } from '../../render/yaml.ts';
import { diffLines } from '../../steps/lib/diff.ts';
import { textParams } from '../../steps/lib/params.ts';
import { type Change, defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import { waitUntil } from '../../steps/lib/wait.ts';
import type { ObjectFact } from '../facts/objects.ts';
import { type EtcdClusterView, isObserved } from '../facts/view.ts';
import { labelledAs, objectNames } from '../render/names.ts';
import { formOfSet, sameForm, wantedForm } from '../render/tls-form.ts';
import { cleaned, keyOf, objectFact } from '../state/set.ts';
import { applyObject, removeObject } from './writes.ts';

const GONE_MS = 60_000;
const POLL_MS = 200;

/** Creates or updates an object in the cluster. The changes that the plan shows come from a server-side dry run. */
export const setObject = defineStep<{ object: string }, { object: string }, EtcdClusterView>({
  kind: 'set-object',
  risk: 'safe',
  attempts: 5,
  settleMs: 10_000,
  parse: textParams('object'),
  title: ({ object }) => `apply ${object}`,
  reads: () => ['kube'],
  judge: ({ object }, view): StepVerdict => {
    const fact = objectFact(view, object);
    if (fact?.is !== 'known') return { is: 'needed', changes: [{ summary: `create ${object}` }] };
    const change = changeOf(fact, object);
    if (change === null) {
      if (fact.live?.kind !== 'StatefulSet' || isObserved(fact.live)) return { is: 'satisfied' };
      return {
        is: 'needed',
        changes: [{ summary: 'the controller of StatefulSets has not seen the last change yet' }],
      };
    }
    return {
      is: 'needed',
      title: change.summary,
      changes: [change],
      ...(fact.anew ? { effect: 'It is created again, because its volumes cannot be changed. The pods stay.' } : {}),
      ...(fact.live?.kind === 'StatefulSet' ? effectOf(view, fact.live) : {}),
    };
  },
  apply: async ({ object }, ctx, view, on) => {
    const wanted = view.desired.objects.find((one) => keyOf(one) === object);
    if (wanted === undefined) throw new KeelsonError('internal', `${object} is not an object of this etcd`);
    const fact = objectFact(view, object);
    if (fact?.is === 'known' && fact.live !== null && fact.anew) return recreate(ctx, on, fact.live, wanted);
    await applyOver(ctx, view, on, wanted);
  },
});

/**
 * Applies an object of this etcd. The request contains the resourceVersion that was read, so the API server rejects it if somebody has changed the object
 * since.
 */
export async function applyOver(
  ctx: StepContext,
  view: EtcdClusterView,
  on: HostId,
  wanted: KubeObject,
): Promise<void> {
  const live = objectFact(view, keyOf(wanted))?.live ?? null;
  const { resourceVersion } = live?.metadata ?? {};
  const metadata = {
    ...labelledAs(live, wanted).metadata,
    ...(resourceVersion === undefined ? {} : { resourceVersion }),
  };
  await applyObject(ctx, on, { ...wanted, metadata }, { whole: true });
}

/** Returns the changes that an object needs, according to the API server; null when it needs none. */
export function changeOf(fact: Extract<ObjectFact, { is: 'known' }>, object: string): Change | null {
  const { live, would } = fact;
  if (live !== null && canonicalJson(cleaned(live)) === canonicalJson(cleaned(would))) return null;
  const [before, after] = [live === null ? '' : yamlText(cleaned(live)), yamlText(cleaned(would))];
  return { summary: `${live === null ? 'create' : 'change'} ${object}`, diff: diffLines(before, after) };
}

/** Deletes an object and creates it again. The objects that it owned stay, and then belong to the new one. */
export async function recreate(ctx: StepContext, on: HostId, live: KubeObject, wanted: KubeObject): Promise<void> {
  const { apiVersion, kind, metadata } = live;
  const { name, uid, namespace = 'default' } = metadata;
  await removeObject(ctx, on, live, { propagation: 'Orphan', ...(uid === undefined ? {} : { uid }) });
  const wait = { withinMs: GONE_MS, everyMs: POLL_MS, mayStop: false };
  const why = await waitUntil(ctx, wait, async () => {
    const got = await ctx.kube.get({ on, signal: ctx.signal }, { apiVersion, kind, name, namespace });
    return got.is === 'absent' ? null : 'it is still there';
  });
  if (why !== null) throw new KeelsonError('kube.refused', `${keyOf(live)} was not removed: ${why}`);
  await applyObject(ctx, on, wanted);
}

/** Returns the effect of a TLS change on clients, and whether another run has to follow. */
function effectOf({ desired: { config, tls } }: EtcdClusterView, live: KubeObject): { effect?: string } {
  const [before, wanted] = [formOfSet(live), wantedForm(config)];
  if (sameForm(before, tls)) return {};
  if (tls.issuers.length > 1) {
    const [issuer, other] = tls.issuers;
    const whose = issuer === other ? `the new CA of ${issuer}` : `${other}`;
    const trusted = `Members also trust ${whose}. Configure clients to trust the CAs in ConfigMap ${objectNames(config).trust}.`;
    return { effect: `Members have certificates of ${issuer}. ${trusted} Another run follows.` };
  }
  if (!sameForm(tls, wanted))
    return { effect: 'Clients are served both with and without TLS, until a second run completes the change.' };
  if (before.clients === 'both' && tls.clients !== 'both')
    return { effect: `From then on clients are served only ${tls.clients === 'tls' ? 'with' : 'without'} TLS.` };
  return {};
}
