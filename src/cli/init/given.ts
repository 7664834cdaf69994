import { KeelsonError } from '../../model/errors.ts';
import type { ClusterAnswers } from '../../operations/init.ts';
import type { TypedMachine } from '../../operations/init-machines.ts';
import { ROLES } from './in-flags.ts';
import { parseMachine, parseMachines } from './machines.ts';

// Reads and checks the values that were given as flags of `keelson init`.

export type Given = Readonly<Record<string, unknown>>;

const TOPOLOGIES = ['external', 'stacked'] as const;
export const POD_NETWORKS = ['flannel', 'cilium', 'calico'] as const;
export const SOURCES = ['packages', 'bundle', 'preinstalled'] as const;

/** Throws if `--source bundle` is given without `--bundle`, or if `--bundle` is given with another source. */
export function checkBundle(source: ClusterAnswers['source'], bundle: string | undefined): void {
  if (source === 'bundle' && bundle === undefined)
    throw new KeelsonError('usage', '--source bundle needs --bundle DIR, the directory of the bundle', {
      action: 'Give --bundle DIR, or another --source: packages, preinstalled.',
    });
  if (source !== 'bundle' && bundle !== undefined)
    throw new KeelsonError('usage', `--bundle goes with --source bundle, not with --source ${source}`, {
      action: 'Leave one of the two out.',
    });
}

/** Throws if there are load balancer machines but no virtual IP. keelson cannot choose the address itself. */
export function checkVirtualIp(hosts: readonly TypedMachine[], virtualIp: string | undefined): void {
  if (virtualIp !== undefined || hosts.every(({ role }) => role !== 'load-balancer')) return;
  throw new KeelsonError(
    'usage',
    '--load-balancer needs --virtual-ip ADDRESS, the address that the load balancers share',
    {
      action: 'Give --virtual-ip with an unused address of their subnet.',
    },
  );
}

export type Entrance = Pick<ClusterAnswers, 'virtualIp' | 'endpoint'>;

/** Returns the virtual IP and the endpoint as answers for `keelson init`. An empty string counts as no answer. */
export function entrance(virtualIp = '', endpoint = ''): Entrance {
  return { ...(virtualIp === '' ? {} : { virtualIp }), ...(endpoint === '' ? {} : { endpoint }) };
}

export function hostsOf(given: Given): readonly TypedMachine[] {
  return ROLES.flatMap((role) => {
    const words = given[OPTIONS[role]] as readonly string[] | undefined;
    // An empty value, as from an unset variable, is refused instead of giving no machine.
    return (words ?? []).flatMap((text) =>
      /[^\s,]/.test(text) ? parseMachines(text, role) : parseMachine(text, role),
    );
  });
}

/** The option that lists the machines of each role, under the camel-case name that commander gives it. */
const OPTIONS = {
  etcd: 'host',
  'control-plane': 'controlPlane',
  worker: 'worker',
  'load-balancer': 'loadBalancer',
} as const;

/**
 * Returns the topology from `--topology`. Without that flag, etcd is stacked if machines are given and none is a dedicated etcd machine. Otherwise it is
 * external.
 */
export function topologyOf(given: Given, hosts: readonly TypedMachine[]): Pick<ClusterAnswers, 'topology'> {
  const said = TOPOLOGIES.find((topology) => topology === given.topology);
  return {
    topology: said ?? (hosts.length > 0 && hosts.every(({ role }) => role !== 'etcd') ? 'stacked' : 'external'),
  };
}

export function podNetwork(value: unknown): Pick<ClusterAnswers, 'podNetwork'> {
  const name = POD_NETWORKS.find((one) => one === value);
  return name === undefined ? {} : { podNetwork: name };
}

export function word(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}

export function source(value: unknown): ClusterAnswers['source'] | undefined {
  return SOURCES.find((s) => s === value);
}
