import { goDurationSeconds } from '../../config/fields/duration.ts';
import { wordParam } from '../../steps/lib/params.ts';
import { defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import { passWords, stampOf, stateOf, type Word, wordOf } from '../../steps/rotation/pass-names.ts';
import { passTexts } from '../../steps/rotation/rotation-moved.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { objectNames } from '../render/names.ts';
import { passLacks } from '../state/rotation.ts';
import { etcdClusterFacts } from '../state/set.ts';

type None = Record<string, never>;

/** The plan shows these effects of each pass of a CA rotation on the etcd members. */
const toMembers: Readonly<Record<Word, readonly string[]>> = {
  trust: ['create a CA, its key sealed in the vault', 'members restart one by one to trust it'],
  issue: ['the new CA signs from now on; nothing restarts'],
  drop: ['members restart one by one, and then refuse the old CA', 'this pass cannot be undone'],
  'issue-back': ['the old CA signs from now on; nothing restarts'],
  'drop-back': ['members that know the new CA restart one by one, and then refuse it'],
};

/** Returns the plan's lines about which etcd clients stop working in this pass of a CA rotation, and when. */
function toClients(to: Word, secret: string): readonly string[] {
  const lose = (what: string) => `clients now lose access to etcd unless they ${what}`;
  const before = (what: string) => `before the next pass, clients must load ${what} of Secret ${secret} again`;
  const renewed = [lose('trust both CAs'), before('tls.crt and tls.key')];
  return {
    trust: ['all clients keep working', before('ca.crt')],
    issue: renewed,
    drop: [lose(`have loaded their certificate from Secret ${secret} since pass 2`)],
    'issue-back': renewed,
    'drop-back': [lose('have a certificate of the old CA')],
  }[to];
}

/**
 * Records in the vault that a pass (one stage) of a CA rotation begins. The step is planned only after the previous pass has been verified, or to roll back
 * the previous pass.
 */
export const setRotationMoved = defineStep<{ to: Word }, { to: Word }, EtcdClusterView>({
  kind: 'set-rotation-moved',
  risk: 'safe',
  settleMs: 10_000,
  parse: (params) => ({ to: wordParam(params, 'to', passWords) }),
  title: ({ to }) => passTexts[to].title,
  reads: () => ['kube'],
  judge: ({ to }, view): StepVerdict => {
    const { rotation } = etcdClusterFacts(view);
    if (rotation !== null && wordOf(rotation) === to) return { is: 'satisfied' };
    const { config, tls } = view.desired;
    const clients = tls.clients === 'plain' ? [] : toClients(to, objectNames(config).clientCertificate.secret);
    return { is: 'needed', changes: [...toMembers[to], ...clients].map((summary) => ({ summary })) };
  },
  apply: async ({ to }, { vault, pki, clock }, { desired: { config } }) => {
    if (to !== 'trust') return vault.moveRotation(stateOf(to));
    const validitySeconds = goDurationSeconds(config.spec.tls.caValidity);
    const commonName = `etcd-ca-${stampOf(clock.now())}`;
    await vault.beginRotation(await pki.createCa({ commonName, algorithm: 'ecdsa-p256', validitySeconds }));
  },
});

/** Waits until new connections to every member confirm that the CA rotation's current pass is in effect. */
export const setRotationProved = defineStep<None, Readonly<None>, EtcdClusterView>({
  kind: 'set-rotation-proved',
  risk: 'safe',
  // The wait is long, because a kubelet updates the Secrets in a member's pod only about once a minute.
  settleMs: 300_000,
  title: () => 'verify this pass on every member',
  reads: () => ['kube'],
  judge: (_params, view): StepVerdict => {
    const changes = passLacks(view).map((summary) => ({ summary }));
    return changes.length === 0 ? { is: 'satisfied' } : { is: 'needed', changes };
  },
  apply: async () => undefined,
});

export const setRotationEnded = defineStep<None, Readonly<None>, EtcdClusterView>({
  kind: 'set-rotation-ended',
  risk: 'safe',
  settleMs: 10_000,
  title: () => 'forget the dropped CA',
  reads: () => ['kube'],
  judge: (_params, view): StepVerdict =>
    etcdClusterFacts(view).rotation === null
      ? { is: 'satisfied' }
      : { is: 'needed', changes: [{ summary: 'remove the dropped CA and its key from the vault' }] },
  apply: (_params, { vault }) => vault.endRotation(),
});
