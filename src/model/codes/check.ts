import type { CodeEntry } from './entry.ts';

export const checkCodes = {
  // --- preflight: what keelson check finds on machines
  'check.systemd': {
    exit: 3,
    when: 'A machine does not use systemd as its init system.',
    action: 'Use a machine that boots with systemd.',
  },
  'check.architecture': {
    exit: 3,
    when: 'The CPU architecture of a machine is not supported, or differs from the architecture of the software bundle.',
    action: 'Use a bundle for the architecture of the machine, or another machine.',
  },
  'check.os': {
    exit: 3,
    when: 'keelson does not support the operating system of a machine, or was not tested with it.',
    action:
      'Packages need apt or dnf. On any other system use a bundle, or install the software yourself (spec.software.source).',
  },
  'check.tools': {
    exit: 3,
    when: 'A machine lacks a program that keelson needs there.',
    action: 'Install the packages that contain the programs in the message.',
  },
  'check.kernel': {
    exit: 3,
    when: 'The kernel of a node lacks a cgroup controller, cannot load the module overlay or br_netfilter, or lacks a module or a sysctl that cluster.yaml lists.',
    action: 'Boot the machine with a kernel that has them. On a Raspberry Pi, add cgroup_enable=memory to cmdline.txt.',
  },
  'check.cgroup': {
    exit: 3,
    when: 'A machine uses cgroup v1, which newer kubelets do not support.',
    action:
      'Boot the machine with cgroup v2 (kernel parameter systemd.unified_cgroup_hierarchy=1). If your kubelet still supports cgroup v1, you can set spec.kubelet.failCgroupV1 to false instead.',
  },
  'check.cgroup-driver': {
    exit: 3,
    when: 'The kubelet and the container runtime would use different cgroup drivers, or would use cgroupfs instead of systemd.',
    action:
      'Set SystemdCgroup = true in the configuration of containerd, and remove spec.runtime.cgroupDriver from cluster.yaml.',
  },
  'check.swap': {
    exit: 3,
    when: 'A machine uses swap.',
    action: 'Turn swap off (swapoff -a, and remove swap from /etc/fstab), or set spec.kubelet.failSwapOn to false.',
  },
  'check.next-boot': {
    exit: 3,
    when: 'A machine works now, but will not work after its next boot. For example, a service is not enabled, a kernel module is blacklisted, or swap would be turned on again.',
    action: 'Change what the message names, so that it also works after a boot.',
  },
  'check.runtime': {
    exit: 3,
    when: 'The container runtime of a machine is not usable: it is missing, is not running, is not the expected runtime, or is not configured correctly for Kubernetes. keelson only warns if containerd works, but the containerd project does not support its version with this Kubernetes version.',
    action:
      'Install and start containerd, or change its configuration as the message says, or choose another spec.software.source. For a newer containerd, name a bundle in spec.software.containerdFrom.',
  },
  'check.oom-score': {
    exit: 3,
    when: 'Pods would not start on a machine: containerd tries to lower their oom_score_adj, and even root may not do that there. This is typical when the machine is itself a container without CAP_SYS_RESOURCE.',
    action:
      'Set restrict_oom_score_adj = true for the CRI plugin in /etc/containerd/config.toml (plugins.\'io.containerd.cri.v1.runtime\'; containerd 1: plugins."io.containerd.grpc.v1.cri") and restart containerd. Or give the container the capability CAP_SYS_RESOURCE.',
  },
  'check.versions': {
    exit: 3,
    when: 'The kubelet or kubeadm is missing on a machine, or its version does not match spec.kubernetesVersion.',
    action: 'Install exactly the version in spec.kubernetesVersion.',
  },
  'check.untested-version': {
    exit: 3,
    when: 'This keelson does not know the Kubernetes version, or a field that cluster.yaml sets for it. spec.allowUntestedVersion lets you try one minor version beyond the tested ones, or keep an adopted cluster at its old version until you upgrade it.',
    action: 'Try each change on test machines first, or use a version that the message names.',
  },
  'check.setting': {
    exit: 3,
    when: 'cluster.yaml has a flag, a feature gate or an API version that was removed in its Kubernetes version, or a feature gate that is locked to another value in that version. keelson only warns if a later version removes the setting, if a kubelet setting is probably a mistake, or if a kubelet lacks values of its patches.',
    action: 'Remove or replace the setting that the message names.',
  },
  'check.images': {
    exit: 3,
    when: 'A container image that a machine needs is missing in the software bundle, or the machine neither has it nor can pull it.',
    action:
      'Create the bundle again for this version, or load the image on the machine: ctr -n k8s.io images import FILE.',
  },
  'check.port': {
    exit: 3,
    when: 'Another program uses a TCP port that etcd, the kubelet or the control plane needs.',
    action: 'Stop that program, or give it another port. For etcd you can also choose other ports in spec.etcd.ports.',
  },
  'check.address': {
    exit: 3,
    when: 'A machine does not have the address that cluster.yaml gives it, cannot listen on this address, or has it only as a DHCP lease.',
    action:
      'In cluster.yaml, use an address that the machine itself has. etcd does not work behind address translation (NAT).',
  },
  'check.forwarding': {
    exit: 3,
    when: 'sshd on a machine does not forward TCP connections. keelson needs this to reach etcd and the API servers.',
    action: 'In sshd_config, set AllowTcpForwarding yes (or local) and PermitOpen any for the SSH user.',
  },
  'check.peers': {
    exit: 3,
    when: 'A machine cannot reach another one on a port of etcd, an API server, a kubelet or the pod network.',
    action:
      'Open the port that the message names, in both directions. etcd needs its peer and client ports between its machines. Every node must reach each API server, and control planes must reach each kubelet (10250). flannel needs UDP port 8472 between all nodes. If the port is open and a machine is only slow, raise spec.timeouts.connect.',
  },
  'check.clock': {
    exit: 3,
    when: 'The clock of a machine and the clock of this computer differ too much.',
    action: 'Let chrony or systemd-timesyncd set the clocks, also on this computer.',
  },
  'check.host-key': {
    exit: 3,
    when: 'Two hosts in cluster.yaml have the same SSH host key. Either the machines are clones, or both entries lead to the same machine.',
    action:
      'Give each host in cluster.yaml its own machine. On a clone, remove /etc/ssh/ssh_host_* and run ssh-keygen -A.',
  },
  'check.hostname': {
    exit: 3,
    when: 'The hostname of a machine differs from its name in cluster.yaml. This is a warning if the hostname is the name of another machine in cluster.yaml; otherwise it is only a note.',
    action: 'Run hostnamectl hostname NAME on the machine, so that logs and alerts name the right machine.',
  },
  'check.disk-space': {
    exit: 3,
    when: 'A file system on a machine has too little free space, or too few free inodes.',
    action: 'Free space on this file system, or make it larger.',
  },
  'check.file-system': {
    exit: 3,
    when: 'A directory that the cluster needs is on a read-only file system. Or the data directory of etcd is in memory (tmpfs) or on a network file system.',
    action: 'Mount a local disk there, and make it writable.',
  },
  'check.fsync': {
    exit: 3,
    when: 'The disk under the data directory of etcd is slow to save writes durably (fsync).',
    action: 'Put spec.etcd.dataDir on a local SSD that nothing else uses.',
  },
  'check.foreign-etcd': {
    exit: 3,
    when: 'An etcd that does not belong to this cluster runs on a machine.',
    action: 'Use another machine, or stop and remove the other etcd.',
  },
  'check.foreign-node': {
    exit: 3,
    when: 'A machine that should join this cluster is already a worker or a control plane of another Kubernetes cluster.',
    action: 'Use another machine. If nobody needs the other cluster any more, run kubeadm reset on this machine.',
  },
  'check.processors': {
    exit: 3,
    when: 'A control plane has fewer than two CPUs, which kubeadm refuses.',
    action: 'Give the machine two CPUs, or add NumCPU to spec.kubeadm.ignorePreflightErrors.',
  },
  'check.memory': {
    exit: 3,
    when: 'A node has less memory than Kubernetes needs. kubeadm refuses a control plane with less than 1700 MiB.',
    action: 'Give the machine 2 GiB or more, or add Mem to spec.kubeadm.ignorePreflightErrors.',
  },
  'check.networks': {
    exit: 3,
    when: 'The network of pods or Services overlaps with an address or a route of a machine.',
    action: 'Choose another spec.network.podSubnet or spec.network.serviceSubnet now: neither can be changed later.',
  },
  'check.cni': {
    exit: 3,
    when: 'A machine already has a CNI configuration file from another pod network. Pods would use that network instead of the pod network of this cluster.',
    action: 'Move the file that the message names to another directory.',
  },
  'check.kubelet-arguments': {
    exit: 3,
    when: 'A file on a machine passes --node-ip to the kubelet, with an address that differs from the machine’s address in cluster.yaml.',
    action: 'Remove --node-ip from that file.',
  },
  'check.route': {
    exit: 3,
    when: 'A node has no default route and no route to the Service network. Connections from this node to Services would fail.',
    action:
      'Add a default route. It may point to any gateway or device, so it need not give the machine access to other networks.',
  },
  'check.firewalld': {
    exit: 3,
    when: 'firewalld runs on a node, and the pod network is not in the firewalld zone “trusted”. firewalld then rejects packets between pods, even if all required ports are open.',
    action: 'Add the pod network and the addresses of the cluster’s machines to the zone trusted, or stop firewalld.',
  },
  'check.selinux': {
    exit: 3,
    when: 'SELinux is enforcing on a node. The documentation of kubeadm asks for permissive, and keelson was not tested with enforcing. This is an error on a load balancer machine whose SELinux booleans deny the connections of haproxy or keepalived.',
    action:
      'Run setenforce 0, and set SELINUX=permissive in /etc/selinux/config. If SELinux must stay enforcing, test the cluster on other machines first.',
  },
  'check.resolver': {
    exit: 3,
    when: 'The DNS server that a node uses is a loopback address, such as 127.0.0.1. CoreDNS would forward queries to itself, detect the loop and keep crashing.',
    action:
      'Use a name server that other machines can reach too. Or write such a name server into a separate file, and set spec.kubelet.resolvConf to that file.',
  },
  'check.sysctl': {
    exit: 3,
    when: 'A sysctl file on a machine turns off a kernel parameter that is needed to forward pod traffic. The file takes effect at every boot.',
    action: 'Remove the parameter from that file.',
  },
  'check.proxy': {
    exit: 0,
    when: 'A machine has a system-wide HTTP proxy, or a component runs with one, without exceptions for the cluster. Programs would also send requests for addresses inside the cluster to this proxy.',
    action:
      'Set the proxy in spec.proxy: keelson then adds the right exceptions. Or add the networks of machines, pods and Services to no_proxy on the machine.',
  },
  'check.unknown': {
    exit: 3,
    when: 'keelson could not run one of its checks, so the result of that check is unknown.',
    action: 'Restore the access or the program that the message says is lacking, then run keelson check again.',
  },
} as const satisfies Record<string, CodeEntry>;
