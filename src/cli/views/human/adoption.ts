import { isAbsolute, relative } from 'node:path';
import type { AdoptionProposal, AdoptionReport } from '../../../operations/unmanaged/adoption-report.ts';
import { findingsBlock } from './finding.ts';
import type { Style } from './style.ts';
import { joinAllWords, pluralize, wrap } from './text.ts';

/** Returns a path relative to the working directory, if it lies inside it. */
export function shortPath(path: string): string {
  const short = relative(process.cwd(), path);
  return short.startsWith('..') || isAbsolute(short) ? path : short;
}

/** The most items of a list that the terminal shows. The JSON document has all. */
const MOST = 12;

function section(title: string, items: readonly string[], style: Style, columns: number): string[] {
  if (items.length === 0) return [];
  const shown = items.length > MOST ? [...items.slice(0, MOST - 1), `and ${items.length - MOST + 1} more`] : items;
  return [
    style.bold(title),
    ...shown.flatMap((item) => wrap(item, columns - 4).map((line, n) => `${n === 0 ? '  ' : '    '}${line}`)),
    '',
  ];
}

export function proposalLines(proposal: AdoptionProposal, style: Style, columns: number): string[] {
  const { cluster, kubernetesVersion, topology, hosts, kept, leftOut, files, installer } = proposal;
  const machines = [
    ['control-plane', 'control plane'],
    ['etcd', 'etcd machine'],
    ['worker', 'worker'],
  ].flatMap(([role, word = '']) => {
    const number = hosts.filter((host) => host.role === role).length;
    return number === 0 ? [] : [pluralize(number, word)];
  });
  const written = [
    shortPath(files.configuration),
    ...(files.patches === null ? [] : [`${shortPath(files.patches)}/`]),
    `${shortPath(files.vault)}/: the vault, with encrypted copies of the CAs’ keys`,
    ...(files.backup === null ? [] : [`${shortPath(files.backup)}: etcd’s data and the cluster’s keys, encrypted`]),
  ];
  const notes = [
    ...(installer === null
      ? []
      : [`Do not run ${installer} on this cluster again: it would overwrite keelson’s changes.`]),
    ...(files.backup === null
      ? ['Certificates have expired, so no backup can be made yet. The first keelson apply renews them.']
      : []),
    ...(proposal.sawNodes
      ? []
      : [
          'The API does not answer, so keelson knows only the workers that you have named. Add the others to cluster.yaml later.',
        ]),
  ];
  return [
    '',
    `${style.bold(`Adoption of ${cluster}`)}: Kubernetes ${kubernetesVersion} with ${topology} etcd, ${joinAllWords(machines)}`,
    `kubeadm makes all ${proposal.proven} running manifests from the new files.`,
    '',
    ...section(
      'Kept',
      kept.map(({ what, host, names }) => `${what}${host === undefined ? '' : ` on ${host}`}: ${names.join(', ')}`),
      style,
      columns,
    ),
    ...section(
      'Left alone, and not in cluster.yaml',
      leftOut.map(({ name, because }) => `${name}: ${because}`),
      style,
      columns,
    ),
    ...(proposal.warnings.length === 0 ? [] : [...findingsBlock('Warnings', proposal.warnings, style, columns), '']),
    ...section('New files on this computer', written, style, columns),
    ...section('Note', notes, style, columns),
  ];
}

const INCOMPLETE =
  'No API server has answered, so the first keelson apply may restart etcd and other components, and there may be further holds.';

export function adoptedLines(
  { identityMade, holds, firstApply, isPreviewComplete }: AdoptionReport,
  style: Style,
  columns: number,
): string[] {
  const preview =
    'refusals' in firstApply
      ? [...findingsBlock('keelson apply would be refused', firstApply.refusals, style, columns), '']
      : isPreviewComplete || firstApply.disruptive.length > 0
        ? restartLines(firstApply, style, columns)
        : [];
  return [
    'The files are written. No machine was changed.',
    ...(identityMade === null
      ? []
      : [`Keep a copy of ${identityMade}: only this new key opens the vault and the backup.`]),
    '',
    ...section(
      'Holds',
      holds.map(({ what, blocks }) => `${what} It blocks ${joinAllWords(blocks)}.`),
      style,
      columns,
    ),
    ...preview,
    ...(isPreviewComplete ? [] : [...wrap(INCOMPLETE, columns), '']),
    'next: keelson plan --diff     shows those steps, and changes nothing',
    '      keelson adopt --finish  lets keelson manage the cluster, and restarts nothing',
    '      keelson adopt --undo    removes the files',
  ];
}

function restartLines(
  { steps, disruptive }: { steps: number; disruptive: readonly string[] },
  style: Style,
  columns: number,
): string[] {
  const title = `The first keelson apply will have ${pluralize(steps, 'step')}`;
  return disruptive.length === 0
    ? [`${title}, and will restart nothing.`, '']
    : section(`${title}. These are disruptive:`, disruptive, style, columns);
}
