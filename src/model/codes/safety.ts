import type { CodeEntry } from './entry.ts';

export const safetyCodes = {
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
    when: 'The machines belong to a cluster, but neither they nor the directory .keelson/CLUSTER next to cluster.yaml have its vault. Machines get the vault with the first apply of a keelson after 0.3.0.',
    action:
      'Restore the vault directory from its backup, or give its place with --vault. If there is no copy, run keelson vault recover.',
  },
  'safety.vault-old': {
    exit: 5,
    when: 'This copy of the vault is out of date. The machines or the backup show a change that the vault has no record of, such as the creation of the cluster, a restore or an added machine.',
    action: 'Restore the newest copy of the vault directory. If there is none, run keelson vault recover.',
  },
  'safety.file-old': {
    exit: 5,
    when: 'cluster.yaml, or a file that it names, lacks a change that was applied to the cluster. Nothing shows that this checkout comes after that change, so the command would undo it unnoticed.',
    action:
      'Get the newest cluster.yaml with its files. If the rollback is meant, repeat the command with --revert and the number of the change.',
  },
  'safety.not-mounted': {
    exit: 5,
    when: 'The data directory of etcd on a machine belongs on a disk that /etc/fstab or an enabled mount unit names, but this disk is not mounted. The data may still be there.',
    action: 'Mount the disk. If it is lost, take it out of /etc/fstab, or disable its mount unit.',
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
} as const satisfies Record<string, CodeEntry>;
