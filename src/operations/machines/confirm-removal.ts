import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { Plan } from '../../plan/types.ts';
import { oldNetworkRemoved } from '../../steps/network/old-objects.ts';
import type { PlanReport } from '../reports/plan-report.ts';

/** Returns the machines that the plan removes from the cluster, but that the user has not named. Throws when the user has named a machine that stays. */
export function unnamedRemovals(
  { leaving = [] }: Plan,
  { hosts }: Pick<PlanReport, 'hosts'>,
  named: readonly string[],
  hostsFile?: string,
): HostId[] {
  const stays = named.filter(
    (name) => hosts.some(({ host }) => host === name) && !leaving.some(({ host }) => host === name),
  );
  if (stays.length > 0) {
    throw new KeelsonError(
      'usage',
      `--remove ${stays.join(', ')}: a machine cannot be removed while ${hostsFile ?? 'cluster.yaml'} lists it`,
      {
        action: `First remove the machine from ${hostsFile ?? 'spec.hosts in cluster.yaml'}. --remove only confirms that removal.`,
      },
    );
  }
  return leaving.map(({ host }) => host).filter((host) => !named.includes(host));
}

/**
 * Throws `leave.unnamed` if the removal of a machine needs `--remove NAME`. `--yes` alone is enough to remove one machine. If several machines leave, or if
 * `--remove` is used at all, every leaving machine must be named. So a mistyped name cannot confirm the removal of another machine. Unknown names in `named`
 * are allowed, because those machines may have left already. If the machines come from `hostsFile`, even a single one must be named: a program writes that
 * file, and YAML that is cut off between two machines is still valid.
 */
export function refuseUnnamed(
  { leaving = [] }: Plan,
  unnamed: readonly HostId[],
  named: readonly string[],
  hostsFile?: string,
): void {
  if (unnamed.length === 0 || (leaving.length < 2 && named.length === 0 && hostsFile === undefined)) return;
  const check = hostsFile === undefined ? '' : `Check that ${hostsFile} is complete. `;
  const flags = leaving.map(({ host }) => `--remove ${host}`).join(' ');
  throw new KeelsonError(
    'leave.unnamed',
    `the plan removes ${leaving.map(({ host }) => host).join(', ')} from the cluster, but --remove does not name ${unnamed.join(', ')}`,
    { action: `${check}If this is right, add ${flags}. Nothing was changed.` },
  );
}

/** Returns the name of the pod network that the plan removes; otherwise null. Such a plan removes no machine. */
export function removedNetwork({ steps }: Plan): string | null {
  return Object(steps.find(({ kind }) => kind === oldNetworkRemoved.kind)?.params).name ?? null;
}

export function refuseUnnamedNetwork(name: string): never {
  throw new KeelsonError('leave.unnamed', `the plan replaces the pod network, but --remove does not name ${name}`, {
    action: `All pods lose their network for some minutes. If this is right, add --remove ${name}. Nothing was changed.`,
  });
}
