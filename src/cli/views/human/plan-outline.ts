import { type HostId, OPERATOR } from '../../../model/ids.ts';
import type { PlanReport } from '../../../operations/reports/plan-report.ts';
import type { Plan, PlannedStep } from '../../../plan/types.ts';
import { areMany, names, namesOf } from './host-names.ts';
import { type Change, detailLines, newValues, type PlanViewOptions, sizeOf, titleLines } from './plan-step.ts';
import { around } from './plan-summary.ts';
import { width, wrap } from './text.ts';

// The short form of a plan for new machines: a step for several machines is shown once, without its routine changes. A saved plan describes a change only in words, so the
// patterns below match on text. They list what may be left out: a new or reworded change is shown.

const JOINS = /^(?:kubeadm init,|kubeadm join.*, node \S+$|start etcd, with initial-cluster-state new$)/;

/** Changes that only check or record something. The step's title says as much. */
const IN_TITLE = [
  /^(?:bootstrap:|connect to|ask the cluster’s DNS|add etcd’s cluster id) /,
  /^record (?:machines and settings|the changed configuration|the machine of \S+)$/,
  /^\S+ has not joined$/,
];

/** Changes that only add something. They are routine on a new machine or in a new cluster. The patterns end before any advice or consequence. */
const ADDS = [
  /^create (?:directory )?\/\S+(?: \(\d+\))?$/,
  /^create (?:the vault of|the PodDisruptionBudget keelson-coredns:|.* sealed$)/,
  /^issue \S+: it does not exist$/,
  /^(?:enable|start|enable and start|label|taint|load the module) \S+$/,
  /^(?:apply \S+ \S+(?: of \S+)?$|import )/,
  /^kubeadm join(?: --control-plane)?, node \S+$/,
  /^(?:start etcd, with|set etcd’s) initial-cluster-state/,
  /^let the kubelet take over the etcd member that was bootstrapped /,
];

/** Up to this many new machines are listed with their addresses. */
const MOST_ADDRESSES = 12;
/** The column in which the other machines of a step are named. */
const ALSO_COLUMN = 61;

/** Returns the machines that `apply` sets up, or none if no node or member joins. */
export function newMachines({ intent, steps }: Plan): ReadonlySet<HostId> {
  const joins = ({ kind, changes }: PlannedStep): boolean =>
    kind === 'etcd-member-join' || changes.some(({ summary }) => JOINS.test(summary));
  // A load balancer joins nothing, and is only marked. In a running cluster, so is an old machine that has lost its host record.
  const isNewCluster = steps.some(bootstraps);
  const marks = ({ kind, params }: PlannedStep): boolean =>
    isNewCluster && kind === 'host-record' && (params as { state?: string }).state === 'claim';
  if (intent.kind !== 'apply' || !steps.some(joins)) return new Set();
  return new Set(steps.filter((step) => joins(step) || marks(step)).map(({ on }) => on));
}

function bootstraps({ kind }: PlannedStep): boolean {
  return kind === 'etcd-member-found';
}

/** Lists the new machines, and then the steps in the plan's order. */
export function outlineLines(plan: Plan, { hosts, voters }: PlanReport, options: PlanViewOptions): string[] {
  const { style, columns } = options;
  const fresh = newMachines(plan);
  const isNewCluster = plan.steps.some(bootstraps);
  const numbers = new Map(plan.steps.map(({ id }, n) => [id, n + 1]));
  const steps = plan.steps.map((step) => shortened(step, step.on === OPERATOR ? isNewCluster : fresh.has(step.on)));
  const twins = twinsOf(steps, voters);
  const listed = hosts.filter(({ host }) => fresh.has(host));
  const machines =
    listed.length > MOST_ADDRESSES
      ? namesOf(listed.map(({ host }) => host))
      : listed.map(({ host, address }) => `${host}\u00a0${style.dim(address)}`).join(', ');
  return [
    style.bold('New machines'),
    // The no-break space keeps a name with its address.
    ...wrap(machines, columns, '  ').map((line) => line.replaceAll('\u00a0', ' ')),
    '',
    style.bold('Steps'),
    ...steps.flatMap((step) => {
      const others = twins.get(step);
      if (others === undefined) return [];
      const isAll = others.length + 1 === fresh.size && [step.on, ...others].every((host) => fresh.has(host));
      const also = isAll && fresh.size > 2 ? `all ${fresh.size} new machines` : `also ${names(others)}`;
      const [title, details] = [titleLines(step, numbers, options), detailLines(step, numbers, voters, plan, options)];
      return [...(others.length === 0 ? title : beside(title, also, options)), ...details];
    }),
    '',
  ];
}

/** Puts a note to the right of the last line, or beneath it if it does not fit. */
function beside(lines: readonly string[], note: string, { style, columns }: PlanViewOptions): string[] {
  const last = lines.at(-1) ?? '';
  const gap = Math.max(2, Math.min(ALSO_COLUMN, columns - width(note)) - width(last));
  if (width(last) + gap + width(note) > columns) return [...lines, ...wrap(note, columns, '        ').map(style.cyan)];
  return lines.with(-1, last + ' '.repeat(gap) + style.cyan(note));
}

/** Returns a safe step without its routine changes. Changes of permissions stand at the top of the plan. */
function shortened(step: PlannedStep, isNew: boolean): PlannedStep {
  if (step.risk !== 'safe') return step;
  const routine = isNew ? [...IN_TITLE, ...ADDS] : IN_TITLE;
  const left = step.changes.filter(
    ({ summary, rights }) => rights !== true && !routine.some((one) => one.test(summary)),
  );
  return { ...step, changes: isNew ? softwareTogether(left) : left };
}

/** Names all packages in one line, and the binaries of a directory in one. They are not left out, because they may replace another version. */
function softwareTogether(changes: readonly Change[]): Change[] {
  const parts = changes.map((change) => {
    const [, verb, directory, name] = /^(install|place) (?:(\/\S+)\/)?(\S+)(?: \([^)]*\))?$/.exec(change.summary) ?? [];
    return { change, name, head: directory === undefined ? verb : `${verb} in ${directory}:` };
  });
  return [...Map.groupBy(parts, ({ head, change }) => head ?? change)].map(([key, same]) =>
    typeof key === 'string' ? { summary: `${key} ${same.map(({ name }) => name).join(', ')}` } : key,
  );
}

/**
 * Maps each step that gets a line to the other machines that have the same step. Disruptive steps share a line only if there are many, and steps that destroy
 * something or take a voter down never do.
 */
function twinsOf(steps: readonly PlannedStep[], voters: number): ReadonlyMap<PlannedStep, readonly HostId[]> {
  const groups = Map.groupBy(steps, ({ id, kind, on, risk, title, effect = '', changes, quorum }) => {
    if (risk === 'destructive' || quorum !== undefined) return id;
    const shown = changes.flatMap((change) => [change.summary, sizeOf(change.diff ?? []), ...newValues(change)]);
    return JSON.stringify([kind, risk, around([title, effect, ...shown].join('\n'), on)]);
  });
  return new Map(
    [...groups.values()].flatMap((same) => {
      const hosts = [...new Set(same.map(({ on }) => on))];
      const mayShare = same.every(({ risk }) => risk === 'safe') || areMany(hosts.length, voters);
      return mayShare && hosts.length === same.length
        ? same.slice(0, 1).map((first) => [first, hosts.slice(1)] as const)
        : same.map((step) => [step, [] as HostId[]] as const);
    }),
  );
}
