import type { ReleaseReport } from '../../../operations/release/release.ts';
import { findingsBlock } from './finding.ts';
import { summaryLines } from './runs.ts';
import type { Style } from './style.ts';
import { harmlessReport, moment, wrap } from './text.ts';

/** Formats the final output of `keelson release`, which hands a cluster back to plain kubeadm: a summary of the run, and the user's tasks from now on. */
export function releaseLines(report: ReleaseReport, style: Style, columns: number): string[] {
  const { handover, cluster, outcome } = harmlessReport(report);
  if (outcome === 'nothing-to-do') return [`Nothing to do: keelson does not manage ${cluster}.`];
  const summary = summaryLines(report, { style, next: [] });
  if (handover === undefined) return summary;
  const { ends, firstCertificate: first, differences, upgrade, vault } = handover;
  const sentences = [
    first && `The first certificate expires on ${moment(first.notAfter)}: ${first.path} on ${first.host}.`,
    differences?.length === 0 &&
      'A dry run of kubeadm with kubeadm-config and the patches gives the running manifests.',
    vault && `Keep ${vault} and your identity file: older backups need them.`,
  ];
  return [
    ...summary,
    '',
    style.bold(`keelson no longer manages ${cluster}.`),
    ...sentences.flatMap((text) => (text ? wrap(text, columns) : [])),
    '',
    ...(ends.length === 0
      ? []
      : [style.bold('This has ended'), ...ends.flatMap((one) => wrap(one, columns, '  ')), '']),
    ...findingsBlock('Before the next upgrade', differences ?? [], style, columns),
    ...(upgrade === null
      ? []
      : [
          style.bold('To upgrade the first control plane, and then each other node'),
          `  ${upgrade.first}`,
          `  ${upgrade.others}`,
        ]),
  ];
}
