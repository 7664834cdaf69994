import { parseIp } from '../../model/ip.ts';
import { valueOr } from '../draft.ts';
import { normalizeAddress, parseEndpoint } from '../fields/address.ts';
import { defaults } from '../schema.ts';
import { quote } from '../yaml/path.ts';
import { hostsWith } from './hosts.ts';
import type { ConfigRule } from './types.ts';

const code = 'config.control-plane-endpoint';

/**
 * Requires an endpoint when there are several control planes, or a load balancer. kubeadm refuses a second control plane in a cluster without an
 * endpoint. A load balancer without an endpoint would get no clients.
 */
export const controlPlaneEndpoint: ConfigRule = (draft) => {
  const count = hostsWith(draft, 'control-plane').length;
  const section = valueOr(draft.spec, 'controlPlane', null);
  if (section === undefined || (section !== null && 'endpoint' in section)) return [];
  const kind = section?.loadBalancer?.kind;
  // A kind that cannot be read may be meant as local.
  if (kind === 'local' || (kind === undefined && section !== null && 'loadBalancer' in section)) return [];
  const balanced = kind !== undefined && kind !== 'external';
  if (count < 2 && !balanced) return [];
  const why = count < 2 ? 'there is a load balancer' : `there are ${count} control planes`;
  return [
    {
      code,
      path: section === null ? ['spec'] : ['spec', 'controlPlane'],
      message: `has no controlPlane.endpoint, and ${why}`,
      action: `give the name or address and port of the load balancer, such as endpoint: 10.77.0.100:8443${count < 2 ? ', or remove loadBalancer' : '; without one, set loadBalancer: { kind: local }'}`,
    },
  ];
};

/**
 * Checks an endpoint that is an IP address when cluster.yaml has no `loadBalancer`. If there is one control plane, the endpoint must be its API server's
 * address, because any other address is probably a mistake. If there are several, the endpoint is taken to be the user's own load balancer. DNS names are not
 * checked, because the file does not contain their addresses.
 */
export const endpointLeadsSomewhere: ConfigRule = (draft) => {
  const section = draft.spec?.controlPlane;
  const given = section?.endpoint;
  const endpoint = given === undefined ? null : parseEndpoint(given);
  if (endpoint === null || section === undefined || 'loadBalancer' in section || parseIp(endpoint.host) === null)
    return [];
  const path = ['spec', 'controlPlane', 'endpoint'];
  const controlPlanes = hostsWith(draft, 'control-plane').filter(({ address }) => address !== undefined);
  if (controlPlanes.length !== 1) return [];
  if (!controlPlanes.some(({ address }) => normalizeAddress(address ?? '') === endpoint.host)) {
    const message = `${quote(given)} is not the address of a control plane, and there is no load balancer`;
    const action =
      'use the control plane’s address or a DNS name; for a load balancer of your own, add loadBalancer: { kind: external } to spec.controlPlane';
    return [{ code, path, message, action }];
  }
  const apiServer = valueOr(section, 'apiServerPort', defaults.ports.apiServer);
  if (apiServer === undefined || (endpoint.port ?? apiServer) === apiServer) return [];
  const message = `has port ${endpoint.port}, but the API server of that machine listens on ${apiServer}`;
  return [{ code, path, message, action: `use port ${apiServer}, or set spec.controlPlane.apiServerPort` }];
};
