import { holdsSteps } from '../../../model/finding.ts';
import { type HostId, KUBERNETES, OPERATOR, type StepId } from '../../../model/ids.ts';
import { withFreeText } from '../../../operations/reports/free-text.ts';
import type { PlanReport } from '../../../operations/reports/plan-report.ts';
import { timeLeft } from '../../../operations/reports/time-left.ts';
import type { LeavingMachine, Plan, PlannedStep } from '../../../plan/types.ts';
import { findingsBlock } from './finding.ts';
import { areMany, MOST_TWINS, names, namesOf } from './host-names.ts';
import { newMachines, outlineLines } from './plan-outline.ts';
import {
  type Change,
  changeLines,
  detailLines,
  hanging,
  newValues,
  type PlanViewOptions,
  sizeOf,
  titleLines,
} from './plan-step.ts';
import { fieldLines, rightsChanges, riskySteps, UNCHANGED } from './plan-summary.ts';
import type { Style } from './style.ts';
import { harmlessReport, pluralize, roughly, wrap } from './text.ts';

const TITLES = {
  apply: 'Plan',
  prepare: 'Preparation',
  adopt: 'Adoption',
  reset: 'Reset',
  release: 'Release',
  reboot: 'Reboot',
  rotate: 'Rotation',
  restore: 'Restore',
  survivors: 'A look at what is left of etcd',
  revoke: 'Revocation of permissions',
  'back-up': 'Backup',
  'discard-old': 'Removal of old data',
  'put-back': 'Rollback to the data before the restore',
} as const satisfies Record<PlanReport['intent']['kind'], string>;

export const NO_LEADER = 'etcd has no leader, and takes no writes';

/** Formats a plan for the terminal. It shows the steps on each host and the order of disruptions, or the reasons why the plan is refused. */
export function planLines(report: PlanReport, options: PlanViewOptions): string[] {
  const { style, columns, diff, verbose, isTerminal } = options;
  const { result, cluster, intent, changes } = harmlessReport(diff || isTerminal ? withFreeText(report) : report);
  const what = TITLES[intent.kind];
  if (!result.ok) {
    return [
      `${style.bold(`${what} for cluster ${cluster}`)}: ${style.red('refused')}`,
      '',
      ...findingsBlock('Refused because', result.refusals, style, columns),
      ...findingsBlock('Warnings', result.warnings, style, columns),
      'Nothing was changed.',
    ];
  }
  const { plan, warnings } = result;
  const warned = findingsBlock('Warnings', warnings, style, columns);
  if (plan.steps.length === 0) {
    return [
      `${style.bold(`${what} for cluster ${cluster}`)}: ${warnings.some(holdsSteps) ? 'no step can run now' : 'nothing to do'}.`,
      ...(warned.length > 0 ? ['', ...warned.slice(0, -1)] : []),
    ];
  }
  const pace = paceLines(plan);
  const outage = report.noLeader ? `; ${style.red(NO_LEADER)}` : '';
  const isOutline = !(verbose || diff || options.brief === true) && newMachines(plan).size > 0;
  const machines = byHost(plan, report.hosts).filter(({ host }) => host !== OPERATOR && host !== KUBERNETES).length;
  return [
    `${style.bold(`${what} for cluster ${cluster}`)}: ${pluralize(plan.steps.length, 'step')}${machines > 0 ? ` on ${pluralize(machines, 'machine')}` : ''}${outage}`,
    '',
    ...changedFieldLines(changes, options),
    ...rightsLines(plan, options),
    ...leavingLines(plan, style, columns),
    ...riskLines(plan, options),
    ...(isOutline ? outlineLines(plan, report, options) : machineLines(plan, report, options)),
    ...disturbance(plan, report.voters, style, columns),
    ...(pace.length === 0 ? [] : [...pace.flatMap((line) => wrap(line, columns)), '']),
    ...warned,
    ...findingsBlock(`keelson ${intent.kind} refuses this plan until these are fixed`, report.unfit, style, columns),
    ...(report.savesFirst === true ? [...wrap(SAVES_FIRST, columns), ''] : []),
    ...laterLines(plan, columns),
    ...totals(plan, options, isOutline),
  ];
}

/** Lists the steps machine by machine, with all their changes. */
function machineLines(plan: Plan, report: PlanReport, options: PlanViewOptions): string[] {
  const { style, columns, diff, verbose, brief } = options;
  const numbers = new Map(plan.steps.map((s, n) => [s.id, n + 1]));
  const steps = brief === true ? plan.steps.filter(isNotable) : plan.steps;
  // Almost every change renews the vault's copies, so these steps share one line.
  const copies = verbose || diff ? [] : steps.filter(({ kind }) => kind === 'vault-copied');
  const shown = byHost({ ...plan, steps: steps.filter((step) => !copies.includes(step)) }, report.hosts);
  const lines = (verbose ? shown.map((first) => [first]) : alike(shown, report, diff)).flatMap(([first, ...twins]) => {
    if (first === undefined) return [];
    const head = (group: Group): string =>
      group.host === OPERATOR
        ? style.bold('keelson') + style.dim(' on your computer')
        : style.bold(group.host) + (group.address === undefined ? '' : style.dim(` ${group.address}`));
    return [
      head(first),
      ...first.steps.flatMap((step) => [
        ...titleLines(step, numbers, options),
        ...detailLines(step, numbers, report.voters, plan, options),
      ]),
      '',
      ...(twins.length > MOST_TWINS
        ? [
            ...wrap(
              `${style.bold(namesOf(twins.map(({ host }) => host)))}: ${sameAs(first, twins, numbers, style)}`,
              columns,
            ),
            '',
          ]
        : twins.flatMap((twin) => [`${head(twin)}: ${sameAs(first, [twin], numbers, style)}`, ''])),
    ];
  });
  if (copies.length === 0) return lines;
  const where = style.bold(names([...new Set(copies.map(({ on }) => on))]));
  const which = `${copies.length === 1 ? 'step' : 'steps'} ${ranges(copies.map(({ id }) => numbers.get(id) ?? 0))}`;
  return [...lines, ...wrap(`${where}: update the vault’s copy, ${which}`, columns), ''];
}

/** The changes of these safe steps may hold advice: a user's CA expires early, backup targets need a key, pods need a restart. */
const ADVISING = new Set(['cluster-identity', 'backup-key', 'set-backup', 'addons-applied']);

/** Whether a brief plan lists the step. */
function isNotable({ kind, risk, effect, changes }: PlannedStep): boolean {
  const warns = changes.some(({ summary }) => summary.startsWith('warning'));
  return risk !== 'safe' || effect !== undefined || warns || ADVISING.has(kind);
}

/** The number of changed fields that a plan shows without --diff. */
const MOST_FIELDS = 15;

function changedFieldLines(changes: PlanReport['changes'], { style, columns, diff }: PlanViewOptions): string[] {
  if (changes === undefined) return [];
  const all = fieldLines(changes);
  if (all.length === 0) return [UNCHANGED, ''];
  const shown = diff ? all : all.slice(0, MOST_FIELDS);
  return [
    style.bold('Changed in cluster.yaml'),
    ...shown.flatMap(({ field, before, after }) => {
      const sign = before === null ? style.green('+') : after === null ? style.red('-') : style.yellow('~');
      return hanging(`  ${sign} `, `${field}: ${[before, after].filter((one) => one !== null).join(' → ')}`, columns);
    }),
    ...(shown.length === all.length ? [] : [`  and ${all.length - shown.length} more, which --diff shows`]),
    '',
  ];
}

function rightsLines(plan: Plan, options: PlanViewOptions): string[] {
  const lines = rightsChanges(plan).flatMap((change) => changeLines(change, { ...options, diff: false }, '  '));
  return lines.length === 0 ? [] : [options.style.bold('Changes of permissions'), ...lines, ''];
}

function riskLines(plan: Plan, { style, columns }: PlanViewOptions): string[] {
  const lines = riskySteps(plan).flatMap(({ title, risk }) =>
    hanging(
      `  ${style.yellow('!')} `,
      risk === 'destructive' ? `${title} ${style.red('[destructive]')}` : title,
      columns,
    ),
  );
  return lines.length === 0 ? [] : [style.bold('Steps that are not safe'), ...lines, ''];
}

/** Returns the lines about machines that leave the cluster. They come before the steps, because the removal of a machine cannot be undone. */
function leavingLines({ leaving = [] }: Plan, style: Style, columns: number): string[] {
  if (leaving.length === 0) return [];
  return [
    style.bold('Taken out of the cluster permanently'),
    ...leaving.flatMap((machine) => {
      const { host, address, role } = machine;
      return hanging(
        `  ${style.red('-')} `,
        `${host} ${address}, ${role.replace('-', ' ')} ${style.red('[destructive]')}: ${leavingText(machine)}`,
        columns,
      );
    }),
    '',
  ];
}

export function leavingText({ role, answers, replaced }: LeavingMachine): string {
  if (answers) return `${MOVES[role]}, and keelson removes what it set up on the machine`;
  const dead = replaced ? 'another machine has its name' : 'it does not answer';
  return `${dead}: it is removed from the cluster, but not cleaned up; it must never come back in its current state`;
}

/** The effect of a machine's removal, by the machine's role. */
const MOVES: Readonly<Record<LeavingMachine['role'], string>> = {
  etcd: 'its member leaves etcd',
  'control-plane': 'its pods move',
  worker: 'its pods move',
  'load-balancer': 'another one takes the virtual IP',
};

interface Group {
  host: HostId;
  address?: string;
  steps: readonly PlannedStep[];
}

function byHost({ steps, leaving = [] }: Plan, hosts: PlanReport['hosts']): Group[] {
  const address = new Map([...leaving, ...hosts].map((h) => [h.host, h.address]));
  const machines = [
    ...leaving.map((m) => m.host),
    ...hosts.map((h) => h.host),
    ...steps.map((s) => s.on).filter((on) => on !== OPERATOR),
  ];
  // The computer that runs keelson is listed first if it has the first step. Otherwise it is listed last, as in a reset.
  const order = steps[0]?.on === OPERATOR ? [OPERATOR, ...machines] : [...machines, OPERATOR];
  return [...new Set(order)].flatMap((host) => {
    const own = steps.filter((s) => s.on === host);
    const at = address.get(host);
    return own.length === 0 ? [] : [{ host, steps: own, ...(at === undefined ? {} : { address: at }) }];
  });
}

/**
 * Groups machines that have the same steps, so that the plan prints those steps once. The groups are ordered by their first machine. Machines with disruptive
 * steps or diffs are grouped only if there are many of them. In the plan for a reset, even a few machines with disruptive steps are grouped, so that a machine
 * with different steps stands out.
 */
function alike(
  groups: readonly Group[],
  { intent: { kind }, voters }: PlanReport,
  diff: boolean,
): (readonly Group[])[] {
  const order = new Map(groups.map((group, n) => [group, n]));
  const isPlain = ({ steps }: Group): boolean =>
    !diff && (kind === 'reset' || steps.every(({ risk }) => risk === 'safe'));
  return [...Map.groupBy(groups, (group) => workOf(group, kind, diff) ?? group).values()]
    .flatMap((same) => (areMany(same.length, voters) || same.every(isPlain) ? [same] : same.map((one) => [one])))
    .toSorted(([a], [b]) => (order.get(a as Group) ?? 0) - (order.get(b as Group) ?? 0));
}

function sameAs(twin: Group, groups: readonly Group[], numbers: ReadonlyMap<StepId, number>, style: Style): string {
  const steps = groups
    .flatMap((group) => group.steps)
    .toSorted((a, b) => (numbers.get(a.id) ?? 0) - (numbers.get(b.id) ?? 0));
  const word = steps.length === 1 ? 'step' : 'steps';
  const risks = [...new Set(steps.map((s) => s.risk))].filter((risk) => risk !== 'safe');
  const marks = risks.map((risk) => ` ${style.yellow(`[${risk}]`)}`).join('');
  return `the same as ${twin.host}, ${word} ${ranges(steps.map((s) => numbers.get(s.id) ?? 0))}${marks}`;
}

/** Returns a key that is equal for machines with the same steps. Returns null if a step is destructive, because such steps are never grouped. */
function workOf(
  { host, address = host, steps }: Group,
  kind: PlanReport['intent']['kind'],
  diff: boolean,
): string | null {
  if (kind !== 'reset' && steps.some(({ risk }) => risk === 'destructive')) return null;
  const shown = (c: Change): readonly string[] =>
    diff ? (c.diff ?? []).map((line) => line.replaceAll(address, ' ')) : newValues(c);
  return JSON.stringify(
    steps.map((s) =>
      [s.kind, s.risk, s.title, ...s.changes.flatMap((c) => [`${c.summary} ${sizeOf(c.diff ?? [])}`, ...shown(c)])].map(
        (text) => text.replaceAll(host, ' '),
      ),
    ),
  );
}

/** Formats numbers as ranges, for example `7-10, 18`. */
function ranges(numbers: readonly number[]): string {
  const parts: [from: number, to: number][] = [];
  for (const n of numbers) {
    const last = parts.at(-1);
    if (last !== undefined && last[1] === n - 1) last[1] = n;
    else parts.push([n, n]);
  }
  return parts.map(([from, to]) => (from === to ? `${from}` : `${from}-${to}`)).join(', ');
}

/** Lists the machines or pods that the plan disrupts, in order, and the smallest quorum margin. This matters most to a person on call. */
function disturbance({ steps }: Plan, voters: number, style: Style, columns: number): string[] {
  const careful = steps.filter((s) => s.quorum !== undefined);
  const spare = ({ quorum }: PlannedStep): number =>
    quorum === undefined ? Number.POSITIVE_INFINITY : quorum.stay - quorum.need;
  const [tightest] = careful.toSorted((a, b) => spare(a) - spare(b));
  if (tightest?.quorum === undefined) return [];
  const { stay, need } = tightest.quorum;
  const order = [...new Set(careful.map(disturbed))];
  return [
    style.bold('Disturbed, one at a time'),
    ...hanging(
      '  ',
      `${areMany(order.length, voters) ? namesOf(order) : order.join(' → ')}   as it is now, at worst ${stay} of ${voters} stay up, ${need} needed`,
      columns,
    ),
    style.dim('  measured again just before each step'),
    '',
  ];
}

/** Returns the number of workers that are disrupted at a time, the order of their zones, and the total time for all nodes. */
export function paceLines({ steps }: Plan): string[] {
  const budgets = steps.flatMap(({ budget }) => (budget?.name.startsWith('workers') === true ? budget : []));
  const zones = [...new Set(budgets.map(({ name }) => name.replace(/^workers(?: in zone )?/, '') || 'no zone'))];
  const order = zones.length > 1 ? `, zone by zone: ${zones.join(' → ')}` : '';
  const ms = timeLeft(steps);
  return [
    ...budgets.slice(0, 1).map(({ atOnce }) => `workers: ${atOnce} at a time${order}`),
    ...(ms === null ? [] : [`time: ${roughly(ms)}, at usual speeds; the run measures its own`]),
  ];
}

/** Returns the name of the machine or pod that a step disrupts. */
export function disturbed({ on, params }: PlannedStep): string {
  const { pod } = (params ?? {}) as { pod?: string };
  return on === KUBERNETES ? (pod ?? on) : on;
}

export const SAVES_FIRST = 'Before the first step, keelson saves the data of etcd to a file.';

/** Returns a line that announces a follow-up plan, and names the machines that wait for that plan. */
export function laterLines({ later }: Plan, columns: number): string[] {
  if (later === undefined) return [];
  const { when, hosts } = later;
  const names = hosts.length > MOST_TWINS ? namesOf(hosts) : hosts.join(', ');
  // Unless machines wait for it, only the facts after this run show whether that plan has any step.
  const text =
    names === ''
      ? `Another plan may follow when ${when}.`
      : `Another plan follows when ${when}. Waiting for it: ${names}.`;
  return [...wrap(text, columns), ''];
}

function totals({ steps }: Plan, { style, columns, diff, brief }: PlanViewOptions, isOutline: boolean): string[] {
  const by = (risk: PlannedStep['risk']): number => steps.filter((s) => s.risk === risk).length;
  const parts = [
    by('safe') > 0 ? `${by('safe')} safe` : '',
    by('disruptive') > 0 ? style.yellow(`${by('disruptive')} disruptive`) : '',
    by('destructive') > 0 ? style.red(`${by('destructive')} destructive`) : '',
  ].filter((part) => part !== '');
  const isHidden = (change: Change): boolean => (change.diff?.length ?? 0) > 0 && newValues(change).length === 0;
  const hidden = !diff && steps.some((s) => s.changes.some(isHidden));
  const omitted = brief === true && !steps.every(isNotable) ? ' -v lists them all.' : '';
  const more = isOutline ? ' Identical steps are shown once; -v lists all.' : omitted;
  return wrap(
    `${pluralize(steps.length, 'step')}: ${parts.join(', ')}.${more}${hidden ? ' --diff shows the files’ contents.' : ''}`,
    columns,
  );
}
