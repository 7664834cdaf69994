import { isMap } from '../../../model/fields.ts';
import type { HostId } from '../../../model/ids.ts';
import { quantityText } from '../../../model/quantity.ts';
import type { FieldChange } from '../../../operations/reports/field-changes.ts';
import type { Plan, PlannedStep } from '../../../plan/types.ts';
import { names } from './host-names.ts';

// The summary at the top of a plan, for the terminal and for the HTML report.

export const UNCHANGED = 'cluster.yaml has not changed since the last apply.';

/** A readable description of a changed field. Machines with the same change share one line. */
export interface FieldLine {
  field: string;
  before: string | null;
  after: string | null;
}

export function fieldLines(changes: readonly FieldChange[]): readonly FieldLine[] {
  const all = changes.flatMap(({ path, before, after }) => {
    const [first = '', second = '', ...rest] = path[0] === 'spec' ? path.slice(1) : path;
    const host = first === 'hosts' && second !== '' ? second.slice(1, -1) : null;
    const isWholeHost = host !== null && rest.length === 0;
    const line = { before: textOf(before), after: textOf(after) };
    const short = isWholeHost ? { before: rolesOf(before), after: rolesOf(after) } : line;
    return [{ host, place: host === null ? [first, second, ...rest] : rest, line, short }];
  });
  const groups = Map.groupBy(all, (one) => (one.host === null ? one : JSON.stringify([one.place, one.short])));
  return [...groups.values()].flatMap(([first, ...others]) => {
    if (first === undefined) return [];
    const hosts = [first, ...others].flatMap(({ host }) => host ?? []);
    const place = hosts.length === 0 ? first.place : ['hosts', `[${names(hosts)}]`, ...first.place];
    const field = place.reduce((text, part) => (part === '' || part.startsWith('[') ? text + part : `${text}.${part}`));
    return [{ field, ...(others.length === 0 ? first.line : first.short) }];
  });
}

/** Matches the text of a value unless it is an empty list or map. */
const FILLED = /[^[\]{}]/;

function rolesOf(host: unknown): string | null {
  return isMap(host) ? textOf({ roles: host.roles }) : null;
}

/** Returns a value in YAML's flow style, without empty fields. An argument is shown as `name=value`. */
function textOf(value: unknown): string | null {
  if (value === undefined) return null;
  if (Array.isArray(value)) return `[${value.map(textOf).join(', ')}]`;
  // Sizes are stored as numbers of bytes. No other field is a multiple of 1Mi in practice.
  if (typeof value === 'number' && value % 2 ** 20 === 0) return quantityText(value);
  if (!isMap(value)) return typeof value === 'string' && value !== '' ? value : JSON.stringify(value);
  if (Object.keys(value).join() === 'name,value') return `${textOf(value.name)}=${textOf(value.value)}`;
  const fields = Object.entries(value).map(([name, one]) => [name, textOf(one) ?? ''] as const);
  return `{${fields.flatMap(([name, text]) => (FILLED.test(text) ? `${name}: ${text}` : [])).join(', ')}}`;
}

/** A plan with more steps than this does not fit on one screen, so its summary lists the risky steps. */
const FEW_STEPS = 4;

/** Returns the steps of a long plan that are not safe. Steps that differ only in their machine share one line. */
export function riskySteps({ steps }: Plan): readonly Pick<PlannedStep, 'title' | 'risk'>[] {
  if (steps.length <= FEW_STEPS) return [];
  const groups = Map.groupBy(
    steps.filter(({ risk }) => risk !== 'safe'),
    (step) => JSON.stringify([step.risk, around(step.title, step.on)]),
  );
  return [...groups.values()].flatMap((same) => {
    const hosts: HostId[] = [...new Set(same.map(({ on }) => on))];
    return same
      .slice(0, 1)
      .map((first) => ({ title: around(first.title, first.on).join(names(hosts)), risk: first.risk }));
  });
}

export function rightsChanges({ steps }: Plan): PlannedStep['changes'] {
  return steps.flatMap(({ changes }) => changes.filter(({ rights }) => rights === true));
}

/** Splits a text at each mention of a machine, so that texts about different machines can be compared. */
export function around(text: string, host: HostId): string[] {
  return text.split(new RegExp(`(?<![\\w-])${host}(?![\\w-])`));
}
