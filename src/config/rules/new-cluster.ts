import { entriesOf, placedEntries } from '../extra-args.ts';
import { formatPrefix } from '../fields/prefix.ts';
import type { ClusterConfig } from '../schema.ts';
import { quote } from '../yaml/path.ts';
import { clusterNetworks } from './cluster-networks.ts';
import { unsafeArguments, wrongValue } from './component-arguments.ts';
import type { SettingMistake } from './component-settings.ts';
import { fullPodNetwork, networkOverlap } from './networks.ts';

// keelson gives no cluster these values, but kubeadm accepts them, so a cluster may already run with one. state/unusable-settings.ts tells the two cases apart.

function hostBits(config: ClusterConfig): readonly SettingMistake[] {
  return clusterNetworks(config)
    .filter(({ prefix }) => !prefix.exact)
    .map(({ name, text, prefix }) => ({
      code: 'config.invalid-value',
      path: ['spec', 'network', name],
      message: `${quote(text)} is an address within ${formatPrefix(prefix)}`,
      action: `write ${formatPrefix(prefix)}`,
      ifRunning: `leave it: Kubernetes reads it as ${formatPrefix(prefix)}`,
    }));
}

/** Matches the spellings that Go's ParseBool reads as false. */
const FALSE = /^(?:0|f|F|false|False|FALSE)$/;

/** Whether the API server of this control plane refuses all anonymous requests. */
export function refusesAnonymous(config: ClusterConfig, host: string): boolean {
  return FALSE.test(
    entriesOf(config, 'apiServer', host).findLast(({ name }) => name === 'anonymous-auth')?.value ?? '',
  );
}

function failingHealthChecks(config: ClusterConfig): readonly SettingMistake[] {
  const { controlPlane, hosts } = config.spec;
  const kind = controlPlane?.loadBalancer?.kind;
  if (kind !== 'haproxy-keepalived' && kind !== 'local') return [];
  if (!hosts.some(({ name, roles }) => roles.includes('control-plane') && refusesAnonymous(config, name))) return [];
  return [
    {
      code: 'config.unsafe-argument',
      path: ['spec', 'controlPlane', 'loadBalancer'],
      message: 'haproxy’s health checks are anonymous, so an API server with anonymous-auth=false counts as down',
      action: 'remove anonymous-auth from extraArgs, and apply that before you add the load balancer',
    },
  ];
}

/** Finds the other spellings of false. `componentArguments` refuses the usual one. */
function anonymousOff(config: ClusterConfig): readonly SettingMistake[] {
  return placedEntries(config, 'apiServer').flatMap(({ name, value, path }): SettingMistake[] => {
    const isOff = name === 'anonymous-auth' && value !== 'false' && FALSE.test(value ?? '');
    const wrong = isOff ? wrongValue('apiServer', name, 'false') : undefined;
    if (wrong === undefined) return [];
    const message = `${quote(value ?? '')} ${wrong.message}`;
    return [{ code: 'config.unsafe-argument', path: [...path, 'value'], message, action: wrong.action }];
  });
}

function adoptedArguments(config: ClusterConfig): readonly SettingMistake[] {
  return unsafeArguments(config, 'adopted');
}

/** Finds the values that are errors where a plan would bring them about, and warnings for a cluster that runs with them. */
export function newClusterMistakes(config: ClusterConfig): readonly SettingMistake[] {
  return [hostBits, networkOverlap, fullPodNetwork, anonymousOff, adoptedArguments, failingHealthChecks].flatMap(
    (rule) => rule(config).map((one): SettingMistake => ({ ...one, refusesPlan: true })),
  );
}

/** Finds load balancer machines beside local load balancers. Only a cluster that comes from their virtual IP may list them, and for it they are no mistake. */
export function idleBalancerHosts({ spec }: ClusterConfig): readonly (SettingMistake & { name: string })[] {
  if (spec.controlPlane?.loadBalancer?.kind !== 'local') return [];
  return spec.hosts.flatMap(({ name, roles }, index) =>
    roles.includes('load-balancer')
      ? {
          name,
          code: 'config.load-balancer',
          path: ['spec', 'hosts', index, 'roles'],
          message: 'has the role load-balancer, which kind: local does not use',
          action: 'remove the machine, or give it the role worker',
        }
      : [],
  );
}
