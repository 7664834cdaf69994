import { KUBERNETES, OPERATOR, type StepId } from '../../../model/ids.ts';
import { quorumOf } from '../../../model/quorum.ts';
import type { Layout } from '../../../operations/reports/layout.ts';
import type { PlanReport } from '../../../operations/reports/plan-report.ts';
import type { Plan, PlannedStep } from '../../../plan/types.ts';
import { areMany } from '../human/host-names.ts';
import { disturbed, laterLines, leavingText, NO_LEADER, paceLines, SAVES_FIRST } from '../human/plan.ts';
import { marginOf } from '../human/plan-step.ts';
import { type FieldLine, fieldLines, rightsChanges, riskySteps, UNCHANGED } from '../human/plan-summary.ts';
import { pluralize } from '../human/text.ts';
import { type Content, html } from './html.ts';
import { machinesPicture, nameList, type Tile, tileOf } from './machines.ts';
import { page } from './page.ts';
import { entries, entry, findingsSection, section, table, voterDots } from './parts.ts';
import { changeOf, RISK_TONES, stepList } from './plan-steps.ts';
import type { Toned } from './tone.ts';

/** Returns the HTML report of a plan. An etcd on Kubernetes has no `layout`. */
export function planPage(report: PlanReport, layout: Layout | undefined): string {
  const { cluster, basis, result, unfit } = report;
  const plan = result.ok ? result.plan : null;
  return page({
    kind: 'Plan',
    subject: `Cluster ${cluster}`,
    at: basis.at,
    verdict: verdictOf(report),
    remarks: [
      'Making this plan has changed nothing.',
      ...(plan === null ? [] : paceLines(plan)),
      ...(report.savesFirst === true ? [SAVES_FIRST] : []),
      ...(plan === null ? [] : laterLines(plan, Number.POSITIVE_INFINITY).filter((line) => line !== '')),
    ],
    facts: [
      ['Kubernetes in cluster.yaml', layout?.kubernetesVersion],
      ['Digest of the plan', plan !== null && html`<code class="digest">${plan.digest}</code>`],
      ['Digest of the configuration', html`<code class="digest">${basis.config}</code>`],
    ],
    body: [
      findingsSection('Refused because', result.ok ? unfit : result.refusals),
      plan !== null && plan.steps.length > 0 && fieldsSection(report),
      plan !== null && rightsSection(plan),
      plan !== null && leavingSection(plan),
      plan !== null && risksSection(plan),
      findingsSection('Warnings', result.warnings),
      plan !== null && plan.steps.length > 0 && workSections(plan, report, layout),
    ],
  });
}

const WORST_FIRST = ['destructive', 'disruptive', 'safe'] as const;

function worstOf(steps: readonly PlannedStep[]): PlannedStep['risk'] {
  return WORST_FIRST.find((risk) => steps.some((step) => step.risk === risk)) ?? 'safe';
}

function verdictOf({ result, unfit, noLeader }: PlanReport): Toned {
  if (!result.ok) return { text: 'refused: this change cannot be made now', tone: 'bad' };
  if (unfit.length > 0) return { text: 'refused until the errors below are fixed', tone: 'bad' };
  const { steps } = result.plan;
  if (steps.length === 0) return { text: 'nothing to do', tone: 'good' };
  const machines = new Set(steps.map(({ on }) => on).filter((on) => on !== OPERATOR && on !== KUBERNETES)).size;
  const risks = WORST_FIRST.toReversed().flatMap((risk) => {
    const some = steps.filter((step) => step.risk === risk).length;
    return some === 0 ? [] : [`${some > 1 && some === steps.length ? 'all' : some} ${risk}`];
  });
  const where = machines === 0 ? '' : ` on ${pluralize(machines, 'machine')}`;
  const text = `${pluralize(steps.length, 'step')}${where}: ${risks.join(', ')}`;
  if (noLeader) return { text: `${text}; ${NO_LEADER}`, tone: 'bad' };
  const tone = RISK_TONES[worstOf(steps)];
  if (rightsChanges(result.plan).length === 0) return { text, tone };
  return { text: `${text}; permissions change`, tone: tone === 'good' ? 'warn' : tone };
}

function fieldsSection({ changes }: PlanReport): Content {
  if (changes === undefined) return null;
  const value = (text: string | null): Content => text && html`<code>${text}</code>`;
  const rows = table<FieldLine>(
    [
      ['Field', ({ field }) => html`<b>${field}</b>`],
      ['Before', ({ before }) => value(before)],
      ['After', ({ after }) => value(after)],
    ],
    fieldLines(changes),
  );
  return section('Changed in cluster.yaml', rows ?? entries([entry('plain', UNCHANGED)]));
}

function rightsSection(plan: Plan): Content {
  const each = rightsChanges(plan).map((change) => entry('warn', changeOf(change)));
  return each.length > 0 && section('Changes of permissions', entries(each));
}

function risksSection(plan: Plan): Content {
  const each = riskySteps(plan).map(({ title, risk }) =>
    entry(RISK_TONES[risk], risk === 'destructive' ? `${title}; this cannot be undone` : title),
  );
  return each.length > 0 && section('Steps that are not safe', entries(each));
}

function leavingSection({ leaving = [] }: Plan): Content {
  const each = leaving.map((machine) =>
    entry(
      'bad',
      html`<b>${machine.host}</b> ${machine.address}, ${machine.role.replace('-', ' ')}: ${leavingText(machine)}`,
    ),
  );
  return each.length > 0 && section('Taken out of the cluster permanently', entries(each));
}

const RISKS =
  'A step without a mark is safe: users of the cluster notice nothing. During a disruptive step a program or a machine is down for a while. A destructive step cannot be undone.';

function workSections(plan: Plan, report: PlanReport, layout: Layout | undefined): Content {
  const numbers = new Map(plan.steps.map(({ id }, n) => [id, n + 1]));
  return [
    section('What stays up meanwhile', staysUp(plan, report, numbers)),
    layout !== undefined && section('Machines', machinesPicture(tilesOf(plan, layout), quorumOf(report.voters))),
    section('Steps in order', stepList(plan, report, numbers), RISKS),
  ];
}

function staysUp(plan: Plan, { voters, hosts }: PlanReport, numbers: ReadonlyMap<StepId, number>): Content {
  const risky = plan.steps.filter(({ risk }) => risk !== 'safe');
  if (risky.length === 0) return entries([entry('good', 'No step of this plan disturbs anything that is in use.')]);
  // Similar steps share a row. Otherwise the rows of many workers would bury those of the etcd members.
  const alike = Map.groupBy(risky, ({ kind, quorum }) => `${kind} ${quorum?.stay}`);
  const many = new Set(
    [...alike.values()].filter((same) => areMany(new Set(same.map(({ on }) => on)).size, voters)).flat(),
  );
  const careful = risky.flatMap((step) => {
    const margin = many.has(step) ? null : marginOf(step, voters, plan);
    return margin === null ? [] : [{ step, ...margin }];
  });
  const margins = table<(typeof careful)[number]>(
    [
      [
        'Step',
        ({ step }) =>
          html`<span><a href="#step-${numbers.get(step.id)}">${numbers.get(step.id)}</a> ${step.title}</span>`,
      ],
      ['Disturbs', ({ step }) => html`<b>${disturbed(step)}</b>`],
      [
        'Members of etcd',
        ({ stay, need }) =>
          html`<span class="quorum">${voterDots({ all: voters, up: stay, needed: need })}<span>${stay} of ${voters} stay up, ${need} needed</span></span>`,
      ],
    ],
    careful,
  );
  const others = Map.groupBy(
    risky.filter((step) => step.quorum === undefined || many.has(step)),
    ({ budget }) => (budget === undefined ? 'one at a time' : `${budget.atOnce} at a time (${budget.name})`),
  );
  const notes = [...others].map(([pace, steps]) =>
    entry(RISK_TONES[worstOf(steps)], [
      html`<p>${careful.length > 0 ? 'Also disturbed' : 'Disturbed'}, ${pace}:</p>`,
      nameList([...new Set(steps.map(disturbed))]),
    ]),
  );
  const measured = html`<p class="about">etcd holds the cluster’s data, and works while enough of its members are up. keelson counts them again just before each of these steps, and stops if too few would be left.</p>`;
  const touched = new Set(risky.map(({ on }) => on));
  const spared = hosts.map(({ host }) => host).filter((host) => !touched.has(host));
  const calm =
    spared.length === 0
      ? []
      : [entry('good', [html`<p>Without a disruptive or destructive step:</p>`, nameList(spared)])];
  return [careful.length > 0 && measured, margins, entries([...notes, ...calm])];
}

function tilesOf({ steps, leaving = [] }: Plan, { machines }: Layout): Tile[] {
  const byHost = Map.groupBy<string, PlannedStep>(steps, ({ on }) => on);
  const staying = machines.map((machine): Tile => {
    const own = byHost.get(machine.name) ?? [];
    const risk = worstOf(own);
    const worst = own.filter((step) => step.risk === risk).length;
    const text =
      worst === own.length ? pluralize(worst, `${risk} step`) : `${pluralize(own.length, 'step')}, ${worst} ${risk}`;
    const state: Toned = own.length === 0 ? { text: 'no step', tone: 'plain' } : { text, tone: RISK_TONES[risk] };
    return { ...tileOf(machine), state };
  });
  const going = leaving.map(
    ({ host, address, role }): Tile => ({
      ...tileOf({ name: host, address, zone: null, roles: [role], isMember: false }),
      state: { text: 'leaves', tone: 'bad' },
    }),
  );
  return [...staying, ...going];
}
