import { advise, run, runAgain } from '../advice.ts';
import type { CodeEntry } from './entry.ts';

export const changeCodes = {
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
    when: 'The plan removes a machine or replaces the pod network, and --remove does not name it. Neither --yes nor a saved plan covers that.',
    action: 'Read the plan, and add --remove NAME for each machine, or for the old pod network.',
  },
  'drain.no-node': {
    exit: 5,
    when: 'A drain would leave pods without a node: the labels, taints and volumes of no other node suit them. --yes does not cover that.',
    action: 'Add a node that suits these pods. Or accept the downtime with --allow-downtime NODE.',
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
    ...advise`Make SSH to the machine work again, so that keelson can remove its files. If that is impossible, switch the machine off. If it has just lost power, ${runAgain} in a minute: Kubernetes has noticed by then.`,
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
    when: 'cluster.yaml adds the first host with the role load-balancer to an existing cluster, or removes the last one. keelson cannot move the load balancer to or from dedicated machines, except to kind: local.',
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
    when: 'cluster.yaml switches from your own encryption-provider-config to spec.encryption, or to a file that is no copy of keelson’s. API servers could not read the existing objects afterwards.',
    action:
      'To switch to your own file, copy keelson’s as the message says. To switch to spec.encryption, first decrypt all objects, as the Kubernetes page “Decrypt Confidential Data that is Already Encrypted at Rest” says, and run keelson apply without the argument, and with encryption in spec.disable. Add spec.encryption afterwards.',
  },
  'change.security-flag': {
    exit: 5,
    when: 'A static pod has a flag for encryption, authentication, authorization or audit that keelson has not applied. A new manifest would remove or change it.',
    action:
      'Add the flag to extraArgs in cluster.yaml. To drop it, remove it from the manifest, or add it to extraArgs with omit: true.',
  },
  'change.setting': {
    exit: 5,
    when: 'cluster.yaml or a kubeadm patch has a new value for a setting that keelson cannot change in an existing cluster.',
    action: 'Restore the old value. The guide settings.md lists what can be changed.',
  },
  'change.address': {
    exit: 5,
    when: 'The address of a machine was changed in cluster.yaml. Either keelson apply has not moved the cluster there yet, or it cannot, for example because the old address still answers.',
    ...advise`If the machine has moved, ${run('apply')} first. Otherwise correct its address in cluster.yaml.`,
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
    action:
      'Correct the setting or the machine that kubeadm names. Then run the same command again: it continues where it stopped.',
  },
  'upgrade.image': {
    exit: 1,
    when: 'A control plane needs an image that it lacks and cannot pull. It is joining during an unfinished upgrade, or it enters or leaves the trial of an upgrade.',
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
    when: 'The cluster uses a flag, a feature gate or an API version that was removed in the new Kubernetes version, or a feature gate that is locked to another value in that version. Or the cluster sets the feature gate AllAlpha=true, which may prevent a component of the new version from starting. Or a trial meets a setting that emulation does not support, such as an alpha feature gate. keelson also uses this code for warnings: for Kubernetes’ urgent upgrade notes, and for a rollback of a trial that restarts pods.',
    action: 'Remove the setting that the message names. Then run the same command again.',
  },
  'upgrade.api': {
    exit: 5,
    when: 'Clients still use an API version that was removed in the new Kubernetes version. The API servers have counted such requests since their last start.',
    action:
      'Update the clients to a newer version of this API. To find read-only clients, search the audit log of the API servers for the annotation k8s.io/removed-release.',
  },
  'upgrade.rehearsal-failed': {
    exit: 5,
    when: 'In the last keelson prepare, the new version could not read a copy of the cluster’s data. --yes does not cover the upgrade.',
    action:
      'Repair what the rehearsal names, and run keelson prepare until it passes. Or upgrade anyway with --ignore-rehearsal VERSION.',
  },
  'access.not-ended': {
    exit: 0,
    when: 'Somebody is removed from spec.vault.recipients or spec.access.admins, but may have copies of keys that the cluster still trusts, or of the credentials of its backup targets.',
    action:
      'Run keelson rotate all --stolen. If backup targets have credentials, also run keelson backup access --replace.',
  },
  'access.editor-root': {
    exit: 5,
    when: 'A new editor or admin of a namespace could become root on a node, and keelson cannot set the Pod Security level baseline by itself. No new permissions are granted until cluster.yaml decides. A new name in spec.access.editors always can, and needs --allow-root NAME.',
    action:
      'Write podSecurity into the entry in spec.namespaces: baseline keeps its editors off the nodes, and privileged accepts that they can become root.',
  },
  'upgrade.unrehearsed': {
    exit: 0,
    when: 'keelson prepare could not rehearse the upgrade with a copy of the cluster’s data, for example because no control plane has the memory for it. This does not block the upgrade.',
    action:
      'Give one control plane what the message names, and run keelson prepare again. Or upgrade without a rehearsal.',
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
      'Check the new image, and whether kube-proxy’s mode and the machine’s kernel suit the new version. Then run the same command again.',
  },
  'upgrade.command': {
    exit: 1,
    when: 'The command of spec.upgrade.beforeBatch or spec.upgrade.onDrainedNode has failed. keelson has stopped before the next node.',
    action:
      'Correct your command, or what its output names. Then run the same keelson command again: it repeats your command.',
  },
  'upgrade.not-ready': {
    exit: 1,
    when: 'A node did not become Ready after its kubelet was upgraded.',
    action: 'Run keelson status, which quotes the reason and names the repair. Then run the same command again.',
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
      'If the machine does not answer, look at its console. When it is back, run the same command again: it continues with the remaining machines.',
  },
  'reboot.not-applied': {
    exit: 1,
    when: 'keelson reboot refuses to reboot a machine that is not part of the cluster yet: the keelson apply that adds the machine has not run, or did not finish.',
    action: 'Run keelson apply first.',
  },

  // --- rebuild
  'rebuild.refused': {
    exit: 1,
    when: 'keelson apply --rebuild has not cleared the node, because the next plan could not bring it back.',
    action: 'The message says what must come first.',
  },
  'rebuild.images': {
    exit: 1,
    when: 'A rebuild deletes the images of a node. A pod there uses one that neither the bundle nor a registry would give the node again. Nothing was changed.',
    action:
      'Put the image into a registry that the node reaches, or into the bundle (keelson bundle create --image), or delete the pods that use it from this node. Then run the same command again.',
  },
  'rebuild.foreign-data': {
    exit: 1,
    when: 'A rebuild deletes all data of containerd, and another program, such as Docker, has some there. Nothing was changed.',
    action:
      'Move that data to another machine, and delete it here. If containerd does not answer, stop it and move /var/lib/containerd aside. Then run the same command again.',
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
    ...advise`${run('apply')} first.`,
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
} as const satisfies Record<string, CodeEntry>;
