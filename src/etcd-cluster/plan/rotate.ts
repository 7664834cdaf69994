import { hasExpired } from '../../model/authority.ts';
import { type Finding, refusal } from '../../model/finding.ts';
import type { Digest } from '../../model/ids.ts';
import { wrongDirection } from '../../plan/refusals/rotation/rotate.ts';
import { notNow } from '../../plan/refusals/rotation/rotate-now.ts';
import type { IntentOf, PlanResult } from '../../plan/types.ts';
import { etcdCaAt } from '../../plan/workflows/rotate.ts';
import { nextPass, type RotationState } from '../../ports/rotation.ts';
import { wordOf } from '../../steps/rotation/pass-names.ts';
import { laggingIn } from '../facts/rotation.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { podNames } from '../render/names.ts';
import { sameForm, wantedForm } from '../render/tls-form.ts';
import { ownLeaves } from '../state/certificates.ts';
import { passLacks } from '../state/rotation.ts';
import { etcdClusterFacts, isCurrent, isReady, lossOf, podIn } from '../state/set.ts';
import { setCertificate } from '../steps/certificate.ts';
import { setRotationEnded, setRotationMoved, setRotationProved } from '../steps/rotation.ts';
import { setTrustRenewed } from '../steps/trust-renewed.ts';
import { type Candidate, sealed } from './candidates.ts';
import { neededFirst } from './planner.ts';
import { setRefusals } from './refusals.ts';

/**
 * Plans one pass (stage) of a rotation of the CA in the vault. A pass changes the list of trusted CAs in the `ca.crt` of each certificate's Secret. The members
 * read the CAs from there, so the StatefulSet needs no change. An interrupted pass is finished before the next one begins.
 */
export function planSetRotation(
  view: EtcdClusterView,
  config: Digest,
  now: string,
  intent: IntentOf<'rotate'>,
): PlanResult {
  const { rotation, ca } = etcdClusterFacts(view);
  const reasons = [
    () => setRefusals(view),
    () => pending(view),
    () => withoutCa(view, now),
    () => wrongDirection({ rotation: rotation ?? undefined, caCertificate: ca }, intent.undo === true, new Date(now)),
  ];
  for (const reason of reasons) {
    const refusals = reason();
    if (refusals.length > 0) return { ok: false, refusals, warnings: [] };
  }
  return sealed(view, candidates(view, intent.undo === true), intent, config, now);
}

function candidates(view: EtcdClusterView, undo: boolean): Candidate[] {
  const to = nextPass(etcdClusterFacts(view).rotation, undo, () => passLacks(view).length === 0);
  if (to === null || typeof to === 'string') return pass(view);
  const why = 'every command then knows which CA signs';
  return [{ step: setRotationMoved, params: { to: wordOf(to) }, why }, ...pass(viewAt(view, to))];
}

function pass(view: EtcdClusterView): Candidate[] {
  const { rotation } = etcdClusterFacts(view);
  const restarted = rotation?.pass === 'issue' ? [] : podNames(view.desired.config).toReversed();
  return [
    ...ownLeaves(view).map(({ name }) => ({
      step: setCertificate,
      params: { certificate: name },
      why: 'members and clients read the CAs from its Secret',
    })),
    ...restarted.map((pod) => ({ step: setTrustRenewed, params: { pod }, why: 'one member at a time' })),
    { step: setRotationProved, params: {}, why: 'the rotation goes on only after that' },
    ...(rotation?.pass === 'drop' ? [{ step: setRotationEnded, params: {}, why: 'nobody trusts it any more' }] : []),
  ].map((candidate) => ({ ...candidate, view }));
}

/** Predicts the view after the CA rotation has moved to the state `to` and the vault has recorded this. */
function viewAt(view: EtcdClusterView, to: RotationState): EtcdClusterView {
  const { kube } = view.facts;
  if (kube.is !== 'known') return view;
  const { ca, rotation: now } = kube.value;
  const { caCertificate, rotation } = etcdCaAt({ caCertificate: ca, rotation: now ?? undefined }, to);
  // If the rotation has not begun (`now` is null), no member can trust the new CA yet. So every member will need a restart.
  const all = podNames(view.desired.config).map((pod) => ({ pod, refuses: [] }));
  const oldTrust = now === null ? all : laggingIn(to, now.ports);
  const value = { ...kube.value, ca: caCertificate, rotation: { ...rotation, ports: [] }, oldTrust };
  return { ...view, facts: { kube: { ...kube, value } } };
}

/** Refuses a CA rotation pass while `apply` has work to do on the members, and refuses to begin a rotation while a member is down. */
function pending(view: EtcdClusterView): readonly Finding[] {
  const { config, founded, standing, tls } = view.desired;
  const { pods, trust, rotation } = etcdClusterFacts(view);
  const names = podNames(config);
  const lost = names.find((pod) => lossOf(view, pod) !== null);
  const causes: readonly (readonly [boolean, string])[] = [
    [!founded, `no apply of ${config.metadata.name} has finished`],
    [standing !== config.spec.replicas, 'members have yet to join or leave'],
    [!sameForm(tls, wantedForm(config)) || trust.now !== null, 'the TLS settings are changing'],
    [lost !== undefined, `${lost} has to be replaced`],
    [neededFirst(view).length > 0, 'the members need a repair'],
    [pods.some(({ metadata }) => !isCurrent(view, metadata.name)), 'members have yet to get new settings'],
  ];
  const [, why] = causes.find(([holds]) => holds) ?? [];
  const notYet = 'keelson cannot rotate etcd’s CA now';
  if (why !== undefined) return [refusal('rotate.not-ready', `${notYet}: ${why}`)];
  const away = rotation === null ? names.find((pod) => !isReady(podIn(view, pod))) : undefined;
  return away === undefined ? [] : [notNow(`${notYet}: ${away} is not ready`, 'Run keelson status: it shows why.')];
}

function withoutCa(view: EtcdClusterView, now: string): readonly Finding[] {
  const { ca, sealed: closed, rotation } = etcdClusterFacts(view);
  if (closed !== null) return [refusal(closed.code, closed.because)];
  if (ca === null) return [refusal('vault.absent', 'no vault here has the CA of this etcd')];
  if (rotation !== null || !hasExpired(ca, new Date(now))) return [];
  const action =
    'First make sure that you have a backup that keelson backup verify accepts. Then run keelson reset --skip-backup and keelson apply, and restore it.';
  return [notNow('etcd’s CA has expired: a member that restarts could not reconnect to the others', action)];
}
