import type { FactRef, View } from '../facts/types.ts';
import type { KeelsonError } from '../model/errors.ts';
import type { RunEvent } from '../model/events.ts';
import type { HostId, StepId } from '../model/ids.ts';
import type { Plan, SafetyRule } from '../plan/types.ts';
import type { Cache } from '../ports/cache.ts';
import type { Clock } from '../ports/clock.ts';
import type { AskDns } from '../ports/dns.ts';
import type { EtcdAdmin } from '../ports/etcd-admin.ts';
import type { LockHolder, LockHost, ReadHost } from '../ports/host.ts';
import type { Issuer } from '../ports/issuer.ts';
import type { KubeApi } from '../ports/kube-api.ts';
import type { Machine } from '../ports/machine.ts';
import type { Random } from '../ports/random.ts';
import type { JournalWriter, RunStore } from '../ports/run-store.ts';
import type { RunLocally } from '../ports/step-context.ts';
import type { Vault } from '../ports/vault.ts';
import type { VaultCache } from '../ports/vault-versions.ts';
import type { Step, StoredParams } from '../steps/lib/types.ts';
import type { Views } from './views.ts';

export interface EngineLimits {
  /** The number of steps that may run at the same time on all machines together. Steps on the user's computer run one at a time. */
  steps: number;
  /** The number of steps that may run at the same time on one machine. */
  stepsPerHost: number;
  /** How long the run waits for a machine that became unreachable. */
  hostReturnMs: number;
  /** How long commands of a lost connection may still run on a machine before they are stopped. */
  leftoverMs: number;
  /** The multiplier for the steps' own wait timeouts; 1 if absent. */
  patience?: number;
}

/** The interfaces to the outside world that an operation needs: real adapters in a run, and the simulation in a test. */
export interface Ports {
  machines: ReadonlyMap<HostId, Machine>;
  etcd: EtcdAdmin;
  kube: KubeApi;
  pki: Issuer;
  vault: Vault;
  vaultCache: VaultCache;
  clock: Clock;
  random: Random;
  /** Caches results, so that later runs need not read them from the machines again. */
  cache: Cache;
  runStore: RunStore<RunEvent, Plan>;
  /** Runs the software bundle's kubeadm on the user's computer; null if it cannot run there. */
  bundleKubeadm: ReadHost | null;
  /** Queries the cluster's DNS during a run. If absent, the run's report says nothing about DNS. */
  dns?: AskDns;
  /** Runs the command of `spec.upgrade.beforeBatch`. */
  runLocally?: RunLocally;
  /** Returns the moved machines whose old address still shows their host key to this computer. */
  atOldLogins?: (signal: AbortSignal) => Promise<readonly HostId[]>;
  /** Logs in at a moved machine's old address, and returns the boot ID there; null if that fails. */
  bootAtOldLogin?: (host: HostId, signal: AbortSignal) => Promise<string | null>;
}

/** Reads the facts in `refs` again, and returns a view that contains them. `seen` is the previous view. */
export type ReadFacts<V> = (refs: readonly FactRef[] | 'all', seen: V | null, signal: AbortSignal) => Promise<V>;

export interface EngineDeps<V = View>
  extends Omit<Ports, 'runStore' | 'bundleKubeadm' | 'cache' | 'dns' | 'vaultCache'> {
  cluster: string;
  /** The identity that this run has stored in the cluster's lock: its id, fencing number, command, user and computer. */
  holder: LockHolder;
  /** Returns the mark of the vault's newest stored version, which each write leaves on its machine. */
  vaultMark?: () => string | undefined;
  /** The machines that count for the lock's majority. The run has locked more than half of them. */
  locks: readonly LockHost[];
  /** Machines on which the lock was taken. Any other machine is locked before the first write there. */
  locked: readonly HostId[];
  /** The desired state and the facts from which the plan was made. */
  view: V;
  readView: ReadFacts<V>;
  views: Views<V>;
  kinds: readonly Step<StoredParams, V>[];
  rules: readonly SafetyRule<V>[];
  /** The journal of this run. The caller opens and closes it. */
  journal: JournalWriter<RunEvent>;
  /** Receives each event once, in order, after the event was written to the journal. */
  emit: (event: RunEvent) => void;
  limits: EngineLimits;
  /** An unsafe step that needs the user's confirmation. It begins only if `confirm` resolves to true; otherwise the run ends as cancelled. */
  question?: { before: StepId; confirm: () => Promise<boolean> };
}

export interface RunSignals {
  /** When this signal is aborted, running steps may finish, and no new step starts. */
  cancel: AbortSignal;
  /** When this signal is aborted, the run stops at once. The outcome of running steps is recorded as unknown. */
  stop: AbortSignal;
}

export type StepEnd = { outcome: 'changed' | 'already-right' } | { outcome: 'failed' | 'unknown'; error: KeelsonError };

export interface RunOutcome<V = View> {
  outcome: 'done' | 'failed' | 'cancelled';
  /** The error that ended the run, with host and step if there is one. Absent when the outcome is `done`. */
  error?: KeelsonError;
  /** The result of each step that was started. All other steps have changed nothing. */
  steps: ReadonlyMap<StepId, StepEnd>;
  /** The last known facts. */
  view: V;
}
