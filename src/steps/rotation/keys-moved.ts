import { goDurationSeconds } from '../../config/fields/duration.ts';
import { clusterKeyFiles } from '../../desired/cluster-keys.ts';
import { crossSigns } from '../../desired/company-ca.ts';
import { keyTitles, rotates, serviceAccountAlgorithm, signerOf } from '../../desired/key-rotation.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { joinWords } from '../../model/text.ts';
import type { NextKeys } from '../../ports/key-rotation.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { type ClusterKey, type ClusterKeyName, clusterKeyNames } from '../../ports/vault.ts';
import { factOf } from '../../state/fact.ts';
import { readAt } from '../../state/keys/certificates.ts';
import { companyCaChange, takeCa } from '../kubernetes/control-plane/company-ca.ts';
import { textParams, wordParam } from '../lib/params.ts';
import { defineStep } from '../lib/types.ts';
import { verifyKeys } from './key-proof.ts';
import { passWords, stampOf, stateOf, type Word, wordOf } from './pass-names.ts';

/** How long pods need to pick up new service account tokens. Programs reread their token once a minute, and the kubelet takes seconds to write them. */
const TOKENS_READ_MS = 90_000;

type Params = { to: Word; names: readonly ClusterKeyName[]; stolen: boolean };
type Texts = Readonly<Record<ClusterKeyName, string>>;

const titles: Readonly<Record<Word, (what: string) => string>> = {
  trust: (what) => `pass 1 of 3: trust new keys alongside the current ones: ${what}`,
  issue: (what) => `pass 2 of 3: sign with the new keys: ${what}`,
  drop: (what) => `pass 3 of 3: trust only the new keys: ${what}`,
  'issue-back': (what) => `undo the rotation: sign with the old keys again: ${what}`,
  'drop-back': (what) => `undo the rotation: trust only the old keys: ${what}`,
};

const issued: Texts = {
  'kubernetes-ca': 'users’ kubeconfigs keep working; give users new ones before the next pass: keelson kubeconfig',
  'front-proxy-ca': 'extension API servers that read their CAs only when they start need a restart now',
  'service-account': 'pods get new tokens; tokens that were copied elsewhere keep working until the next pass',
};

const dropped: Texts = {
  'kubernetes-ca':
    'kubeconfigs and client certificates of the dropped CA stop working; keelson kubeconfig makes new ones',
  'front-proxy-ca': 'clients of the front proxy’s dropped CA are refused',
  'service-account': 'tokens of the dropped key stop working, also those in Secrets and their copies',
};

const RESTART_PODS = 'pods of your own that use the API need a restart before the last pass';
const NOT_CROSS_SIGNED =
  'the old CA cannot cross-sign the new one: from pass 2 on, kubeconfigs and pods from before pass 1 no longer trust the API servers';

/** The effect of each pass of a key rotation on clients that keelson does not manage. */
const effects: Readonly<Record<Word, Texts>> = {
  trust: {
    'kubernetes-ca': `create a Kubernetes CA; ${RESTART_PODS}`,
    'front-proxy-ca': 'create a CA for the front proxy',
    'service-account': 'create a key for service accounts; others who check their tokens must fetch the keys again',
  },
  issue: issued,
  drop: dropped,
  'issue-back': issued,
  'drop-back': dropped,
};

const STOLEN =
  'the passes run without a pause: from pass 2 on, users’ kubeconfigs and pods that have not restarted no longer trust the API servers; from pass 3 on, programs with an old token are refused';

/**
 * Records in the vault that a rotation of Kubernetes' keys begins a new pass. The previous pass must be verified first, unless the new pass undoes it. If
 * `stolen` is set, the old CA does not cross-sign the new one, and keelson does not wait for pods to pick up the new CA or their new tokens.
 */
export const keysMoved = defineStep<Params, { to: Word; names: string; stolen: 'yes' | 'no' }>({
  kind: 'keys-moved',
  risk: 'safe',
  parse: (params) => {
    const given = textParams('names')(params).names.split(',');
    const stolen = wordParam(params, 'stolen', ['yes', 'no']) === 'yes';
    return { to: wordParam(params, 'to', passWords), names: clusterKeyNames.filter((n) => given.includes(n)), stolen };
  },
  title: ({ to, names }) => titles[to](joinWords(names.map((name) => keyTitles[name]))),
  reads: () => ['vault', 'kube'],
  judge: ({ to, names, stolen }, { desired }) => {
    const { keyRotation } = desired;
    if (keyRotation !== undefined && (to === 'trust' || wordOf(keyRotation) === to)) return { is: 'satisfied' };
    const summaries = [
      ...(stolen && to === 'trust' ? [STOLEN] : []),
      ...names.flatMap((name) => effectsOf(desired, to, name)),
      ...(to === 'drop' ? ['this pass cannot be undone'] : []),
    ];
    return { is: 'needed', changes: summaries.map((summary) => ({ summary })) };
  },
  apply: async ({ to, names, stolen }, ctx, view) => {
    if (to === 'trust') return ctx.vault.beginKeyRotation(await nextKeys(ctx, view, names, stolen));
    const turns = view.desired.keyRotation?.back !== true && stateOf(to).back === true;
    if (!turns) await verifyKeys(ctx, view);
    if (!turns && !stolen && stateOf(to).pass === 'drop') await letPodsReadTokens(ctx, view);
    await ctx.vault.moveKeyRotation(stateOf(to));
  },
});

function effectsOf(desired: View['desired'], to: Word, name: ClusterKeyName): readonly string[] {
  const taking = to === 'trust' ? companyCaChange(desired, name) : null;
  if (name !== 'kubernetes-ca') return [taking ?? effects[to][name]];
  if ((to === 'trust' || to === 'issue') && !crossSigns(signerOf(desired, name)))
    return [...(to === 'trust' ? [taking ?? 'create a Kubernetes CA'] : []), NOT_CROSS_SIGNED];
  return taking === null ? [effects[to][name]] : [taking, RESTART_PODS];
}

async function nextKeys(
  ctx: StepContext,
  { desired }: View,
  names: readonly ClusterKeyName[],
  stolen: boolean,
): Promise<NextKeys> {
  const { pki, vault, clock } = ctx;
  const { algorithm, caValidity } = desired.config.spec.pki;
  const keys = new Map<ClusterKeyName, ClusterKey>();
  for (const { name, commonName } of clusterKeyFiles.filter((file) => names.includes(file.name))) {
    const own = await takeCa(ctx, desired, name);
    if (own !== null || commonName === null) {
      keys.set(name, own ?? (await pki.createKeyPair(serviceAccountAlgorithm(desired))));
      continue;
    }
    // The new CA's name gets a timestamp to differ from the old CA's name, because clients choose a CA by its name.
    const spec = { commonName: `${commonName}-${stampOf(clock.now())}`, algorithm };
    const ca = await pki.createCa({ ...spec, validitySeconds: goDurationSeconds(caValidity) });
    keys.set(name, { public: ca.certificate, key: ca.key });
  }
  const next = keys.get('kubernetes-ca');
  if (stolen) return { keys, stolen };
  if (next === undefined || !crossSigns(signerOf(desired, 'kubernetes-ca'))) return { keys };
  const former = await vault.clusterKey('kubernetes-ca');
  return { keys, cross: await pki.crossSign(next.public, { certificate: former.public, key: former.key }) };
}

async function letPodsReadTokens({ clock, note, idle }: StepContext, view: View): Promise<void> {
  if (!rotates(view.desired, 'service-account')) return;
  const left = view.desired.nodes.map(({ host }) => {
    const mark = factOf(view, host, 'files').at.get(paths.kubeletKeys);
    const machineNow = readAt(view, host) + factOf(view, host, 'machine').clockSkewMs;
    return mark?.is === 'file' ? mark.mtime * 1000 + TOKENS_READ_MS - machineNow : 0;
  });
  const ms = Math.min(TOKENS_READ_MS, Math.max(0, ...left));
  if (ms === 0) return;
  note(`waiting ${Math.ceil(ms / 1000)} s, until programs in pods have read their new tokens`);
  await clock.sleep(ms, idle);
}
