import { goDurationSeconds } from '../../config/fields/duration.ts';
import { leavesOfAll } from '../../desired/desire.ts';
import type { View } from '../../facts/types.ts';
import type { CaSpec } from '../../ports/issuer.ts';
import { wordParam } from '../lib/params.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { passWords, stampOf, stateOf, type Word, wordOf } from './pass-names.ts';
import { verifyEtcdCas } from './proof.ts';

const TRUST =
  'other clients of etcd, also API servers that keelson does not manage, need the new ca.crt and a restart before the next pass';
const TRUSTED = 'other clients of etcd can no longer connect unless they trust both CAs';
const OTHERS =
  'other clients of etcd need certificates of the new CA before the next pass: keelson certificates client';

export const passTexts: Readonly<Record<Word, { title: string; changes: readonly string[] }>> = {
  trust: {
    title: 'pass 1 of 3: trust a new CA of etcd alongside the current one',
    changes: ['members and API servers restart one by one to trust it', TRUST],
  },
  issue: {
    title: 'pass 2 of 3: let the new CA of etcd issue all certificates',
    changes: ['the new CA signs from now on; nothing restarts', TRUSTED, OTHERS],
  },
  drop: {
    title: 'pass 3 of 3: trust only the new CA of etcd',
    changes: [
      'members and API servers restart one by one, and then refuse every certificate of the old CA',
      'this pass cannot be undone',
    ],
  },
  'issue-back': {
    title: 'undo the rotation: let the old CA of etcd issue all certificates again',
    changes: ['the old CA signs from now on; nothing restarts', TRUSTED],
  },
  'drop-back': {
    title: 'undo the rotation: trust only the old CA of etcd',
    changes: ['members and API servers that know the new CA restart one by one, and then refuse its certificates'],
  },
};

/** The plan's texts for a CA rotation in which the old CA cross-signs the new one. A pass that is not listed here uses its text from `passTexts`. */
const crossSigned: Readonly<Partial<Record<Word, readonly string[]>>> = {
  trust: ['the current CA cross-signs the new one; nothing restarts before the last pass'],
  issue: [
    'the new CA signs from now on; nothing restarts',
    'other clients of etcd keep working; before the next pass they need the new ca.crt, a new certificate and a restart: keelson certificates client',
  ],
  'issue-back': ['the old CA signs from now on; nothing restarts'],
  'drop-back': [
    'API servers restart one by one; a member restarts only if it has started during the rotation',
    'certificates that the new CA has issued to other clients work until they expire',
  ],
};

/**
 * Records in the vault that a pass of the rotation of etcd's CA begins. The recorded pass tells every later command which CA signs, and which CAs are trusted.
 * The previous pass must be verified as complete first, unless the new pass undoes it. With `cross` the old CA cross-signs the new one.
 */
export const rotationMoved = defineStep<{ to: Word; cross: boolean }, { to: Word; cross?: 'yes' }>({
  kind: 'rotation-moved',
  risk: 'safe',
  parse: (params) => ({ to: wordParam(params, 'to', passWords), cross: Object(params).cross === 'yes' }),
  title: ({ to }) => passTexts[to].title,
  reads: () => ['vault', 'etcd'],
  judge: ({ to, cross }, { desired: { rotation, config } }) => {
    const isDone = rotation !== undefined && (to === 'trust' || wordOf(rotation) === to);
    if (isDone) return { is: 'satisfied' };
    const { ca } = config.spec.pki;
    const made = ca === undefined ? 'create a CA, its key sealed in the vault' : `seal the CA in ${ca.certificate}`;
    const effects = (cross || rotation?.cross !== undefined ? crossSigned[to] : undefined) ?? passTexts[to].changes;
    const changes = [...(to === 'trust' ? [made] : []), ...effects];
    return { is: 'needed', changes: changes.map((summary): Change => ({ summary })) };
  },
  apply: async ({ to, cross }, ctx, view) => {
    if (to !== 'trust') {
      const turns = view.desired.rotation?.back !== true && stateOf(to).back === true;
      if (!turns) await verifyEtcdCas(ctx, view);
      await ctx.vault.moveRotation(stateOf(to));
      return;
    }
    const { ca } = view.desired.config.spec.pki;
    // Loading the user's own CA also validates it. A CA whose certificates etcd would refuse is rejected here, before it reaches any machine.
    const next =
      ca === undefined
        ? await ctx.pki.createCa(nextCa(view, ctx.clock.now()))
        : await ctx.pki.loadCa(ca, leavesOfAll(view.desired.hosts));
    const chain = cross ? await ctx.pki.crossSign(next.certificate, await ctx.vault.etcdCa()) : undefined;
    await ctx.vault.beginRotation(next, chain);
  },
});

/**
 * Returns the specification of etcd's next CA. The CA's name contains its creation time. So keelson can see that a machine has a newer CA than the vault, which
 * means that this copy of the vault is outdated.
 */
export function nextCa({ desired }: Pick<View, 'desired'>, now: Date): CaSpec {
  const { algorithm, caValidity } = desired.config.spec.pki;
  return { commonName: `etcd-ca-${stampOf(now)}`, algorithm, validitySeconds: goDurationSeconds(caValidity) };
}
