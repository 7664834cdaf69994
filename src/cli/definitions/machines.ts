import type { CommandSpec } from '../define.ts';
import { allowDowntime, choice, collect, newKeys, until } from './options.ts';

export const hostsCommand: CommandSpec = {
  name: 'hosts',
  summary: 'Work with the machines of the configuration',
  examples: [],
  commands: [
    {
      name: 'trust',
      summary: 'Show each machine’s host key and record it on confirmation',
      details:
        'Compare the fingerprints with what the machines’ consoles show before you say yes. --yes covers only the machines that you name. No other command that reads cluster.yaml accepts an unknown key. A key that differs from the recorded one is refused with exit code 5, except for machines that --replace names.',
      arguments: [
        {
          name: '[HOST...]',
          description: 'machines (default: all of the configuration); NAME=ADDRESS for one that it does not list',
          values: 'hosts',
        },
      ],
      options: [
        ...newKeys,
        {
          flags: '--replace <NAME>',
          description:
            'a permanently lost machine that was replaced by a new one with the same name: the new key is recorded, and the next apply removes the old machine from the cluster and adds the new one; repeatable',
          parse: collect,
          values: 'hosts',
        },
        {
          flags: '--replace-all',
          description:
            'all machines are permanently lost, and new ones replace them: keelson restore then rebuilds the cluster on the new machines',
        },
      ],
      examples: [
        { says: 'Look, compare, say yes', line: 'keelson hosts trust' },
        {
          says: 'A new machine has the name and the address of one that died',
          line: 'keelson hosts trust --replace worker-0',
        },
        {
          says: 'In a script, with fingerprints known from elsewhere',
          line: 'keelson hosts trust --fingerprint etcd-0=SHA256:n4bQgYhMfWWaL+qgxVrQFaO/TxsrC4Is0V1sFbDwCgg',
        },
        { says: 'Trust whatever answers now', line: 'keelson hosts trust --accept-new-keys' },
      ],
      load: async () => (await import('../commands/hosts-trust.ts')).hostsTrust,
    },
  ],
};

export const checkCommand: CommandSpec = {
  name: 'check',
  summary: 'Run the preflight checks on all machines',
  details: 'Writes nothing. Exit code 3 when a finding is an error.',
  examples: [
    { says: 'Before the first apply', line: 'keelson check' },
    {
      says: 'Codes of all errors',
      line: `keelson check -o json | jq -r '.findings[] | select(.severity == "error") | .code'`,
    },
  ],
  load: async () => (await import('../commands/check.ts')).check,
};

export const rebootCommand: CommandSpec = {
  name: 'reboot',
  summary: 'Drain and reboot machines, one at a time',
  details:
    'Reboots the machines that need it after an update, or the named ones. Members of etcd and control planes come first, each only when the others can work without it; workers come last. A node is cordoned, its pods are evicted as PodDisruptionBudgets allow, and it is uncordoned when the machine is back. The next machine waits until these pods are ready again. When it is interrupted, the same command resumes, and a machine reboots twice only if it needs another reboot.',
  arguments: [{ name: '[HOST...]', description: 'machines (default: those that ask for a reboot)', values: 'hosts' }],
  options: [
    { flags: '--all', description: 'every machine of the cluster' },
    ...choice('reboot'),
    allowDowntime,
    until,
    { flags: '--dry-run', description: 'show which machines would reboot, and in which order; change nothing' },
  ],
  examples: [
    { says: 'After updates of the system', line: 'keelson reboot' },
    { says: 'Which machines would that be', line: 'keelson reboot --dry-run' },
    { says: 'One machine, without a question', line: 'keelson reboot worker-0 --yes' },
    {
      says: 'The only worker, whose pods are down meanwhile',
      line: 'keelson reboot worker-0 --yes --allow-downtime worker-0',
    },
    { says: 'Every machine of the cluster', line: 'keelson reboot --all' },
    { says: 'Every worker of one pool, until 5 o’clock', line: 'keelson reboot --all --only pool=gpu --until 05:00' },
  ],
  load: async () => (await import('../commands/reboot.ts')).reboot,
};

export const resetCommand: CommandSpec = {
  name: 'reset',
  summary: 'Delete the cluster, or clear a machine that has left it',
  details:
    'Saves a backup beside cluster.yaml first. Resets all machines of the cluster, or only the named ones, which must no longer be members. Naming a current member is refused (exit code 5), and so is a machine of another cluster. Confirmed by typing the cluster’s name, or by --confirm NAME.',
  arguments: [
    {
      name: '[HOST...]',
      description:
        'machines that are no longer members, as NAME, or as NAME=ADDRESS if the vault does not know the address (default: the whole cluster)',
      values: 'hosts',
    },
  ],
  options: [
    { flags: '--confirm <NAME>', description: 'the cluster’s name; required without a terminal' },
    {
      flags: '--except <HOST>',
      description: 'a machine that is left as it is, for example because it is permanently lost; repeatable',
      values: 'hosts',
      parse: collect,
    },
    { flags: '--skip-backup', description: 'do not save a backup first' },
    { flags: '--diff', description: 'show the differences of files in the plan' },
  ],
  examples: [
    { says: 'The whole cluster; you confirm by typing its name', line: 'keelson reset' },
    { says: 'In a script', line: 'keelson reset --confirm lab' },
  ],
  load: async () => (await import('../commands/reset.ts')).reset,
};
