import type { CommandSpec } from '../define.ts';
import { collect, login, revert } from './options.ts';

export const backupCommand: CommandSpec = {
  name: 'backup',
  summary: 'Create, list, verify and drill backups of etcd',
  examples: [],
  commands: [
    {
      name: 'create',
      summary: 'Back up etcd to an encrypted file on this computer',
      details:
        'The snapshot comes from a healthy member, if possible a follower, which keeps running. The file is encrypted: only the vault’s identities open it. It gets its final name only when it is complete and its checksum is right. With --host it backs up any kubeadm cluster, without cluster.yaml and vault, and writes nothing on the machines. Such a backup also holds the private keys, manifests and configuration files of the control plane, and the commands that restore it without keelson.',
      options: [
        {
          flags: '--out <FILE>',
          description:
            'the file, or an existing directory for it (default: CLUSTER-TIME.backup in the working directory)',
          values: 'files',
        },
        { flags: '--force', description: 'replace the file if it is there' },
        {
          flags: '--to-targets',
          description:
            'let a machine make it now, keep it, and send it to any targets of spec.backup; nothing comes to this computer',
        },
        {
          flags: '--host <HOST>',
          description: 'a control plane of a cluster without cluster.yaml, as [USER@]ADDRESS[:PORT]; repeatable',
          parse: collect,
        },
        ...login,
      ],
      examples: [
        { says: 'Before a risky change', line: 'keelson backup create' },
        { says: 'The same, but where keelson restore latest finds it', line: 'keelson backup create --to-targets' },
        {
          says: 'On a schedule, always to the same file',
          line: 'keelson backup create --out /mnt/nas/lab.backup --force',
        },
        { says: 'Of an etcd on Kubernetes', line: 'keelson backup create -f etcd.yaml' },
        { says: 'Of any kubeadm cluster, with its keys', line: 'keelson backup create --host admin@10.0.0.11' },
      ],
      load: async () => (await import('../commands/backup.ts')).backupCreate,
    },
    {
      name: 'list',
      summary: 'List the backups that the machines have made by themselves',
      details:
        'keelson reads the backups that the machines of etcd keep over SSH, and a folder that only they mount as well. It reads the other targets directly from this computer, so these are listed even when all machines are lost.',
      examples: [
        { says: 'What could be restored', line: 'keelson backup list' },
        { says: 'The newest one', line: `keelson backup list -o json | jq -r '.backups[0].name'` },
      ],
      load: async () => (await import('../commands/backup-targets.ts')).backupList,
    },
    {
      name: 'fetch',
      summary: 'Copy a backup from a target or a machine to this computer',
      arguments: [{ name: '[NAME]', description: 'as keelson backup list shows it (default: latest)' }],
      options: [
        {
          flags: '--out <FILE>',
          description: 'the file, or an existing directory for it (default: its name in the working directory)',
          values: 'files',
        },
        { flags: '--force', description: 'replace the file if it is there' },
      ],
      examples: [{ says: 'The newest one', line: 'keelson backup fetch' }],
      load: async () => (await import('../commands/backup-targets.ts')).backupFetch,
    },
    {
      name: 'access',
      summary: 'Give the machines access to the targets of backups',
      details:
        'Prints the SSH key that a target has to let in, and asks for the credentials of S3, which go to the vault. Without a terminal, all S3 targets get the key in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Refuses a temporary key, and prints the id of each stored one. The next apply copies the credentials to all machines of etcd, so never give your own.',
      options: [
        {
          flags: '--replace',
          description:
            'make a new SSH key, and ask also for credentials that the vault has; SSH servers may have new host keys, too',
        },
      ],
      examples: [
        { says: 'After spec.backup was added', line: 'keelson backup access' },
        { says: 'After a machine was stolen', line: 'keelson backup access --replace' },
        { says: 'For an etcd on Kubernetes', line: 'keelson backup access -f etcd.yaml' },
      ],
      load: async () => (await import('../commands/backup-targets.ts')).backupAccess,
    },
    {
      name: 'verify',
      summary: 'Open a backup, and check that it is intact',
      details: 'Asks no machine, and needs no cluster.yaml. Needs an identity that opens the backup.',
      arguments: [{ name: '<FILE>', description: 'the backup', values: 'files' }],
      examples: [{ says: 'The copy on another disk', line: 'keelson backup verify /mnt/nas/lab-Mon-06.backup' }],
      load: async () => (await import('../commands/backup.ts')).backupVerify,
    },
    {
      name: 'drill',
      summary: 'Restore a backup in isolation, and read every object in it',
      details:
        'Fetches the backup from each of its targets, and restores it on one control plane with the programs of a real restore. A temporary API server then lists every kind, and decrypts every Secret. The live cluster is unchanged. The vault records the result for keelson production and keelson status. Exit code 3 means that something could not be read. For an etcd without Kubernetes, the drill restores the data and counts its keys.',
      arguments: [
        {
          name: '[BACKUP]',
          description: 'a file, a name from keelson backup list, or latest (default: latest)',
          values: 'files',
        },
      ],
      examples: [
        { says: 'The newest scheduled backup', line: 'keelson backup drill' },
        { says: 'A file on this computer', line: 'keelson backup drill lab-202612211800.backup' },
        { says: 'What could not be read', line: `keelson backup drill -o json | jq '.unread'` },
      ],
      load: async () => (await import('../commands/backup-drill.ts')).backupDrill,
    },
    {
      name: 'open',
      summary: 'Take cluster.yaml, the files that it names and the vault out of a backup',
      details:
        'Asks no machine. Needs an identity that opens the backup. Replaces no file. A backup that was made with --host gives etcd’s snapshot, the machines’ files and RESTORE.txt instead.',
      arguments: [{ name: '<FILE>', description: 'the backup', values: 'files' }],
      options: [
        {
          flags: '--to <FOLDER>',
          description: 'where to write them (default: the working directory)',
          values: 'files',
        },
      ],
      examples: [{ says: 'On another computer', line: 'keelson backup open lab-202612211800.backup --to lab' }],
      load: async () => (await import('../commands/backup.ts')).backupOpen,
    },
    {
      name: 'kubectl',
      summary: 'Run kubectl against a backup',
      details:
        'A temporary etcd and API server on one control plane serve the backup read-only. They have a memory limit, cannot reach the live cluster, and are removed afterwards. Needs kubectl on this computer, and ends with its exit code.',
      arguments: [
        { name: '<BACKUP>', description: 'a file, a name from keelson backup list, or latest', values: 'files' },
        { name: '<ARGUMENT...>', description: 'kubectl’s arguments, after --' },
      ],
      examples: [
        { says: 'What a namespace had', line: 'keelson backup kubectl latest -- get deployments -n shop' },
        {
          says: 'One object, as it was',
          line: 'keelson backup kubectl lab-202612211800.backup -- get configmap coredns -n kube-system -o yaml',
        },
      ],
      load: async () => (await import('../commands/backup-copy.ts')).backupKubectl,
    },
    {
      name: 'export',
      summary: 'Print a namespace of a backup as manifests for kubectl apply',
      details:
        'Serves the backup as keelson backup kubectl does, and writes nothing to the live cluster. Leaves out server fields, and objects that controllers create again. Claims bind to their retained volumes. The output has the namespace’s Secrets; standard error says what it lacks. Exit code 3 means that some kinds could not be read.',
      arguments: [
        { name: '<BACKUP>', description: 'a file, a name from keelson backup list, or latest', values: 'files' },
      ],
      options: [{ flags: '-n, --namespace <NAME>', description: 'the namespace to export', parse: collect }],
      examples: [
        { says: 'After a namespace was deleted', line: 'keelson backup export latest --namespace shop > shop.yaml' },
      ],
      load: async () => (await import('../commands/backup-copy.ts')).backupExport,
    },
  ],
};

export const restoreCommand: CommandSpec = {
  name: 'restore',
  summary: 'Restore etcd from a backup',
  details:
    'For a cluster that has lost its quorum or all its disks, or in which somebody has deleted too much. The machines themselves must be running. The whole backup is checked first. The current data is saved to the working directory, if a member answers. Then etcd and the API servers are stopped on all machines, one member starts with the backup’s data, and an apply puts back the rest. Confirmed by typing the cluster’s name, or by --confirm NAME; without a terminal, --yes is needed as well. If it is interrupted before it says that the data is there, run the same command again; after that point, run keelson apply.',
  arguments: [
    {
      name: '[FILE]',
      description: 'a backup file, latest, or a name from keelson backup list; the last two are downloaded first',
      values: 'files',
    },
  ],
  options: [
    { flags: '--confirm <NAME>', description: 'the cluster’s name; required without a terminal' },
    {
      flags: '--undo',
      description:
        'roll back to the data from before the last restore; everything written since that restore finished is lost',
    },
    {
      flags: '--from-member',
      description: 'without any backup: take the data of the member with the most recent log',
    },
    { flags: '--skip-backup', description: 'do not back up the current data first' },
    revert,
    { flags: '--discard-old', description: 'remove from the machines what earlier restores have put aside' },
    {
      flags: '--destroyed <HOST>',
      description: 'a machine that does not answer and will never come back, which the vault then records; repeatable',
      values: 'hosts',
      parse: collect,
    },
  ],
  examples: [
    { says: 'At a terminal', line: 'keelson restore lab-202612211800.backup' },
    { says: 'The newest one that the machines have made', line: 'keelson restore latest' },
    { says: 'In a script', line: 'keelson restore lab-202612211800.backup --yes --confirm lab' },
    {
      says: 'Without any backup, when one of three disks is left',
      line: 'keelson restore --from-member --destroyed etcd-0 --destroyed etcd-1',
    },
    { says: 'When that backup was the wrong one', line: 'keelson restore --undo' },
    { says: 'To an etcd on Kubernetes', line: 'keelson restore latest -f etcd.yaml' },
  ],
  load: async () => (await import('../commands/restore.ts')).restore,
};
