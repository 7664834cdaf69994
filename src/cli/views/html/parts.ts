import type { Finding } from '../../../model/finding.ts';
import { withoutSecretValues } from '../../../model/redact.ts';
import { fold } from '../human/fold.ts';
import { names } from '../human/host-names.ts';
import { moment } from '../human/text.ts';
import { type Content, type Html, html } from './html.ts';
import type { Tone, Toned } from './tone.ts';

const SIGNS = { good: '✓', warn: '!', bad: '✕', plain: '·' } as const;

export function sign(tone: Tone): Html {
  return html`<span class="sign ${tone}" aria-hidden="true">${SIGNS[tone]}</span>`;
}

export function badge({ text, tone }: Toned): Html {
  return html`<span class="badge ${tone}">${text}</span>`;
}

export function section(title: string, body: Content, about?: string): Html {
  return html`<section><h2>${title}</h2>${about !== undefined && html`<p class="about">${about}</p>`}${body}</section>\n`;
}

/** Returns one entry of a list of findings, requirements or problems. */
export function entry(tone: Tone, body: Content): Html {
  return html`<li>${sign(tone)}<div>${body}</div></li>\n`;
}

export function entries(all: readonly Html[]): Content {
  return all.length > 0 && html`<ul class="entries card">${all}</ul>`;
}

export function nextAction(action: string): Html {
  return html`<p class="quiet"><b>Next:</b> ${action}</p>`;
}

const SEVERITIES = { error: 'bad', warning: 'warn', info: 'plain' } as const;

export function findingEntries(findings: readonly Finding[]): Html[] {
  return fold(findings).map(({ finding: { severity, code, host, message, details = [], action }, others }) =>
    entry(SEVERITIES[severity], [
      html`<p>${host !== undefined && !message.includes(host) && `${host}: `}${message}</p>`,
      details.map((line) => html`<p>${line}</p>`),
      others.length > 0 && html`<p>The same on ${names(others)}.</p>`,
      nextAction(action),
      html`<p class="quiet small">${severity} · <code>${code}</code></p>`,
    ]),
  );
}

export function findingsSection(title: string, findings: readonly Finding[]): Content {
  return findings.length > 0 && section(title, entries(findingEntries(findings)));
}

type Column<T> = readonly [head: string, cell: (row: T) => Content];

/** Returns a table. On a narrow screen each row becomes a block, and each cell shows its column heading. */
export function table<T>(columns: readonly Column<T>[], rows: readonly T[]): Content {
  if (rows.length === 0) return null;
  const cells = (row: T) => columns.map(([head, cell]) => html`<td data-head="${head}">${cell(row) ?? '–'}</td>`);
  return html`<div class="card"><table>
    <thead><tr>${columns.map(([head]) => html`<th scope="col">${head}</th>`)}</tr></thead>
    <tbody>${rows.map((row) => html`<tr>${cells(row)}</tr>\n`)}</tbody>
  </table></div>`;
}

/** A name and its value, for a list of facts in an HTML report. A fact without a value is not shown. */
export type Fact = readonly [name: string, value: Content];

export function facts(all: readonly Fact[]): Html {
  const known = all.filter(([, value]) => value !== false && value !== null && value !== undefined);
  return html`<dl class="facts">${known.map(([name, value]) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>`;
}

/** Draws etcd's voting members as dots, with a line that marks the quorum size. */
export function voterDots(voters: { all: number; up: number; needed: number; unknown?: number }): Html {
  const { all, up, needed, unknown = 0 } = voters;
  const dots = Array.from({ length: Math.max(all, up) }, (_, n) => [
    html`<i class="${n < up ? 'up' : n < up + unknown ? 'unsure' : 'down'}"></i>`,
    n + 1 === needed && html`<b></b>`,
  ]);
  return html`<span class="dots" role="img" aria-label="${up} of ${all} up, ${needed} needed">${dots}</span>`;
}

export function programOutput(text: string): Content {
  return text.trim() !== '' && html`<pre><span>${withoutSecretValues(text.trimEnd())}</span></pre>`;
}

/** Formats a time with `UTC` instead of `Z`, because not every reader knows that notation. */
export function utc(iso: string): string {
  return moment(iso).replace(/Z$/, ' UTC');
}

export function capital(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** Returns the position of `value` between `from` and `to` as a percentage, clamped to that range. */
export function share(value: number, from: number, to: number): number {
  const part = (value - from) / (to - from);
  return Number.isNaN(part) ? 0 : Math.round(Math.min(1, Math.max(0, part)) * 10_000) / 100;
}

/** Draws a bar in an SVG. Its position is set with attributes, because the Content Security Policy forbids inline styles. */
export function bar(from: number, to: number, tone: Tone): Html {
  const least = 0.6;
  const width = Math.max(least, to - from);
  return html`<rect class="${tone}" x="${Math.min(from, 100 - least)}%" y="50%" width="${width.toFixed(2)}%" height="10" rx="3" transform="translate(0 -5)"/>`;
}
