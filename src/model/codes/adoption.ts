import type { CodeEntry } from './entry.ts';

export const adoptionCodes = {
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
} as const satisfies Record<string, CodeEntry>;
