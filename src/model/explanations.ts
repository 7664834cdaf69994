import type { ErrorCode } from './codes.ts';

const ETCDCTL =
  'etcdctl needs the address and the certificates of the member. The guide first-etcd.md (docs/guides in the package) has a shell function that sets them, also for machines without etcdctl.';

/**
 * Explanations of codes that need more than a sentence: the reason for the message, and what to do, step by step. `keelson explain` prints them, and
 * `docs/reference/errors.md` is generated from them. Each text is a paragraph. A paragraph that begins with four blanks contains commands for a machine or for
 * the user's computer.
 */
export const explanations: Partial<Record<ErrorCode, readonly string[]>> = {
  // --- machines
  'host.unreachable': [
    'keelson logs in with the ssh program of this computer. To see the cause, run ssh by hand:',
    '    ssh USER@ADDRESS true',
    'While a control plane, a machine of etcd or a machine of the load balancer cannot be reached, keelson plan and keelson apply refuse to work: keelson cannot check whether a change is safe. A worker that cannot be reached blocks nothing: keelson changes the other machines.',
    'If the machine is permanently lost, remove it from cluster.yaml. If another machine takes its place, run keelson hosts trust --replace NAME.',
  ],
  'host.key-changed': [
    'The SSH host key of the machine at this address differs from the recorded key. There are three possible reasons: the machine was installed again, another machine now has the address, or an attacker is between you and the machine. keelson sends nothing to the machine until you know the reason.',
    'Read the key on the console of the machine, and compare it with the key in the message:',
    '    ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub',
    'If it is the same machine with new keys, remove its line from known_hosts in the vault directory (.keelson/CLUSTER), then run keelson hosts trust. If another machine has taken its place, run keelson hosts trust --replace NAME.',
  ],

  'check.selinux': [
    'The Kubernetes documentation sets SELinux to permissive for kubeadm, because pods and pod networks use files of the machine. keelson was never tested with enforcing. To set SELinux to permissive:',
    '    setenforce 0',
    '    sed -i s/^SELINUX=enforcing/SELINUX=permissive/ /etc/selinux/config',
    'If SELinux must stay enforcing, install the package container-selinux for containers. If haproxy runs on the machine, it also needs this command to reach the API servers:',
    '    setsebool -P haproxy_connect_any 1',
  ],
  'check.firewalld': [
    'firewalld rejects packets from addresses that it does not know, and also forwarded packets. A pod on one node then cannot reach pods on other nodes or the DNS, although every port is open.',
    'keelson check shows the commands for each node. They add the pod network and the machines of the cluster to the firewalld zone “trusted”. To see what this zone contains now:',
    '    firewall-cmd --zone=trusted --list-all',
  ],

  // --- adoption
  'adopt.refused': [
    'The guide adopting.md lists the kinds of cluster that keelson cannot adopt. You can repair the following obstacles in place.',
    'etcd as a service, and expired certificates or an unfinished upgrade: renew them with kubeadm, or finish the upgrade.',
    'A control plane that is down, no quorum, a learner, or an unknown member: repair etcd first.',
    'A copy such as etcd.yaml.backup among the manifests: move it away.',
    'Machines with the same /etc/machine-id: give each a new one.',
    'Control planes with different CAs or encryption configurations: make the files equal.',
    'A chain or a second key in a ca.crt or in sa.pub: finish the rotation. keelson keeps only one, so check first that no client needs the others.',
    'etcd’s volume at another path than --data-dir, as after a restore by hand: set the flag and the mountPath to the hostPath, never the other way round. keelson recognises a member’s process and data by that flag, and must not take the old directory for the current one.',
    'A certificate embedded in kubelet.conf: point the file at kubelet-client-current.pem, and restart the kubelet.',
    'A volume of etcd that is mounted outside /etc and /usr/share, certificates at other paths, or an image of its own for one component: change the manifest by hand.',
  ],
  'adopt.hold': [
    'An adopted cluster may have traits that cluster.yaml cannot express, such as another container runtime, a load balancer on each node or a KMS plug-in. keelson keeps each of them, and calls it a hold. A hold blocks only the operations that would lose or break the trait. No hold blocks a reboot. `keelson status` lists the holds.',
    'This command lists each hold with its machines, the operations that it blocks, and the way to lift it:',
    '    keelson status',
    'keelson finds the holds anew at each run, so a hold ends as soon as its trait is gone. There is no flag that overrides a hold.',
    'keelson apply lifts the hold etcd-service by converting the members to static pods. If a member is lost before that has ended, run the command below on the others. keelson apply then starts them as pods, without a rollback, and a second apply removes the lost one.',
    '    systemctl disable --now etcd.service',
  ],

  // --- lock
  'lock.held': [
    'Only one run at a time can change a cluster. keelson lock shows who holds the lock, since when, and for which command.',
    'If the run was started on this computer and its process has ended, the next run takes over the lock automatically. keelson never takes over a lock from another computer, however old the lock is: the other computer may only have lost the network, and its commands may still be running.',
    'Ask the person who started the run. Release the lock only if that run has died. RUN-ID is the ID that keelson lock shows:',
    '    keelson unlock RUN-ID',
    'After this command, the old run can write nothing more, even if its computer was only asleep.',
  ],

  // --- software
  'software.repository-failed': [
    'apt or dnf on the machine cannot download from a repository that keelson needs. The message shows the URL of the repository, the file that configures it, and the cause. To see the error by hand:',
    '    apt-get update            # or: dnf --refresh makecache',
    'If the name cannot be resolved, the connection is refused or there is no answer, check DNS, proxy and firewall of the machine. For a 404, check the URL. For NO_PUBKEY, check spec.software.repository.signingKey. If a Release file has expired or is not valid yet, check the clock of the machine.',
    'keelson ignores a failing repository if it needs no package from that repository.',
  ],
  'software.no-package': [
    'All repositories answer, but none has the package or the version that keelson needs. To list the versions of Kubernetes:',
    '    apt-cache madison kubelet                                  # or:',
    '    dnf list --showduplicates --disableexcludes=all kubelet',
    'Each public Kubernetes repository contains only one minor version. So spec.software.repository.url must match spec.kubernetesVersion.',
    'The other packages come from the repositories of the machine. Red Hat-based systems need Docker’s repository for containerd, and EPEL for age. keelson check prints the commands that add them.',
  ],
  'software.locked': [
    'Another program has kept apt or dnf locked for five minutes. The message names the program and its PID. Often a new machine is installing its first updates. To see what the program is:',
    '    ps -fp PID',
    'Wait until the program has ended, then run the same command again. Never remove a lock file: two programs that write at the same time damage the package database.',
  ],

  // --- etcd
  'etcd.not-healthy': [
    'An etcd member has started, but the members do not work together yet. The usual causes, most frequent first: the peer port (2380) is closed between the machines; a clock is wrong, so that certificates are not valid; a disk is too slow. On the machine that the message names:',
    "    tail -n 20 /var/log/pods/kube-system_etcd-*/etcd/*.log\n    curl -s 'http://127.0.0.1:2381/readyz?verbose'",
    'During the first keelson apply of an external etcd, the log is /run/keelson/founding.log.',
    'Fix the cause, then run the same command again: it continues where it stopped. If the members have never had a quorum, keelson apply --restart-founding deletes their data and starts again. keelson refuses this option if it cannot rule out that they had a quorum.',
  ],
  'etcd.ends': [
    'The message ends with the last output of etcd. Often this version of etcd does not know a flag in spec.etcd.extraArgs. Correct the flag in cluster.yaml and run keelson apply.',
    'The other members still run with their old flags, so etcd still takes writes. Do not restart these members by hand.',
  ],

  // --- kubeadm and nodes
  'node.network': [
    'keelson sends a DNS query from the node to a Service of the cluster. The query needs the route of the node, kube-proxy, the pod network and CoreDNS.',
    'Usually the cause is on the machine, and keelson check finds it: a file of another pod network in /etc/cni/net.d, a missing route, packet forwarding that is off, or a name server that is the machine itself.',
    'If the node reaches its own pods but not the pods on other machines, a firewall drops the packets of flannel (UDP port 8472), or firewalld rejects forwarded packets. To check this, run tcpdump on the node, and at the same time ping a pod on another machine from this node:',
    '    tcpdump -ni any udp port 8472',
  ],
  'kubeadm.preflight': [
    'kubeadm checks a machine before it starts. The message shows each failed check with its kubeadm name, such as Port-10259 or ImagePull, and says what to do.',
    'kubeadm has not changed anything on the machine yet. To ignore a check that you understand, add its name to spec.kubeadm.ignorePreflightErrors.',
  ],
  'kubeadm.component': [
    'kubeadm has written the manifests, but a container of the control plane does not keep running. The message quotes its last output, and -v shows more. On the machine:',
    '    tail -n 20 /var/log/pods/kube-system_kube-*/*/*.log\n    journalctl -u kubelet -n 50 --no-pager',
    'If the component does not know a flag, correct the flag in cluster.yaml. If the image cannot be pulled, check the registry or the bundle.',
    'Then run keelson apply again. It repeats the interrupted kubeadm init or kubeadm join with the same keys.',
  ],
  'kubeadm.failed': [
    'Usual causes are a token or certificate key that has expired, an endpoint that cannot be reached, and an endpoint that leads to another cluster. The message names the cause, or quotes the last output of kubeadm. To see the whole output, without tokens and keys:',
    '    keelson runs show last -v',
    'Fix the cause, then run keelson apply again: it creates new tokens and continues.',
  ],
  'node.not-ready': [
    'The kubelet has joined the cluster, but the node cannot run pods yet. Usually the pod network is the cause: its pod on that node does not start, or its image cannot be pulled. The message quotes the last output of the container. If the other nodes work, and no smaller repair is named:',
    '    keelson apply --rebuild NODE',
  ],

  // --- machines that leave
  'drain.budget': [
    'A PodDisruptionBudget says how many pods of a workload must keep running. If one more pod stopped now, there would be too few. keelson always respects this limit. It has tried for as long as spec.timeouts.drain allows. To see the budgets, and the pods on the node:',
    '    kubectl get pdb -A\n    kubectl get pods -A -o wide --field-selector spec.nodeName=NODE',
    'If a workload has one replica and its budget requires one, its pod can never move: add a second replica. Then run the same command again. Until then the node gets no new pods, and its existing pods keep running.',
  ],
  'drain.stranded': [
    'To rename or move a label, add the new one, change the workloads, and then remove the old one.',
    'A kubelet also restarts for new keys, a new endpoint or its serving certificate. If its node has lost a label that a running pod needs, that step waits with this code, and a rotation is refused. keelson rotate --stolen and the repair of a broken kubelet do not wait.',
  ],
  'leave.not-dead': [
    'keelson cannot log in to the machine, but the cluster still sees it running: its kubelet reports, its etcd member answers, or a load balancer can reach it. If keelson removed the machine from the cluster now, the machine would keep its keys, and could keep running its pods or hold the virtual IP.',
    'If the machine has just lost its power, wait a minute until Kubernetes has noticed, then run the same command again. If the machine is running, make SSH work again, so that keelson can clean it up; or switch the machine off permanently.',
  ],

  // --- the state of a cluster
  'status.quorum-lost': [
    'etcd takes no writes, so Kubernetes changes nothing: running pods keep running, but no pod is started or moved. No confirmed write is lost as long as a majority of the data directories exists.',
    'Bring the machines back with their disks, in any order. Two of three members are enough, and they continue by themselves.',
    'Do not remove members, and do not start a member with an empty disk: both can lose confirmed writes. If a majority never comes back, go on from a member that still has data (first command). Restore a backup only if none has any, because that loses all later writes (second command). Keep every data directory until the cluster works again.',
    '    keelson restore --from-member\n    keelson restore latest',
  ],
  'status.no-leader': [
    'An election takes one or two seconds. If it does not end, the peer port (2380) is closed in one direction, or a disk or a CPU is so slow that heartbeats arrive late. On each machine of etcd:',
    "    tail -n 50 /var/log/pods/kube-system_etcd-*/etcd/*.log | grep -E 'election|heartbeat|took too long'",
  ],
  'status.member-down': [
    'The other members keep working, but etcd now tolerates fewer failures. Check whether the machine is up, then look for the reason why etcd does not run there:',
    '    systemctl status kubelet containerd\n    tail -n 20 /var/log/pods/kube-system_etcd-*/etcd/*.log',
    'keelson apply starts a stopped kubelet, and restores missing manifests and certificates. If the member has lost its data, see keelson explain safety.data-gone.',
  ],
  'status.learner': [
    'A learner copies the data of the other members, and has no vote. If its machine is in cluster.yaml, a keelson apply was interrupted: run keelson apply again, which continues. If somebody has added the learner by hand, promote it when it has copied all data, or remove it:',
    '    etcdctl member promote ID\n    etcdctl member remove ID',
    ETCDCTL,
  ],
  'status.alarm-nospace': [
    'The database has reached spec.etcd.quotaBackendBytes, and etcd refuses writes until there is free space. keelson apply does all that is needed. To do it by hand with etcdctl, in this order:',
    '    rev=$(etcdctl endpoint status -w json | grep -o \'"revision":[0-9]*\' | head -n 1 | cut -d: -f2)\n    etcdctl compact "$rev"\n    etcdctl defrag            # for one member after the other, the leader last\n    etcdctl alarm disarm',
    'A member does not answer while it is being defragmented. Wait until it is healthy before you continue with the next member. Then find out what has written so much data: often it is events, or a controller in a loop. Increase the quota only if you really need the data.',
    ETCDCTL,
  ],
  'status.alarm-corrupt': [
    'Two members have different data at the same revision. Before you do anything else, take a snapshot of each member. Then compare the members:',
    '    etcdctl endpoint hashkv --cluster',
    'keelson apply replaces the members whose data differs from that of the majority, and disarms the alarm. If you do this by hand, disarm the alarm only after you have replaced all these members:',
    '    etcdctl alarm disarm',
    ETCDCTL,
  ],
  'status.certificate-damaged': [
    'A certificate or a key on a machine is missing, cannot be read, does not match the other file of the pair, or is not from the CA of this cluster. Existing connections continue, so every member may still look healthy. New connections fail.',
    'keelson apply replaces the certificate files of etcd at once, and restarts nothing. It does this even while another member is down, because the damaged file may be the reason why that member is down. Then find out who changed the file.',
    'On a control plane, keelson apply also issues apiserver.crt, apiserver-kubelet-client.crt and front-proxy-client.crt again if the file or its key is missing. If such a file exists but contains no certificate, keelson does not overwrite it: first move away the files that the message names. A running API server continues without these files, but cannot start again.',
  ],
  'status.no-api-server': [
    'API servers need an etcd with a quorum. Run keelson status: if etcd has no quorum, repair etcd first. If etcd has a quorum, run on a control plane:',
    '    tail -n 20 /var/log/pods/kube-system_kube-apiserver-*/*/*.log\n    journalctl -u kubelet -n 50 --no-pager',
    'Running pods keep running without an API server.',
  ],
  'status.api-server': [
    'keelson queries each API server separately, through the sshd of its machine and not through the load balancer. The message lists the failed checks of the API server itself (/readyz?verbose). If the check named etcd has failed, look at the etcd member on that machine. Otherwise read the log of the API server there:',
    '    tail -n 20 /var/log/pods/kube-system_kube-apiserver-*/*/*.log',
  ],
  'status.manifest-missing': [
    'When a file disappears from /etc/kubernetes/manifests, the kubelet stops the static pod of this file. When the file is back, the kubelet starts the pod again. keelson apply restores the file. Before you run it, find out who removed the file: somebody may have stopped the pod on purpose, for a repair.',
  ],
  'status.node-not-ready': [
    '“Kubelet stopped posting node status” means that the machine, its kubelet or its network is down. Kubernetes says this 40 seconds after the last report of the kubelet. Any other reason in the message was reported by the kubelet itself, so the kubelet is running. On the machine:',
    '    systemctl status kubelet containerd\n    journalctl -u kubelet -n 50 --no-pager',
    'After five minutes, Kubernetes starts the pods of this node on other nodes. Exceptions are pods of a StatefulSet, and pods with a volume that is still attached to this node.',
  ],
  'status.no-lease-holder': [
    'Of all controller managers, only the one that holds a lease is active. The same is true for schedulers. Without an active controller manager, failed pods are not replaced. Without an active scheduler, new pods do not start. To see why, run on each control plane:',
    '    tail -n 20 /var/log/pods/kube-system_kube-controller-manager-*/*/*.log\n    tail -n 20 /var/log/pods/kube-system_kube-scheduler-*/*/*.log',
  ],
  'status.kubernetes-skew': [
    'Kubernetes supports kubelets that are up to three minor versions older than the API server, but never newer ones. API servers may be one minor version apart. Nobody tests other combinations, and pods may fail in ways that are hard to find.',
  ],

  // --- safety rules
  'safety.unknown-fact': [
    'Before each step, keelson reads the state of the machines and the cluster. One of these reads has failed. keelson stops, because it never assumes that something is absent just because it could not be read. The message names what could not be read, and the reason. Often a disk is full, a program hangs, or the SSH user may not read a file.',
  ],
  'safety.quorum': [
    'etcd takes writes only while a majority of its voting members is up: two of three, or three of five. After this step there would be no majority. Bring back the member that is down, then run the same command again. To see which member is down:',
    '    keelson status',
  ],
  'safety.others-unhealthy': [
    'keelson restarts one etcd member at a time, and only while all other members are healthy. A restart while another member is down could cost etcd its quorum. Repair the unhealthy member first. If keelson apply can repair that member itself, it does so before any other step.',
  ],
  'safety.vault-lost': [
    'The machines belong to a cluster, but the vault of this cluster is not here. Without the vault, keelson does not know the members of the cluster, and would create a second cluster over the first one.',
    'The vault is the directory .keelson/CLUSTER next to cluster.yaml. If you have moved cluster.yaml, or are in another directory, go to the right directory, or name the vault with --vault. Otherwise restore the vault directory from its backup or from git. If there is no copy, rebuild the vault from the keys and records on the machines:',
    '    keelson hosts trust\n    keelson vault recover',
  ],
  'safety.vault-old': [
    'keelson fetches the newest vault from the control planes and etcd’s machines of cluster.yaml. So get the newest cluster.yaml first, and bring these machines back. Or copy the vault’s directory from the colleague who ran keelson last. If it has set newer files aside, put them back, and run keelson vault choose local.',
    'If the newest vault is permanently lost, the way depends on what the message names. If it names a version, run keelson vault choose local.',
    'If the backup that you restore has keys that this vault lacks, move the vault’s directory away. keelson restore FILE then uses the vault in the backup.',
    'If a machine has keys or members that this vault lacks, run keelson vault recover. In a restore, name the addresses of lost members with --destroyed.',
  ],
  'safety.data-gone': [
    'The member had data, and now the data is missing: the disk is empty or lost, or is not mounted. Check the mount first. If the disk was simply not mounted, mount it again, and nothing is lost.',
    '    findmnt --target /var/lib/etcd\n    ls /var/lib/etcd/member',
    'A member that starts with its old ID and no data has forgotten the writes that it confirmed, so etcd could lose these writes. keelson therefore does not start the member. Instead, keelson removes it from etcd and adds it as a new member. This works while the others have a quorum:',
    '    keelson apply',
    'If keelson apply refuses with this code, too few other members are healthy. Bring them back first, with their disks.',
  ],
  'safety.all-data-gone': [
    'No machine has its etcd data any more. Before you do anything else, check whether the disks are simply not mounted:',
    '    findmnt --target /var/lib/etcd\n    ls /var/lib/etcd/member',
    'A new, empty etcd would start without an error, but all objects of Kubernetes would be lost, and the kubelets would stop all pods. So keelson never does this. Restore a backup:',
    '    keelson restore FILE',
    'Keep the vault and the control planes as they are until the restore has ended: they may have the last copy of the keys.',
  ],
  'safety.machine-id': [
    'The machine at this address is not the one that keelson knows by this name: its /etc/machine-id is different. Either somebody has changed an address, or the machine was installed again.',
    'If the new machine should replace the recorded one, run:',
    '    keelson hosts trust --replace NAME\n    keelson apply',
  ],

  // --- objects and people in the cluster
  'kube.skipped': [
    'keelson skips a Helm release once Argo CD, Flux or another GitOps tool has applied one of its objects after keelson’s last revision. It does not notice a tool that has written nothing since then. A chart without a release is skipped only if the tool applies one of its workloads.',
    'To take a release back, stop that tool’s sync, and run this for each object that the plan names:',
    '    kubectl patch KIND NAME -n NAMESPACE --type merge -p \'{"metadata":{"managedFields":[{}]}}\'',
  ],
  'status.claim-waits': [
    'A StorageClass names a driver that creates volumes: the CSI driver of your storage system, or one that uses the disks of the nodes, such as Longhorn or local-path-provisioner. Claims that name no class get the default class, even if they are older. To make a class the default:',
    '    kubectl annotate storageclass NAME storageclass.kubernetes.io/is-default-class=true',
    'The class of a claim cannot be changed. If its name is wrong, delete the claim and create it again.',
  ],
  'status.namespace-stuck': [
    'Kubernetes deletes a namespace only when it is sure that the namespace is empty. It asks every API service for its objects, so one API service that does not answer blocks the deletion of all namespaces. This often happens after metrics-server was removed in part:',
    '    kubectl get apiservices',
    'A finalizer keeps an object until a program has cleaned up after it, for example by deleting a volume. If that program was uninstalled, remove the finalizer, and do the cleanup yourself:',
    '    kubectl -n NAMESPACE patch KIND NAME --type=merge -p \'{"metadata":{"finalizers":null}}\'',
    'Do not remove the finalizer kubernetes from the namespace. Its objects would stay in etcd, and appear again in a new namespace of the same name.',
  ],
  'status.login': [
    'If the message speaks of an unknown authority, name the file with the issuer’s CA in access.login.ca, and run keelson apply. If the issuer did not match, copy it from the discovery document into cluster.yaml: a slash at the end counts.',
    'If keelson status reports nothing and a login still gets “Unauthorized”, the API server refuses the token itself, and logs the reason:',
    '    kubectl -n kube-system logs -l component=kube-apiserver --tail=500 | grep "Unable to authenticate"',
    'The usual reasons: the audience of the token is not access.login.client, the token has no verified email (choose another claim with access.login.name), or a clock is wrong.',
    '“Forbidden” means that the login works, and that the person has no permissions. Compare the output of kubectl auth whoami with the names in cluster.yaml.',
  ],

  // --- vault
  'vault.identity-missing': [
    'The secrets in the vault are encrypted with age. The first keelson apply has created the age identity that opens them, in ~/.config/keelson/identity.txt of the user who ran it. To use another file, set --identity or KEELSON_IDENTITY_FILE.',
    'If you had an identity, put the file back from your password manager. If you are new to the team, run keelson identity, and send the lines that it prints to a colleague who can open the vault. Without any identity, the cluster keeps running and keelson status still works, but keelson plan and keelson apply do not. If nobody has an identity that opens the vault, make a new vault:',
    '    keelson vault recover',
  ],
  'recover.rotation': [
    'In pass 2 of a rotation of Kubernetes’ keys, the new vault trusts both keys. Run the command that the message names: the rotation can no longer change its direction. If the message says that the old CA cannot cross-sign, people need new kubeconfigs at once.',
    'In pass 1 or 3, the new vault keeps the key that signs, and apply drops the other. After pass 1, begin the rotation again. etcd’s members trust both CAs until they restart, so repeat an interrupted keelson rotate etcd-ca after that apply.',
  ],
  'recover.ca-replaced': [
    'keelson rotate etcd-ca has three passes if all certificates are valid for another hour. It has one pass if certificates have expired or come from two CAs, or if a member is missing. etcd is then down until most members have restarted. If certificates expire or a member is lost before the second of three passes, run keelson vault recover again.',
  ],

  internal: [
    'This is a bug in keelson, not a fault of your cluster. keelson has stopped before the next step, and the same command continues from there. To see the details:',
    '    keelson runs show last -v',
    'Check that the output contains nothing private, then report it. If the bug concerns keys or access permissions, do not report it in public: use “Report a vulnerability” on the Security page of the repository.',
  ],

  // --- changes
  'change.address': [
    'keelson apply moves a cluster to the new addresses in cluster.yaml. It refuses in the following cases, some of which have other codes.',
    'An old address still shows the machine’s host key, or the machine reaches etcd, an API server or a kubelet there. Switch the original off: the machine may be a copy. keelson cannot notice an original that neither your computer nor the copy reaches.',
    'A machine still has its old address, and a login there fails or shows another boot ID. Remove the old address, or switch the original off.',
    'Cilium or Calico in cluster.yaml keeps the old endpoint, or a kubelet’s own NO_PROXY lacks the new one. Correct it.',
    'A machine has the old address of another one. Move to unused addresses first.',
    'A control plane or an etcd machine is down. Boot it. If it is permanently lost, remove it from cluster.yaml: the others must be a quorum. Repeat apply once its Node is NotReady.',
    'A control plane has lost etcd’s data. Mount its disk. Or switch it off, and treat it as permanently lost.',
    'The endpoint changes, but only some control planes move. Change the endpoint in a second apply.',
  ],
  'change.endpoint': [
    'keelson refuses a new endpoint during an upgrade, a rotation, or the removal of a working control plane or load balancer. It also refuses a virtual IP of the other IP family, and a Cilium or Calico in cluster.yaml that keeps the old endpoint.',
    'The old endpoint stays while spec.controlPlane.apiServer.certSANs lists its name or virtual IP, and in the following cases. Remove the cause, and run keelson apply again.',
    'A worker is down; kube-proxy does not move either. Start the worker, or remove it.',
    'A node resolves the endpoint’s name, or a name in certSANs, to the old virtual IP. Change the DNS record, and wait for its TTL. Or list the old virtual IP too.',
    'A DaemonSet, Deployment or pod on the host network has the old endpoint in KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT. Change them, and restart its pods: keelson cannot see what a running pod has read from a ConfigMap. For Cilium, set k8sServiceHost and k8sServicePort; for Calico, kubernetesServiceEndpoint.',
  ],

  // --- upgrades
  'upgrade.services': [
    'Services stopped working on a control plane while kube-proxy rolled out. That node gets the new pod first, and is the only one that keelson tests.',
    'After a failed upgrade, kube-proxy has its previous image back, unless the node still ran the old pod or the API servers refused the rollback.',
    'A corrected image with the same tag arrives only after you have run this on each node:',
    '    ctr -n k8s.io images rm IMAGE',
  ],
  'upgrade.etcd': [
    'Before etcd 3.7, a member that once ran 3.5 must have made a Raft snapshot since, as it does after 10,000 writes. On a quiet cluster, set snapshot-count to "10" in spec.etcd.extraArgs for one keelson apply.',
    'etcd goes back from 3.6 to 3.5 while one member still has 3.5. Otherwise run this, wait ten seconds, and run keelson apply:',
    '    etcdctl downgrade enable 3.5',
    ETCDCTL,
  ],

  // --- restore
  'restore.begun': [
    'An interrupted restore resumes with the same command. Once it has reported the data as restored, keelson apply does the rest. If it was creating the whole cluster again, keep the backup’s file in its place, and run keelson apply.',
    'The copy of a backup to a machine stops at the first Ctrl-C, and resumes with the restore. Until then, its unencrypted part is in /var/lib/keelson/restore. This command removes it, together with the old data that restores have kept:',
    '    keelson restore --discard-old',
  ],

  // --- reboots
  'reboot.not-back': [
    'keelson waits up to spec.timeouts.hostReturn for the machine to boot. It then waits up to the same time for the etcd member, the API server and the node on this machine to become ready. If either wait times out, keelson reboots no more machines, because the same cause, such as a new kernel, could break them too.',
    'If the machine does not answer, look at its console. If it answers, the message has the reason that keelson status finds, and the advice names its repair.',
    'When the machine works again, run the same command again. It reboots only the machines that have not rebooted yet. The node of the failed machine stays cordoned until you run that command or keelson apply.',
  ],
};
