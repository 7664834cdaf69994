import type { HostId } from '../model/ids.ts';
import { backupTargets } from './backup.ts';
import { programOf } from './bundle.ts';
import type { Desired } from './types.ts';

/** A program that cluster.yaml needs on a machine, and that comes from the machine's distribution. */
export interface NeededProgram {
  program: string;
  /** The name of its package, by package manager. */
  from: { apt: string; dnf: string };
  neededBy: 'the kubelet' | 'the load balancer' | 'backups';
}

/** The packages that are not named after their program. */
const PACKAGES: Readonly<Record<string, NeededProgram['from']>> = {
  sftp: { apt: 'openssh-client', dnf: 'openssh-clients' },
};

/**
 * Lists the distribution's programs that a machine needs, except those in the bundle. With `source: packages`, the step `packages` installs them. Otherwise the
 * user does.
 */
export function neededPrograms(desired: Desired, on: HostId): readonly NeededProgram[] {
  const { software, config, hosts } = desired;
  const installs = software.source === 'packages';
  const balances = runsBalancerServices(desired, on);
  const backsUp = config.spec.backup !== undefined && hosts.has(on);
  const sendsBy = (kind: string): boolean => backsUp && backupTargets(config).some((target) => target.kind === kind);
  const table: readonly (readonly [string, NeededProgram['neededBy'], boolean])[] = [
    ['containerd', 'the kubelet', installs && hasKubelet(desired, on)],
    ['haproxy', 'the load balancer', balances || runsLocalBalancer(desired, on)],
    ['keepalived', 'the load balancer', balances],
    // keepalived's check works without curl, but then sees only whether haproxy listens.
    ['curl', 'the load balancer', balances && installs],
    ['age', 'backups', backsUp],
    ['tar', 'backups', backsUp],
    ['curl', 'backups', sendsBy('s3') && !(balances && installs)],
    ['sftp', 'backups', sendsBy('ssh')],
  ];
  const isBundled = (program: string): boolean =>
    software.source === 'bundle' && programOf(software.bundle.manifest, program) !== undefined;
  return table
    .filter(([program, , isNeeded]) => isNeeded && !isBundled(program))
    .map(([program, neededBy]) => ({ program, from: PACKAGES[program] ?? { apt: program, dnf: program }, neededBy }));
}

/** Whether the machine is a node or has an etcd member. Only a dedicated load balancer machine is neither. */
export function hasKubelet({ hosts, nodes }: Desired, on: HostId): boolean {
  return hosts.has(on) || nodes.some(({ host }) => host === on);
}

export function runsBalancerServices({ loadBalancer }: Desired, on: HostId): boolean {
  return (
    loadBalancer?.kind === 'haproxy-keepalived' &&
    loadBalancer.runs.as === 'service' &&
    loadBalancer.hosts.some(({ host }) => host === on)
  );
}

export function runsLocalBalancer({ localBalancer, nodes }: Desired, on: HostId): boolean {
  return localBalancer !== null && nodes.some(({ host }) => host === on);
}
