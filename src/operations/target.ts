import type { KeelsonError } from '../model/errors.ts';
import type { Finding } from '../model/finding.ts';
import type { HostId } from '../model/ids.ts';
import type { Grant } from '../model/rbac.ts';
import type { IntentOf, Plan } from '../plan/types.ts';
import type { EncryptionState } from '../ports/encryption.ts';
import type { KeyName } from '../ports/history.ts';
import type { Machine } from '../ports/machine.ts';
import type { TheftWork } from '../state/history.ts';
import type { BackupReport, BackupRequest } from './backup/create.ts';
import type { Rehearsal } from './drill/report.ts';
import type { EtcdClusterStatus } from './etcd-cluster/status.ts';
import type { MachineChoice } from './machines/machine-choice.ts';
import type { OpenOptions } from './open/context.ts';
import type { Handover } from './release/handover.ts';
import type { KeptAccessReport } from './removals.ts';
import type { StatusReport } from './report-types.ts';
import type { Layout } from './reports/layout.ts';
import type { PlanReport } from './reports/plan-report.ts';
import type { RunReport } from './reports/run-report.ts';
import type { Restorer } from './restore/restorer.ts';
import type { Operator } from './run/locked-run.ts';
import type { RunOnce } from './run/run-and-report.ts';
import type { RotationReport } from './status/rotation-status.ts';

/** The common interface of a cluster of machines and an etcd on Kubernetes. */
export interface Target extends AsyncDisposable {
  readonly name: string;
  /** The noun that prompts put before the name, as in `cluster lab` or `etcd lab`. */
  readonly kind: 'cluster' | 'etcd';
  /**
   * The machines that store the lock. For a cluster of machines, these are all its machines. For an etcd on Kubernetes, the Kubernetes API stands in for a
   * machine.
   */
  readonly machines: ReadonlyMap<HostId, Machine>;
  readonly operator: (command: string) => Promise<Operator>;
  /** The file from which the machines were read; absent if cluster.yaml lists them itself. */
  readonly hostsFile?: string;
  /** Whether etcd serves clients that keelson does not manage. This is true if cluster.yaml has no control plane. */
  readonly servesOthers?: boolean;
  /** Whether cluster.yaml names a company's CA for Kubernetes. */
  readonly namesCas?: boolean;
  /** Returns the rotation of the encryption key that is in progress, if any; null when the cluster has no such key. */
  readonly encryption?: () => Promise<Pick<EncryptionState, 'rotation'> | null>;
  /**
   * Returns the options for planning the next pass of the CA or key rotation in progress; null if there is no such rotation. The option `stolen` says that the
   * rotation began after a theft.
   */
  readonly rotation?: () => Promise<Omit<IntentOf<'rotate'>, 'kind'> | null>;
  /**
   * Returns what to do after the keys in `names` were stolen: which keys to record as stolen, and which to rotate. Absent for an etcd on Kubernetes, whose
   * vault has no key history.
   */
  readonly theft?: (names: readonly KeyName[]) => Promise<TheftWork | null>;
  /** Returns the access that removed people still have; null if there is none. */
  readonly keptAccess?: () => Promise<KeptAccessReport | null>;
  /** Returns the names of machines that have not answered yet. */
  readonly waitsFor: () => readonly string[];
  /** Returns the machines with their roles and zones. Absent for an etcd on Kubernetes, which has no machines. */
  readonly layout?: () => Layout;
  readonly status: (signal: AbortSignal) => Promise<TargetStatus>;
  /** Returns the error of a command that has waited in vain, with the reason that `status` knows. Absent for an etcd on Kubernetes. */
  readonly explain?: (error: KeelsonError, signal: AbortSignal) => Promise<KeelsonError>;
  /** Reads the progress of a rotation. Changes nothing. */
  readonly readRotation: (signal: AbortSignal) => Promise<RotationReport>;
  /** Saves all data of etcd to an encrypted file. */
  readonly backUp: (request: TargetBackup, signal: AbortSignal) => Promise<BackupReport>;
  /** Reads all facts, and makes a plan. Changes nothing. The result may be a refusal. */
  readonly plan: (wanted: Wanted, request: PlanRequest) => Promise<Planned>;
  /** Returns the functions that `restore` uses for this kind of target. */
  readonly restorer: () => Promise<Restorer>;
}

/** The status of a cluster or of an etcd on Kubernetes, with the kind of its JSON document. */
export type TargetStatus =
  { kind: 'Status'; report: StatusReport } | { kind: 'EtcdClusterStatus'; report: EtcdClusterStatus };

export interface TargetBackup extends Omit<BackupRequest, 'configuration'> {
  /** Receives a message about files that the user has to keep, such as a new age identity. */
  note?: (text: string) => void;
}

export type Wanted =
  /**
   * Applies cluster.yaml. Machines can be excluded from an upgrade in two ways. On the command line, the user gives `--only` and `--except`, which are in
   * `choice`. A saved plan lists the excluded machines by name, in `held`.
   */
  | {
      kind: 'apply';
      restartFounding?: true;
      choice?: MachineChoice;
      held?: readonly HostId[];
      remove?: readonly string[];
      rebuild?: readonly HostId[];
    }
  /** Makes a machine create a backup now, in the same way as a scheduled one. */
  | { kind: 'back-up' }
  | IntentOf<'prepare'>
  /** Reboots machines. `hosts` is used only if `which` is `named`. */
  | { kind: 'reboot'; which: 'asked' | 'all' | 'named'; hosts: readonly string[]; choice?: MachineChoice }
  /** Finishes an adoption. */
  | { kind: 'adopt' }
  | IntentOf<'release'>
  /** Runs the next pass of a CA or key rotation. */
  | IntentOf<'rotate'>
  /**
   * Resets the machines in `hosts`, which are no longer members of the cluster. If `hosts` is empty, resets the whole cluster. Machines in `except` are
   * skipped.
   */
  | { kind: 'reset'; hosts: readonly string[]; except: readonly string[] };

export interface PlanRequest {
  signal: AbortSignal;
  /** Receives messages about what keelson is waiting for. If this callback is set, keelson retries a plan that was refused only because something is restarting. */
  onWait?: (text: string) => void;
  /** The machines whose removal the user has confirmed. cluster.yaml may lack them, whoever has added them. */
  remove?: readonly string[];
}

/** A plan that keelson has made, with the functions that check, run and verify it. */
export interface Planned {
  readonly report: PlanReport;
  /** The machines on which the run takes the cluster's lock. */
  readonly locked: ReadonlyMap<HostId, Machine>;
  /**
   * The tasks that the user takes over when `keelson release` hands the cluster back to plain kubeadm. Absent in other commands' plans, and if there is nothing
   * to hand back.
   */
  readonly handover?: Handover;
  /** Returns the directory to which the run of a release has moved the vault; null if it has not. */
  readonly vaultArchive?: () => string | null;
  /** A message to show after this plan has run, before the next plan. */
  readonly beforeNext?: string;
  /** Returns the preflight errors that make `apply` refuse the plan. */
  readonly unfit: (signal: AbortSignal) => Promise<readonly Finding[]>;
  /**
   * Backs up etcd before the plan's first step. Absent if the plan needs no backup. Resolves to null if no member answers and the plan may run without a
   * backup. `note` receives a message about files that the user has to keep.
   */
  readonly saveFirst?: (signal: AbortSignal, note: (text: string) => void) => Promise<BackupReport | null>;
  /** Returns a function that plans again under the lock and runs the new plan. That plan may contain only steps that `approved` also has. */
  readonly run: (approved: Plan, maxGap?: MaxGap, lastControlPlane?: LastControlPlane) => RunOnce;
  /** Returns a finding for each machine that was unreachable during planning or during the run, or that has no disk space for `prepare`. */
  readonly leftOut: () => readonly Finding[];
  /** Set if the cluster has permissions that cluster.yaml no longer grants. */
  readonly revocation?: {
    /** Returns the grants that still have to be revoked. After the run, these are the grants that the run did not revoke. */
    readonly left: () => readonly Grant[];
    /** Makes a plan that only revokes the permissions that cluster.yaml no longer grants. */
    readonly plan: (signal: AbortSignal) => Promise<Planned>;
  };
  /** The final check, called after all runs have ended. Rejects for problems that no step can detect, such as several machines holding the virtual IP. */
  readonly verify: (signal: AbortSignal) => Promise<void>;
  /** Starts test pods on the nodes that the reported runs have changed, and rejects if one fails. Absent if the plan concerns no pods. */
  readonly testPods?: (report: RunReport, note: (text: string) => void, signal: AbortSignal) => Promise<void>;
  /** Drills a fresh backup with the next version's etcd and API server. Resolves to null unless `prepare` has an upgrade to prepare. */
  readonly rehearse?: (note: (text: string) => void, signal: AbortSignal) => Promise<Rehearsal | null>;
  /** Waits for a limited time until the cluster has recovered from the reported runs. Absent for an etcd on Kubernetes. */
  readonly awaitHealthy?: (
    report: RunReport,
    note: (text: string) => void,
    signal: AbortSignal,
  ) => Promise<readonly Finding[]>;
}

/** Asks whether to upgrade the last control plane, after which no rollback is possible. */
export type LastControlPlane = (host: HostId) => Promise<boolean>;

/** The value of `--max-gap`. keelson stops a run if a test write to the cluster takes longer than this. `text` is the duration as the user has written it. */
export interface MaxGap {
  ms: number;
  text: string;
}

export interface TargetOptions extends OpenOptions {
  /** The kubeconfig file for an etcd on Kubernetes, as with kubectl's `--kubeconfig`. */
  kubeconfig?: string;
  /** The kubeconfig context for an etcd on Kubernetes, as with kubectl's `--context`. */
  context?: string;
}

/** Opens the cluster or the etcd that the configuration describes. The caller must dispose of it. */
export async function openTarget(options: TargetOptions): Promise<Target> {
  const { readEtcdClusterFile } = await import('./etcd-cluster/read.ts');
  const read = await readEtcdClusterFile(options);
  if (read !== null) {
    const [{ openEtcdCluster }, { setTarget }] = await Promise.all([
      import('./etcd-cluster/open.ts'),
      import('./etcd-cluster/target.ts'),
    ]);
    return setTarget(await openEtcdCluster({ ...options, ...read }));
  }
  const [{ openContext }, { machinesTarget }] = await Promise.all([
    import('./open/context.ts'),
    import('./machines-target.ts'),
  ]);
  return machinesTarget(await openContext({ leaving: true, connect: true, ...options }));
}
