import type { ClusterConfig } from '../../config/schema.ts';
import { unusedCas } from '../../desired/company-ca-problems.ts';
import type { View } from '../../facts/types.ts';
import type { Finding } from '../../model/finding.ts';
import { historyOf } from '../../state/history.ts';
import { removalWarnings } from '../../state/removals.ts';
import { heldRuntime } from '../../state/software/held-runtime.ts';
import { unheardRegistries } from '../../state/software/unheard-registries.ts';
import { mistakeWarnings } from '../../state/unusable-settings.ts';
import { releasesOfOthers, unlistedReleases } from '../../steps/objects/chart-plan.ts';
import { keptObjects } from '../../steps/objects/dropped-objects.ts';
import { leftToOthers } from '../../steps/objects/foreign-objects.ts';
import { traitsOf } from '../../steps/registry.ts';
import { excludedNodes, exclusionWarnings } from '../excluded-nodes.ts';
import type { FollowUpReason } from '../follow-up.ts';
import { justIssued } from '../just-issued.ts';
import { lackingPatches } from '../lacking-patches.ts';
import type { Policy } from '../policy.ts';
import { rotateEncryption } from '../refusals/changes/encryption.ts';
import { rotationInEndpointChange } from '../refusals/changes/endpoint-change.ts';
import { networkPending } from '../refusals/changes/network-change.ts';
import { relocationPending, withRelocation } from '../refusals/changes/relocation.ts';
import { missedMembers } from '../refusals/etcd/missed-members.ts';
import { mountsBeforeRestore } from '../refusals/etcd/missing-mounts.ts';
import { beingAdopted, changedSinceAdopt } from '../refusals/ownership/adoption.ts';
import { duplicateHosts } from '../refusals/ownership/duplicate-hosts.ts';
import { foreignControlPlanes, foreignNodes } from '../refusals/ownership/foreign-nodes.ts';
import { ownership } from '../refusals/ownership/ownership.ts';
import { reboot } from '../refusals/reboot.ts';
import { release } from '../refusals/release.ts';
import { reset } from '../refusals/reset.ts';
import { rotate } from '../refusals/rotation/rotate.ts';
import { rotateKeys } from '../refusals/rotation/rotate-keys.ts';
import { renewalPending } from '../refusals/rotation/rotate-now.ts';
import type { PlanRefusal } from '../refusals/types.ts';
import { readOnlyHosts, unreachableHosts } from '../refusals/unreachable-hosts.ts';
import { awaitedOnWorkers } from '../refusals/upgrade/awaited-programs.ts';
import { oldVault, outdatedCopy } from '../refusals/vault/old-vault.ts';
import { settingWarnings } from '../setting-warnings.ts';
import type { Stage } from '../stage.ts';
import { trialRollbackWarnings } from '../trial-rollback.ts';
import type { Intent, IntentOf } from '../types.ts';
import { adoptCandidates } from './adopt.ts';
import { applyCandidates } from './apply/index.ts';
import { modeOf } from './apply/modes.ts';
import { rebuildFollowUps, withRebuild } from './apply/rebuild.ts';
import { applyRefusals } from './apply/refusals.ts';
import { withoutDownloads } from './apply/tasks/backups.ts';
import { atNextPass } from './apply/tasks/encryption.ts';
import { revocationCandidates } from './apply/tasks/revocation.ts';
import { backUpCandidates, checkBackUpUsage } from './back-up.ts';
import { checkPrepareUsage, prepareCandidates, prepareWarnings } from './prepare.ts';
import { rebootCandidates, rebootWarnings } from './reboot.ts';
import { releaseCandidates } from './release.ts';
import { resealFirst } from './reseal-first.ts';
import { resetCandidates, resetWarnings } from './reset.ts';
import { restartStages } from './restart-founding.ts';
import { discardCandidates, putBackCandidates, restoreCandidates, restoreWarnings } from './restore.ts';
import { restoreRefusals } from './restore-refusals.ts';
import { etcdOutageWarning, rotationStages } from './rotate.ts';
import { encryptionStages } from './rotate-encryption.ts';
import { keyRotationStages } from './rotate-keys.ts';
import { afterTheft } from './rotation-records.ts';
import { survivorCandidates } from './survivors.ts';

interface Workflow<I extends Intent> {
  /** Throws if the command makes no sense. It is asked before the machines are read, and again with the view of a plan that is not refused. */
  readonly checkUsage?: (config: ClusterConfig, view?: View) => void;
  /** The reasons to refuse the whole plan. Each workflow lists the reasons that it checks. */
  readonly refusals: readonly PlanRefusal<I>[];
  readonly stages: (view: View, intent: I, policy: Policy) => readonly Stage[];
  /** The reasons why another plan follows. By default they are those that the steps give. */
  readonly followUps?: (view: View) => readonly FollowUpReason[];
  /** Warnings that a person should read before approving the plan. */
  readonly warnings?: (view: View, intent: I) => readonly Finding[];
  /**
   * Returns refusals for work that only the user can do, such as installing a newer kubeadm on workers. The planner calls this only if the plan has no steps.
   */
  readonly awaited?: (view: View, intent: I) => readonly Finding[];
}

/** The workflow for each intent. To add an intent, write a file and add a line here. */
const workflows: { readonly [K in Intent['kind']]: Workflow<IntentOf<K>> } = {
  apply: {
    refusals: withRelocation(applyRefusals),
    stages: (view, intent, { desire }) =>
      resealFirst(
        view,
        intent.restartFounding === true ? restartStages(view, desire) : applyStages(atNextPass(view), intent),
      ),
    followUps: (view) => [...rebuildFollowUps, ...modeOf(view).followUps],
    warnings: (view, intent) => [
      ...beingAdopted(view).map((found) => ({ ...found, severity: 'warning' as const })),
      ...removalWarnings(view),
      ...exclusionWarnings(view, intent),
      ...settingWarnings(view.desired.config, view.desired.files.patches),
      ...lackingPatches(view),
      ...mistakeWarnings(view),
      ...trialRollbackWarnings(view),
      ...unusedCas(view.desired, historyOf(view), 'warning'),
      ...justIssued(view),
      ...leftToOthers(view),
      ...heldRuntime(view, 'warning'),
      ...releasesOfOthers(view),
      ...unlistedReleases(view),
      ...keptObjects(view, intent.remove),
      ...view.desired.machines.flatMap(({ id }) => unheardRegistries(view, id, 'warning') ?? []),
    ],
    awaited: (view, intent) => awaitedOnWorkers(view, excludedNodes(view, intent)),
  },
  prepare: {
    checkUsage: checkPrepareUsage,
    refusals: applyRefusals.map((refuses) => (view: View) => refuses(view, { kind: 'apply' })),
    stages: (view, intent) => [{ view, candidates: prepareCandidates(view, intent) }],
    warnings: prepareWarnings,
  },
  reset: {
    refusals: [duplicateHosts, reset],
    stages: (view, intent) => [{ view, candidates: resetCandidates(view, intent) }],
    warnings: resetWarnings,
  },
  release: {
    refusals: [release, duplicateHosts, ownership],
    stages: (view) => [{ view, candidates: releaseCandidates(view) }],
  },
  restore: {
    refusals: restoreRefusals,
    stages: (view, intent) => [{ view, candidates: restoreCandidates(view, intent) }],
    warnings: restoreWarnings,
  },
  survivors: {
    refusals: [duplicateHosts, ownership, mountsBeforeRestore, oldVault],
    stages: (view, intent) => [{ view, candidates: survivorCandidates(view, intent) }],
  },
  revoke: {
    refusals: [duplicateHosts, ownership, oldVault],
    stages: (view) => [{ view, candidates: revocationCandidates(view) }],
    warnings: removalWarnings,
  },
  adopt: {
    refusals: [unreachableHosts, duplicateHosts, ownership, changedSinceAdopt],
    stages: (view) => [{ view, candidates: adoptCandidates(view) }],
  },
  'back-up': {
    checkUsage: checkBackUpUsage,
    refusals: [duplicateHosts, ownership],
    stages: (view) => [{ view, candidates: backUpCandidates(view) }],
  },
  reboot: {
    refusals: [
      unreachableHosts,
      readOnlyHosts,
      duplicateHosts,
      ownership,
      oldVault,
      foreignNodes,
      relocationPending,
      reboot,
    ],
    stages: (view, intent) => [{ view, candidates: rebootCandidates(view, intent) }],
    warnings: rebootWarnings,
  },
  rotate: {
    // A rotation runs the steps of `apply`, so the refusals of `apply` are checked too.
    refusals: [
      unreachableHosts,
      renewalPending,
      (view, intent) => rotationOf(intent).refusal(view, intent),
      relocationPending,
      rotationInEndpointChange,
      networkPending,
      ...applyRefusals.map(
        (refuses): PlanRefusal<IntentOf<'rotate'>> =>
          (view, { keys, encryption }) => {
            // The CA in cluster.yaml is hidden from these refusals. `apply` would refuse a new CA, but the rotation's purpose is to change to it.
            const desired =
              keys === undefined && encryption !== true ? { ...view.desired, configuredCa: null } : view.desired;
            return refuses({ ...view, desired }, { kind: 'apply' });
          },
      ),
    ],
    stages: (view, intent) =>
      resealFirst(
        view,
        withoutDownloads(afterTheft(view, intent, (known) => rotationOf(intent).stages(known, intent))),
      ),
    warnings: etcdOutageWarning,
  },
  'discard-old': {
    refusals: [duplicateHosts, ownership, oldVault],
    stages: (view) => [{ view, candidates: discardCandidates(view) }],
  },
  'put-back': {
    refusals: [duplicateHosts, ownership, mountsBeforeRestore, foreignControlPlanes, outdatedCopy, missedMembers],
    stages: (view) => [{ view, candidates: putBackCandidates(view) }],
  },
};

function applyStages(view: View, intent: IntentOf<'apply'>): readonly Stage[] {
  const remove = intent.remove?.join(',');
  const candidates = applyCandidates(view, [], excludedNodes(view, intent)).map((one) =>
    remove !== undefined && traitsOf(one).appliesManifests === true ? { ...one, params: { remove } } : one,
  );
  const stages = withRebuild(view, intent, candidates);
  return view.desired.renewal === undefined ? stages : withoutDownloads(stages);
}

function rotationOf({ keys, encryption }: IntentOf<'rotate'>) {
  if (encryption === true) return { refusal: rotateEncryption, stages: encryptionStages };
  return keys === undefined
    ? { refusal: rotate, stages: rotationStages }
    : { refusal: rotateKeys, stages: keyRotationStages };
}

export function workflowOf(intent: Intent): Workflow<Intent> {
  return workflows[intent.kind] as Workflow<Intent>;
}
