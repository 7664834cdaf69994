import { stripVTControlCharacters } from 'node:util';
import { parseDocument } from 'yaml';
import { statusPage } from '../../src/cli/views/html/index.ts';
import { planLines } from '../../src/cli/views/human/plan.ts';
import { makeStyle } from '../../src/cli/views/human/style.ts';
import { apply, preview } from '../../src/operations/apply.ts';
import { describeApplied, reported } from '../../test/scenarios/sim/apply.ts';
import { targetIn } from '../../test/scenarios/sim/target.ts';
import { readPage } from '../docs/markdown.ts';
import { picture } from '../record/svg.ts';
import { bareMachines, drive, subjectIn } from '../tour/simulation.ts';

const COLUMNS = 80;
const style = makeStyle(true);
const never = new AbortController().signal;

/** Creates the README's cluster in the simulation. Returns its HTML report, and the plan for a further flag of etcd. */
export async function readmeOutputs(readme: string): Promise<{ plan: readonly string[]; statusPage: string }> {
  const text = readPage(readme).blocks.find(({ language }) => language === 'yaml')?.text ?? '';
  const subject = subjectIn(text);
  const sim = bareMachines(subject);
  const process = sim.process();
  const created = await drive(
    sim,
    reported(process, () => apply(targetIn(process, subject), { confirm: async () => true })),
  );
  if (created.is !== 'done') throw new Error(`the README’s cluster was not created: ${describeApplied(created)}`);

  await using target = targetIn(sim.process(), subject);
  const status = await drive(sim, target.status(never));
  if (status.kind !== 'Status') throw new Error('the README’s cluster has no machines');

  const edited = parseDocument(text);
  edited.setIn(['spec', 'etcd', 'extraArgs'], [{ name: 'snapshot-count', value: '50000' }]);
  await using changed = targetIn(sim.process(), subjectIn(edited.toString()));
  const report = await drive(sim, preview(changed, { signal: never }));
  return {
    plan: planLines(report, { style, columns: COLUMNS, diff: false, verbose: false }),
    statusPage: statusPage(status.report, target.layout?.()),
  };
}

/** The first words of the paragraphs that fit on the README's first screen. */
const SHOWN = /^(?:Plan for |Changed in |cp-0 |\d+ steps)/;

/** Returns the main paragraphs of a plan. Dots stand for the others. */
export function excerpt(plan: readonly string[]): string[] {
  const dots = style.dim('...');
  const paragraphs = plan.join('\n').split('\n\n');
  const kept = paragraphs.map((text) => (SHOWN.test(stripVTControlCharacters(text)) ? `${text}\n` : dots));
  return kept
    .filter((text, n) => text !== dots || kept[n - 1] !== dots)
    .join('\n')
    .replaceAll(`\n\n${dots}`, `\n${dots}`)
    .trimEnd()
    .split('\n');
}

/** Returns an SVG of a terminal that shows a command and its output. */
export function terminalPicture(command: string, output: readonly string[]): string {
  const lines = [`${style.green('$')} ${command}`, ...output];
  return picture([{ atMs: 0, lines }], {
    columns: COLUMNS,
    rows: lines.length,
    holdMs: 1,
    title: `terminal: ${command}`,
  });
}
