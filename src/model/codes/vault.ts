import type { CodeEntry } from './entry.ts';

const ASK_FOR_ACCESS =
  'If you have another identity file, name it with --identity. Otherwise run keelson identity, and send the public key to somebody who can open the vault: that person adds it to spec.vault.recipients, and runs keelson apply. An earlier backup, or an EtcdCluster, needs the identity file that it was made for. Only if nobody can open the vault of your machines any more, run keelson vault recover.';

export const vaultCodes = {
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
  'recover.not-listed': {
    exit: 5,
    when: 'keelson vault recover refuses to replace a vault that the people in spec.vault.recipients may still open. A new vault would lack their records, such as who was removed.',
    action:
      'Run keelson identity, and ask one of them to add your key. If nobody can open the vault any more, put your key in place of the lost ones in spec.vault.recipients, and run the same command again.',
  },
  'recover.records-lost': {
    exit: 0,
    when: 'keelson vault recover could not open the old vault, so the new one has no log of changes, and no record of removed people.',
    action:
      'If somebody was removed since the last rotation, or an identity may be stolen, run keelson rotate all --stolen.',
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
      'For a new cluster, run keelson apply: it creates the vault. If there was a vault, check that you are in the right directory, and run keelson status: it fetches the vault from the machines, or says why it cannot.',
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
      'In known_hosts, keep the lines of both branches, and remove the markers. For any other file, take all files of the vault from the branch on which keelson last changed the cluster, with any command: rotate and restore count too. Use git checkout --ours FILE, or git checkout --theirs FILE, and keep the other branch.',
  },
  'vault.version': {
    exit: 1,
    when: 'A newer version of keelson has written a file of the vault in a format that this version cannot read. Or a newer version has changed the cluster: then this version still reads the cluster and makes backups, but refuses to change it.',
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
  'vault.changed': {
    exit: 4,
    when: 'The vault has changed since the command began: a colleague’s run has ended meanwhile, or git has replaced files of the directory.',
    action: 'Run the same command again. It begins with the newest vault.',
  },
  'vault.diverged': {
    exit: 5,
    when: 'Two versions of the vault exist, and neither comes after the other. For example, somebody has recovered the vault or restored the cluster while machines were cut off. A forged copy looks the same.',
    action: 'Run keelson vault choose. It shows both versions, and keeps the one that you do not choose.',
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
    action: ASK_FOR_ACCESS,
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
    action: ASK_FOR_ACCESS,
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
} as const satisfies Record<string, CodeEntry>;
