interface CodeEntry {
  /** The process's exit code when a command ends with this error code. 0 for a code that never ends a command. */
  exit: 0 | 1 | 3 | 4 | 5 | 130;
  /** When the error occurs. This text appears in `docs/reference/errors.md`. */
  when: string;
  /** The next action for the user. The place that raises the error may give more precise advice. */
  action: string;
}

/**
 * Every code keelson can report, in errors and in findings. Codes are stable: users' scripts match on them.
 * `docs/reference/errors.md` is generated from this table. Keep it sorted by area.
 */
export const errorCodes = {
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

  // --- ssh and machines
  'host.unreachable': {
    exit: 1,
    when: 'A machine does not answer, or closes the SSH connection before the login.',
    action: 'Check that the machine is up, and that ssh on this computer can connect to it.',
  },
  'host.unknown': {
    exit: 1,
    when: 'A command, such as keelson reset or keelson hosts trust, was given the name of a machine that keelson does not know.',
    action: 'Correct the name, or add the address of the machine: NAME=ADDRESS.',
  },
  'host.auth': {
    exit: 1,
    when: 'A machine refuses the SSH login.',
    action: 'Check that ssh uses the right key or agent, and that the user exists on the machine.',
  },
  'host.key-unknown': {
    exit: 1,
    when: 'keelson does not know the SSH host key of a machine yet.',
    action: 'Run keelson hosts trust. Compare the fingerprint that it shows with the one on the machine’s console.',
  },
  'host.key-changed': {
    exit: 5,
    when: 'The SSH host key of a machine differs from the key that keelson has recorded.',
    action:
      'Find out why before you do anything else: the address may lead to another machine, or to an attacker. If you have replaced the machine, run keelson hosts trust --replace NAME.',
  },
  'host.sudo': {
    exit: 1,
    when: 'The SSH user cannot become root with sudo.',
    action: 'Give the user sudo rights, or enter the right password.',
  },
  'host.ssh-client': {
    exit: 1,
    when: 'The computer that runs keelson has no OpenSSH client, or one older than 8.0.',
    action: 'Install the OpenSSH client (Debian: openssh-client).',
  },
  'host.no-folder': {
    exit: 1,
    when: 'The computer that runs keelson has no writable directory for the sockets of SSH connections.',
    action: 'Make /tmp writable, or set TMPDIR to a writable directory with a short path.',
  },
  'host.shell': {
    exit: 1,
    when: 'The login shell on a machine does not run commands, for example because a start-up file exits or waits for input, or because the machine is very slow.',
    action:
      'Run ssh HOST true by hand. If that fails, correct the start-up files of the shell. If it is only slow, raise spec.timeouts.connect; without a cluster.yaml, raise ConnectTimeout in your ssh_config.',
  },
  'host.timeout': {
    exit: 1,
    when: 'A machine did not respond in time. Either a command ran too long, or an earlier command of keelson kept the machine busy. keelson tries to stop a command that runs too long; the message says if that failed.',
    action:
      'Check the load and the disks of the machine, then run keelson again. If the machine is always this slow, raise spec.timeouts.connect.',
  },
  'host.command-late': {
    exit: 1,
    when: 'A long command on a machine, such as an installation, did not finish in time, and keelson stopped it.',
    action:
      'Read the last output of the command (-v shows it), and check the disks and the network of the machine. Then run keelson again.',
  },
  'host.output-limit': {
    exit: 1,
    when: 'A command on a machine printed more than keelson accepts, and keelson stopped it.',
    action: 'Run the command on the machine by hand, and look at what it prints.',
  },
  'host.command-failed': {
    exit: 1,
    when: 'A command on a machine failed.',
    action: 'Read the output of the command (-v shows it) and fix the cause, then run keelson again.',
  },
  'host.file-refused': {
    exit: 5,
    when: 'keelson refuses to write a file on a machine, because the path is unsafe. The file or a parent directory is a symbolic link, is not owned by root, or is writable by everybody.',
    action:
      'Look at the path that the message names, and correct or remove it by hand. Then run the same command again.',
  },
  'host.disk-full': {
    exit: 1,
    when: 'A file system on a machine has no space for a file.',
    action: 'Free space on the file system that the message names, then run the same command again.',
  },

  // --- lock and fence
  'lock.held': {
    exit: 4,
    when: 'Another run of keelson has locked the cluster.',
    action:
      'Wait until that run has ended. If that run has died, run keelson unlock RUN-ID; keelson lock shows the ID.',
  },
  'lock.lost': {
    exit: 4,
    when: 'This run has lost the lock on the cluster, because another run took the lock or somebody ran keelson unlock. This run can no longer change anything.',
    action:
      'Talk to the person who took or released the lock: the message or keelson lock shows who. Then run keelson plan again.',
  },
  'lock.no-majority': {
    exit: 1,
    when: 'To lock the cluster, keelson must reach a majority of the machines that run a control plane or etcd. Too few of them are reachable.',
    action:
      'Make these machines reachable again, then run the same command again. For keelson restore, name each machine that is permanently lost with --destroyed.',
  },
  'lock.unknown-id': {
    exit: 1,
    when: 'The run ID that was given to keelson unlock does not match the run that holds the lock.',
    action: 'Run keelson lock: it shows the right ID.',
  },
  'lock.host-unreachable': {
    exit: 1,
    when: 'keelson unlock cannot reach a machine. The run that holds the lock could still change this machine.',
    action: 'Bring the machine back, then run the same command again. Or leave the machine out with --except HOST.',
  },

  // --- steps of a run
  'step.not-settled': {
    exit: 1,
    when: 'keelson carried out a step of the plan, but the expected result did not appear in time.',
    action: 'Look at the machine that the message names, then run the same command again.',
  },
  'service.ends': {
    exit: 1,
    when: 'containerd, haproxy, keepalived or a metrics socket does not stay up after a restart, or fails to reload. If it ran before, keelson restores its previous files.',
    action:
      'Correct what the message names, then run the same command again. journalctl -u with the name of the service shows more on the machine.',
  },
  'step.host-lost': {
    exit: 1,
    when: 'A machine became unreachable during a step, and did not return within spec.timeouts.hostReturn.',
    action: 'Bring the machine back, then run the same command again: keelson checks the machine and continues.',
  },
  'step.riskier': {
    exit: 5,
    when: 'The state of the cluster has changed since the plan was made, and a step is now riskier than the plan showed. keelson did not carry out this step.',
    action: 'Run keelson plan and read the new plan, then run keelson apply.',
  },

  // --- certificates
  'pki.certificate-unreadable': {
    exit: 1,
    when: 'A file that should contain a certificate has none, or a damaged one.',
    action: 'Look at the file with openssl x509 -in FILE -noout -text, and replace it.',
  },
  'pki.key-unreadable': {
    exit: 1,
    when: 'A file that should contain a private key has none, or the key is encrypted or damaged.',
    action: 'Use a private key in PEM format without a passphrase.',
  },
  'pki.ca-unusable': {
    exit: 5,
    when: 'A CA, usually one of your own from spec.pki, cannot issue certificates that etcd or Kubernetes accepts. The message gives the reason. For example, the certificate is not a CA certificate, has expired, does not match the private key, has an incomplete chain, has a second purpose, or has name constraints that exclude a SAN.',
    action:
      'Name the right certificate and key in spec.pki: ca for etcd, kubernetesCa or frontProxyCa. Or remove that field: keelson then creates a CA.',
  },
  'pki.request-invalid': {
    exit: 1,
    when: 'keelson cannot issue a certificate, because a name, an address or a validity period from cluster.yaml is not valid in an X.509 certificate.',
    action: 'Correct the names, addresses and validity periods in cluster.yaml.',
  },

  // --- software
  'software.images-removed': {
    exit: 1,
    when: 'The kubelet has removed images that keelson had just imported. It removes unused images when the disk is more than 85 % full.',
    action:
      'Free disk space on that machine, until more than 15 % is free (df -h /var/lib/containerd). Then run the same command again.',
  },
  'software.bundle': {
    exit: 1,
    when: 'The software bundle (the directory with binaries and images for an offline installation) cannot be read, is damaged, or is for another version or architecture.',
    action: 'Correct spec.software.bundle, or copy the bundle again, or create a new one with keelson bundle create.',
  },
  'software.foreign': {
    exit: 5,
    when: 'keelson would install programs from the software bundle, but a machine already has its own copies, for example of containerd. keelson never overwrites programs that it has not installed.',
    action:
      'To keep these programs, set spec.software.source to preinstalled. If nobody needs them, remove what the message names, then run the same command again.',
  },
  'software.repository': {
    exit: 1,
    when: 'keelson cannot get the signing key of the package repository.',
    action: 'Save the key to a file, and set spec.software.repository.signingKey to the path of that file.',
  },
  'software.source-twice': {
    exit: 1,
    when: 'The apt sources of a machine already list the package repository that keelson adds, but with a different signing key. apt refuses two keys for one repository, so keelson has removed the entry that it had added.',
    action:
      'Remove the other entry, for example /etc/apt/sources.list.d/kubernetes.list, then run the same command again.',
  },

  'software.repository-failed': {
    exit: 1,
    when: 'apt or dnf on a machine cannot download package lists or packages from a repository that keelson needs. The message names the repository and the cause, for example a refused connection or an unknown signing key.',
    action: 'Fix the cause that the message names, then run the same command again.',
  },
  'login.missing': {
    exit: 5,
    when: 'cluster.yaml names an account for an image registry or a proxy, but the vault has no password for the account.',
    action: 'Run keelson login, and enter the password.',
  },
  'registry.unheard': {
    exit: 5,
    when: 'cluster.yaml configures mirrors, accounts or CAs for image registries. containerd on a machine would ignore these settings, because it does not read the directory /etc/containerd/certs.d, where keelson writes them.',
    action:
      'In /etc/containerd/config.toml, set config_path = "/etc/containerd/certs.d" in the registry section, without a second directory, and remove the mirrors there. Then restart containerd.',
  },
  'software.held': {
    exit: 0,
    when: 'The package of containerd is on hold, so the updates of the distribution do not change it. Older versions of keelson set this hold.',
    action:
      'To get security updates, run apt-mark unhold containerd on these machines. Containers keep running during an update.',
  },
  'software.no-package': {
    exit: 1,
    when: 'The package repositories of a machine are reachable, but a package that keelson needs is missing there, or is not available in the required version.',
    action:
      'For kubelet or kubeadm, set spec.software.repository.url to a repository that has the package, or choose another spec.kubernetesVersion. For other packages, keelson check prints the command that adds their repository.',
  },
  'software.locked': {
    exit: 1,
    when: 'Another program on a machine, such as its automatic updates, has kept apt or dnf locked for five minutes.',
    action: 'Wait until that program has ended, then run the same command again.',
  },

  // --- making a bundle
  'bundle.source': {
    exit: 1,
    when: 'keelson bundle create cannot download a release file, a checksum or an image: the server cannot be reached, refuses the request or does not have the file. keelson has already retried errors that may be temporary.',
    action:
      'Fix the cause that the message names, then run the same command again: it keeps finished downloads. Behind a proxy, set HTTPS_PROXY. For a server with a certificate of your own CA, set NODE_EXTRA_CA_CERTS. To download from a mirror, use --mirror.',
  },
  'bundle.checksum': {
    exit: 1,
    when: 'The SHA-256 of a downloaded file differs from the published checksum, or keelson found no published checksum. keelson does not use the file.',
    action:
      'Run the same command again. If the error returns, check your proxy or mirror: it may serve altered files, or lack some files.',
  },
  'bundle.image': {
    exit: 1,
    when: 'keelson bundle create cannot use a container image: the registry offers it only in an unsupported format, or only for another architecture.',
    action: 'Check --arch, and the mirror that the image comes from.',
  },
  'bundle.busy': {
    exit: 4,
    when: 'Another keelson bundle create is using the same directory.',
    action: 'Wait until that command has ended, or choose another directory with --out.',
  },
  'bundle.kubeadm': {
    exit: 1,
    when: 'keelson bundle create runs kubeadm on this computer to list the images that Kubernetes needs. kubeadm could not be run, or gave no list.',
    action:
      'Choose a directory with --out where programs may run. A file system that is mounted with noexec does not allow this.',
  },
  'bundle.unwritten': {
    exit: 1,
    when: 'keelson bundle create cannot write the files of the bundle to the output directory.',
    action:
      'Fix the cause that the message names, or choose another directory with --out. The disk needs space for twice the size of the bundle.',
  },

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
    when: 'The load balancer is configured to run as static pods, but the software bundle does not contain the images for these pods.',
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
    when: 'A control plane cannot reach spec.controlPlane.endpoint: the machine cannot resolve the name, or no machine has the address.',
    action:
      'Check that all machines, including the workers, can resolve the name and reach the address. Then run the same command again.',
  },
  'endpoint.no-api-server': {
    exit: 1,
    when: 'The API server on the first control plane is running, but requests to spec.controlPlane.endpoint do not reach it.',
    action:
      'Check that the load balancer forwards to the API servers of the control planes, passes TLS through, and reports these servers as healthy. Then run the same command again.',
  },

  // --- the kubelet's service
  'kubelet.overridden': {
    exit: 5,
    when: 'A systemd drop-in file for kubelet.service overrides ExecStart, so the kubelet would not start with the command that keelson configures. keelson did not write this file, and refuses to continue.',
    action:
      'Remove the ExecStart lines from the file that the message names, or remove the file. Then run the same command again.',
  },

  // --- etcd
  'etcd.kubeadm-refuses': {
    exit: 1,
    when: 'kubeadm on a machine does not accept the configuration that keelson has made from cluster.yaml.',
    action: 'Read the message of kubeadm, and correct the field in cluster.yaml.',
  },
  'etcd.not-healthy': {
    exit: 1,
    when: 'The etcd members did not become healthy in time.',
    action:
      'Run keelson status, and read the log of the kubelet on the machine that the message names. Then run the same command again.',
  },
  'etcd.ends': {
    exit: 1,
    when: 'etcd on one machine does not start with its new settings, or keeps crashing. The message quotes the output of etcd. The other members keep running.',
    action: 'Correct what the message names, such as a flag in spec.etcd.extraArgs. Then run the same command again.',
  },
  'etcd.corrupt': {
    exit: 5,
    when: 'etcd members have different data at the same revision, and keelson cannot tell which data is right.',
    action:
      'Compare the members with etcdctl endpoint hashkv --cluster. Then restore a backup from before the damage with keelson restore; or keep one member whose data you trust, and remove the others.',
  },
  'etcd.full': {
    exit: 1,
    when: 'An etcd database has reached its quota. Defragmentation does not help, because current data needs almost all of the space.',
    action:
      'Increase spec.etcd.quotaBackendBytes, or delete data that nobody needs: reads and deletes still work. Then run keelson apply.',
  },
  'etcd.verification': {
    exit: 1,
    when: 'The final check of a newly created etcd cluster has failed: the member list or a cluster ID is not as planned, or a test write and read did not work.',
    action: 'Run keelson status to see what is wrong. keelson apply continues only after this check succeeds.',
  },

  // --- the Kubernetes API
  'kube.unreachable': {
    exit: 1,
    when: 'An API server cannot be reached, or the connection ended before the answer arrived.',
    action: 'Check that the machine is up and that its sshd forwards connections, then run the same command again.',
  },
  'kube.not-listening': {
    exit: 1,
    when: 'A machine can be reached, but no API server accepts connections on it.',
    action:
      'On that machine, read the logs of the kubelet (journalctl -u kubelet) and of the API server (/var/log/pods/kube-system_kube-apiserver-*).',
  },
  'kube.tls': {
    exit: 1,
    when: 'The TLS connection to an API server failed, usually because one side does not trust the certificate of the other.',
    action:
      'Check that the vault and the machine belong to the same cluster, and that the certificate of the API server has not expired.',
  },
  'kube.unauthorized': {
    exit: 1,
    when: 'An API server does not accept the client certificate of keelson.',
    action: 'Check that the vault belongs to this cluster, and compare the clocks of this computer and the machine.',
  },
  'kube.timeout': {
    exit: 1,
    when: 'An API server did not answer in time.',
    action:
      'Check that etcd has a quorum (keelson status), and that the machine is not overloaded. Then run the same command again.',
  },
  'kube.answer': {
    exit: 1,
    when: 'The answer of an API server is too large, or is not a valid answer of the Kubernetes API.',
    action: 'Check that only an API server listens at the address that the message names.',
  },
  'kube.refused': {
    exit: 1,
    when: 'An API server has refused a request from keelson.',
    action: 'Read the reason in the message, which also names the object.',
  },
  'kube.foreign': {
    exit: 1,
    when: 'An object of an add-on or of the pod network exists already, and keelson has not created it.',
    action:
      'Remove the add-on or the manifest, delete the object, or let keelson manage the object by adding the annotation keelson.dev/applied.',
  },
  'kube.chart': {
    exit: 1,
    when: 'helm is missing, cannot render or install a chart, or the chart’s pods do not become ready.',
    action: 'Correct the chart’s values, or the cause that the message names. Then run keelson apply again.',
  },
  'kube.skipped': {
    exit: 1,
    when: 'keelson does not apply or delete objects of an add-on, because a GitOps tool or a person has also applied them, or because they may hold data.',
    action: 'Make the change in the GitOps tool. If it manages the whole add-on, remove the entry from spec.addons.',
  },
  // --- an etcd on Kubernetes
  'set.refused': {
    exit: 1,
    when: 'The API server has rejected an object, such as the StatefulSet, that keelson wants to create or change for an etcd on Kubernetes.',
    action: 'Read the reason in the message. If a field cannot be changed, restore its old value in etcd.yaml.',
  },
  'set.kind-missing': {
    exit: 1,
    when: 'The settings in etcd.yaml need custom resources of cert-manager, but cert-manager is not installed in the Kubernetes cluster.',
    action:
      'Set spec.tls.issuer to keelson, which works without cert-manager. Or install cert-manager. Then run the same command again.',
  },
  'set.foreign': {
    exit: 5,
    when: 'keelson needs to create a Kubernetes object for the etcd in etcd.yaml, but an unrelated object with the same name already exists.',
    action: 'Choose another metadata.name or metadata.namespace in etcd.yaml, or delete the object if nobody needs it.',
  },
  'set.volumes-gone': {
    exit: 5,
    when: 'The data of an etcd on Kubernetes is lost: all its PersistentVolumeClaims are gone, or the nodes with its volumes.',
    action:
      'Restore a backup: keelson restore latest, or keelson restore FILE. keelson never replaces lost data with an empty etcd.',
  },
  'set.quorum-lost': {
    exit: 5,
    when: 'Too many members of an etcd on Kubernetes have lost their data. The remaining members have no quorum, so keelson cannot replace the lost ones.',
    action:
      'Bring back the volumes of enough members, or restore a backup: keelson restore latest, or keelson restore FILE.',
  },
  'set.change': {
    exit: 5,
    when: 'etcd.yaml asks for a change that keelson cannot make to an existing etcd, for example an upgrade that skips a minor version.',
    action: 'Restore the old value in etcd.yaml.',
  },
  'set.update-unfinished': {
    exit: 5,
    when: 'A restore of an etcd on Kubernetes would start all members with settings that may not work, because a rolling update has not finished. Nothing was changed.',
    action: 'Run keelson apply with settings that work, for example the old ones. Then restore.',
  },
  'set.storage-class': {
    exit: 5,
    when: 'The cluster does not have the StorageClass that etcd.yaml names.',
    action: 'Correct the StorageClass in spec.storage. kubectl get storageclass lists the existing ones.',
  },
  'set.no-default-class': {
    exit: 0,
    when: 'etcd.yaml names no StorageClass, and the cluster has no default StorageClass. The members wait until somebody creates their volumes by hand.',
    action: 'Set spec.storage.storageClass. kubectl get storageclass lists the existing ones.',
  },
  'set.too-few-nodes': {
    exit: 0,
    when: 'An etcd on Kubernetes needs one node for each member, but too few nodes can run its pods. The pods without a node stay Pending.',
    action: 'Add nodes, or allow members on more of the existing nodes with spec.pods.tolerations.',
  },
  'set.member-lost': {
    exit: 3,
    when: 'A member of an etcd on Kubernetes has lost its data: its volume is gone, or the node that held the volume is gone. The member must be replaced.',
    action: 'Run keelson apply: it replaces the member, and the new one copies the data from the others.',
  },
  'set.not-ready': {
    exit: 3,
    when: 'A member of an etcd on Kubernetes is not ready. The others still have a quorum.',
    action: 'Run keelson status to see the reason. kubectl describe pod shows more.',
  },
  'set.restore-pod': {
    exit: 5,
    when: 'A restore of an etcd on Kubernetes needs a helper pod, which copies the backup to the volume of a member. This pod cannot run, so the restore did not start. Nothing was changed.',
    action:
      'Fix the cause that the message names, then run the same command again. If a node is permanently lost, first run kubectl delete node NODE: the restore then skips the member on that node, and keelson apply adds it again afterwards.',
  },
  'set.ca-renewed': {
    exit: 3,
    when: 'The CA of an etcd on Kubernetes was renewed, but some members still trust only the old CA certificate.',
    action:
      'Run keelson apply: it restarts these members one at a time. If members already refuse the certificates of others, etcd takes no writes until most members have restarted.',
  },
  'set.ca-ends': {
    exit: 3,
    when: 'An etcd on Kubernetes gets its certificates from your own cert-manager issuer, whose CA will be renewed soon. If the renewal changes the key of the CA, the members will reject each other’s new certificates.',
    action:
      'Configure the CA to keep its key (privateKey.rotationPolicy: Never). Or, before the renewal, set spec.tls.issuer to an issuer with another CA: keelson then moves the members to that CA without downtime.',
  },
  'set.volume-size': {
    exit: 1,
    when: 'The storage size in etcd.yaml was increased, but Kubernetes has not expanded the volume of a member to this size.',
    action:
      'Run kubectl describe pvc to see the reason. If the storage has no more space, restore the old size in etcd.yaml.',
  },
  'set.volume-owner': {
    exit: 1,
    when: 'The pods of an etcd on Kubernetes have no permission to write to their volumes. This happens when a volume is a directory on a node or an NFS server, because Kubernetes does not change the owner of such a directory.',
    action:
      'Change the owner of the directory to the user that the message names, or set spec.pods.user to the owner of the directory.',
  },
  'set.authentication': {
    exit: 1,
    when: 'An etcd on Kubernetes has etcd’s user authentication enabled, and the etcd user that keelson connects as has no permissions. Without them, keelson cannot replace a member that fails.',
    action:
      'Create an etcd user with the role root: etcdctl user add NAME --no-password, then etcdctl user grant-role NAME root. NAME is metadata.name from etcd.yaml. This works only if etcd uses TLS for its clients.',
  },
  'set.others-not-ready': {
    exit: 5,
    when: 'keelson refuses to restart a member of an etcd on Kubernetes, because another member is not ready.',
    action: 'Find out why the other member is not ready: kubectl describe pod. Then run the same command again.',
  },
  'kubeadm.preflight': {
    exit: 1,
    when: 'kubeadm checks a machine before it changes anything, and one of these checks has failed.',
    action:
      'Fix what the check names, then run the same command again. If the check does not matter on this machine, add its name to spec.kubeadm.ignorePreflightErrors.',
  },
  'kubeadm.refuses': {
    exit: 1,
    when: 'kubeadm cannot make the manifests of a control plane from the settings in cluster.yaml.',
    action: 'In cluster.yaml, correct the field that kubeadm names.',
  },
  'kube.component-down': {
    exit: 1,
    when: 'A Kubernetes component, such as the API server or kube-proxy, does not start with its new settings.',
    action:
      'Read its log on the machine (/var/log/pods/kube-system_*). Correct the setting in cluster.yaml, then run keelson apply again.',
  },
  'encryption.not-rewritten': {
    exit: 1,
    when: 'Some objects in etcd are not encrypted as cluster.yaml says, and the API server does not write them again. Usually an admission webhook refuses the write. API servers keep all their keys, so every object stays readable.',
    action:
      'Make sure that the API server accepts updates to the object that the message names, or delete the object. Then run the same command again.',
  },
  'kube.secret-keys': {
    exit: 3,
    when: 'The API server is configured to encrypt Secrets, but the file with the encryption keys is missing on a control plane. keelson has no copy of this file.',
    action:
      'Copy the file to the first control plane, and make it readable only for root. Then run the same command again: keelson copies the file to the other control planes.',
  },
  'kubelet.ends': {
    exit: 1,
    when: 'A kubelet does not start with its new settings, or keeps crashing. If it ran before, keelson restores its previous configuration.',
    action:
      'Correct what the message names, such as a field of spec.kubelet, then run keelson apply again. journalctl -u kubelet on the machine shows more.',
  },
  'kubeadm.expired': {
    exit: 5,
    when: 'The setup of a control plane was interrupted, and the certificates that kubeadm had issued for it have expired since.',
    action: 'Renew the certificates on the machine, or reset it, as the message says. Then run the same command again.',
  },
  'kubeadm.failed': {
    exit: 1,
    when: 'A kubeadm command, such as kubeadm init or kubeadm join, failed on a machine.',
    action:
      'Read the output of kubeadm (-v shows it), and the logs of the containers that it names. Fix the cause, then run the same command again: it continues where it stopped.',
  },
  'kubeadm.component': {
    exit: 1,
    when: 'kubeadm failed because a control plane component did not start: its container exits, or its image cannot be pulled. The message quotes the last output of the container or of the kubelet.',
    action: 'Fix the cause that the message names, then run the same command again: it continues where it stopped.',
  },
  'node.not-ready': {
    exit: 1,
    when: 'A node has joined the cluster, but does not become Ready. The message says which of its pods cannot run, and why.',
    action:
      'Look at these pods, and at the log of the kubelet on the machine. Then run the same command again: it continues where it stopped.',
  },
  // --- a machine leaves the cluster
  'drain.budget': {
    exit: 1,
    when: 'A PodDisruptionBudget blocks the eviction of a pod. Either a drain has waited for all of spec.timeouts.drain, or the check before an upgrade or a reboot has found that the budget would block a drain.',
    action:
      'Add a replica to the workload of the pod, or repair replicas that are not ready, or change the PodDisruptionBudget. Then run the same command again. A node that you were removing stays cordoned until then; to keep it, put its machine back into cluster.yaml.',
  },
  'drain.local-data': {
    exit: 0,
    when: 'keelson will drain a node whose pods use emptyDir volumes. The data in these volumes will be lost.',
    action: 'If the data is still needed, save it first.',
  },
  'drain.late': {
    exit: 1,
    when: 'keelson is draining a node, and a pod is still there after spec.timeouts.drain. No PodDisruptionBudget blocks its eviction.',
    action:
      'Run kubectl describe pod: check the grace period, the finalizers, and whether the kubelet of the node runs. Or increase spec.timeouts.drain. Then run the same command again.',
  },
  'drain.alone': {
    exit: 5,
    when: 'keelson must drain a node to remove or upgrade it, but the node has pods without a controller. After their eviction, nothing would create these pods again.',
    action:
      'Save the data of these pods and delete them, or create them with a controller such as a Deployment. For an upgrade, you can also name them in spec.upgrade.accept. Then run the same command again.',
  },
  'drain.stranded': {
    exit: 5,
    when: 'New labels, taints or kubelet settings would terminate running pods, and a drain cannot move these pods to another node.',
    action:
      'Correct the node’s settings in cluster.yaml, or add a node that suits these pods. Or first change their node selector, tolerations or requests, or remove them. Then run the same command again.',
  },
  'drain.worse-off': {
    exit: 1,
    when: 'A node was upgraded, rebooted or given new settings, and pods that were ready before are not ready again: a DaemonSet’s pod on that node, or the replacement of an evicted pod. keelson has stopped before the next node.',
    action:
      'Run kubectl describe pod, and repair the pods that the message names. Then run the same command again: it first waits for these pods. To continue without them, first remove the annotation: kubectl annotate node NODE keelson.dev/awaited-',
  },
  'drain.alive': {
    exit: 5,
    when: 'keelson was about to remove an unreachable machine from the cluster, as if the machine were dead. But its kubelet still reports to the API server, so its pods are still running.',
    action:
      'Make SSH to the machine work again, or switch the machine off permanently. The cluster notices after about a minute that a machine has no power. Then run the same command again.',
  },
  'node.network': {
    exit: 1,
    when: 'A node cannot reach the Services, the DNS or the pods of its own cluster. Or the node cannot give its pods a DNS resolver. Or the API server cannot reach the node’s kubelet.',
    action:
      'Run keelson check: it finds the usual causes on the machines. If it finds nothing, check that UDP port 8472 (flannel) is open between the machines, and look at the pods of kube-proxy, CoreDNS and the pod network.',
  },
  'node.no-pod': {
    exit: 1,
    when: 'A node is Ready, but new pods do not start on it. Or the scheduler finds no node for them.',
    action: 'Fix the cause that the message names. On that node, journalctl -u kubelet -u containerd shows more.',
  },
  'node.untested': {
    exit: 3,
    when: 'keelson could not run its test pod on a node: the node is down or full, or an admission policy refuses the test pod.',
    action:
      'If a policy refuses the pod, exempt the pods in kube-system that have the label keelson.dev/test. For other causes, run keelson status.',
  },
  'kubeconfig.taken': {
    exit: 1,
    when: 'keelson refuses to overwrite existing entries in your kubeconfig. Either an unrelated entry has the name that keelson needs, or the command would replace a whole file that has other entries.',
    action: 'Remove the entries if nobody needs them, or write to a separate file with --out FILE.',
  },
  'kubeconfig.unreadable': {
    exit: 1,
    when: 'The kubeconfig that keelson should change cannot be read, or is not a kubeconfig.',
    action: 'Correct the file, or write to another one with --out FILE.',
  },
  'kubeconfig.unwritable': {
    exit: 1,
    when: 'A kubeconfig cannot be written.',
    action: 'Choose a file in a directory where you may write: --out FILE.',
  },
  'kubeconfig.busy': {
    exit: 1,
    when: 'Another program is changing the kubeconfig: its lock file exists.',
    action:
      'Run the same command again. If no program is changing the kubeconfig, remove the lock file that the message names.',
  },
  'kubeadm.patch': {
    exit: 1,
    when: 'A kubeadm patch has an invalid name or content, changes a field that must not be patched, or sets a value that the kubelet refuses. The message lists each error with its file.',
    action: 'Correct the files that the message names.',
  },
  'kube.manifest': {
    exit: 1,
    when: 'A file with Kubernetes manifests is not valid. The message lists each error with its position in the file.',
    action: 'Correct the listed errors in the file.',
  },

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
    when: 'cluster.yaml has a flag, a feature gate or an API version that was removed in its Kubernetes version, or a feature gate that is locked to another value in that version. keelson only warns if a later version removes the setting, or if a kubelet setting is probably a mistake.',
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
    action: 'Read the reason in the message and fix the cause, then run keelson check again.',
  },

  // --- the state of a running cluster
  'status.not-founded': {
    exit: 3,
    when: 'The cluster does not exist yet, or its first keelson apply did not finish.',
    action: 'Run keelson apply.',
  },
  'status.out-of-reach': {
    exit: 3,
    when: 'keelson cannot reach any etcd member, and so does not know whether etcd has a quorum.',
    action: 'Check that the machines and the network are up, and that sshd on the machines forwards connections.',
  },
  'status.quorum-lost': {
    exit: 3,
    when: 'Too few etcd members are healthy for a quorum, so etcd takes no writes.',
    action:
      'Bring back the members with their data. Only if that is permanently lost, restore a backup with keelson restore.',
  },
  'status.no-leader': {
    exit: 3,
    when: 'The etcd members have no leader.',
    action:
      'Wait a few seconds for the election. If there is still no leader, check the network between the members, their clocks and their disks.',
  },
  'status.cluster-split': {
    exit: 3,
    when: 'The members belong to different etcd clusters.',
    action: 'Change nothing, and keep all data directories, until you know which of these clusters has the right data.',
  },
  'status.member-down': {
    exit: 3,
    when: 'An etcd member is not healthy, or has no vote.',
    action:
      'Look at the machine, and at the log of its kubelet. keelson apply repairs some causes, such as a stopped kubelet.',
  },
  'status.member-unknown-health': {
    exit: 3,
    when: 'keelson could not query an etcd member, so its health is unknown. The member may well be healthy.',
    action:
      'Read the reason in the message, and check that sshd on the machine forwards connections. Then run keelson status again.',
  },
  'status.member-missing': {
    exit: 3,
    when: 'A machine in cluster.yaml should run an etcd member, but the member list of etcd does not contain it.',
    action: 'Run keelson apply: it adds the member to etcd again.',
  },
  'status.member-unknown': {
    exit: 3,
    when: 'etcd has a member that cluster.yaml does not list.',
    action: 'Find out who has added the member. If nobody needs it, remove it: etcdctl member remove ID.',
  },
  'status.member-leaving': {
    exit: 3,
    when: 'A machine was removed from cluster.yaml, but is still a member of etcd. keelson apply has not run since, or did not finish.',
    action: 'Run keelson apply, which removes the member. To keep the machine, put it back into cluster.yaml.',
  },
  'status.learner': {
    exit: 3,
    when: 'An etcd member is still a learner, which means that it cannot vote yet. While etcd has a learner, no other member can be added.',
    action:
      'If the machine is in cluster.yaml, run keelson apply. Otherwise run etcdctl member promote ID when the learner has all data, or remove it with etcdctl member remove ID.',
  },
  'status.alarm-nospace': {
    exit: 3,
    when: 'An etcd database has reached its quota: etcd takes no writes, only reads and deletes.',
    action: 'Run keelson apply: it frees space in the database, and then lets etcd take writes again.',
  },
  'status.alarm-corrupt': {
    exit: 3,
    when: 'etcd members have different data at the same revision.',
    action:
      'Run keelson apply: it replaces the members whose data differs from that of the majority, and then lets etcd take writes again.',
  },
  'status.upkeep-failed': {
    exit: 3,
    when: 'A scheduled maintenance job on a machine has failed: either the defragmentation of etcd, or the renewal of certificates.',
    action:
      'Run keelson apply, which does the same work. To see the cause, run journalctl -u keelson-maintenance -u keelson-renewal on the machine.',
  },
  'status.lock-left': {
    exit: 3,
    when: 'The cluster is still locked by a keelson run that is probably dead: its process no longer exists, or the lock is at least a day old.',
    action: 'If that run has really ended, run keelson unlock RUN-ID; keelson lock shows the ID.',
  },
  'status.alarm': {
    exit: 3,
    when: 'An etcd member reports an alarm that keelson does not know.',
    action: 'Read the log of the member on its machine: /var/log/pods/kube-system_etcd-*.',
  },
  'status.no-compaction': {
    exit: 0,
    when: 'Automatic compaction is off in a standalone etcd (one that Kubernetes does not use). etcd keeps all old values of its keys, so its database grows with every write.',
    action:
      'If your clients do not compact etcd, add { name: auto-compaction-retention, value: 8h } to spec.etcd.extraArgs and run keelson apply.',
  },
  'status.database-size': {
    exit: 3,
    when: 'An etcd database is close to its quota.',
    action: 'Delete data that nobody needs, or increase spec.etcd.quotaBackendBytes and run keelson apply.',
  },
  'status.certificate-expiring': {
    exit: 3,
    when: 'A certificate on a machine expires soon.',
    action: 'Run keelson apply: it renews the certificate.',
  },
  'status.ca-ends-first': {
    exit: 3,
    when: 'A CA expires within a year, or earlier than spec.pki.leafValidity from now. All its certificates stop working on that day.',
    action:
      'Before the CA expires, run keelson rotate etcd-ca: it replaces the CA while the cluster keeps running. To use your own new CA, first set spec.pki.ca to its certificate and key files.',
  },
  'status.other-ca': {
    exit: 3,
    when: 'spec.pki.kubernetesCa or spec.pki.frontProxyCa names a CA that the cluster does not use, or an unusable file. keelson apply never replaces these CAs.',
    action: 'Run keelson rotate kubernetes-ca, or keelson rotate front-proxy-ca.',
  },
  'status.service-account-key': {
    exit: 3,
    when: 'The key that signs service account tokens is not of the kind that spec.pki.serviceAccountAlgorithm names. keelson apply never replaces this key.',
    action: 'Run keelson rotate service-account-key: it replaces the key while the cluster keeps running.',
  },
  'status.certificate-invalid': {
    exit: 3,
    when: 'A certificate on a machine has expired, or is not valid yet.',
    action:
      'If the certificate has expired, run keelson apply, which issues leaf certificates again. If the certificate is not valid yet, compare the clocks of the machines.',
  },
  'status.certificate-damaged': {
    exit: 3,
    when: 'A certificate or key file on a machine is unusable: it is missing or unreadable, the certificate and the key do not match, or the certificate is not from the CA of this cluster. New connections that need this file fail.',
    action:
      'Run keelson apply: it issues the certificate again, and restarts nothing. Then find out who changed the file.',
  },
  'status.certificate-served': {
    exit: 3,
    when: 'The certificate that an etcd member or an API server presents to clients differs from its certificate file on disk.',
    action: 'Run keelson apply: it restarts the etcd members that use an old certificate, one at a time.',
  },
  'status.version-skew': {
    exit: 3,
    when: 'The etcd members run different versions of etcd.',
    action:
      'Finish the upgrade, so that all members run the same version. Until then etcd offers only the features of the oldest version.',
  },
  'status.behind': {
    exit: 3,
    when: 'Some API servers or kubelets run an older version of Kubernetes than cluster.yaml names.',
    action: 'Run keelson plan: it shows what the upgrade still has to do. keelson apply does it.',
  },
  'status.kubernetes-support': {
    exit: 3,
    when: 'The Kubernetes version of the cluster has reached its end of life, or will reach it soon. After that date the version gets no more security fixes.',
    action: 'Write a newer version into spec.kubernetesVersion, and run keelson plan: it shows what the upgrade does.',
  },
  'status.not-made': {
    exit: 3,
    when: 'keelson apply has created etcd, but has not created the Kubernetes control plane yet.',
    action: 'Run keelson apply.',
  },
  'status.no-api-server': {
    exit: 3,
    when: 'No API server of the cluster is ready, so nobody can read or change anything in Kubernetes.',
    action:
      'Check etcd first with keelson status: without etcd no API server is ready. Then, on a control plane, read the log of the kubelet and /var/log/pods/kube-system_kube-apiserver-*.',
  },
  'status.api-server': {
    exit: 3,
    when: 'An API server is not ready, or nothing listens on its port.',
    action:
      'An API server that has lost its etcd member reconnects by itself, within a few minutes after that is healthy again. Otherwise read the log of the kubelet and /var/log/pods/kube-system_kube-apiserver-* on the machine.',
  },
  'status.api-server-unknown': {
    exit: 3,
    when: 'keelson could not query an API server, so its state is unknown. The API server may well be ready.',
    action:
      'Read the reason in the message, and check that sshd on the machine forwards connections. Then run keelson status again.',
  },
  'status.endpoint': {
    exit: 3,
    when: 'A control plane gets no answer from the API at spec.controlPlane.endpoint.',
    action:
      'Check that the load balancer runs, has the address, and reports the API servers as healthy. If keelson has created the load balancer, run keelson apply to repair it.',
  },
  'status.virtual-ip': {
    exit: 3,
    when: 'No machine of the load balancer has the virtual IP, or several machines have it.',
    action:
      'Read the log of keepalived on each of these machines. If several have the virtual IP, allow VRRP (IP protocol 112) between them.',
  },
  'status.load-balancer': {
    exit: 3,
    when: 'haproxy, keepalived or kube-vip does not run on a machine of the load balancer.',
    action:
      'Run keelson apply to start the service, and read its log to see why it stopped. If the service is masked, unmask it first: systemctl unmask NAME.',
  },
  'status.component': {
    exit: 3,
    when: 'The controller manager or the scheduler on a control plane has not been ready for at least two minutes. The cluster keeps working as long as the same component runs on another control plane.',
    action:
      'On the machine, read /var/log/pods/kube-system_kube-controller-manager-* or kube-system_kube-scheduler-*, and the log of the kubelet.',
  },
  'status.manifest-missing': {
    exit: 3,
    when: 'A control plane lacks the manifest of one of its static pods.',
    action: 'Run keelson apply: it creates the manifest again with kubeadm. Then find out who removed the file.',
  },
  'status.manifest-copy': {
    exit: 3,
    when: 'The directory of static pods has a copy of a manifest, such as etcd.yaml.backup. The kubelet reads every file there whose name does not begin with a dot, and may run the copy.',
    action: 'Move the copy out of /etc/kubernetes/manifests. If the kubelet has run the copy, the pod restarts.',
  },
  'status.kubeconfig-missing': {
    exit: 3,
    when: 'A machine lacks the kubeconfig with which one of its components logs in to the API server.',
    action: 'Run keelson apply: it creates the file again. Then find out who removed the file.',
  },
  'status.node-not-ready': {
    exit: 3,
    when: 'A node is not Ready. The message gives the reason from its kubelet or from Kubernetes.',
    action: 'Look at the machine, and at the logs of its kubelet and its container runtime.',
  },
  'status.node-pressure': {
    exit: 3,
    when: 'A node has too little free disk space, memory or process IDs. Its kubelet evicts pods, and the node gets no new ones.',
    action:
      'Free space or memory on the machine: df -h, free -h and ctr -n k8s.io images ls show what is used. kubectl describe node shows more.',
  },
  'status.node-condition': {
    exit: 0,
    when: 'A program such as node-problem-detector reports trouble in a condition of a node. The node may still be Ready, and get new pods.',
    action:
      'Run kubectl describe node NODE, and read journalctl -k on the machine. kubectl cordon NODE keeps new pods away. If a reboot helps, run keelson reboot NODE.',
  },
  'status.disk-full': {
    exit: 0,
    when: 'The disk of a node has less than 15 % of its space free, or less than 5 % of its inodes. By default the kubelet then removes unused images, and soon evicts pods.',
    action:
      'Enlarge the disk, or free space on the machine: du -xsh /var/lib/containerd /var/lib/kubelet /var/log shows what uses it.',
  },
  'status.service-waits': {
    exit: 0,
    when: 'A Service of type LoadBalancer has no address. Kubernetes itself gives it none, and keelson’s load balancer serves only the API servers.',
    action:
      'Install a controller for such Services, such as MetalLB, or change the type to NodePort. If you have a controller, kubectl describe service shows why it gives no address.',
  },
  'status.claim-waits': {
    exit: 0,
    when: 'A PersistentVolumeClaim gets no volume, because its StorageClass does not exist. A new cluster has no storage: neither kubeadm nor keelson installs any.',
    action:
      'Run kubectl get storageclass. Install a driver for your storage if there is no class. Then name a class in the claim, or make one the default.',
  },
  'status.namespace-stuck': {
    exit: 0,
    when: 'A namespace was deleted more than two minutes ago, and still exists. Usually an API service does not answer, or an object has a finalizer that no program removes.',
    action: 'Run kubectl describe namespace NAME, which shows what is left.',
  },
  'status.open-access': {
    exit: 3,
    when: 'Anonymous users, all users or all service accounts are administrators, or a kubelet obeys anonymous requests.',
    action: 'Close the access that the message names. Then check whether somebody has used it.',
  },
  'status.other-administrators': {
    exit: 0,
    when: 'A user or a group has all permissions in the cluster, or can escalate to them, although neither cluster.yaml nor a file listed there grants these permissions.',
    action:
      'Add the users and groups that should be administrators to access.admins, or list the file with their binding in spec.addons. Remove the others from their bindings with kubectl edit. keelson apply removes them only from keelson’s own bindings.',
  },
  'status.policies-ignored': {
    exit: 0,
    when: 'The cluster has NetworkPolicies, but its pod network is flannel, which does not enforce them. Every pod can reach every other pod.',
    action:
      'Add a controller that enforces them beside flannel, such as kube-network-policies, to spec.addons. For a new cluster, choose a pod network that enforces them, such as Calico or Cilium.',
  },
  'status.login': {
    exit: 0,
    when: 'An API server cannot read the keys of the issuer in access.login, so it answers “Unauthorized” to every token. Certificates still work.',
    action:
      'On the control plane, run curl ISSUER/.well-known/openid-configuration. It must succeed without -k, with --cacert if access.login.ca is set, and its issuer must equal access.login.issuer.',
  },
  'status.node-missing': {
    exit: 3,
    when: 'A machine in cluster.yaml is not a node of the cluster.',
    action: 'Run keelson apply: it adds the machine to the cluster.',
  },
  'status.node-unknown': {
    exit: 3,
    when: 'The cluster has a node that cluster.yaml does not list.',
    action:
      'Find out who has added the node. To keep a worker, add its machine to cluster.yaml with the name of the node: keelson apply then manages it. To remove the node, drain it, run kubeadm reset on its machine, and then run kubectl delete node NODE.',
  },
  'status.node-leaving': {
    exit: 3,
    when: 'A machine was removed from cluster.yaml, but is still a node. keelson apply has not run since, or did not finish.',
    action: 'Run keelson apply, which removes the node. To keep the machine, put it back into cluster.yaml.',
  },
  'status.no-lease-holder': {
    exit: 3,
    when: 'No controller manager, or no scheduler, holds the leader lease, so this component is not active anywhere. Without a controller manager, failed pods are not replaced. Without a scheduler, new pods do not start.',
    action:
      'On each control plane, read /var/log/pods/kube-system_kube-controller-manager-* and kube-system_kube-scheduler-*.',
  },
  'status.metrics-closed': {
    exit: 3,
    when: 'A systemd socket that exposes metrics for spec.monitoring has stopped. Prometheus therefore reports a component as down, although the component may be working.',
    action: 'Run keelson apply, which starts the socket. If it stops again, systemctl status on the machine says why.',
  },
  'status.admission': {
    exit: 3,
    when: 'The API server refuses every new pod, because an admission webhook that must be asked does not answer.',
    action:
      'Repair the webhook’s pods and Service. If you have removed that program, delete its webhook configuration.',
  },
  'status.workload': {
    exit: 3,
    when: 'A basic part of the cluster is missing or not fully ready: kube-proxy, CoreDNS, the pod network, or the ClusterRoleBinding for administrators. For an add-on, this is only a warning.',
    action:
      'Run kubectl -n kube-system get pods -o wide, and then kubectl -n kube-system describe pod POD for each pod that is not ready.',
  },
  'status.kubernetes-skew': {
    exit: 3,
    when: 'A kubelet is newer than an API server, or more than three minor versions older. Or two API servers are more than one minor version apart.',
    action:
      'Upgrade the oldest versions, first those of the API servers. Replace a kubelet that is newer than an API server with an older version.',
  },
  'status.kubelet': {
    exit: 3,
    when: 'The kubelet does not run. If etcd or another pod stops, nothing starts it again.',
    action: 'Run keelson apply: it starts the kubelet.',
  },
  'status.container-runtime': {
    exit: 3,
    when: 'The container runtime does not run, so no pod can start.',
    action: 'Run keelson apply: it starts the container runtime.',
  },
  'status.drift': {
    exit: 3,
    when: 'The actual state of a machine or of the cluster differs from what cluster.yaml describes.',
    action: 'Run keelson plan to see the differences. keelson apply repairs them, one etcd member at a time.',
  },
  'status.stored-secrets': {
    exit: 0,
    when: 'An earlier version of keelson has stored a plan in the vault without masking passwords in it.',
    action:
      'Look for passwords in these files, and then delete the files: keelson does not need them. If the vault was committed or shared, also change those passwords.',
  },
  'status.rotation': {
    exit: 0,
    when: 'A rotation of a CA or of a key, or a change of spec.encryption, was started, and is not finished yet. A rotation has three stages, which keelson calls passes.',
    action: 'Run keelson rotate etcd-ca to continue with the next pass. keelson rotate --status shows the progress.',
  },
  'status.keys-stolen': {
    exit: 3,
    when: 'The vault records that keys were stolen, and the cluster still trusts some of them. Either keelson rotate --stolen has not finished, or somebody has restored a backup from before that rotation.',
    action: 'Run keelson rotate all --stolen.',
  },
  'status.reboot-left': {
    exit: 0,
    when: 'A keelson reboot command was interrupted, and has not been resumed.',
    action: 'Run the same keelson reboot command again: it continues where it stopped.',
  },
  'status.reboot-unknown': {
    exit: 0,
    when: 'keelson cannot tell whether a machine needs a reboot, so keelson reboot skips the machine unless you name it.',
    action:
      'On Red Hat and its relatives, install dnf-utils, and check that needs-restarting -r works. Otherwise run keelson reboot HOST after each update of the kernel or libc.',
  },
  'status.reboot-asked': {
    exit: 0,
    when: 'The operating system of a machine reports that it needs a reboot to activate an installed update.',
    action: 'Run keelson reboot: it drains and reboots these machines, one at a time.',
  },

  // --- safety rules: what keelson refuses to do
  'safety.unknown-fact': {
    exit: 5,
    when: 'keelson could not read part of the state of a machine or of the cluster. It refuses to make changes without this information.',
    action: 'Fix the reason in the message; often a machine cannot be reached. Then run the same command again.',
  },
  'safety.quorum': {
    exit: 5,
    when: 'keelson refuses a step, because too few healthy etcd members would remain for a quorum.',
    action: 'Bring the other members back first: keelson status shows them. Then run the same command again.',
  },
  'safety.max-gap': {
    exit: 1,
    when: 'keelson apply has stopped, because its test writes to the cluster were blocked for longer than --max-gap allows.',
    action:
      'Look at keelson status, and at the last step in keelson runs show last. To continue, run the same command again.',
  },
  'safety.others-unhealthy': {
    exit: 5,
    when: 'keelson refuses to restart or stop an etcd member, because another member is not healthy.',
    action: 'Bring the other member back first: keelson status shows it. Then run the same command again.',
  },
  'safety.others-down': {
    exit: 5,
    when: 'keelson refuses to restart a component, such as the API server, on one control plane, because the same component is down on another control plane.',
    action:
      'Repair the other component first: keelson status shows what is wrong with it. Then run the same command again.',
  },
  'safety.unknown-member': {
    exit: 5,
    when: 'etcd has a voting member that cluster.yaml does not list. keelson refuses to continue, because it cannot calculate the quorum correctly.',
    action:
      'First check that you have the newest cluster.yaml and vault directory. If an interrupted keelson apply added the member, put its machine back into cluster.yaml and run keelson apply until it succeeds; then remove the machine from cluster.yaml and run keelson apply again. If somebody added the member by hand and nobody needs it, remove it: etcdctl member remove ID.',
  },
  'safety.member-removed': {
    exit: 5,
    when: 'A machine in cluster.yaml was removed from the member list of etcd, and cannot rejoin with its old data. keelson can add it as a new member only while etcd has a quorum, and etcd has none now.',
    action:
      'Bring the other members back first. When etcd has a quorum, run keelson apply: it adds this member again. If too many members have lost their data, run keelson restore.',
  },
  'safety.cluster-id': {
    exit: 5,
    when: 'An etcd member reports a cluster ID that differs from the ID recorded in the vault. The member may belong to another etcd cluster.',
    action:
      'If keelson restore was interrupted, run the same restore again. Otherwise find out which cluster the member belongs to before you change anything.',
  },
  'safety.foreign-host': {
    exit: 5,
    when: 'A machine belongs to another cluster that keelson manages. Or keelson cannot read /etc/keelson/host.json, the file that says which cluster the machine belongs to.',
    action:
      'Remove the machine from cluster.yaml. Or first run keelson reset with the cluster.yaml and the vault of the other cluster.',
  },
  'safety.machine-id': {
    exit: 5,
    when: 'A host in cluster.yaml now leads to a different machine than before: its /etc/machine-id, or the name stored on it, differs from keelson’s record.',
    action:
      'Correct the address, so that it leads to the original machine. To replace that machine, use one that belongs to no cluster, and run keelson hosts trust --replace NAME.',
  },
  'safety.twin': {
    exit: 5,
    when: 'Two hosts in cluster.yaml are the same machine, or clones with the same /etc/machine-id.',
    action: 'Give each host its own machine. On a clone, remove /etc/machine-id and run systemd-machine-id-setup.',
  },
  'safety.foreign-data': {
    exit: 5,
    when: 'The data directory of etcd on a machine contains data that does not belong to this cluster.',
    action:
      'Look at the directory on the machine. If nobody needs the data, move it away, then run the same command again.',
  },
  'safety.foreign-control-plane': {
    exit: 5,
    when: 'A machine is already in use: it is a node of another Kubernetes cluster, or it has static pods that keelson did not create.',
    action: 'Use another machine. Or remove this machine from its cluster, and run kubeadm reset on it.',
  },
  'safety.vault-lost': {
    exit: 5,
    when: 'The machines belong to a cluster, but the vault of this cluster was not found. The vault is the directory .keelson/CLUSTER next to cluster.yaml.',
    action:
      'Restore the vault directory from its backup, or give its place with --vault. If there is no copy, run keelson vault recover.',
  },
  'safety.vault-old': {
    exit: 5,
    when: 'This copy of the vault is out of date. The machines or the backup show a change that the vault has no record of, such as the creation of the cluster, a restore or an added machine.',
    action: 'Restore the newest copy of the vault directory. If there is none, run keelson vault recover.',
  },
  'safety.data-gone': {
    exit: 5,
    when: 'An etcd member has lost its data. keelson refuses to start the member with an empty data directory.',
    action:
      'First check whether the disk is simply not mounted. If the data is really lost, do not start the member. keelson apply replaces it, provided that the other members have a quorum.',
  },
  'safety.all-data-gone': {
    exit: 5,
    when: 'No machine of the cluster has any etcd data left.',
    action:
      'First check whether your cluster.yaml and vault are out of date: the cluster may have moved to other machines. Otherwise restore a backup with keelson restore FILE. keelson never replaces lost data with a new, empty cluster.',
  },
  'safety.founding-members': {
    exit: 5,
    when: 'The list of etcd members in cluster.yaml was changed before the first keelson apply had finished. Some members have already started with the original list.',
    action:
      'Put the original members back into cluster.yaml and run keelson apply until it succeeds. Then you can change them. To start with other members instead, or if one of the machines is permanently lost, run keelson reset first.',
  },
  'safety.founding-quorum': {
    exit: 5,
    when: 'keelson apply --restart-founding would delete the data of etcd and bootstrap it again. keelson refuses, because etcd may already have had a quorum, and so may contain real data.',
    action: 'Run keelson apply without --restart-founding: it continues with the existing members.',
  },

  // --- reset
  'reset.current-member': {
    exit: 5,
    when: 'keelson reset refuses to wipe a single machine, because the machine is still part of the cluster, or because another machine of the cluster now has its address.',
    action:
      'To remove one machine, remove it from cluster.yaml and run keelson apply. To remove the whole cluster, run keelson reset without a machine.',
  },
  'reset.foreign-containers': {
    exit: 5,
    when: 'keelson reset would delete all data of the containerd that keelson installed. This containerd also has containers, images or volumes that do not belong to the cluster. The error also occurs if containerd does not answer, because keelson then cannot check its contents.',
    action:
      'Move or remove what the message names, then run the same command again. The reset deletes everything in this containerd, including images and volumes.',
  },
  'reset.nothing-there': {
    exit: 0,
    when: 'keelson reset found nothing to remove on a machine: keelson has not set up this machine, or has already reset it.',
    action: 'You need to do nothing. keelson does not touch the files on this machine.',
  },
  'reset.left-in-place': {
    exit: 0,
    when: 'keelson reset found files that keelson did not create, in directories that it cleans up. It leaves these files on the machine.',
    action: 'Look at these files, and remove by hand what nobody needs.',
  },
  'reset.unknown-machine': {
    exit: 0,
    when: 'The cluster has a node or an etcd member that neither cluster.yaml nor this copy of the vault knows. keelson reset will not clean up that machine.',
    action:
      'If a colleague has added the machine, get the newest cluster.yaml and vault before you confirm. If it was joined by hand, clean it up by hand.',
  },
  'reset.adopted': {
    exit: 0,
    when: 'keelson reset is about to delete a cluster that existed before keelson adopted it.',
    action: 'To stop using keelson and keep the cluster, run keelson release: it hands the cluster back to kubeadm.',
  },
  'reset.left-out': {
    exit: 0,
    when: 'keelson reset skips a machine. That machine keeps its data and keys, and the vault is kept for a later reset of the machine.',
    action:
      'When the machine is back, run keelson reset again. If it never comes back, move the vault directory away by hand.',
  },

  'reset.vault-sealed': {
    exit: 0,
    when: 'keelson reset cannot decrypt the vault, because the matching age identity (private key) is not available. The reset still works: it moves the encrypted files to an archive directory.',
    action:
      'Keep the archive directory that the message names as long as anybody may need old backups of this cluster. Anybody who could decrypt the vault can decrypt its files. If nobody needs the backups, delete the directory by hand.',
  },

  // --- machines that leave the cluster
  'leave.unnamed': {
    exit: 5,
    when: 'The plan removes machines from the cluster, and you have not confirmed each of them with --remove. With --yes or a saved plan, this is required if the plan removes several machines, or if you use --remove at all. A pod network that the plan replaces must always be named.',
    action: 'Read the plan, and add --remove NAME for each machine, or for the old pod network.',
  },
  'leave.last-control-plane': {
    exit: 5,
    when: 'keelson refuses to remove the last control plane of the cluster, or the last one whose API server is ready.',
    action: 'Keep this control plane in cluster.yaml.',
  },
  'leave.last-holder': {
    exit: 5,
    when: 'All control planes that can hold the virtual IP would be replaced at the same time. For a while no machine would have the virtual IP.',
    action:
      'Replace them in two runs of keelson apply: keep one of the old control planes in the first run, and remove it in the second. If the number of etcd members is even in the first run, set spec.etcd.allowEvenMembers for that run.',
  },
  'leave.renamed': {
    exit: 5,
    when: 'A host was removed from cluster.yaml, and another host in the file has its address. This looks like a renamed machine, and keelson cannot rename machines.',
    action:
      'If it is the same machine, restore the old name: a machine keeps its name while it is in the cluster. If it is a new machine, give it another address.',
  },
  'leave.not-dead': {
    exit: 5,
    when: 'A machine was removed from cluster.yaml, and keelson cannot log in to it to clean it up. keelson does not treat the machine as dead, because it still seems to be running.',
    action:
      'Make SSH to the machine work again, so that keelson can remove its files. If the machine has just lost power, run keelson plan again in a minute: Kubernetes has noticed by then.',
  },
  'leave.still-member': {
    exit: 5,
    when: 'keelson refuses to clean up a machine that is leaving the cluster, because the machine is still a member of etcd.',
    action: 'Run keelson plan again: the new plan first removes the member from etcd.',
  },
  'leave.still-node': {
    exit: 5,
    when: 'keelson refuses to clean up a machine that is leaving the cluster, because its node is not cordoned: new pods could still start there.',
    action:
      'Somebody has uncordoned the node. Run keelson plan again, and do not uncordon the node until the machine has left.',
  },

  // --- changes after the bootstrap that cannot be made yet
  'change.hosts': {
    exit: 5,
    when: 'The role of a machine was changed in cluster.yaml. keelson cannot change the role while the machine is in the cluster.',
    action:
      'Restore the old role. To change the role, remove the machine from cluster.yaml and run keelson apply, then add the machine with the new role.',
  },
  'change.load-balancer': {
    exit: 5,
    when: 'cluster.yaml adds the first host with the role load-balancer to an existing cluster, or removes the last one. keelson cannot move the load balancer to or from dedicated machines.',
    action: 'Restore the old spec.controlPlane.loadBalancer, and the old hosts with the role load-balancer.',
  },
  'change.network': {
    exit: 5,
    when: 'The pod network, the Service network or the DNS domain of an existing cluster was changed in cluster.yaml.',
    action: 'Restore the old value. It can be chosen only for a new cluster.',
  },
  'change.endpoint': {
    exit: 5,
    when: 'The endpoint is to change during the bootstrap, an upgrade, a rotation, or the removal of a control plane. Or the old endpoint cannot go, because a workload or a DNS record still names it.',
    action: 'Restore the old spec.controlPlane.endpoint, and change it after keelson apply has finished.',
  },
  'change.encryption': {
    exit: 5,
    when: 'cluster.yaml switches from your own encryption-provider-config to spec.encryption, or the other way round. API servers could not read the existing objects afterwards.',
    action:
      'Keep your file. Or first decrypt all objects, as the Kubernetes page “Decrypt Confidential Data that is Already Encrypted at Rest” says, and run keelson apply without the argument. Add spec.encryption afterwards.',
  },
  'change.security-flag': {
    exit: 5,
    when: 'A static pod has a flag for encryption, authentication, authorization or audit that keelson has not applied. A new manifest would remove or change it.',
    action:
      'Add the flag to extraArgs in cluster.yaml. To drop it, remove it from the manifest, or add it to extraArgs with omit: true.',
  },
  'change.setting': {
    exit: 5,
    when: 'cluster.yaml has a new value for a setting that keelson cannot change in an existing cluster.',
    action: 'Restore the old value. The guide settings.md lists what can be changed.',
  },
  'change.address': {
    exit: 5,
    when: 'The address of a machine was changed in cluster.yaml. Either keelson apply has not moved the cluster there yet, or it cannot, for example because the old address still answers.',
    action: 'If the machine has moved, run keelson apply first. Otherwise correct its address in cluster.yaml.',
  },
  'change.name': {
    exit: 5,
    when: 'The name of an existing cluster was changed in cluster.yaml.',
    action: 'Restore the old metadata.name.',
  },
  'change.ports': {
    exit: 5,
    when: 'The ports of an existing etcd were changed in cluster.yaml.',
    action: 'Restore the old spec.etcd.ports.',
  },
  'change.data-dir': {
    exit: 5,
    when: 'spec.etcd.dataDir was changed, but keelson cannot move the data now. Only keelson apply can move it, and only if etcd has several members. keelson reset and keelson restore need the old path.',
    action:
      'Restore the old spec.etcd.dataDir. If etcd has several members, keelson apply can move their data, one member after the other.',
  },
  'change.ca': {
    exit: 5,
    when: 'The certificate authority (CA) in cluster.yaml or in the vault is not the CA that the existing cluster uses.',
    action: 'Restore the old CA. To replace the CA of etcd by the one in cluster.yaml, run keelson rotate etcd-ca.',
  },
  'change.algorithm': {
    exit: 5,
    when: 'The key algorithm of an existing cluster was changed in cluster.yaml.',
    action: 'Restore the old spec.pki.algorithm.',
  },
  'change.kubernetes-version': {
    exit: 5,
    when: 'keelson cannot take the cluster directly from its current version to spec.kubernetesVersion. For example, the new version is too many minor versions ahead, or is an older minor version.',
    action:
      'Upgrade in smaller steps: set spec.kubernetesVersion to an intermediate version, run keelson apply, and repeat.',
  },
  'upgrade.programs-awaited': {
    exit: 5,
    when: 'The upgrade is waiting for you to install a new version of a program, such as kubeadm or the kubelet. keelson does not install it, because spec.software.source is preinstalled.',
    action: 'Install the program that the message names on the machines that it names, and run the same command again.',
  },
  'upgrade.refused': {
    exit: 1,
    when: 'keelson tests the new version of each Kubernetes component before it upgrades the component. One of them rejects its current settings. The old version keeps running.',
    action: 'Correct the setting that the message names in cluster.yaml, and run the same command again.',
  },
  'upgrade.kubeadm': {
    exit: 1,
    when: 'kubeadm upgrade has failed on a machine, or its preflight checks refuse the upgrade. These checks run before the first control plane stops.',
    action: 'Fix the cause that the message names, then run the same command again: it continues where it stopped.',
  },
  'upgrade.image': {
    exit: 1,
    when: 'A new control plane is joining during an unfinished upgrade, so it needs an image of the old version. The image is not on the machine, and cannot be pulled.',
    action:
      'Give the machine access to the registry, or add the image to the software bundle. Then run the same command again.',
  },
  'upgrade.unhealthy': {
    exit: 5,
    when: 'An etcd member or a control plane component is not healthy, so keelson does not start an upgrade. It only warns if a node is not Ready, or if the upgrade has already begun.',
    action: 'Repair the member, control plane or node that the message names. Then run the same command again.',
  },
  'upgrade.setting': {
    exit: 5,
    when: 'The cluster uses a flag, a feature gate or an API version that was removed in the new Kubernetes version, or a feature gate that is locked to another value in that version. Or the cluster sets the feature gate AllAlpha=true, which may prevent a component of the new version from starting. keelson also uses this code for warnings: about kubelets whose configuration is missing values from their patches, and for Kubernetes’ urgent upgrade notes.',
    action: 'Remove the setting that the message names. Then run the same command again.',
  },
  'upgrade.api': {
    exit: 5,
    when: 'Clients still use an API version that was removed in the new Kubernetes version. The API servers have counted such requests since their last start.',
    action:
      'Update the clients to a newer version of this API. To find read-only clients, search the audit log of the API servers for the annotation k8s.io/removed-release.',
  },
  'upgrade.etcd': {
    exit: 5,
    when: 'The etcd version in spec.etcd.imageTag is too old for the new Kubernetes version. Or the etcd members cannot change from their current version to the required one. Or a member would join or leave before all members are ready for the new minor version.',
    action: 'First change etcd to the version that the message names.',
  },
  'upgrade.certificate': {
    exit: 5,
    when: 'Certificates on a machine have expired, or expire within a day, and the Kubernetes version is about to change.',
    action: 'Run keelson apply, which renews the certificates before it upgrades the machine.',
  },
  'upgrade.webhook': {
    exit: 5,
    when: 'An admission webhook must approve new pods, but would be unavailable while nodes are drained. Either a drain would evict its last ready pod, or none of its pods is ready.',
    action:
      'Run a second replica of the webhook on another node, or exclude the webhook’s own namespace in its namespaceSelector. Then run the same command again.',
  },
  'upgrade.services': {
    exit: 1,
    when: 'Services stopped working on a control plane while a new image or new settings of kube-proxy rolled out. keelson has not continued.',
    action:
      'Check the new image, and whether kube-proxy’s mode and the machine’s kernel suit the new version. Then run the same command again, and watch kubectl -n kube-system logs -l k8s-app=kube-proxy.',
  },
  'upgrade.command': {
    exit: 1,
    when: 'The command of spec.upgrade.beforeBatch or spec.upgrade.onDrainedNode has failed. keelson has stopped before the next node.',
    action:
      'Read the command’s output, and remove the cause. Then run the same keelson command again: it repeats your command.',
  },
  'upgrade.not-ready': {
    exit: 1,
    when: 'A node did not become Ready after its kubelet was upgraded.',
    action:
      'See the kubelet’s log on that machine (journalctl -u kubelet), remove the cause, and run the same command again.',
  },
  'plan.rights-kept': {
    exit: 0,
    when: 'Somebody still has permissions that cluster.yaml no longer gives, because the plan was refused, or the run ended before it revoked them.',
    action:
      'Run keelson apply without a saved plan: it offers to revoke these permissions even if a machine is down. If it refuses a change in cluster.yaml, correct that first. Or remove the names from the bindings with kubectl edit.',
  },
  'plan.other-bindings': {
    exit: 0,
    when: 'The plan takes permissions from somebody who is also named in bindings that do not come from spec.access or spec.namespaces. These bindings stay.',
    action:
      'If these permissions should end too, remove the name from each binding: with kubectl edit, or in the file that defines it.',
  },
  'plan.stale': {
    exit: 1,
    when: 'The plan is out of date: cluster.yaml or the machines have changed since the plan was saved or confirmed.',
    action: 'Make a new plan with keelson plan --out FILE.',
  },

  'output.lost': {
    exit: 1,
    when: 'keelson could not write all of its standard output, for example because it is redirected to a full disk. The command itself has done its work.',
    action:
      'Free space where the output goes. If the command only shows something, run it again. If it changed something, keelson runs show last shows what it did.',
  },
  'output.page': {
    exit: 1,
    when: 'keelson cannot write the report that --html names, or the file exists and is not a report of keelson. The file stays as it was.',
    action: 'Give --html a new file in a directory where you may write.',
  },

  // --- reboots
  'reboot.not-back': {
    exit: 1,
    when: 'A machine did not come back in time after its reboot, or its services did not start. keelson has stopped, and has not rebooted the remaining machines.',
    action:
      'Look at the console of the machine, and fix the cause. Then run the same command again: it continues with the remaining machines.',
  },
  'reboot.not-applied': {
    exit: 1,
    when: 'keelson reboot refuses to reboot a machine that is not part of the cluster yet: the keelson apply that adds the machine has not run, or did not finish.',
    action: 'Run keelson apply first.',
  },

  // --- release
  'release.not-ready': {
    exit: 5,
    when: 'keelson release refuses, because only keelson can finish what has begun, such as a rotation or an upgrade, or because the cluster would lose a setting or a file that it uses. Nothing was changed.',
    action: 'Do what the message says, then run keelson release again.',
  },
  'release.begun': {
    exit: 5,
    when: 'The vault says that keelson release has handed the cluster back to kubeadm, so keelson no longer changes its machines.',
    action:
      'If the release was interrupted, run keelson release again. To manage the cluster again afterwards, adopt it.',
  },
  'release.ends': {
    exit: 0,
    when: 'After keelson release, nobody makes backups, renews certificates or defragments etcd.',
    action: 'Arrange backups of your own, and renew certificates in time with kubeadm certs renew.',
  },
  'release.differs': {
    exit: 0,
    when: 'kubeadm-config and the patches do not give a running manifest. kubeadm upgrade writes the manifest again from them, so a flag of a single machine or an edit by hand is lost.',
    action:
      'Add the setting to the ConfigMap kube-system/kubeadm-config or to a patch, or set it again after each upgrade.',
  },

  // --- rotate
  'rotate.not-ready': {
    exit: 5,
    when: 'keelson rotate refuses to begin, because another rotation is in progress, or other changes are pending: the first keelson apply has not finished, machines are joining or leaving, or the Kubernetes version is changing.',
    action: 'Run keelson apply first.',
  },
  'rotate.own-ca': {
    exit: 5,
    when: 'keelson rotate has no new CA to change to: the cluster already uses the CA that spec.pki names.',
    action:
      'Set spec.pki.ca to the certificate file and the key file of the new CA. Or remove spec.pki.ca: keelson then creates a new CA.',
  },
  'rotate.direction': {
    exit: 5,
    when: 'keelson rotate --undo was run, but no CA rotation is in progress, or it is too late to undo it. Or keelson rotate was run without --undo while an earlier undo is unfinished.',
    action: 'Run keelson rotate --status: it shows the state of the rotation.',
  },
  'rotate.old-pods': {
    exit: 0,
    when: 'Some pods were started before the cluster had its new Kubernetes CA. Most programs read the CA only when they start. Those that use the Kubernetes API will refuse the API servers after the next pass of the rotation.',
    action:
      'Restart the pods that use the Kubernetes API, for example with kubectl rollout restart. Pods that never use it need nothing. Then run the same command again.',
  },
  'rotate.old-tokens': {
    exit: 0,
    when: 'Some Secrets hold a service account token that never expires, and that the old key has signed. The last pass of the rotation writes a new token into each Secret, and the old tokens stop working.',
    action: 'Find out who has a copy of these tokens. Give them the new ones right after the last pass.',
  },
  'rotate.old-kubeconfigs': {
    exit: 0,
    when: 'The next pass of a rotation makes older kubeconfigs useless. This happens twice if the old Kubernetes CA cannot cross-sign the new one, as with a company’s CA.',
    action: 'Give users new files from keelson kubeconfig, and then go on with the rotation.',
  },
  'rotate.old-clients': {
    exit: 0,
    when: 'The last pass of a rotation may lock out something that keelson does not manage: a node that cluster.yaml does not list, an extension API server, or a pod that has read its token only once.',
    action: 'Do what the message says, and then go on with the rotation.',
  },
  'rotate.not-proved': {
    exit: 1,
    when: 'A rotation has three stages, called passes, and keelson verifies each one. This verification has failed: for example, an etcd member does not trust the new CA yet, or still presents an old certificate. The next pass has not started.',
    action:
      'Run keelson status, and fix the problems that it reports. Then run the same command again: it continues with this pass.',
  },

  // --- backup
  'backup.damaged': {
    exit: 1,
    when: 'A backup file is incomplete, was changed, or was not written by keelson.',
    action: 'Use another copy of this backup, or an older backup.',
  },
  'backup.unwritten': {
    exit: 1,
    when: 'A backup could not be written: the directory does not exist or does not belong to you, or the disk is full.',
    action:
      'Choose a file with --out in a directory where you may write and that has enough space. Then run the same command again.',
  },
  'backup.member': {
    exit: 1,
    when: 'keelson could not take a backup: no etcd member sent a snapshot, or the connection broke during the transfer.',
    action: 'Run keelson status and repair what it shows, then run the same command again.',
  },
  'backup.unfetched': {
    exit: 1,
    when: 'The computer that runs keelson cannot download the backup from any of the backup targets in spec.backup.to.',
    action:
      'If only the machines can reach the targets, get the backup on one of them as root: /etc/keelson/backup/job get NAME FILE. Then copy the file to this computer.',
  },
  'backup.unserved': {
    exit: 1,
    when: 'keelson backup kubectl or keelson backup export cannot run a temporary etcd and API server for the backup on a control plane. The live cluster is unchanged.',
    action:
      'Give one control plane what the message names, such as memory, disk space or an image. Then run the same command again; -v shows the log of a server that has failed.',
  },
  'backup.unseen': {
    exit: 5,
    when: 'You asked to restore the latest backup, but keelson cannot list the backups on one of the backup targets. That target may have a newer backup than the others.',
    action: 'Repair the connection to that target. Or name the backup to restore: keelson backup list shows the names.',
  },
  'backup.future': {
    exit: 0,
    when: 'The clock of a machine is or was wrong: a backup is dated in the future, or is dated later than a backup that was made after it. keelson does not choose a backup as the latest one while its date is in the future.',
    action:
      'Correct the clocks of the machines, and make a new backup: keelson backup create --to-targets. Delete the backup with the wrong date from its target when nobody needs it.',
  },
  'backup.program': {
    exit: 5,
    when: 'A machine is configured to make backups, but lacks a program that they need: age, tar, curl 7.88 or newer for S3, or sftp for SSH.',
    action:
      'Install the packages on the machine. A bundle can also include age. Or take spec.backup out of cluster.yaml for now.',
  },
  'backup.late': {
    exit: 0,
    when: 'A scheduled backup is overdue: according to spec.backup.schedule, there should be a newer successful backup.',
    action:
      'Run journalctl -u keelson-backup on the machines of etcd to see the cause. To make a backup now, run keelson backup create --to-targets.',
  },
  'backup.unscheduled': {
    exit: 5,
    when: 'cluster.yaml has spec.backup, but keelson apply has not set up these backups on the machines yet.',
    action: 'Run keelson apply, which also makes the first backup.',
  },
  'backup.target': {
    exit: 0,
    when: 'The last backup was made, but could not be copied to one of the backup targets.',
    action: 'Fix the cause that the message names. The next backup will go to this target again.',
  },
  'backup.failed': {
    exit: 1,
    when: 'The last attempt of a machine to make a backup has failed. Another machine may have made the backup instead. With --host: keelson cannot read the keys that the backup needs.',
    action: 'Fix the cause that the message names. To try again now, run keelson backup create --to-targets.',
  },
  'backup.version': {
    exit: 5,
    when: 'The backup cannot be restored, because it was made with a different minor version of etcd than the machines have.',
    action:
      'Restore the backup with the Kubernetes version that it was made with, and upgrade afterwards. If the machines have a newer one, read “Rollback” in the guide to upgrades.',
  },

  // --- restore
  'restore.loses': {
    exit: 0,
    when: 'This is a warning before a restore: everything that was written to etcd after the backup was made will be lost.',
    action:
      'If an etcd member answers, keelson first saves the current data in the working directory. To return to this data later, run keelson restore --undo.',
  },
  'restore.stolen': {
    exit: 0,
    when: 'This is a warning before a restore: the backup was made while the cluster still trusted keys that are now recorded as stolen in the vault.',
    action:
      'Restore a later backup if there is one. Otherwise run keelson rotate all --stolen right after the restore.',
  },
  'restore.unfounded': {
    exit: 5,
    when: 'keelson restore needs the vault of an existing cluster. According to the vault that it found, the first keelson apply of this cluster never finished.',
    action: 'Name the vault of the cluster with --vault, or put the vault directory back next to cluster.yaml.',
  },
  'restore.begun': {
    exit: 5,
    when: 'An earlier restore was interrupted, and must be finished before keelson can start another restore or make other changes.',
    action: 'Run keelson apply, which finishes the first restore.',
  },
  'restore.other-cluster': {
    exit: 5,
    when: 'The backup was made from a different cluster than the one that you want to restore.',
    action:
      'Use a backup of this cluster. Or use the cluster.yaml and the vault of the cluster that the backup belongs to.',
  },
  'restore.no-way-back': {
    exit: 1,
    when: 'keelson restore --undo needs the safety backup that the last restore saved in the working directory. This file is not in the current directory.',
    action:
      'Go to the directory where you ran keelson restore, and run the same command again. Or restore one of the backups that keelson backup list shows, with keelson restore NAME.',
  },
  'restore.no-room': {
    exit: 5,
    when: 'A restore keeps the current etcd data beside the restored data, and the disk of a member has too little free space for both. etcd has not been stopped.',
    action:
      'Free space on that disk, then run the same command again. If earlier restores have left old data there, keelson restore --discard-old removes it.',
  },
  'restore.may-live': {
    exit: 5,
    when: 'keelson refuses the restore, because the old etcd cluster could keep running beside the restored one. Usually several members are unreachable, so keelson cannot stop them, and they are enough for a quorum.',
    action:
      'Make SSH to these machines work again, so that keelson can stop them. Or switch them off permanently, and name each with --destroyed NAME.',
  },

  // --- inspection
  'inspect.fragile': {
    exit: 0,
    when: 'An inspected cluster works, but one loss or restart could stop it.',
    action: 'Follow the advice of the finding.',
  },
  'inspect.credential': {
    exit: 0,
    when: 'The cluster has a bootstrap token that never expires, or a worker has the key of its CA or a client key of etcd.',
    action:
      'Delete the token, or the worker’s copy of the CA’s key. keelson rotate etcd-ca revokes a client key of etcd.',
  },
  'inspect.job': {
    exit: 0,
    when: 'A cron job, a timer or a CronJob seems to save etcd’s data or to renew certificates. keelson has not tested it.',
    action: 'Check that the job succeeds.',
  },
  'inspect.no-backup': {
    exit: 0,
    when: 'keelson has found no job that saves etcd’s data. It cannot see jobs on other computers, or snapshots of disks.',
    action: 'Make a backup with keelson backup create --host.',
  },
  'inspect.dropped': {
    exit: 0,
    when: 'A manifest, a kubelet or a certificate has a setting that kubeadm’s ConfigMaps lack, so kubeadm would not write it again.',
    action: 'Put the setting into kubeadm-config, into kubelet-config, or into a patch.',
  },
  'inspect.production': {
    exit: 0,
    when: 'An inspected cluster does not meet a requirement of the Kubernetes page “Production environment”, or only you can judge it.',
    action: 'Decide whether the requirement matters for this cluster.',
  },
  'inspect.adoption': {
    exit: 0,
    when: 'keelson adopt would accept the cluster. The message names a hold, a machine that it would leave out, or the command.',
    action: 'Run keelson adopt. It changes no machine before --finish.',
  },

  // --- adoption
  'adopt.no-cluster': {
    exit: 1,
    when: 'None of the machines that the command names is a control plane of a kubeadm cluster.',
    action: 'Name a control plane of the cluster.',
  },
  'adopt.refused': {
    exit: 5,
    when: 'keelson cannot adopt the cluster as it is. The message names the reason and the repair. Nothing was written.',
    action:
      'Repair what the message names, and run keelson adopt again. keelson inspect and keelson backup create --host work meanwhile.',
  },
  'adopt.unfinished': {
    exit: 5,
    when: 'The cluster is being adopted. keelson changes nothing on its machines before keelson adopt --finish.',
    action:
      'Check that cluster.yaml and the output of keelson plan are what you expect. Then run keelson adopt --finish. To cancel the adoption instead, run keelson adopt --undo.',
  },
  'adopt.hold': {
    exit: 5,
    when: 'The adopted cluster has a trait that cluster.yaml cannot express, and the operation would lose or break it. Nothing was changed.',
    action:
      'Lift the hold as the message says, or take the change out of cluster.yaml. keelson status lists all holds.',
  },
  'adopt.changed': {
    exit: 5,
    when: 'A machine’s manifests, kubelet settings or CAs have changed since keelson adopt wrote cluster.yaml.',
    action:
      'Run keelson adopt --undo, and adopt the cluster again. Stop the program that changes the machines first, if there is one.',
  },

  // --- recovering the vault
  'recover.no-cluster': {
    exit: 5,
    when: 'keelson vault recover found nothing to recover from. Either keelson has not set up any of the machines in cluster.yaml, or the machines and the existing vault belong to different clusters.',
    action: 'Check that cluster.yaml lists the machines of the cluster. For a new cluster, run keelson apply.',
  },
  'recover.not-founded': {
    exit: 5,
    when: 'keelson vault recover cannot rebuild the vault, because no machine that answers knows the etcd cluster. The first keelson apply may have stopped before etcd was running.',
    action:
      'Restore the vault directory from its copy. If you have a backup of the cluster, run keelson restore FILE: the backup contains the vault as it was when the backup was made. Leave the machines as they are, because they may have the last copy of the keys.',
  },
  'recover.keys-differ': {
    exit: 5,
    when: 'keelson vault recover found key or certificate files on the machines that do not match each other. It cannot tell which key the cluster really uses.',
    action:
      'Compare the file with those on the other machines. Put the right file in its place, then run the same command again.',
  },
  'recover.key-missing': {
    exit: 5,
    when: 'keelson vault recover needs a key or certificate file to rebuild the vault, but no machine has this file.',
    action: 'Put the file back on one of these machines from a backup, then run the same command again.',
  },
  'recover.ca-replaced': {
    exit: 0,
    when: 'The private key of the etcd CA is lost, so keelson vault recover has created a new CA. The etcd members do not trust the new CA yet.',
    action: 'Run keelson rotate etcd-ca, and complete the whole rotation.',
  },
  'recover.rotation': {
    exit: 0,
    when: 'The vault was lost during a rotation. If a Kubernetes key was being rotated, the new vault trusts both the old and the new key, because certificates and tokens from both are in use; that rotation can no longer be reversed. If the etcd CA was being rotated, the etcd members trust both CAs until a new rotation restarts them.',
    action: 'Run the keelson rotate command that the message names, and complete the rotation.',
  },
  'recover.password': {
    exit: 0,
    when: 'keelson vault recover has rebuilt the vault, but could not recover the password for an image registry or the proxy.',
    action: 'Run keelson login, and enter the password.',
  },

  // --- vault
  'vault.absent': {
    exit: 1,
    when: 'The command needs the vault (the directory with the keys and records of the cluster), but the vault or a part of it does not exist.',
    action:
      'For a new cluster, run keelson apply: it creates the vault. If there was a vault, check that you are in the right directory, or restore the vault directory from its backup.',
  },
  'vault.unreadable': {
    exit: 1,
    when: 'Files of the vault are damaged or missing.',
    action:
      'Restore the vault directory from its backup. For a cluster on machines (not an etcd on Kubernetes), keelson vault recover can also rebuild the vault.',
  },
  'vault.merge-conflict': {
    exit: 1,
    when: 'A file of the vault contains conflict markers from git: two people have changed the vault, and nobody has resolved the conflict.',
    action:
      'Take all files of the vault from one branch: the branch on which keelson apply ran last. Use git checkout --ours FILE, or git checkout --theirs FILE. In known_hosts you can keep the lines of both branches, but remove the markers.',
  },
  'vault.version': {
    exit: 1,
    when: 'The vault was written by a newer version of keelson.',
    action: 'Use that version of keelson, or a newer one.',
  },
  'vault.ca-mismatch': {
    exit: 1,
    when: 'The private key of a CA in the vault does not match the certificate of this CA.',
    action:
      'Restore two files from the same backup: the certificate (or public key), and the .key.age file with the same name.',
  },
  'vault.conflict': {
    exit: 5,
    when: 'keelson refuses to overwrite data in the vault. The vault belongs to another cluster, has a different CA, or has a newer state of this cluster than the command expects.',
    action: 'Check that --vault and cluster.yaml belong to the same cluster.',
  },
  'vault.busy': {
    exit: 4,
    when: 'Another process on this computer is writing to the vault.',
    action: 'Wait until that process has ended, then run the same command again.',
  },
  'vault.write-failed': {
    exit: 1,
    when: 'keelson cannot write a file of the vault, or cannot write the age identity file (the private key that decrypts the vault).',
    action:
      'Check that the directory in the message belongs to you, that you may write there, and that the disk is not full.',
  },
  'vault.identity-missing': {
    exit: 1,
    when: 'The age identity file (the private key that decrypts the vault) was not found.',
    action:
      'Put the identity file back, or name its place with --identity. If nobody has an identity that opens the vault of your machines, run keelson vault recover.',
  },
  'vault.ca-key-missing': {
    exit: 1,
    when: 'The private key of the CA is missing in the vault.',
    action:
      'Restore etcd-ca.key.age from the backup of the vault. Without a backup, run keelson vault recover: it copies the key of a stacked etcd from the control planes, and gives an external etcd a new CA.',
  },
  'vault.identity-wrong': {
    exit: 1,
    when: 'Your age identity (private key) cannot decrypt this vault or backup: it was encrypted for other keys.',
    action:
      'Use the age identity of somebody who may open the vault: --identity FILE. recipients.txt in the vault directory lists the public keys.',
  },
  'vault.identity-unreadable': {
    exit: 1,
    when: 'The age identity file (the private key that decrypts the vault) cannot be read, or contains no valid key.',
    action: 'Put the identity file back from its backup, or name another one with --identity.',
  },
  'vault.recipient-invalid': {
    exit: 1,
    when: 'An entry in spec.vault.recipients is not a valid age public key, or its key type cannot be combined with the other entries.',
    action: 'Use recipients that begin with age1. SSH keys are not supported.',
  },
  'vault.recipients-unclear': {
    exit: 5,
    when: 'Applying spec.vault.recipients would remove somebody’s access to the vault. keelson refuses this, because your own public key is not in the list either, so the list may be incomplete.',
    action:
      'Add your own public key to spec.vault.recipients. Also add the key of the other person, unless that person should lose access.',
  },
  'vault.run-unknown': {
    exit: 1,
    when: 'The vault has no log of a keelson run with the given ID.',
    action: 'Run keelson runs to see all runs.',
  },

  internal: {
    exit: 1,
    when: 'This is a bug in keelson.',
    action: 'Run the same command again with -v, and report the output.',
  },
  usage: { exit: 1, when: 'The command line is wrong.', action: 'Run keelson --help, or keelson COMMAND --help.' },
  timeout: {
    exit: 1,
    when: 'A command did not finish within --timeout, or before the time of --until.',
    action:
      'Run the same command again: it continues where it stopped. Give it more time if it needs that. If the command waited for something that needs your help, such as a machine that is down, fix that first.',
  },
  interrupted: {
    exit: 130,
    when: 'The run was interrupted by a signal.',
    action:
      'Run the same command again: apply, prepare, reboot, restore, reset and bundle create continue where they stopped.',
  },
} as const satisfies Record<string, CodeEntry>;

export type ErrorCode = keyof typeof errorCodes;
