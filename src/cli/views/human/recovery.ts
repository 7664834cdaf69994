import type { RecoveryPlan } from '../../../operations/recover/plan.ts';
import type { RecoveryReport } from '../../../operations/recover/recover.ts';
import { findingsBlock } from './finding.ts';
import type { Style } from './style.ts';
import { table } from './table.ts';
import { harmlessLine, joinAllWords, pluralize } from './text.ts';

/** Describes the vault that a recovery will rebuild. The user sees this before confirming. */
export function recoveryLines(plan: RecoveryPlan, style: Style, columns: number): string[] {
  const { cluster, clusterUid, folder, lost, etcdClusterId, kubernetesVersion, hosts, keys, findings } = plan;
  return [
    style.bold(`New vault for cluster ${cluster} (${clusterUid})`),
    `  why       ${harmlessLine(lost)}`,
    `  folder    ${folder}`,
    `  machines  ${hosts.join(', ')}`,
    `  versions  Kubernetes ${kubernetesVersion}, etcd cluster ${etcdClusterId}`,
    '',
    ...table(
      [
        { head: 'KEY', cell: ({ name }) => name },
        { head: 'FROM', cell: ({ from }) => placeOf(from, style) },
        {
          head: 'FILE',
          cell: ({ path, from }) => (from === null || from === 'vault' || from === 'cluster.yaml' ? '-' : path),
        },
      ],
      keys,
      style,
      columns,
    ),
    '',
    ...findingsBlock('To know', findings, style, columns),
    'Files of the old vault are kept. Nothing changes on the machines.',
  ];
}

function placeOf(from: RecoveryPlan['keys'][number]['from'], style: Style): string {
  if (from === null) return style.yellow('nowhere');
  return from === 'vault' ? 'the old vault' : from;
}

/** Returns the result of a vault recovery. */
export function recoveredLines(
  { folder, identityMade, setAside, next, unlisted }: RecoveryReport,
  command: string,
): string[] {
  return [
    `The new vault is in ${folder}.`,
    ...(setAside === null ? [] : [`The old files are in ${setAside}.`]),
    ...(identityMade === null
      ? []
      : [
          `The new age identity is in ${identityMade}: keep a copy of it, without it nobody can open the vault.`,
          'Backups that were encrypted for the old identity alone cannot be opened with the new one.',
        ]),
    ...(unlisted.length === 0
      ? []
      : [
          `cluster.yaml does not list ${joinAllWords(unlisted)}: keelson leaves such nodes alone. To remove one, add it to cluster.yaml and run keelson apply, then take it out of the file and apply again.`,
        ]),
    ...nextLines(next),
    `next: ${command}`,
  ];
}

function nextLines(next: RecoveryReport['next']): string[] {
  if (next === null) return [];
  if ('refusals' in next)
    return next.refusals.slice(0, 1).map(({ message }) => `keelson apply refuses: ${harmlessLine(message)}`);
  return [
    next.steps === 0 ? 'There is nothing to apply.' : `keelson apply has ${pluralize(next.steps, 'step')} to do.`,
  ];
}
