import { joinWords } from '../../../model/text.ts';
import type { Demand, ProductionReport } from '../../../operations/status/production.ts';
import type { Style } from './style.ts';
import { harmlessReport, pluralize, wrap } from './text.ts';

export const titles = {
  'control plane': 'Production control plane',
  workers: 'Production worker nodes',
  people: 'Production user management',
  limits: 'Set limits on workload resources',
} as const satisfies Readonly<Record<Demand['part'], string>>;

const MARKS = { met: '✔', missing: '✖', yours: '·', unknown: '?' } as const;

export const silence = (unanswered: readonly string[]): string => `${joinWords(unanswered, 10)} did not answer`;

export function productionLines(report: ProductionReport, style: Style, columns: number): string[] {
  const { demands, unanswered = [] } = harmlessReport(report);
  const of = (is: Demand['is']): number => demands.filter((one) => one.is === is).length;
  const parts = (Object.keys(titles) as Demand['part'][]).flatMap((part) => [
    style.bold(titles[part]),
    ...demands.filter((one) => one.part === part).flatMap((one) => demandLines(one, style, columns)),
    '',
  ]);
  const open = [
    `${pluralize(of('missing'), 'requirement is', 'requirements are')} not met`,
    ...(of('yours') === 0 ? [] : [`${of('yours')} ${of('yours') === 1 ? 'is' : 'are'} for you to judge`]),
    ...(of('unknown') === 0 ? [] : [`${of('unknown')} could not be judged`]),
  ];
  const silent = unanswered.length === 0 ? [] : wrap(`${silence(unanswered)}, so this report is incomplete.`, columns);
  const head = silent.length === 0 ? [] : [...silent.map((line) => style.bold(line)), ''];
  return [...head, ...parts, `${open.join(', ')}. Lines for cluster.yaml belong below spec.`];
}

function demandLines({ demand, fault = demand, is, found, next }: Demand, style: Style, columns: number): string[] {
  const paint = is === 'met' ? style.green : is === 'missing' ? style.red : style.dim;
  const [first = '', ...rest] = wrap(`${fault}: ${found}`, columns - 4);
  return [
    `  ${paint(MARKS[is])} ${first}`,
    ...rest.map((line) => `    ${line}`),
    // Users often copy this line into cluster.yaml, so it is not wrapped.
    ...(next === undefined ? [] : [style.dim(`      ${next}`)]),
  ];
}
