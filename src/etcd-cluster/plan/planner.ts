import type { Digest } from '../../model/ids.ts';
import type { PlanResult } from '../../plan/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import type { SetLeaf } from '../render/certificates.ts';
import { podNames } from '../render/names.ts';
import { sameForm, wantedForm } from '../render/tls-form.ts';
import { afterBootstrap, bootstrapEndsNow, failedBootstrap } from '../state/bootstrap.ts';
import { haveFormerCa, isTrustCut, outdatedLeaves, ownLeaves, replacedLeaves } from '../state/certificates.ts';
import {
  areVotersStopped,
  etcdClusterFacts,
  hasNewSettings,
  hasStalePeerUrl,
  isCurrent,
  isRecreated,
  keyOf,
  lacksController,
  lossOf,
  memberOf,
  movesBecause,
  statefulSetIn,
  withoutSet,
} from '../state/set.ts';
import { stoppedByOldSettings } from '../state/settings.ts';
import { setBackup } from '../steps/backup.ts';
import { setBootstrapped } from '../steps/bootstrapped.ts';
import { setCertificate } from '../steps/certificate.ts';
import { setCertificateReissued } from '../steps/certificate-reissued.ts';
import { setCertificatesReady } from '../steps/certificates-ready.ts';
import { setCertificatesShown } from '../steps/certificates-shown.ts';
import { setMemberJoins } from '../steps/member-joins.ts';
import { setMemberLeaves } from '../steps/member-leaves.ts';
import { setMemberMoves } from '../steps/member-moves.ts';
import { setMemberRenewed } from '../steps/member-renewed.ts';
import { setMembersBack } from '../steps/members-back.ts';
import { setMembersReady } from '../steps/members-ready.ts';
import { setMembersRestarted } from '../steps/members-restarted.ts';
import { ordinalOf } from '../steps/membership.ts';
import { setObject } from '../steps/object.ts';
import { setRebuilt } from '../steps/rebuilt.ts';
import { setRemoved } from '../steps/removed.ts';
import { setTrust } from '../steps/trust.ts';
import { setTrustRenewed } from '../steps/trust-renewed.ts';
import { setUpdatesHeld } from '../steps/updates-held.ts';
import { setVolumeGrown } from '../steps/volume-grown.ts';
import { type Candidate, sealed } from './candidates.ts';
import { setRefusals, setWarnings } from './refusals.ts';

const trust: Candidate = { step: setTrust, params: {}, why: 'members read it when they start' };
const bootstrapEnds: Candidate = {
  step: setBootstrapped,
  params: {},
  why: 'a member with a lost volume must never bootstrap a second cluster',
};

/** Returns all steps that may be needed, in order. */
function candidates(view: EtcdClusterView): Candidate[] {
  const { config, founded } = view.desired;
  return [
    ...objectSteps(view),
    ...(founded
      ? memberSteps(view)
      : [{ step: setMembersReady, params: {}, why: 'the members then form one cluster' }, bootstrapEnds]),
    ...(config.spec.backup === undefined
      ? []
      : [{ step: setBackup, params: {}, why: 'data without a backup can be lost' }]),
  ];
}

/** Returns the steps that apply the StatefulSet and what it needs. They restart no member of a running etcd. */
function objectSteps(view: EtcdClusterView): Candidate[] {
  const { desired } = view;
  // The backup CronJob is left out here. It is applied last, because it needs the members' final TLS settings.
  const objects = desired.objects.filter(({ kind }) => kind !== 'CronJob').map(keyOf);
  const set = `StatefulSet ${desired.config.metadata.name}`;
  const object = (name: string, why: string): Candidate => ({ step: setObject, params: { object: name }, why });
  return [
    ...objects
      .filter((name) => name !== set)
      .map((name): Candidate => ({ ...object(name, 'the members need it'), beside: true })),
    ...(objects.some((name) => name.startsWith('Certificate '))
      ? [{ step: setCertificatesReady, params: {}, why: 'the members do not start without them' }]
      : []),
    ...ownLeaves(view).map(issued),
    trust,
    { step: setRebuilt, params: {}, why: 'the bootstrap has failed, and etcd.yaml was changed since' },
    // After a failed bootstrap the previous step deletes the StatefulSet, so this step must create it again, even if it is up to date now.
    {
      ...object(set, 'it creates the pods of the members'),
      view: failedBootstrap(view) === null ? view : withoutSet(view),
    },
  ];
}

/** Returns the steps that change the members of a running etcd, one at a time. */
function memberSteps(view: EtcdClusterView): Candidate[] {
  const { desired } = view;
  const pods = podNames(desired.config);
  const standing = statefulSetIn(view).live === null ? 0 : desired.standing;
  // Whether moving a member to new volumes also gives it the new settings, so that it needs no second restart. This is false if the pod template changes but
  // the StatefulSet is not recreated. The StatefulSet's rolling update partition then makes the member's new pod start with the old template.
  const getsSettings = isRecreated(view) || !hasNewSettings(view);
  const joins = (pod: string): Candidate => ({ step: setMemberJoins, params: { pod }, why: 'one member at a time' });
  const moves = (pod: string): Candidate => ({ step: setMemberMoves, params: { pod }, why: 'one member at a time' });
  const learners = pods.filter((pod) => memberOf(view, pod)?.isLearner === true);
  return [
    // First, any member that has lost its data joins again. No other member may be stopped until that member has a new copy of the data.
    ...pods.slice(0, standing).map(joins),
    // `joins` above does not promote a learner that has to move to new volumes. Such a learner is moved here, before the steps below, because those steps wait
    // until the learner is ready.
    ...learners.map(moves),
    ...leavingPods(view).map((pod) => ({ step: setMemberLeaves, params: { pod }, why: 'the last one first' })),
    ...etcdClusterFacts(view).storage.map(({ claim }) => ({
      step: setVolumeGrown,
      params: { claim },
      why: 'members need no restart for it',
    })),
    ...pods
      .toReversed()
      .flatMap((pod) => [
        ...(learners.includes(pod) ? [] : [moves(pod)]),
        ...(getsSettings && movesBecause(view, pod) !== null
          ? []
          : [{ step: setMemberRenewed, params: { pod }, why: 'one member at a time' }]),
      ]),
    // Members trust a new CA only after a restart. The filter skips members with outdated settings, because the steps above restart them anyway.
    ...etcdClusterFacts(view)
      .oldTrust.filter(({ pod }) => isCurrent(view, pod))
      .toReversed()
      .map(({ pod }) => ({ step: setTrustRenewed, params: { pod }, why: 'one member at a time' })),
    // Additional members come last. Their pods are created with the new settings, which all other members have by then.
    ...pods.slice(standing).map(joins),
    { step: setUpdatesHeld, params: {}, why: 'the controller does not wait for unhealthy members' },
    { step: setMembersReady, params: {}, why: 'the cluster is then complete' },
    ...outdatedLeaves(view).map(({ name }) => ({
      step: setCertificateReissued,
      params: { certificate: name },
      why: 'all members trust the new CA by then',
    })),
    { step: setCertificatesShown, params: {}, why: 'afterwards the members trust only the new CA' },
    ...etcdClusterFacts(view).others.map((one) => ({
      step: setRemoved,
      params: { object: keyOf(one) },
      why: 'nothing uses it any more',
    })),
  ];
}

/**
 * Returns the last step of a plan that only repairs etcd. The step waits until the existing members are ready. If `spec.replicas` asks for more members, a
 * later run adds them.
 */
function restFollows({ desired: { config, standing } }: EtcdClusterView): Candidate {
  const params = standing < config.spec.replicas ? { members: String(standing) } : {};
  return { step: setMembersReady, params, why: 'another run does the rest' };
}

/**
 * Returns the steps that restart the members, so that they trust the CA's new key. These steps must come before any other change, because until the restart the
 * members refuse all new certificates, including keelson's.
 */
function trustBack(view: EtcdClusterView): Candidate[] {
  const { desired } = view;
  const restarts = podNames(desired.config, desired.standing)
    .filter((pod) => lossOf(view, pod) === null)
    .toReversed();
  return [
    ...(desired.tls.issuers.length > 1 && etcdClusterFacts(view).trust.missing.length === 0 ? [trust] : []),
    ...restarts.map((pod) => ({
      step: setTrustRenewed,
      params: { pod },
      why: 'members must accept the current certificates',
    })),
    // The last step waits until all members are ready. It is left out if a member has lost its data, because the wait could not succeed: that member is not
    // restarted, and stays unready until the next plan replaces it.
    ...(restarts.length === desired.standing ? [restFollows(view)] : []),
  ];
}

function issued({ name }: SetLeaf): Candidate {
  return { step: setCertificate, params: { certificate: name }, why: 'the members do not start without it' };
}

/**
 * Returns the names of the pods to remove in a scale-down, highest ordinal first. A deleted pod is included if an interrupted run has left its volume claim
 * behind.
 */
function leavingPods(view: EtcdClusterView): string[] {
  const { config } = view.desired;
  const { claims, pods } = etcdClusterFacts(view);
  const ordinals = [...claims, ...pods].map(({ metadata }) => ordinalOf(metadata.name) + 1);
  return podNames(config, Math.max(config.spec.replicas, ...ordinals))
    .slice(config.spec.replicas)
    .toReversed();
}

/** Returns repairs that must be finished before any other change; empty when none are needed. The other changes go into a later plan. */
export function neededFirst(view: EtcdClusterView): readonly Candidate[] {
  // Voters whose pods are missing are started first, because etcd may have no quorum without them.
  if (areVotersStopped(view))
    return [
      { step: setMembersBack, params: {}, why: 'they are voting members, and still have their data' },
      restFollows(view),
    ];
  if (lacksController(view)) return [...objectSteps(view), restFollows(view)];
  const pods = stoppedByOldSettings(view).join();
  if (pods !== '')
    return [
      ...objectSteps(view),
      { step: setMembersRestarted, params: { pods }, why: 'a rolling update would wait for them' },
    ];
  if (isTrustCut(view)) return trustBack(view);
  const missed = podNames(view.desired.config, view.desired.standing).filter((pod) => hasStalePeerUrl(view, pod));
  if (missed.length > 0)
    return [
      ...missed.map((pod) => ({ step: setMemberRenewed, params: { pod }, why: 'it has its data' })),
      restFollows(view),
    ];
  const replaced = replacedLeaves(view);
  return replaced.length > 0 ? [...replaced.map(issued), restFollows(view)] : [];
}

/** Plans an apply for an etcd on Kubernetes, or returns the reasons why there is no plan. */
export function planSet(view: EtcdClusterView, config: Digest, now: string): PlanResult {
  const refusals = setRefusals(view);
  if (refusals.length > 0) return { ok: false, refusals, warnings: [] };
  const ending = bootstrapEndsNow(view) ? [{ ...bootstrapEnds, view }] : [];
  const then = ending.length > 0 ? afterBootstrap(view) : view;
  const first = neededFirst(then);
  const isLast =
    first.length === 0 && sameForm(view.desired.tls, wantedForm(view.desired.config)) && !haveFormerCa(view);
  const when = first.length > 0 ? 'all members are ready' : 'all members have the TLS settings of this plan';
  const later = isLast ? undefined : { when, hosts: [] };
  const steps = [...ending, ...(first.length > 0 ? first : candidates(then))];
  return { ...sealed(then, steps, { kind: 'apply' }, config, now, later), warnings: setWarnings(view) };
}
