import type { ClusterAnswers, ConfigProblem } from '../../operations/init.ts';

// During `keelson init`, cluster.yaml does not exist yet. So this file rewrites configuration problems to name flags and questions instead of fields.

export type Host = ClusterAnswers['hosts'][number];

export const HOST_FLAGS = {
  etcd: '--host',
  'control-plane': '--control-plane',
  worker: '--worker',
  'load-balancer': '--load-balancer',
} as const;

/** The roles in the order in which cluster.yaml lists their machines. */
export const ROLES = ['etcd', 'control-plane', 'worker', 'load-balancer'] as const;

const FLAGS: readonly (readonly [field: RegExp, flag: string])[] = [
  [/^metadata\.name$/, '--name'],
  [/^spec\.kubernetesVersion$/, '--kubernetes-version'],
  [/^spec\.ssh\.user$/, '--user'],
  [/^spec\.software\.bundle$/, '--bundle'],
  [/^spec\.software/, '--source'],
];

interface FlagProblem {
  /** The flag with the wrong value, such as `--virtual-ip` or `--worker, machine 2, its address`. */
  flag: string;
  message: string;
}

/** Rewrites a configuration problem so that it names flags instead of fields. Returns null if the problem duplicates another one. */
export function inFlags({ code, path, message, action }: ConfigProblem, answers: ClusterAnswers): FlagProblem | null {
  // This endpoint was derived from the virtual IP. The same problem is already reported for the virtual IP.
  if (path === 'spec.controlPlane.endpoint' && answers.endpoint === undefined) return null;
  const what = message.replace(/spec\.hosts\[(\d+)\](?:\.\w+)?/g, (_path, index) => machineOf(Number(index), answers));
  return { flag: flagOf(path, code, answers), message: `${what}; ${ACTIONS[code] ?? action}` };
}

/** Advice for `keelson init`, by problem code. It replaces the usual advice, which mentions fields that have no flag. */
const ACTIONS: Partial<Record<ConfigProblem['code'], string>> = {
  'config.even-members':
    'use an odd number; for an even one, make the file with one machine less, then add the last machine to the file, and give the reason in spec.etcd.allowEvenMembers',
  'config.control-plane-endpoint':
    'give --virtual-ip with an unused address of their subnet, or --endpoint with the name or address and port of a load balancer of your own, or neither',
  'config.load-balancer-port':
    'choose another port, such as 8443, or give haproxy machines of its own with --load-balancer',
};

/** Returns a label such as `machine 2 of --worker`. Machines are counted from 1, separately for each flag. */
function machineOf(index: number, { hosts }: ClusterAnswers): string {
  const role = hosts[index]?.role ?? 'etcd';
  const number = hosts.slice(0, index + 1).filter((host) => host.role === role).length;
  return `machine ${number}${hosts.every((host) => host.role === role) ? '' : ` of ${HOST_FLAGS[role]}`}`;
}

/** Returns the flag that sets the given field of cluster.yaml. For a field of a machine, the result also contains the machine's number. */
function flagOf(path: string, code: ConfigProblem['code'], answers: ClusterAnswers): string {
  const host = /^spec\.hosts\[(\d+)\]\.?(.*)$/.exec(path);
  if (host !== null) {
    const role = answers.hosts[Number(host[1])]?.role ?? 'etcd';
    const number = machineOf(Number(host[1]), answers).replace(/ of .*/, '');
    return `${HOST_FLAGS[role]}, ${number}${host[2] === '' ? '' : `, its ${host[2]}`}`;
  }
  const whole = path === 'spec.controlPlane' && answers.virtualIp !== undefined;
  if (whole || path.startsWith('spec.controlPlane.loadBalancer')) return '--virtual-ip';
  if (path.startsWith('spec.controlPlane') || code === 'config.control-plane-endpoint') return '--endpoint';
  if (path.startsWith('spec.hosts')) return answers.topology === 'stacked' ? '--control-plane' : '--host';
  if (path.startsWith('spec.etcd') || path === 'spec') return '--topology';
  return FLAGS.find(([field]) => field.test(path))?.[1] ?? path;
}
