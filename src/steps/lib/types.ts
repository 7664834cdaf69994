import type { Component } from '../../desired/components.ts';
import type { Input } from '../../desired/operator-files.ts';
import type { FactRef, View } from '../../facts/types.ts';
import type { Finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { noParams } from './params.ts';

export type Risk = 'safe' | 'disruptive' | 'destructive';

/** One difference between the current and the wanted state. */
// These keys are symbols so that JSON and YAML leave them out: no file and no digest of a plan has them.
export const FREE_TEXT = Symbol('free text');
export const WRITES = Symbol('written file');

export interface Change {
  /** For example `create /etc/keelson/host.json (0600)` or `restart kubelet`. */
  summary: string;
  /** Lines of a unified diff without its header. Make them with `diffLines`, which masks secrets. */
  diff?: readonly string[];
  /** For an object of an add-on or a chart, `diff` has only structural values, and this diff has all. Only a terminal and `--diff` show it. */
  [FREE_TEXT]?: readonly string[];
  /** The file that the change writes on the step's machine. keelson checks before the run that the write will not be refused. */
  [WRITES]?: string;
  /** Set if the change grants or revokes permissions. A plan lists these changes first. */
  rights?: true;
}

export type StepVerdict =
  | { is: 'satisfied' }
  /**
   * Optional fields:
   * - `risk` overrides the step's usual risk for these changes.
   * - `title` replaces the step's title with a more precise one.
   * - `effect` describes how running software is affected, if the changes do not show this.
   * - `needsApply` says that no waiting brings these changes about. If they appear after `apply`, the step is applied again.
   */
  | { is: 'needed'; changes: readonly Change[]; risk?: Risk; title?: string; effect?: string; needsApply?: boolean }
  /** A blocked step refuses the whole plan, unless it has `waits`: then it waits alone, or with the steps that depend on it, or as if that input were missing. */
  | { is: 'blocked'; finding: Finding; waits?: 'alone' | 'with-dependants' | { asWithout: Input } };

/** Work that cannot be planned yet. `apply` makes another plan for it. */
export interface FollowUp {
  /** The condition for the next plan, as a phrase that follows the word "when". For example: `an API server is ready`. */
  when: string;
  /** The machines whose work is already known to be left for the next plan. */
  hosts: readonly HostId[];
}

/** Properties of a kind of step, which the planner, the safety rules and `status` use. A property that does not apply is omitted. */
export interface StepTraits {
  /** keelson cannot see afterwards whether the step has run. So the step counts as done as soon as its `apply` returns. */
  leavesNoTrace?: true;
  /** The step removes the machine from etcd, so the machine's own vote and data need no protection. */
  endsMember?: true;
  /** The step is part of a restore, which stops the present etcd cluster on all machines and starts a new one in its place. */
  restores?: true;
  /** The step adds a member to a stacked etcd, and so changes the quorum. */
  addsMember?: true;
  /** The step repairs a missing or stopped part of a node, such as a manifest or the kubelet. Steps on other machines may depend on this repair. */
  putsBack?: true;
  /** The step joins a worker. No other machine depends on a worker. */
  joinsWorker?: true;
  /** The step touches neither etcd nor anything that etcd needs. */
  besideEtcd?: true;
  /** A running etcd keeps running during the step, even if the step disturbs other software. */
  sparesEtcd?: true | ((view: View, on: HostId) => boolean);
  /** Outside of a rotation, the step only replaces certificates, and restarts neither etcd nor an API server. */
  renews?: true;
  /** The step writes through the Kubernetes API, and not to a machine or the vault. */
  changesCluster?: true;
  /** The step applies Kubernetes manifests. Its risk depends on which objects already exist in the cluster. It takes the param `remove`. */
  appliesManifests?: true;
  /** Only an API server can tell whether the step is done. */
  seenByApi?: true;
  /** The step is an improvement that no other step needs. If a saved plan lacks it, that plan still runs, and the step is left for the next plan. */
  mayWait?: true;
  /** Whether the step only brings a default that nobody has asked for. Its failure then fails no run, and holds up only other such steps. */
  optional?: (view: View, on: HostId, params: unknown) => boolean;
  /** The step only waits, and changes nothing. */
  onlyWaits?: true;
}

/** A service of which the cluster needs at least one working instance. */
export type Service = Component | 'load-balancer';

/** A step's params in the form in which saved plans store them. A step's id is a digest of exactly these strings. */
export type StoredParams = Readonly<Record<string, string>>;

/**
 * The definition of one kind of step. The value of `kind` must never change, because journals and saved plans contain it. All functions except `apply` are
 * pure. After `apply`, the same `judge` verifies the result with fresh facts.
 */
export interface StepKind<P, V = View> {
  kind: string;
  risk: Risk;
  /** The maximum number of attempts to run `apply`; by default one. */
  attempts?: number;
  traits?: StepTraits;
  /**
   * After `apply`, `judge` is polled until it returns `satisfied`. This is the timeout for that polling, in milliseconds. Use a function when the timeout
   * depends on the step's params. By default `judge` is asked once.
   */
  settleMs?: number | ((params: P) => number);
  /** Parses the params from a plan. Throws when they are invalid. A step without params leaves it out. */
  parse?: (params: unknown) => P;
  /** Returns the step's title, which both the plan and the progress output show. */
  title: (params: P, on: HostId) => string;
  /** The facts that `judge` needs. An unknown fact blocks the step. */
  reads: (params: P, on: HostId) => readonly FactRef[];
  /** Returns the services that the step stops on its machine. The safety rules allow this only while other machines provide them. */
  stops?: (params: P, view: V, on: HostId) => readonly Service[];
  judge: (params: P, view: V, on: HostId) => StepVerdict;
  apply: (params: P, ctx: StepContext, view: V, on: HostId) => Promise<void>;
}

export interface BoundStep<V = View> {
  kind: string;
  risk: Risk;
  attempts: number;
  settleMs: number;
  title: string;
  reads: readonly FactRef[];
  stops: (view: V) => readonly Service[];
  /** Whether the timeout `settleMs` comes from cluster.yaml. If so, it is not multiplied by `patience`, the factor for slow machines. */
  isSettleSet?: boolean;
  judge: (view: V) => StepVerdict;
  apply: (ctx: StepContext, view: V) => Promise<void>;
}

/**
 * A kind of step, as {@link defineStep} returns it. `S` is the type of its params in a plan. `V` is the type of the view that its `judge` receives; the default
 * is the view of a cluster of machines.
 */
export interface Step<S extends StoredParams = StoredParams, V = View> {
  kind: string;
  traits: StepTraits;
  /** Never set. This field only carries the type `S` for the compiler. */
  stored?: S;
  bind: (params: unknown, on: HostId) => BoundStep<V>;
}

/**
 * Makes `stops` a required property of every step whose risk is not `safe`, even if the step stops no service. This applies only to steps for a cluster of
 * machines.
 */
type StatesStops<V> = V extends View ? { risk: 'safe' } | { stops: unknown } : unknown;

export type NoParams = Readonly<Record<string, never>>;

/** Defines a kind of step. If the type parameter `S` is omitted, the step takes no params. */
export function defineStep<P = NoParams, S extends StoredParams = NoParams, V = View>(
  kind: StepKind<P, V> & StatesStops<V> & ([P] extends [NoParams] ? unknown : { parse: unknown }),
): Step<S, V> {
  const { parse = noParams as (params: unknown) => P, attempts = 1, settleMs = 0 } = kind;
  return {
    kind: kind.kind,
    traits: kind.traits ?? {},
    bind: (raw, on) => {
      const params = parse(raw);
      return {
        kind: kind.kind,
        risk: kind.risk,
        attempts,
        settleMs: typeof settleMs === 'number' ? settleMs : settleMs(params),
        isSettleSet: typeof settleMs !== 'number',
        title: kind.title(params, on),
        reads: kind.reads(params, on),
        stops: (view) => kind.stops?.(params, view, on) ?? [],
        judge: (view) => kind.judge(params, view, on),
        apply: (ctx, view) => kind.apply(params, ctx, view, on),
      };
    },
  };
}
