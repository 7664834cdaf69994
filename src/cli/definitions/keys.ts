import type { CommandSpec } from '../define.ts';
import { allowDowntime, collect, except, revert } from './options.ts';

export const certificatesCommand: CommandSpec = {
  name: 'certificates',
  summary: 'List the certificates on all machines: when they expire, who uses and who renews them',
  details:
    'Sorted by expiry date. keelson apply renews those that expire within spec.pki.renewBefore (60 days by default).',
  examples: [
    { says: 'All of them', line: 'keelson certificates' },
    {
      says: 'Those that expire within 30 days',
      line: `keelson certificates -o json | jq -r '.certificates[] | select(.daysLeft < 30) | "\\(.host) \\(.path)"'`,
    },
  ],
  load: async () => (await import('../commands/certificates.ts')).certificates,
  commands: [
    {
      name: 'renew',
      summary: 'Renew certificates now, whenever they expire',
      details:
        'Runs an apply that renews every leaf certificate from keelson and kubeadm, except those issued in the last hour. It shows a plan, asks, and then works on one machine after the other. The CAs stay, and so do the kubelets’ own certificates, which renew themselves.',
      arguments: [{ name: '[MACHINE...]', description: 'whose certificates (default: all machines)', values: 'hosts' }],
      options: [
        { flags: '--remove <NAME>', description: 'as for keelson apply', parse: collect },
        allowDowntime,
        revert,
      ],
      examples: [
        { says: 'After a key may have leaked', line: 'keelson certificates renew' },
        { says: 'Only those of one machine', line: 'keelson certificates renew etcd-0' },
      ],
      load: async () => (await import('../commands/certificates.ts')).certificatesRenew,
    },
    {
      name: 'client',
      summary: 'Issue a certificate for a client of etcd, and print the environment for etcdctl',
      details:
        'From etcd’s CA in the vault, without asking a machine. Such a client may do everything in etcd, until the certificate expires or keelson rotate etcd-ca replaces the CA. The API servers need none: they have their own.',
      arguments: [{ name: '<NAME>', description: 'the client’s name, for example that of the program' }],
      options: [
        {
          flags: '--out <DIR>',
          description:
            'the directory for the certificate, its key and the CA (default: CLUSTER-etcd in this directory)',
          values: 'folders',
        },
        {
          flags: '--validity <DURATION>',
          description: 'how long the certificate is good: 24h, 8760h (default: spec.pki.leafValidity)',
        },
      ],
      examples: [
        {
          says: 'For etcdctl in this shell, for a day',
          line: 'eval "$(keelson certificates client me --validity 24h)" && etcdctl endpoint health',
        },
      ],
      load: async () => (await import('../commands/etcd-client.ts')).etcdClient,
    },
  ],
};

export const identityCommand: CommandSpec = {
  name: 'identity',
  summary: 'Show your public key for the vault; make your identity if you have none',
  details:
    'The identity is the private age key that opens vaults and backups. The command never replaces one, and needs no cluster.yaml. It prints the lines for spec.vault.recipients: send them to somebody who can open the vault.',
  arguments: [{ name: '[NAME]', description: 'your name in these lines (default: your user name)' }],
  examples: [
    { says: 'Join a team', line: 'keelson identity alice' },
    { says: 'Make an identity for a CI job', line: 'keelson identity ci --identity ci-identity.txt' },
    { says: 'Only the public key', line: `keelson identity -o json | jq -r '.publicKeys[0]'` },
  ],
  load: async () => (await import('../commands/identity.ts')).identity,
};

export const vaultCommand: CommandSpec = {
  name: 'vault',
  summary: 'Work with the vault, keelson’s own records and keys',
  examples: [],
  commands: [
    {
      name: 'recover',
      summary: 'Make a new vault for a running cluster, when nobody can open the old one',
      details:
        'Takes the CAs, keys and settings from the machines, over SSH. It compares the keys of all control planes first, and refuses machines of another cluster. It changes nothing on the machines, and works with expired certificates, too. What is left of the old vault is kept in a directory beside the new files. The key of an external etcd’s CA is on no machine, unless spec.pki.caKeyPlacement is first-host.',
      options: [except],
      examples: [
        { says: 'See what would be written, say yes', line: 'keelson vault recover' },
        {
          says: 'When the host keys are gone too',
          line: 'keelson hosts trust && keelson vault recover',
        },
        { says: 'While cp-2 is broken', line: 'keelson vault recover --except cp-2' },
      ],
      load: async () => (await import('../commands/vault.ts')).vaultRecover,
    },
    {
      name: 'choose',
      summary: 'Go on with one of two versions of the vault that have diverged',
      details:
        'Without a name, lists the versions in this directory and on the machines. With one, makes it the newest version for everybody. The others are kept, in directories beside the vault and on the machines.',
      arguments: [{ name: '[NAME]', description: 'local, the id of a listed version, or a directory set-aside-…' }],
      examples: [
        { says: 'Show the versions, with who made them and when', line: 'keelson vault choose' },
        { says: 'Go on with the one on the machines', line: 'keelson vault choose 3f9a1c07' },
        { says: 'Go on with this directory, because the newer version is lost', line: 'keelson vault choose local' },
      ],
      load: async () => (await import('../commands/vault.ts')).vaultChoose,
    },
  ],
};

export const rotateCommand: CommandSpec = {
  name: 'rotate',
  summary: 'Rotate certificate authorities and keys while the cluster works',
  details:
    'A rotation has three passes, each with a plan and a question: all components trust both the old and the new key, the new key signs, and nobody trusts the old one any more. A pass begins only when the previous pass is verified for every process. Between passes the rotation may wait for days, and all other commands take it into account. It can be undone until the last pass begins. The CA of etcd is replaced first; the new CA is the one in spec.pki.ca, or keelson generates one. The keys of Kubernetes follow, and share their passes. The key of spec.encryption comes last: API servers read with the new key, write with it, and then drop the old one. That rotation is never undone. An etcd on Kubernetes has only etcd-ca, and needs issuer: keelson. keelson rotate vault encrypts the secrets in the vault with fresh keys, for the recipients of cluster.yaml, and changes nothing else.',
  arguments: [
    {
      name: '[NAME...]',
      description: 'what is replaced; all means each CA and key that the cluster has',
      choices: ['etcd-ca', 'kubernetes-ca', 'front-proxy-ca', 'service-account-key', 'encryption-key', 'all', 'vault'],
    },
  ],
  options: [
    { flags: '--status', description: 'show how far a rotation has come, and what the next pass does' },
    { flags: '--undo', description: 'roll back to the old keys' },
    { flags: '--stolen', description: 'somebody else has the current keys: do not wait for clients or pods' },
    { flags: '--clients-ready', description: 'with --yes: run pass 2 although the old CA cannot cross-sign' },
    { flags: '--dry-run', description: 'show what the next pass would do; change nothing' },
    revert,
  ],
  examples: [
    { says: 'What the next pass restarts', line: 'keelson rotate kubernetes-ca --dry-run' },
    { says: 'Pass by pass, with a question before each', line: 'keelson rotate etcd-ca' },
    { says: 'How far it has come', line: 'keelson rotate --status' },
    { says: 'Back to the old CA', line: 'keelson rotate etcd-ca --undo' },
    { says: 'Encrypt Secrets with a new key', line: 'keelson rotate encryption-key' },
    { says: 'Somebody has copied the keys of a control plane', line: 'keelson rotate all --stolen' },
    { says: 'Encrypt the vault with fresh keys', line: 'keelson rotate vault' },
  ],
  load: async () => (await import('../commands/rotate.ts')).rotate,
};
