import type { CodeEntry } from './entry.ts';

export const backupCodes = {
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
    when: 'The computer that runs keelson cannot download the backup from any target in spec.backup.to, or from any machine of etcd.',
    action:
      'Run keelson backup list to see what each place has. If only the machines can reach an SSH or S3 target, get the backup on one of them as root: /etc/keelson/backup/job get NAME FILE. Then copy the file to this computer.',
  },
  'backup.unserved': {
    exit: 1,
    when: 'keelson backup drill, keelson backup kubectl or keelson backup export cannot run a temporary etcd and API server for the backup on a control plane. The live cluster is unchanged.',
    action:
      'Give one control plane what the message names, such as memory, disk space or an image. Then run the same command again; -v shows the log of a server that has failed.',
  },
  'backup.drill-failed': {
    exit: 3,
    when: 'The last keelson backup drill could not fetch, restore or read all of its backup. keelson status warns of it until a drill passes.',
    action:
      'Run keelson backup drill -v with that backup to see all that it cannot read. Repair or delete these objects, make a new backup, and drill that one.',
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
      'Install the packages on the machine, or make the bundle again: keelson bundle create adds age. To do without scheduled backups, set spec.disable: [backups].',
  },
  'backup.restore-image': {
    exit: 5,
    when: 'A machine lacks the image that restores etcd. That is etcd’s own image, except for 3.6.4-0 of Kubernetes 1.34.0 and 1.34.1, which has no etcdutl: restores and scheduled backups then need the tag 3.6.5-0 of the same repository.',
    action:
      'Run keelson apply, which pulls the image or imports it from the bundle. Add it to a mirror or an older bundle first.',
  },
  'backup.late': {
    exit: 0,
    when: 'A scheduled backup is overdue: according to spec.backup.schedule, there should be a newer successful backup.',
    action:
      'Run keelson backup create --to-targets, which makes a backup as the timer does, and quotes the reason if that fails.',
  },
  'backup.unscheduled': {
    exit: 5,
    when: 'cluster.yaml has spec.backup, but keelson apply has not set up these backups on the machines yet.',
    action: 'Run keelson apply, which also makes the first backup.',
  },
  'backup.target': {
    exit: 0,
    when: 'The last backup was made, but could not be copied to one of the backup targets.',
    action: 'Make the target reachable and writable, with enough space. The next backup will go to this target again.',
  },
  'backup.failed': {
    exit: 1,
    when: 'The last attempt of a machine to make a backup has failed. Another machine may have made the backup instead. With --host: keelson cannot read the keys that the backup needs.',
    action:
      'Give the machine what the message says it lacks, such as disk space or a target that answers. To try again now, run keelson backup create --to-targets.',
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
  'restore.better-way': {
    exit: 0,
    when: 'This is a warning before a restore of an etcd without a quorum: another way loses fewer writes, or none.',
    action: 'Unless you want the older data, do not confirm the restore, and follow keelson status.',
  },
  'restore.newer-backup': {
    exit: 0,
    when: 'This is a warning before keelson restore latest, which takes the newest backup on the machines and targets: the working directory has a newer backup of this cluster, such as one from keelson backup create.',
    action: 'To restore the newer one, name it: keelson restore FILE.',
  },
  'restore.network': {
    exit: 0,
    when: 'This is a warning before a restore: the backup may have a pod network that has been replaced since. keelson then removes that network again without a further question, and all pods restart. The warning is left out if the cluster shows that its pod network is older than the backup, or if cluster.yaml is unchanged since an apply before the backup.',
    action: 'If you have replaced the pod network, prefer a backup from after that change. Otherwise nothing is to do.',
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
    when: 'keelson restore --undo needs the safety backup that the last restore saved in the working directory. This file is not in the current directory, or the last restore could save nothing.',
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
} as const satisfies Record<string, CodeEntry>;
