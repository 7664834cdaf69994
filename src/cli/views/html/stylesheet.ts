import { html } from './html.ts';

/**
 * The stylesheet of all HTML reports. The CSS class of each `Tone`, such as `good` or `bad`, sets the colours `--tone` and `--wash`. Printing uses the light
 * theme.
 */
export const stylesheet = html`
  :root {
    color-scheme: light;
    --page: #f6f6f3; --card: #fff; --sunk: #eeeeea; --line: #dcdcd6; --ink: #1e242b; --quiet: #59626d; --link: #24588f;
    --good: #1c6b47; --good-wash: #e3f2e9; --warn: #835400; --warn-wash: #fbf0d5; --bad: #ab2a24; --bad-wash: #fbe7e4;
    --mono: ui-monospace, SFMono-Regular, Menlo, Consolas, "DejaVu Sans Mono", monospace;
  }
  @media screen and (prefers-color-scheme: dark) {
    :root {
      color-scheme: dark;
      --page: #14171b; --card: #1d2127; --sunk: #272c34; --line: #353c46; --ink: #e4e7eb; --quiet: #a0a9b5; --link: #8dbbf0;
      --good: #74cc9f; --good-wash: #193128; --warn: #e6bc62; --warn-wash: #362d17; --bad: #f4978f; --bad-wash: #3d2222;
    }
  }
  .good { --tone: var(--good); --wash: var(--good-wash); }
  .warn { --tone: var(--warn); --wash: var(--warn-wash); }
  .bad { --tone: var(--bad); --wash: var(--bad-wash); }
  .plain, .number:not(.warn, .bad) { --tone: var(--quiet); --wash: var(--sunk); }

  * { box-sizing: border-box; margin: 0; min-width: 0; }
  html { background: var(--page); -webkit-text-size-adjust: 100%; -webkit-print-color-adjust: exact; print-color-adjust: exact; }
  body {
    max-width: 72rem; margin: auto; padding: 3rem 2rem; color: var(--ink); overflow-wrap: anywhere;
    font: 15px/1.5 system-ui, -apple-system, "Segoe UI", Roboto, "Helvetica Neue", Arial, sans-serif; font-variant-numeric: tabular-nums;
  }
  h1 { font-size: 2.2em; line-height: 1.2; letter-spacing: -.02em; margin: .5rem 0 1.25rem; }
  h2 { font-size: 1.25em; letter-spacing: -.01em; }
  h3 { font-size: 1em; }
  h1, h2, h3, b { font-weight: 600; }
  a { color: var(--link); }
  code, pre { font: .86em/1.55 var(--mono); }
  section { margin-top: 2.75rem; }
  section > * + * { margin-top: .75rem; }
  footer { margin-top: 3rem; padding-top: 1rem; border-top: 1px solid var(--line); }
  summary { cursor: pointer; color: var(--link); font-size: .87em; }
  .quiet, .about, .kind, footer, dt, th { color: var(--quiet); }
  .small, footer, dt, th { font-size: .87em; }
  .about { max-width: 50rem; }
  .day { color: var(--quiet); font-size: .87em; display: inline-block; }
  .card { background: var(--card); border: 1px solid var(--line); border-radius: 10px; }
  .split, .kind { display: flex; flex-wrap: wrap; justify-content: space-between; align-items: baseline; gap: .1rem .75rem; }
  .kind b { text-transform: uppercase; letter-spacing: .09em; font-size: .87em; }

  .sign { flex: none; width: 1.5em; height: 1.5em; border-radius: 50%; background: var(--wash); color: var(--tone); font-weight: 700; text-align: center; }
  .badge { display: inline-block; padding: .05em .6em; border-radius: .8em; background: var(--wash); color: var(--tone); font-size: .84em; font-weight: 500; }
  .verdict { display: flex; gap: .9rem; padding: 1.1rem 1.25rem; border-radius: 10px; background: var(--wash); }
  .verdict .sign { background: var(--tone); color: var(--card); font-size: 1.2em; }
  .answer { font-size: 1.2em; font-weight: 600; }
  .facts { display: flex; flex-wrap: wrap; gap: .75rem 2.5rem; }
  header .facts { margin-top: 1.25rem; }
  .digest { display: block; max-width: 36ch; }

  .entries, .steps { list-style: none; padding: 0; }
  .entries > li, .steps > li, .numbered { display: flex; gap: .75rem; }
  .entries > li, .steps > li { padding: .85rem 1rem; }
  li + li, .row + .row, tbody tr { border-top: 1px solid var(--line); }
  li > div, .numbered > div { flex: 1; }
  li > div > * + * { margin-top: .25rem; }
  .advice { margin-top: .5rem; padding: .4rem .7rem; border-radius: 6px; background: var(--page); }
  p.advice { white-space: pre-wrap; }

  table { width: 100%; border-collapse: collapse; }
  th, td { padding: .55rem 1rem; text-align: left; vertical-align: baseline; }
  th { font-weight: 500; overflow-wrap: normal; }

  .quorum { display: flex; align-items: center; gap: .75rem; }
  td .quorum > :last-child { align-self: baseline; }
  .dots { display: inline-flex; flex: none; align-items: center; gap: 4px; }
  .dots i { width: 14px; height: 14px; border: 2px solid var(--quiet); border-radius: 50%; }
  .dots .up { border-color: var(--good); background: var(--good); }
  .dots .unsure { border: 2px dotted var(--warn); }
  .dots b { height: 20px; border-left: 2px solid var(--ink); }

  .zones { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(18rem, 100%), 1fr)); gap: .9rem; }
  .zone { padding: .8rem; border-radius: 12px; background: var(--sunk); }
  .zone h3 { display: flex; flex-wrap: wrap; justify-content: space-between; align-items: baseline; gap: 0 .75rem; padding: 0 .2rem; }
  .zone h3 span { font-size: .87em; font-weight: 400; }
  .vital { padding: 0 .2rem; color: var(--warn); font-size: .87em; }
  .tiles { display: grid; grid-template-columns: repeat(auto-fill, minmax(min(16rem, 100%), 1fr)); gap: .5rem; margin-top: .6rem; }
  .tile { padding: .55rem .75rem; border-left: 4px solid var(--tone); border-radius: 6px; background: var(--card); }
  .tile .small span { display: inline-block; margin-right: .5em; }
  .crowd { grid-column: 1 / -1; }
  .squares { display: flex; flex-wrap: wrap; gap: 2px; margin: .45rem 0; }
  .squares i { width: 8px; height: 8px; border-radius: 2px; background: var(--tone); opacity: .75; }

  .row { display: grid; grid-template-columns: 1fr 1fr; gap: 0 1.5rem; padding: 0 1rem; }
  .row > div { padding: .65rem 0; }
  .row svg { width: 100%; height: 0; min-height: 100%; overflow: visible; }
  .axis { min-height: 2.1rem; }
  svg line { stroke: var(--line); }
  svg line.now { stroke: var(--ink); }
  svg rect, svg circle { fill: var(--tone); }
  svg text { fill: var(--quiet); font-size: 11px; text-anchor: middle; }
  svg text.now { fill: var(--ink); text-anchor: end; }
  svg .first { text-anchor: start; }
  svg .last, svg .beyond { text-anchor: end; }

  .number { flex: none; align-self: start; min-width: 2em; padding: .1em .4em; border-radius: 6px; background: var(--wash); color: var(--tone); font-size: .9em; font-weight: 600; text-align: center; }
  .host { color: var(--quiet); font-size: .87em; }
  .change { padding-left: 1.2em; }
  .change span { display: inline-block; width: 1.2em; margin-left: -1.2em; color: var(--tone); font-weight: 700; }
  .margin { color: var(--warn); }
  pre { margin: .4rem 0; padding: .4rem 0; border: 1px solid var(--line); border-radius: 6px; background: var(--page); white-space: pre-wrap; }
  pre > * { display: block; min-height: 1.55em; padding: 0 .7rem; text-decoration: none; }
  .diff > * { padding-left: calc(.7rem + 2ch); text-indent: -2ch; }
  ins { background: var(--good-wash); color: var(--good); }
  del { background: var(--bad-wash); color: var(--bad); }

  @media screen and (max-width: 44rem) {
    body { padding: 1.5rem .9rem; }
    h1 { font-size: 1.7em; }
    section { margin-top: 2rem; }
    .verdict { padding: .9rem; gap: .7rem; }
    .facts { column-gap: 1.75rem; }
    .entries > li, .steps > li { padding: .75rem; gap: .6rem; }
    .row { grid-template-columns: 1fr; }
    .row > div { padding-bottom: 0; }
    .row svg { height: 2.1rem; min-height: 0; }
    .axis > div, thead { display: none; }
    table, tbody, tr { display: block; }
    tbody tr { padding: .6rem 0; }
    tbody tr:first-child { border: 0; }
    td { display: grid; grid-template-columns: 7rem 1fr; justify-items: start; align-items: baseline; gap: .5rem; padding: .1rem .9rem; }
    td::before { content: attr(data-head); color: var(--quiet); font-size: .87em; }
    td:first-child { display: block; }
    td:first-child::before { content: none; }
    td .quorum { flex-wrap: wrap; row-gap: 0; }
  }
  @page { margin: 16mm 14mm; }
  @media print {
    html { background: none; font-size: 12px; }
    body { max-width: none; padding: 0; font-size: 9pt; }
    h2, h3, .about, .axis, .split, .change { break-after: avoid; }
    .tile, .row, tr, .entries > li, .steps > li:not(:has(pre)) { break-inside: avoid; }
    summary { display: none; }
    details::details-content { content-visibility: visible; }
  }
`;
