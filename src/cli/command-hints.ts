// Hints for commands and options that users know from other tools. Each hint names keelson's equivalent. Without these hints, keelson would suggest the command
// with the most similar spelling, which may be one that replaces data.

const MAKE = 'keelson apply makes the cluster that cluster.yaml describes.';
const REMOVE =
  'keelson reset removes the whole cluster, with its data. One machine leaves when it is taken out of cluster.yaml, with keelson apply.';
const LOOK = 'keelson status shows members, nodes and what is wrong.';
const UPGRADE =
  'To upgrade, change spec.kubernetesVersion in cluster.yaml (spec.version for an etcd on Kubernetes). Then run keelson plan and keelson apply.';
const ASK_FIRST = 'keelson plan shows what keelson apply would change, and changes nothing.';
const YES = 'With --yes nothing is asked.';

export const foreignCommands: ReadonlyMap<string, string> = new Map([
  ...['destroy', 'delete', 'remove', 'rm', 'uninstall', 'down', 'teardown'].map((name) => [name, REMOVE] as const),
  ...['upgrade', 'update'].map((name) => [name, UPGRADE] as const),
  ...['create', 'install', 'up', 'deploy', 'bootstrap', 'join'].map((name) => [name, MAKE] as const),
  ...['get', 'describe', 'show', 'top'].map((name) => [name, LOOK] as const),
  ...['restart', 'drain', 'cordon'].map(
    (name) => [name, 'keelson reboot drains and reboots machines one by one.'] as const,
  ),
  ['diff', 'keelson plan --diff shows what would change in each file.'],
  ['logs', 'keelson runs show last -v shows what the last run said; kubectl logs shows the output of pods.'],
]);

/** Hints for options of other tools. The keys have no leading dashes, because terraform uses one dash and kubectl uses two. */
export const foreignOptions: ReadonlyMap<string, string> = new Map([
  ...['dry-run', 'check', 'preview', 'what-if'].map((name) => [name, ASK_FIRST] as const),
  ...['auto-approve', 'approve', 'assume-yes', 'no-confirm', 'non-interactive'].map((name) => [name, YES] as const),
  ...['config', 'c', 'filename'].map((name) => [name, '-f names the configuration.'] as const),
  ...['debug', 'd'].map((name) => [name, '-v shows more details.'] as const),
]);
