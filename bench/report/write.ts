import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { headline } from './headline.ts';
import {
  backupSection,
  clusterSection,
  fanOutSection,
  farSection,
  installSection,
  largeSection,
  memorySection,
  noOpSection,
  restoreSection,
  setSection,
  startSection,
  transferSection,
  upgradeSection,
} from './sections.ts';
import { fullSource, readSuite } from './source.ts';
import { targetsSection } from './targets.ts';

const BEGIN = '<!-- results: begin -->';
const END = '<!-- results: end -->';
const readme = join(import.meta.dirname, '../README.md');
export const ownResults = join(import.meta.dirname, '../results');

const sections = {
  install: installSection,
  'no-op': noOpSection,
  'fan-out': fanOutSection,
  stacked: clusterSection('Three control planes with a stacked etcd and a worker'),
  external: clusterSection('Three etcd machines, two control planes and a worker'),
  restore: restoreSection,
  far: farSection,
  large: largeSection,
  transfer: transferSection,
  upgrade: upgradeSection,
  statefulset: setSection,
  backup: backupSection,
  memory: memorySection,
  start: startSection,
} as const;

/** Writes the whole report beside the results, and returns its path. The project's own results also make the table in bench/README.md. */
export function writeReport(results: string): string {
  const suites = Object.entries(sections)
    .map(([name, section]) => ({ ...readSuite(results, name), section }))
    .filter(({ all }) => all.length > 0);
  const report = [
    '# All benchmark results\n',
    '`node bench/report.ts` generates this page. `bench/README.md` has the method. Figures are medians, with 95 % intervals in brackets.\n',
    targetsSection(Object.fromEntries(suites.map(({ name, counting }) => [name, counting]))),
    ...suites.flatMap((suite) => [suite.section(suite.counting), fullSource(suite)]),
  ];
  const file = join(results, 'README.md');
  writeFileSync(file, report.join('\n'));
  if (resolve(results) === ownResults)
    writeFileSync(readme, withReport(readFileSync(readme, 'utf8'), headline(suites)));
  return file;
}

/** Replaces the text between the marks. */
export function withReport(page: string, report: string): string {
  const [from, to] = [page.indexOf(BEGIN), page.indexOf(END)];
  if (from < 0 || to < from) throw new Error(`bench/README.md has lost its marks, ${BEGIN} and ${END}`);
  return `${page.slice(0, from + BEGIN.length)}\n\n${report.trim()}\n\n${page.slice(to)}`;
}
