import type { CodeEntry } from './entry.ts';

export const loadBalancerCodes = {
  // --- the load balancer and the control plane's endpoint
  'load-balancer.programs': {
    exit: 5,
    when: 'haproxy or keepalived is not installed on a load balancer machine. With the chosen spec.software.source, keelson cannot install them for you.',
    action:
      'Install both with the package manager of the machine, or choose another spec.controlPlane.loadBalancer.kind.',
  },
  'load-balancer.foreign': {
    exit: 5,
    when: 'haproxy or keepalived on a machine is already in use for something else: its configuration file is neither from keelson nor the default of the package. keelson does not overwrite the file, and does not stop the service.',
    action:
      'Move the existing service to another machine, and remove the file that the message names. Or choose other machines for the load balancer.',
  },
  'load-balancer.image': {
    exit: 5,
    when: 'The load balancer is configured to run as static pods, but the software bundle does not contain the images for these pods, or a machine has not imported them.',
    action:
      'Add the images to the bundle, or set spec.controlPlane.loadBalancer.images to images in the bundle, or choose another spec.controlPlane.loadBalancer.kind.',
  },
  'load-balancer.router-id': {
    exit: 5,
    when: 'Another VRRP group on the network already uses the virtual router ID of this load balancer. keelson checks this only before the cluster is created, only with IPv4, and only on machines with perl.',
    action: 'Set spec.controlPlane.loadBalancer.keepalived.virtualRouterID to an unused ID.',
  },
  'load-balancer.network': {
    exit: 5,
    when: 'The network interface for the virtual IP does not exist, or has no subnet that contains the virtual IP.',
    action: 'Correct spec.controlPlane.loadBalancer.virtualIP or spec.controlPlane.loadBalancer.interface.',
  },
  'load-balancer.split': {
    exit: 1,
    when: 'Several machines of the load balancer have the virtual IP at the same time, so clients reach a different machine each time.',
    action:
      'Allow VRRP (IP protocol 112) between these machines in every firewall and virtual switch, then run the same command again.',
  },
  'load-balancer.address-taken': {
    exit: 5,
    when: 'A machine on the network already uses the virtual IP of the new cluster.',
    action: 'Set spec.controlPlane.loadBalancer.virtualIP to an unused address.',
  },
  'load-balancer.unknown-peer': {
    exit: 5,
    when: 'An interrupted keelson apply added a machine to the load balancer. The machine was then removed from cluster.yaml, but may still hold the virtual IP.',
    action:
      'Put the machine back into cluster.yaml and run keelson apply until it succeeds, then remove the machine. If the machine is permanently lost, remove its address from /etc/keepalived/keepalived.conf on the others.',
  },
  'load-balancer.refused': {
    exit: 1,
    when: 'haproxy or keepalived on a machine does not accept its new configuration. The old configuration stays in use.',
    action:
      'Read the error in the message. The program may be too old: keelson needs haproxy 2.4 and keepalived 2.2, or newer ones.',
  },
  'endpoint.one-machine': {
    exit: 1,
    when: 'The cluster has several control planes, but spec.controlPlane.endpoint is the address of just one of them. If that machine fails or is removed, nobody can reach the API.',
    action:
      'Set spec.controlPlane.endpoint to a DNS name, or to the address of a load balancer, or to the virtual IP of the load balancer that keelson creates.',
  },
  'endpoint.timeout': {
    exit: 1,
    when: 'Connections to spec.controlPlane.endpoint time out: no load balancer has the address, or a firewall drops the packets.',
    action:
      'Check that the load balancer runs and has the address, and that the machines can connect to its port. Before the first API server runs, a refused connection is normal, but a timeout is not.',
  },
  'endpoint.unreachable': {
    exit: 1,
    when: 'A control plane cannot reach spec.controlPlane.endpoint: the machine cannot resolve the name, or no machine has the address. As a warning of a plan, it says that kube-vip will leave the endpoint down for some seconds while an API server restarts.',
    action:
      'Check that all machines, including the workers, can resolve the name and reach the address. Then run the same command again.',
  },
  'endpoint.name': {
    exit: 3,
    when: 'A node does not resolve the DNS name in spec.controlPlane.endpoint, so it cannot open a connection to the API.',
    action:
      'Put the name into DNS, or into /etc/hosts on the node. If cloud-init manages that file, add the line to its template in /etc/cloud/templates too.',
  },
  'endpoint.no-api-server': {
    exit: 1,
    when: 'The API server on the first control plane is running, but requests to spec.controlPlane.endpoint do not reach it.',
    action:
      'Check that the load balancer forwards to the API servers of the control planes, passes TLS through, and reports these servers as healthy. Then run the same command again.',
  },
} as const satisfies Record<string, CodeEntry>;
