import type { Leaving } from '../desired/types.ts';
import type { View } from '../facts/types.ts';
import type { Finding } from '../model/finding.ts';
import type { Digest, HostId, StepId } from '../model/ids.ts';
import type { BackupKeys, KeyId } from '../ports/history.ts';
import type { ClusterKeyName } from '../ports/vault.ts';
import type { Change, FollowUp, Risk } from '../steps/lib/types.ts';

export type Intent =
  /** `held` lists the nodes that this run does not upgrade. `remove` names the objects with data that helm may delete. `rebuild` names the nodes to clear and join again. Empty lists are absent. */
  | {
      kind: 'apply';
      restartFounding?: boolean;
      held?: readonly HostId[];
      remove?: readonly string[];
      rebuild?: readonly HostId[];
    }
  /**
   * Restores a backup. `destroyed` lists unreachable machines that the user has declared permanently gone.
   * `word` is a unique id of this restore, and marks the data that it writes. An earlier, interrupted restore may have left data with another id. That data is
   * not reused, because etcd's clients have seen newer data since.
   */
  | { kind: 'restore'; backup: BackupToRestore; destroyed: readonly HostId[]; word?: string }
  /**
   * Lets a restore read the data of an etcd that has lost its quorum. `begin` starts a temporary etcd on a copy of each reachable member's data, and `end`
   * removes the copies. `destroyed` lists machines declared lost.
   */
  | { kind: 'survivors'; work: 'begin' | 'end'; destroyed?: readonly HostId[] }
  /** Makes a backup now, on a machine, in the same way as a scheduled backup. */
  | { kind: 'back-up' }
  /** Brings the binaries and images of the next apply to the machines, and restarts nothing. Machines in `held` are left out. */
  | { kind: 'prepare'; held?: readonly HostId[] }
  /** Only revokes the permissions that cluster.yaml no longer grants. `apply` does this when its own plan is refused. */
  | { kind: 'revoke' }
  /** Reboots machines one by one. `which` selects them: machines whose distribution requests a reboot (`asked`), all machines, or the machines in `hosts` (`named`). Machines in `held` are left out. */
  | { kind: 'reboot'; which: 'asked' | 'all' | 'named'; hosts: readonly HostId[]; held?: readonly HostId[] }
  /**
   * Rotates etcd's CA, the Kubernetes keys listed in `keys`, or the key for encryption at rest (`encryption`). Each plan runs one pass of the rotation. `undo`
   * reverses a rotation that is in progress. `stolen` says that somebody else may have the current keys. The plan records the keys in `theft` as stolen before
   * it replaces any key.
   */
  | {
      kind: 'rotate';
      undo?: true;
      keys?: readonly ClusterKeyName[];
      encryption?: true;
      stolen?: true;
      theft?: readonly KeyId[];
    }
  /** Finishes the adoption of a cluster: writes keelson's records to its machines. */
  | { kind: 'adopt' }
  /** Hands the cluster back to plain kubeadm, and sets the vault aside. */
  | { kind: 'release' }
  /** Deletes the old etcd data that restores have moved aside. */
  | { kind: 'discard-old' }
  /** Puts back the etcd data that an unfinished restore has moved aside. */
  | { kind: 'put-back' }
  /**
   * Resets machines. The scope `cluster` resets all machines that are not in `except`, and retires the vault if no machine is left. The scope `hosts` resets
   * machines that are no longer members.
   */
  | { kind: 'reset'; scope: 'cluster' | 'hosts'; hosts: readonly HostId[]; except: readonly HostId[] };

export type IntentOf<K extends Intent['kind']> = Extract<Intent, { kind: K }>;

export interface BackupToRestore {
  file: string;
  /** The checksum of etcd's data in the backup. */
  sha256: string;
  /** The size of etcd's data in the backup. */
  bytes: number;
  cluster: string;
  clusterUid: string;
  createdAt: string;
  revision: string;
  etcdVersion: string;
  /** The machine from whose etcd member the backup was taken. */
  member?: string;
  /** The keys that the cluster used when the backup was made. Absent in backups by older versions of keelson. */
  keys?: BackupKeys;
}

/** A limit for steps that may run in parallel on different machines: at most `atOnce` of the steps with this budget run at the same time. */
export interface DisruptionBudget {
  name: string;
  atOnce: number;
}

export interface PlannedStep {
  /** Digest of kind, host and params, so the same step has the same id in every plan. */
  id: StepId;
  kind: string;
  on: HostId;
  params: unknown;
  title: string;
  risk: Risk;
  changes: readonly Change[];
  /** The step's effect on running programs, when the changes do not show it. */
  effect?: string;
  needs: readonly StepId[];
  /** Why the planner has added the step at this position, in a few words. */
  why: string;
  /** For a disruptive step: the number of etcd voters that stay up, and the number that the quorum needs. */
  quorum?: { stay: number; need: number };
  /** The disruption budget that the step shares with others. It is not part of ids and digests, because it changes only how fast a plan runs, not what it does. */
  budget?: DisruptionBudget;
}

/** A machine that the plan removes from the cluster. */
export interface LeavingMachine {
  host: HostId;
  address: string;
  role: Leaving['role'];
  /** False for a dead machine, which is removed without any action on the machine itself. */
  answers: boolean;
  /** Whether another machine takes over this machine's name. */
  replaced: boolean;
}

/** A plan is plain data: a person reads it, a file stores it, and the engine runs it. */
export interface Plan {
  digest: Digest;
  intent: Intent;
  basis: { config: Digest; at: string };
  /** The machines that leave; absent when there are none. */
  leaving?: readonly LeavingMachine[];
  /** The work that is left for the next plan; absent when this plan does everything. */
  later?: FollowUp;
  steps: readonly PlannedStep[];
}

/**
 * A safety check that returns the reasons why a step must not run. It is called during planning, and again with fresh facts before every step that is not safe.
 * Each rule for a cluster on machines has its own file in plan/rules.
 */
export type SafetyRule<V = View> = (step: PlannedStep, view: V) => readonly Finding[];

export type PlanResult =
  | { ok: true; plan: Plan; warnings: readonly Finding[] }
  /** `wanted`: the steps that the plan would have, as far as they are known. They are only shown, never run. */
  | { ok: false; refusals: readonly Finding[]; warnings: readonly Finding[]; wanted?: readonly PlannedStep[] };
