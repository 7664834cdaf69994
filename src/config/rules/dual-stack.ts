import { valueOr } from '../draft.ts';
import { placedEntries } from '../extra-args.ts';
import { addressFamily } from '../fields/address.ts';
import type { FieldProblem } from '../yaml/issues.ts';
import { type Path, quote } from '../yaml/path.ts';
import { clusterNetworks } from './cluster-networks.ts';
import { isNode } from './hosts.ts';
import type { ConfigRule } from './types.ts';

function problem(path: Path, message: string, action: string): FieldProblem[] {
  return [{ code: 'config.address-family', path: ['spec', ...path], message, action }];
}

/** Requires that pods, Services and nodes agree on whether the cluster has one address family or two. */
export const dualStack: ConfigRule = (draft) => {
  const { network, hosts = [] } = draft.spec ?? {};
  const count = (field: string): number => clusterNetworks(draft).filter(({ name }) => name === field).length;
  const [pods, services] = [count('podSubnet'), count('serviceSubnet')];
  if (pods === 0 || services === 0) return [];
  if (pods !== services) {
    const [both, one] = pods > services ? ['podSubnet', 'serviceSubnet'] : ['serviceSubnet', 'podSubnet'];
    return problem(['network', both], `has two address families, but ${one} has one`, `add a second network to ${one}`);
  }
  const mask = placedEntries(draft, 'controllerManager').find(
    ({ name, value }) => name === 'node-cidr-mask-size' && value !== null,
  );
  if (pods === 2 && mask !== undefined)
    return problem(
      [...mask.path.slice(1), 'name'],
      'makes the controller manager of a dual-stack cluster exit',
      'use node-cidr-mask-size-ipv4 and node-cidr-mask-size-ipv6',
    );
  return hosts.flatMap((host, index) => {
    if (!isNode(host) || host.address === undefined) return [];
    const [path, given] = [['hosts', index, 'secondaryAddress'], valueOr(host, 'secondaryAddress', null)];
    const action = `give the machine’s ${addressFamily(host.address) === 'IPv4' ? 'IPv6' : 'IPv4'} address`;
    if (given === null && pods === 2 && (network?.cni?.kind ?? 'flannel') === 'flannel')
      return problem(path, 'is missing, and flannel needs it in a dual-stack cluster', action);
    if (given === null || given === undefined) return [];
    if (pods === 1) return problem(path, 'has no effect: spec.network has one address family', 'remove it');
    const isSame = addressFamily(given) === addressFamily(host.address);
    return isSame ? problem(path, `${quote(given)} has the same family as address`, action) : [];
  });
};
