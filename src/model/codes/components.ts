import type { CodeEntry } from './entry.ts';

export const componentCodes = {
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
    action: 'Run keelson status, which quotes the reason and names the repair. Then run the same command again.',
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
    action: 'Run keelson status, which quotes the reason and names the repair. Then run the same command again.',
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
      'Give the pod what the message says it lacks, then run the same command again. If a node is permanently lost, first run kubectl delete node NODE: the restore then skips the member on that node, and keelson apply adds it again afterwards.',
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
      'Change the machine so that it passes the check, then run the same command again. If the check does not matter on this machine, add its name to spec.kubeadm.ignorePreflightErrors.',
  },
  'kubeadm.refuses': {
    exit: 1,
    when: 'kubeadm cannot make the manifests of a control plane from the settings in cluster.yaml.',
    action: 'In cluster.yaml, correct the field that kubeadm names.',
  },
  'kube.component-down': {
    exit: 1,
    when: 'A Kubernetes component, such as the API server or kube-proxy, does not start with its new settings.',
    action: 'If a new setting or image is the cause, correct it in cluster.yaml. Then run the same command again.',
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
    when: 'A kubelet does not start with its new settings, keeps crashing, or reports pressure with new eviction thresholds. If it ran before, keelson restores its previous configuration.',
    action:
      'If the kubelet refuses a setting, correct it in spec.kubelet, then run keelson apply again. If somebody else has set that field, use the newest cluster.yaml and vault directory.',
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
      'Correct the setting or the machine that kubeadm names; -v shows all its output. Then run the same command again: it continues where it stopped.',
  },
  'kubeadm.component': {
    exit: 1,
    when: 'kubeadm failed because a control plane component did not start: its container exits, or its image cannot be pulled. The message quotes the last output of the container or of the kubelet.',
    action:
      'If the component refuses a setting, correct it in cluster.yaml. Then run the same command again: it continues where it stopped.',
  },
  'node.not-ready': {
    exit: 1,
    when: 'A node has joined the cluster, but does not become Ready. The message says which of its pods cannot run, and why.',
    action:
      'Run keelson status, which names the repair. Then run the same command again: it continues where it stopped.',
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
    when: 'A node was upgraded, rebooted or given new settings, and pods that were ready before are not ready again: a DaemonSet’s pod on that node, or the replacement of an evicted pod. Or the node has come under pressure. keelson has stopped before the next node.',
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
      'Run keelson check: it finds the usual causes on the machines. If it finds nothing, check that UDP port 8472 (flannel) is open between the machines.',
  },
  'node.outside-dns': {
    exit: 1,
    when: 'The name servers of a node answer, but CoreDNS or node-local-dns there gets no answer from its own. A pod keeps the name servers that its node had when it started.',
    action: 'Run kubectl -n kube-system rollout restart deployment/coredns.',
  },
  'node.no-pod': {
    exit: 1,
    when: 'A node is Ready, but new pods do not start on it. Or the scheduler finds no node for them.',
    action: 'Run keelson test, which tries a new pod on each node, and names the repair.',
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
  'kubeconfig.unbound': {
    exit: 1,
    when: 'An administrator’s kubeconfig gets its permissions from the ClusterRoleBinding keelson:kubeconfigs, and keelson could not read or replace that binding.',
    action:
      'Run keelson status. In an emergency, keelson kubeconfig --super-admin needs no machine; its file is valid for a day, and cannot be revoked.',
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
} as const satisfies Record<string, CodeEntry>;
