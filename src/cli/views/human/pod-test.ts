import type { PodTestReport, TestedNode } from '../../../operations/pod-test/operation.ts';
import { findingsBlock } from './finding.ts';
import type { Style } from './style.ts';
import { table } from './table.ts';
import { harmlessReport } from './text.ts';

export function podTestLines(given: PodTestReport, style: Style, columns: number): string[] {
  const { cluster, passed, nodes, findings } = harmlessReport(given);
  const shown = (result: boolean | null): string => (result === null ? '-' : result ? 'yes' : style.red('no'));
  return [
    `${style.bold(`Pod test of cluster ${cluster}`)}: ${passed ? style.green('passed') : style.red('not passed')}`,
    '',
    ...table<TestedNode>(
      [
        { head: 'NODE', cell: ({ host }) => host },
        { head: 'POD STARTS', cell: ({ starts }) => shown(starts) },
        { head: 'RESOLVES NAMES', cell: ({ dns }) => shown(dns) },
        { head: 'REACHES OTHER NODES', cell: ({ otherNodes }) => shown(otherNodes) },
      ],
      nodes,
      style,
      columns - 2,
    ).map((line) => `  ${line}`),
    ...(passed ? [] : ['', ...findingsBlock('Findings', findings, style, columns).slice(0, -1)]),
  ];
}
