import type { CodeEntry } from './entry.ts';

export const configCodes = {
  // --- config: the file itself
  'config.unreadable': {
    exit: 1,
    when: 'cluster.yaml, or a file that it names, cannot be read.',
    action: 'Correct the path that the message names. To write a new cluster.yaml, run keelson init.',
  },
  'config.syntax': {
    exit: 1,
    when: 'cluster.yaml is not valid YAML, or contains more than one YAML document.',
    action: 'Correct the YAML at the place that the message names.',
  },
  'config.invalid': {
    exit: 1,
    when: 'One or more fields of cluster.yaml are wrong. The message lists each error with its line.',
    action: 'Correct the listed fields.',
  },
  'config.too-large': {
    exit: 1,
    when: 'cluster.yaml exceeds a limit of keelson: it is larger than 1 MiB, is nested too deeply, or has too many values.',
    action: 'Check that -f names the right file.',
  },
  'config.encoding': {
    exit: 1,
    when: 'The file is not UTF-8 text, or contains control characters.',
    action: 'Save the file as UTF-8 text without control characters.',
  },
  'config.alias': {
    exit: 1,
    when: 'A YAML alias (*name) refers to an anchor that is not defined above it, or to a value that contains the alias itself.',
    action: 'Replace the alias with the value itself.',
  },
  'config.unknown-key': {
    exit: 1,
    when: 'The file has a field that keelson does not know.',
    action: 'Correct the name of the field, or remove the field.',
  },
  'config.duplicate-key': { exit: 1, when: 'A field is given twice.', action: 'Keep one of the two.' },
  'config.missing-field': { exit: 1, when: 'A required field is missing.', action: 'Add the field.' },
  'config.wrong-type': {
    exit: 1,
    when: 'A field has no value, or a value of the wrong type.',
    action: 'Give the field a value of the type that the message names.',
  },
  'config.invalid-value': {
    exit: 1,
    when: 'A field has a value that is not allowed.',
    action: 'Correct the value as the message says.',
  },
  'config.kubernetes-version': {
    exit: 1,
    when: 'This version of keelson does not support the Kubernetes version in the file.',
    action: 'Choose one of the versions that the message names.',
  },
  'config.backup': {
    exit: 1,
    when: 'The backup settings are wrong. For example, a target in spec.backup.to lacks a field that its kind (ssh, s3 or folder) needs, or all targets are machines of the cluster itself.',
    action: 'Correct spec.backup as the message says.',
  },
  'config.access': {
    exit: 1,
    when: 'A setting for access or namespaces is wrong in one of three ways. (1) A group: or login: name is used, but neither spec.access.login nor a flag of the API server configures a login. (2) OIDC is configured twice: in spec.access.login, and in a flag of the API server. (3) spec.namespaces lists a system namespace, such as kube-system.',
    action: 'Correct the entry as the message says.',
  },
  'config.addon': {
    exit: 1,
    when: 'An entry of spec.addons is listed twice, needs a namespace, or cannot work with the other settings.',
    action: 'Correct cluster.yaml as the message says.',
  },
  'config.monitoring': {
    exit: 1,
    when: 'spec.monitoring is missing although the command needs it, or conflicts with the other settings.',
    action: 'Correct cluster.yaml as the message says.',
  },
  'config.encryption': {
    exit: 1,
    when: 'Encryption is configured twice: in spec.encryption, and in a flag of the API server.',
    action: 'Keep the one that the cluster uses now, and remove the other.',
  },
  'config.registry': {
    exit: 1,
    when: 'An entry in spec.registries is empty, contradicts itself, or would send a password without encryption.',
    action: 'Correct the entry as the message says.',
  },
  'config.software-source': {
    exit: 1,
    when: 'The fields of spec.software do not match spec.software.source. For example, the source is bundle, but the path of the bundle is missing.',
    action: 'Change the field or the source as the message says.',
  },
  'config.reserved-field': {
    exit: 1,
    when: 'cluster.yaml sets a field that you may not set, for example in spec.kubelet. keelson or Kubernetes sets this field itself.',
    action: 'Remove the field, or use the other field that the message names.',
  },
  'config.reserved-argument': {
    exit: 1,
    when: 'cluster.yaml sets a reserved command-line flag of etcd or of a control plane component. keelson or kubeadm sets this flag itself.',
    action: 'Remove the flag, or use the field that the message names.',
  },
  'config.unsafe-argument': {
    exit: 1,
    when: 'A command-line flag of etcd or of a control plane component would switch off a security feature, or a protection of the data.',
    action: 'Remove the flag, or change its value as the message says.',
  },
  'config.duplicate-argument': {
    exit: 1,
    when: 'A command-line flag of etcd or of a control plane component is set twice.',
    action: 'Keep one of the two.',
  },
  'config.duplicate-volume': {
    exit: 1,
    when: 'Two extra volumes of the same control plane component have the same name or path.',
    action: 'Give one of the two volumes another name or path.',
  },
  'config.not-mounted': {
    exit: 1,
    when: 'A flag of a control plane component names a file that the component’s pod cannot see. The component would exit as soon as it starts.',
    action:
      'List the file in spec.controlPlane.files. If it is a file of the machines, add its directory to extraVolumes of the same component.',
  },
  'config.port-conflict': {
    exit: 1,
    when: 'Two programs would use the same port on a machine.',
    action: 'Choose another port for one of them.',
  },
  'config.election-timeout': {
    exit: 1,
    when: 'The election timeout of etcd is less than five times its heartbeat interval.',
    action: 'Increase the election timeout, or decrease the heartbeat interval.',
  },
  'config.leaf-outlives-ca': {
    exit: 1,
    when: 'Leaf certificates would be valid for longer than their CA.',
    action: 'Make spec.pki.leafValidity shorter, or spec.pki.caValidity longer.',
  },
  'config.address': {
    exit: 1,
    when: 'The address of a host, or the virtual IP, is not a usable value. For example, it is a loopback or multicast address, or a host’s DNS name does not resolve to exactly one address. keelson checks only the value, and does not try to connect.',
    action: 'Write an ordinary IP address of the machines’ network into the field that the message names.',
  },
  'config.address-family': {
    exit: 1,
    when: 'The machines’ addresses have different families, or the networks of pods and Services and the nodes’ secondary addresses do not fit them.',
    action:
      'Use one family for every address. For dual stack, list that family first in podSubnet and serviceSubnet, and give each node a secondaryAddress.',
  },
  'config.duplicate-name': {
    exit: 1,
    when: 'Two hosts, or two entries in spec.namespaces, have the same name.',
    action: 'Give each host or namespace its own name.',
  },
  'config.duplicate-address': {
    exit: 1,
    when: 'Two hosts have the same address.',
    action: 'Give each host its own address.',
  },
  'config.role-combination': {
    exit: 1,
    when: 'A host has roles that cannot be combined.',
    action: 'Give each host a single role, or the roles control-plane and worker.',
  },
  'config.topology': {
    exit: 1,
    when: 'The role of a host, or a field, does not match spec.etcd.topology. For example, a host has the role etcd, but the topology is stacked.',
    action: 'Correct spec.etcd.topology, or the role or field that the message names.',
  },
  'config.control-plane-endpoint': {
    exit: 1,
    when: 'spec.controlPlane.endpoint is missing, although the cluster has several control planes or a load balancer. Or the cluster has one control plane and no load balancer, and the endpoint is not the address and port of that API server.',
    action: 'Set spec.controlPlane.endpoint as the message says.',
  },
  'config.load-balancer': {
    exit: 1,
    when: 'The settings of the load balancer contradict each other or the roles of the hosts. For example, a host has the role load-balancer, but spec.controlPlane.loadBalancer does not use such hosts.',
    action: 'Correct spec.controlPlane.loadBalancer, or the hosts with the role load-balancer.',
  },
  'config.load-balancer-port': {
    exit: 1,
    when: 'The load balancer cannot use the port in spec.controlPlane.endpoint. On a control plane, haproxy needs a different port from the API server. kube-vip needs the same port as the API server.',
    action: 'Change the port of spec.controlPlane.endpoint as the message says.',
  },
  'config.virtual-ip': {
    exit: 1,
    when: 'The virtual IP of the load balancer is missing or wrong. It must not be the address of a machine, and must be in the subnet of the machines. If the endpoint is an IP address, it must be the virtual IP.',
    action:
      'Choose an unused address in the subnet of the machines, and use it both as virtual IP and for the endpoint.',
  },
  'config.network-overlap': {
    exit: 1,
    when: 'The networks of pods, Services and machines overlap.',
    action: 'Choose networks that do not overlap.',
  },
  'config.network-size': {
    exit: 1,
    when: 'The network of pods or Services is too small or too large for Kubernetes.',
    action: 'Choose another prefix length for the network.',
  },
  'config.cni': {
    exit: 1,
    when: 'The settings of the pod network do not match spec.network.cni.kind. For example, the kind is manifest, but no manifest files are listed.',
    action: 'Correct spec.network as the message says.',
  },
  'config.node-field': {
    exit: 1,
    when: 'A host with the role etcd or load-balancer has a field that only Kubernetes nodes can have, such as labels or group. Or a host names a group that does not exist. Or the zone, a taint or a kubelet field of a node is set twice.',
    action: 'Correct or remove the field that the message names.',
  },
  'config.no-members': {
    exit: 1,
    when: 'No host would run etcd. If spec.etcd.topology is stacked, etcd runs on hosts with the role control-plane. If it is external, etcd runs on hosts with the role etcd.',
    action: 'Give three or five hosts the role that runs etcd.',
  },
  'config.even-members': {
    exit: 1,
    when: 'The number of etcd members is even. The extra member adds no fault tolerance: four members tolerate one failure, and so do three.',
    action: 'Use an odd number of members, or give the reason for the even number in spec.etcd.allowEvenMembers.',
  },
  'config.too-many-members': {
    exit: 1,
    when: 'cluster.yaml lists too many etcd members. etcd is designed for small clusters.',
    action: 'Use five members.',
  },
} as const satisfies Record<string, CodeEntry>;
