import type { CommandSpec, OptionSpec } from './define.ts';
import { auditCommand, kubeconfigCommand } from './definitions/access.ts';
import { adoptCommand, inspectCommand, releaseCommand } from './definitions/adoption.ts';
import { backupCommand, restoreCommand } from './definitions/backup.ts';
import { applyCommand, planCommand, prepareCommand } from './definitions/changes.ts';
import { initCommand, renderCommand, validateCommand } from './definitions/configuration.ts';
import { productionCommand, statusCommand, testCommand } from './definitions/health.ts';
import { completionCommand, explainCommand, versionCommand } from './definitions/help.ts';
import { certificatesCommand, identityCommand, rotateCommand, vaultCommand } from './definitions/keys.ts';
import { checkCommand, hostsCommand, rebootCommand, resetCommand } from './definitions/machines.ts';
import { durationOption } from './definitions/options.ts';
import { lockCommand, runsCommand, unlockCommand } from './definitions/runs.ts';
import { bundleCommand, loginCommand } from './definitions/software.ts';
import { DEFAULT_FILE } from './next-command.ts';

// All commands and options are data, in `definitions/`. The help, the reference page and shell completion are generated from them.

export const globalOptions: readonly OptionSpec[] = [
  {
    flags: '-f, --file <FILE>',
    description: 'the cluster’s configuration; - is standard input. KEELSON_FILE names another default',
    values: 'files',
    fallback: DEFAULT_FILE,
  },
  {
    flags: '--vault <DIR>',
    description: 'directory of the cluster’s vault (default: .keelson/CLUSTER beside the configuration)',
    values: 'folders',
  },
  {
    flags: '--identity <FILE>',
    description: 'age identity that opens the vault (default: the one made on first use)',
    values: 'files',
  },
  {
    flags: '--kubeconfig <FILE>',
    description: 'for an EtcdCluster: the kubeconfig of its Kubernetes cluster (default: the same as for kubectl)',
    values: 'files',
  },
  { flags: '--context <NAME>', description: 'for an EtcdCluster: the context of the kubeconfig' },
  {
    flags: '-o, --output <FORMAT>',
    description: 'human, json or yaml; documents carry apiVersion and kind',
    choices: ['human', 'json', 'yaml'],
    fallback: 'human',
  },
  { flags: '-v, --verbose', description: 'more details: all steps and notes in a log, the output of what failed' },
  { flags: '--no-color', description: 'no colours (as NO_COLOR; FORCE_COLOR forces them)' },
  { flags: '-y, --yes', description: 'answer yes to every question; required without a terminal' },
  {
    flags: '--timeout <DURATION>',
    description: 'give up after this time, at the next safe boundary: 90s, 10m, 1h30m',
    parse: durationOption,
  },
];

/** The commands by task, in the order of the help. */
export const commandGroups: readonly { task: string; commands: readonly CommandSpec[] }[] = [
  { task: 'Create a cluster', commands: [initCommand, hostsCommand, checkCommand, applyCommand, kubeconfigCommand] },
  {
    task: 'Change, upgrade or delete it',
    commands: [validateCommand, planCommand, prepareCommand, rebootCommand, resetCommand],
  },
  { task: 'Check its health', commands: [statusCommand, testCommand, productionCommand, auditCommand] },
  { task: 'Back up and restore', commands: [backupCommand, restoreCommand] },
  {
    task: 'Certificates and secrets',
    commands: [certificatesCommand, rotateCommand, identityCommand, vaultCommand, loginCommand],
  },
  { task: 'Existing kubeadm clusters', commands: [inspectCommand, adoptCommand, releaseCommand] },
  { task: 'Air-gapped machines and generated files', commands: [bundleCommand, renderCommand] },
  { task: 'Past and running commands', commands: [runsCommand, lockCommand, unlockCommand] },
  { task: 'About keelson', commands: [explainCommand, completionCommand, versionCommand] },
];

export const commands: readonly CommandSpec[] = commandGroups.flatMap((group) => group.commands);
