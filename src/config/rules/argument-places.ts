import { valueOr } from '../draft.ts';
import { argumentOwners, placedEntries } from '../extra-args.ts';
import { normalizeAddress } from '../fields/address.ts';
import { NO_POD_SUBNET } from '../fields/grammar.ts';
import { defaults } from '../schema.ts';
import type { FieldProblem } from '../yaml/issues.ts';
import { quote } from '../yaml/path.ts';
import type { ConfigRule } from './types.ts';

// These rules refuse flags in `extraArgs` that are wrong for their machine, or that conflict with other fields of cluster.yaml.

/** The flags that all API servers must share, because each must read the objects and accept the tokens of the others. */
const SHARED = /^(?:encryption-provider-config|service-account-issuer)$/;

/**
 * Refuses two mistakes in a host's own `extraArgs`. One is a flag for a component that does not run on that host. The other is a flag that must be the same on
 * all API servers (`SHARED`).
 */
export const hostArguments: ConfigRule = (draft) => {
  const members = draft.spec?.etcd?.topology === 'stacked' ? 'control-plane' : 'etcd';
  const idle = (draft.spec?.hosts ?? []).flatMap((host, index) =>
    argumentOwners.flatMap((of): FieldProblem[] => {
      const role = of === 'etcd' ? members : 'control-plane';
      if (host?.extraArgs?.[of] === undefined || host.roles?.includes(role) !== false) return [];
      const message = `has no effect: only machines with the role ${role} run this component`;
      return [
        { code: 'config.node-field', path: ['spec', 'hosts', index, 'extraArgs', of], message, action: 'remove it' },
      ];
    }),
  );
  const shared = placedEntries(draft, 'apiServer')
    .filter(({ name, host }) => host !== undefined && SHARED.test(name))
    .map(({ name, path }) => ({
      code: 'config.unsafe-argument' as const,
      path: [...path, 'name'],
      message: `${quote(name)} must be the same on all control planes`,
      action: 'move it to spec.controlPlane.apiServer.extraArgs',
    }));
  return [...idle, ...shared];
};

const ANY = ['0.0.0.0', '::'];

/** Requires that the API server still listens at its machine's address, and at the loopback address if kube-vip needs it. */
export const bindAddress: ConfigRule = (draft) =>
  placedEntries(draft, 'apiServer').flatMap(({ name, value, path, host }): FieldProblem[] => {
    if (name !== 'bind-address' || typeof value !== 'string') return [];
    const { hosts = [], controlPlane } = draft.spec ?? {};
    const own =
      host === undefined || controlPlane?.loadBalancer?.kind === 'kube-vip' ? [] : [hosts[host]?.address ?? ''];
    if ([...ANY, ...own.map(normalizeAddress)].includes(normalizeAddress(value) ?? '')) return [];
    const message = `${quote(value)} would make an API server unreachable for its probes or its load balancer`;
    const action = 'use 0.0.0.0 or "::"; without kube-vip, a host’s own extraArgs may name its address';
    return [{ code: 'config.unsafe-argument', path: [...path, 'value'], message, action }];
  });

/**
 * Checks a custom `--listen-metrics-urls`. etcd must still serve its metrics at the loopback address, so that the machine's own jobs can read them there. The
 * first URL must have the metrics port, because kubeadm points etcd's probes at that URL.
 */
export const metricsUrls: ConfigRule = (draft) =>
  placedEntries(draft, 'etcd').flatMap(({ name, value, path, host }): FieldProblem[] => {
    if (name !== 'listen-metrics-urls' || typeof value !== 'string') return [];
    const { etcd, hosts = [] } = draft.spec ?? {};
    const port = etcd?.ports?.metrics ?? defaults.ports.metrics;
    const loopback = hosts[0]?.address?.includes(':') === true ? '::1' : '127.0.0.1';
    const urls = value.split(',').map((url) => /^https?:\/\/\[?(.*?)\]?:(\d+)$/.exec(url) ?? []);
    const addresses = urls.map(([, address = '']) => normalizeAddress(address) ?? '');
    const local = [...ANY, loopback];
    const possible = host === undefined ? local : [...local, normalizeAddress(hosts[host]?.address ?? '')];
    const isRead = urls.some(
      ([url = '', , at], n) => url.startsWith('http:') && Number(at) === port && local.includes(addresses[n] ?? ''),
    );
    if (isRead && Number(urls[0]?.[2]) === port && addresses.every((address) => possible.includes(address))) return [];
    const message = `${quote(value)} does not fit the metrics port ${port}, or names an address that not every member has`;
    const action = `begin with http://0.0.0.0:${port} or the loopback address; only a host’s own extraArgs may add its address`;
    return [{ code: 'config.unsafe-argument', path: [...path, 'value'], message, action }];
  });

/** Checks the flags with which the controller manager gives each node its pod addresses. kubeadm sets them if the cluster has a pod subnet. */
export const nodeSubnetArguments: ConfigRule = (draft) => {
  const { network } = draft.spec ?? {};
  const hasSubnet = valueOr(network, 'podSubnet', '') !== NO_POD_SUBNET;
  const isFlannel = valueOr(network?.cni, 'kind', 'flannel') === 'flannel';
  const entries = placedEntries(draft, 'controllerManager');
  const hasCidr = hasSubnet || entries.some(({ name, value }) => name === 'cluster-cidr' && value !== null);
  return entries.flatMap(({ name, value, path }): FieldProblem[] => {
    const refused = (message: string, action: string): FieldProblem[] => [
      { code: 'config.reserved-argument', path: [...path, 'name'], message: `${quote(name)} ${message}`, action },
    ];
    const decided = 'is decided by keelson or kubeadm';
    if (name === 'cluster-cidr' && hasSubnet) return refused(decided, 'use spec.network.podSubnet');
    if (name === 'service-cluster-ip-range' && hasSubnet) return refused(decided, 'use spec.network.serviceSubnet');
    if (name !== 'allocate-node-cidrs' || value === undefined) return [];
    if (value !== 'true') return isFlannel ? refused('must be true for flannel', 'remove it') : [];
    return hasCidr ? [] : refused('needs a network for pods', 'use spec.network.podSubnet, or add cluster-cidr');
  });
};
