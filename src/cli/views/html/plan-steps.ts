import type { StepId } from '../../../model/ids.ts';
import type { PlanReport } from '../../../operations/reports/plan-report.ts';
import type { Plan, PlannedStep } from '../../../plan/types.ts';
import { areMany } from '../human/host-names.ts';
import { nameOf } from '../human/live-frame.ts';
import { CREATES, marginText, signOf, sizeOf } from '../human/plan-step.ts';
import { type Content, type Html, html } from './html.ts';
import { nameList } from './machines.ts';
import { badge } from './parts.ts';
import { toned } from './tone.ts';

export const RISK_TONES = { safe: 'good', disruptive: 'warn', destructive: 'bad' } as const;

/** Draws the steps in their order. If many machines get the same step, it is drawn once, with their names. */
export function stepList(plan: Plan, { hosts, voters }: PlanReport, numbers: ReadonlyMap<StepId, number>): Html {
  const addresses = new Map(hosts.map(({ host, address }) => [host, address]));
  const groups = Map.groupBy(plan.steps, (step) => workOf(step, addresses.get(step.on)));
  const alike = new Map([...groups.values()].flatMap((same) => same.map((step) => [step, same] as const)));
  const drawn = plan.steps.map((step) => {
    const same = alike.get(step) ?? [];
    const first = same[0] ?? step;
    const isFolded = areMany(same.length, step.quorum === undefined ? 0 : voters);
    if (isFolded && step !== first) return null;
    const { title, on, risk, changes, effect, id } = step;
    const isRepeated = step !== first && changes.some(({ diff = [] }) => diff.length > 0);
    const earlier = numbers.get(first.id);
    return html`<li id="step-${numbers.get(id)}"><span class="number ${risk !== 'safe' && RISK_TONES[risk]}">${numbers.get(id)}</span><div>
      <p class="split"><b>${title}</b><span>${risk !== 'safe' && badge({ text: risk, tone: RISK_TONES[risk] })} <span class="host">${nameOf(on)}</span></span></p>
      ${changes.map((change) => changeOf(isRepeated ? { summary: change.summary } : change))}
      ${isRepeated && html`<p class="quiet small">The contents are as in <a href="#step-${earlier}">step ${earlier}</a>, with this machine’s own name, address and id.</p>`}
      ${effect !== undefined && html`<p class="quiet">${effect}</p>`}
      ${marginText(step, numbers, voters, plan).map((text) => html`<p class="margin">${text}</p>`)}
      ${isFolded && twinsOf(same.slice(1), numbers)}
    </div></li>\n`;
  });
  return html`<ol class="steps card">${drawn}</ol>`;
}

/** Returns a key that is equal for steps that differ only in the machine's name, address and id. Destructive steps are never grouped. */
function workOf({ id, kind, on, title, risk, changes, effect, quorum }: PlannedStep, address = ''): string {
  if (risk === 'destructive') return id;
  const mark = (word: string): string => (word === on ? '\0name' : word === address ? '\0address' : word);
  const work = JSON.stringify([kind, title, risk, changes, effect, quorum]).replace(/machineId\W+[\da-f]{32}/g, '\0id');
  return work.replace(/[\w-]+(?:[.:]+[\da-f]+\b)*/g, (word) =>
    // An IPv4 address may be followed by a port.
    word.startsWith(`${address}:`) && address.includes('.') ? `\0address${word.slice(address.length)}` : mark(word),
  );
}

function twinsOf(twins: readonly PlannedStep[], numbers: ReadonlyMap<StepId, number>): Html {
  const [from, to] = [twins[0], twins.at(-1)].map((step) => step && numbers.get(step.id));
  return html`<div class="advice"><p>${twins.length} more machines get the same step, between steps ${from} and ${to}.</p>${nameList(twins.map(({ on }) => on))}</div>`;
}

/** New files with more lines than this are collapsed on screen. Changes to existing files are always expanded. */
const MOST_NEW_LINES = 8;

export function changeOf({ summary, diff = [] }: PlannedStep['changes'][number]): Content {
  const { text, tone } = toned((style) => signOf(summary, style));
  const head = html`<p class="change"><span class="${tone}">${text}</span>${summary}</p>`;
  if (diff.length === 0) return head;
  const lines = diff.map((line) => {
    if (line.startsWith('+')) return html`<ins>${line}</ins>`;
    return line.startsWith('-') ? html`<del>${line}</del>` : html`<span>${line}</span>`;
  });
  const shown = html`<pre class="diff">${lines}</pre>`;
  if (!CREATES.test(summary) || diff.length <= MOST_NEW_LINES) return [head, shown];
  return [head, html`<details><summary>Contents ${sizeOf(diff)}</summary>${shown}</details>`];
}
