import { parseIp } from '../../model/ip.ts';
import { valueOr } from '../draft.ts';
import { addressFamily, normalizeAddress, parseEndpoint } from '../fields/address.ts';
import { LOCAL_PLACE } from '../fields/local-endpoint.ts';
import { privateBlock } from '../fields/prefix.ts';
import { defaults } from '../schema.ts';
import { quote } from '../yaml/path.ts';
import { hostsOf, hostsWith } from './hosts.ts';
import type { ConfigRule } from './types.ts';

const SECTION = ['spec', 'controlPlane', 'loadBalancer'];

/** Checks on which machines the load balancer runs, and whether its settings match its kind. Other rules check the virtual IP and the port. */
export const loadBalancer: ConfigRule = (draft) => {
  const section = draft.spec?.controlPlane?.loadBalancer;
  if (section?.kind === 'local') return [];
  const own = hostsWith(draft, 'load-balancer');
  const onItsOwn = section?.kind === 'haproxy-keepalived' && section.hosts === 'load-balancer';
  if (own.length > 0 && !onItsOwn) {
    return own.map((host) => ({
      code: 'config.load-balancer',
      path: [...host.path, 'roles'],
      message: 'has the role load-balancer, and spec.controlPlane.loadBalancer does not use it',
      action: 'set kind: haproxy-keepalived and hosts: load-balancer there, or remove the machine',
    }));
  }
  if (section === undefined) return [];
  if (onItsOwn && own.length === 0) {
    const action = 'add machines with roles: [load-balancer], or set hosts: control-plane';
    return [
      {
        code: 'config.load-balancer',
        path: [...SECTION, 'hosts'],
        message: 'names machines with the role load-balancer, but there are none',
        action,
      },
    ];
  }
  if (section.kind === 'kube-vip' && section.hosts === 'load-balancer') {
    const action = 'set hosts: control-plane, or kind: haproxy-keepalived';
    return [
      {
        code: 'config.load-balancer',
        path: [...SECTION, 'hosts'],
        message: 'does not work with kube-vip, which runs on control planes',
        action,
      },
    ];
  }
  if (onItsOwn && section.runAs === 'static-pod') {
    const action = 'set runAs: service, or hosts: control-plane';
    return [
      {
        code: 'config.load-balancer',
        path: [...SECTION, 'runAs'],
        message: 'works only on control planes: machines with the role load-balancer have no kubelet',
        action,
      },
    ];
  }
  if (section.kind === 'external' && section.virtualIP !== undefined) {
    const action = 'remove it; give the address of your own load balancer as endpoint';
    return [
      {
        code: 'config.load-balancer',
        path: [...SECTION, 'virtualIP'],
        message: 'has no effect with kind: external',
        action,
      },
    ];
  }
  return [];
};

/** Refuses the fields that would have no effect with `kind: local`. Machines with the role load-balancer may stay, until the cluster has left their virtual IP. */
export const localBalancer: ConfigRule = (draft) => {
  const controlPlane = draft.spec?.controlPlane;
  const section = controlPlane?.loadBalancer;
  const code = 'config.load-balancer' as const;
  const path = ['spec', 'controlPlane', 'endpoint'];
  if (section?.kind !== 'local') {
    const action = 'remove it, and set loadBalancer: { kind: local }';
    return controlPlane?.endpoint === LOCAL_PLACE ? [{ code, path, message: 'is a loopback address', action }] : [];
  }
  const isSet = {
    virtualIP: section.virtualIP !== undefined,
    interface: section.interface !== undefined,
    keepalived: section.keepalived !== undefined,
    images: section.images !== undefined,
    hosts: section.hosts === 'load-balancer',
    runAs: section.runAs === 'static-pod',
  };
  const fields = Object.entries(isSet)
    .filter(([, is]) => is)
    .map(([name]) => ({
      code,
      path: [...SECTION, name],
      message: 'has no effect with kind: local, which runs haproxy as a service on every node',
      action: 'remove it, or set kind: haproxy-keepalived for a virtual IP',
    }));
  if (controlPlane?.endpoint === undefined) return fields;
  const endpoint = {
    code,
    path,
    message: `does not go with kind: local, whose endpoint is ${LOCAL_PLACE} on every node`,
    action: 'remove it; a DNS name for people belongs in apiServer.certSANs',
  };
  return [endpoint, ...fields];
};

export const virtualIp: ConfigRule = (draft) => {
  const controlPlane = draft.spec?.controlPlane;
  const section = controlPlane?.loadBalancer;
  if (section === undefined || (section.kind !== 'haproxy-keepalived' && section.kind !== 'kube-vip')) return [];
  const path = [...SECTION, 'virtualIP'];
  const at = (message: string, action: string) => [{ code: 'config.virtual-ip' as const, path, message, action }];
  if (!('virtualIP' in section)) {
    return [
      {
        code: 'config.virtual-ip',
        path: SECTION,
        message: `has no virtualIP, which ${section.kind} needs`,
        action: 'give an unused address of the machines’ subnet',
      },
    ];
  }
  const ip = section.virtualIP;
  if (ip === undefined) return [];
  const hosts = hostsOf(draft);
  const holder = hosts.find(
    (host) => host.address !== undefined && normalizeAddress(host.address) === normalizeAddress(ip),
  );
  if (holder !== undefined)
    return at(`${quote(ip)} is the address of ${holder.name ?? 'a machine'}`, 'give an address that no machine has');
  const role =
    section.kind === 'haproxy-keepalived' && section.hosts === 'load-balancer' ? section.hosts : 'control-plane';
  const carriers = hostsWith(draft, role).flatMap(({ address }) => (address === undefined ? [] : [address]));
  const [first] = carriers;
  if (first !== undefined && addressFamily(first) !== addressFamily(ip)) {
    return at(
      `${quote(ip)} is an ${addressFamily(ip)} address, and the machines have ${addressFamily(first)} ones`,
      'use one family for the whole cluster',
    );
  }
  const [block, own] = [first === undefined ? null : privateBlock(first), privateBlock(ip)];
  if (first !== undefined && block !== own) {
    return at(
      `${quote(ip)} is ${own === null ? 'no private address' : `in ${own}`}, and ${first} is ${block === null ? 'no private one' : `in ${block}`}`,
      'give an unused address of the machines’ subnet: it moves within one network segment',
    );
  }
  const endpoint = controlPlane?.endpoint === undefined ? null : parseEndpoint(controlPlane.endpoint);
  if (endpoint !== null && parseIp(endpoint.host) !== null && endpoint.host !== normalizeAddress(ip)) {
    return at(
      `${quote(ip)} is not the address of the endpoint, ${endpoint.host}`,
      'use one address for both, or a DNS name that leads to the virtual IP as endpoint',
    );
  }
  return [];
};

export const loadBalancerPort: ConfigRule = (draft) => {
  const controlPlane = draft.spec?.controlPlane;
  const section = controlPlane?.loadBalancer;
  const endpoint = controlPlane?.endpoint === undefined ? null : parseEndpoint(controlPlane.endpoint);
  if (section === undefined || endpoint === null) return [];
  const apiServer = valueOr(controlPlane, 'apiServerPort', defaults.ports.apiServer);
  if (apiServer === undefined) return [];
  // An endpoint without a port uses the API server's port, as in kubeadm.
  const port = endpoint.port ?? apiServer;
  const path = ['spec', 'controlPlane', 'endpoint'];
  const shared = section.kind === 'haproxy-keepalived' && section.hosts !== 'load-balancer';
  if (shared && port === apiServer) {
    const free = port === 8443 ? defaults.ports.apiServer : 8443;
    return [
      {
        code: 'config.load-balancer-port',
        path,
        message: `has port ${port}, on which the API server of the same machine listens`,
        action: `choose another port for haproxy, such as ${free}, or machines of its own with hosts: load-balancer`,
      },
    ];
  }
  if (section.kind === 'kube-vip' && port !== apiServer) {
    return [
      {
        code: 'config.load-balancer-port',
        path,
        message: `has port ${port}, and kube-vip serves only the API servers’ own port, ${apiServer}`,
        action: `use port ${apiServer}`,
      },
    ];
  }
  return [];
};
