import { advise, run } from '../advice.ts';
import type { CodeEntry } from './entry.ts';

export const statusCodes = {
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
    action: 'Run keelson apply, which repairs some causes, such as a stopped kubelet.',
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
    action: 'Run keelson apply, which does the same work.',
  },
  'status.lock-left': {
    exit: 3,
    when: 'The cluster is still locked by a keelson run that is probably dead: its process no longer exists, or the lock is at least a day old.',
    action: 'If that run has really ended, run keelson unlock RUN-ID; keelson lock shows the ID.',
  },
  'status.alarm': {
    exit: 3,
    when: 'An etcd member reports an alarm that keelson does not know.',
    action: 'Look the alarm up in the documentation of etcd. When it no longer applies, run etcdctl alarm disarm.',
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
    exit: 0,
    when: 'A CA expires within a year, or earlier than spec.pki.leafValidity from now. All its certificates stop working on that day.',
    action:
      'Before the CA expires, run keelson rotate etcd-ca: it replaces the CA while the cluster keeps running. For another CA, the message names its rotation. To use your own new CA, first name its certificate and key files in spec.pki.',
  },
  'status.other-ca': {
    exit: 3,
    when: 'spec.pki.kubernetesCa or spec.pki.frontProxyCa names a CA that the cluster does not use, or an unusable file. keelson apply takes only a new certificate for the same key.',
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
      'If the certificate has expired, run keelson apply, which issues it again. If the certificate is not valid yet, compare the clocks of the machines.',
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
  'status.trial': {
    exit: 3,
    when: 'The control planes run the binaries of the next Kubernetes version as a trial (spec.upgrade.trial), and emulate the version of the cluster.',
    action:
      'Raise spec.kubernetesVersion to finish the upgrade, or remove spec.upgrade.trial to roll back. Then run keelson apply.',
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
      'Wait a few minutes, because API servers start again by themselves once etcd works. If none does, run keelson apply, which puts back their files.',
  },
  'status.api-server': {
    exit: 3,
    when: 'An API server is not ready, or nothing listens on its port.',
    action:
      'An API server that has lost its etcd member reconnects by itself, within a few minutes after that is healthy again. Otherwise run keelson apply.',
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
      'If several machines have the virtual IP, allow VRRP (IP protocol 112) between them. If none has it, run keelson apply.',
  },
  'status.load-balancer': {
    exit: 3,
    when: 'haproxy, keepalived or kube-vip does not run on a machine of the load balancer, or a node’s local load balancer does not run or lacks a control plane.',
    action: 'Run keelson apply to start the service. If the service is masked, unmask it first: systemctl unmask NAME.',
  },
  'status.component': {
    exit: 3,
    when: 'The controller manager or the scheduler on a control plane has not been ready for at least two minutes. The cluster keeps working as long as the same component runs on another control plane.',
    action: 'Run keelson apply, which puts back the files of the component.',
  },
  'status.incomplete': {
    exit: 3,
    when: 'Something that keelson has installed has lost a file, a program, a timer or an object that it needs. It may still run, but would not start again.',
    action: 'Run keelson apply, which puts back what is missing. Then find out who removed it.',
  },
  'status.manifest-missing': {
    exit: 3,
    when: 'A control plane lacks the manifest of one of its static pods.',
    action: 'Run keelson apply: it creates the manifest again with kubeadm. Then find out who removed the file.',
  },
  'status.manifest-copy': {
    exit: 3,
    when: 'The directory of static pods has a copy of a manifest, such as etcd.yaml.backup. The kubelet reads every file there whose name does not begin with a dot, and may run the copy. A plan that restarts this pod is refused.',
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
    action:
      'Repair the machine, or the cause that keelson status names first. For a node that is sick by itself, it names a repair.',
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
    action: 'kubectl cordon NODE keeps new pods away. If a reboot helps, run keelson reboot NODE.',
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
    exit: 3,
    when: 'The cluster has NetworkPolicies, but its pod network is flannel, and no DaemonSet enforces them. Every pod can reach every other pod.',
    action:
      'With keelson’s flannel, set spec.network.cni.networkPolicies to true, and run keelson apply; its plan names the policies. Beside your own flannel, install kube-router’s firewall or kube-network-policies. Or delete the policies.',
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
    ...advise`${run('apply')}: it adds the machine to the cluster.`,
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
      'Wait two minutes, because the components start again by themselves once the API works. If none does, run keelson apply.',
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
    when: 'A part of the cluster is missing or not fully ready: kube-proxy, CoreDNS, the pod network, an add-on, or the ClusterRoleBinding for administrators. An add-on’s Deployment that still has a ready pod gives only a warning.',
    action:
      'Take back the last change of its settings, and run keelson apply. If it fails only on some nodes, run keelson test, which names the repair for each.',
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
    ...advise`${run('apply')}: it starts the kubelet.`,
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
} as const satisfies Record<string, CodeEntry>;
