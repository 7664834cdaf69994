import type { CommandSpec } from '../define.ts';
import { allowDowntime, choice, collect, durationOption, html, revert, until } from './options.ts';

export const planCommand: CommandSpec = {
  name: 'plan',
  summary: 'Show what apply would change, host by host',
  details:
    'Writes nothing on any machine. A plan that is refused by a safety rule is exit code 5. Before the bootstrap it also shows the failed preflight checks, for which apply would refuse it: exit code 3. The same applies if the audit log does not fit on a disk. If steps wait for a file, or for a control plane, etcd member or load balancer that is down, the exit code is 1.',
  options: [
    {
      flags: '--diff',
      description: 'show the differences of files, not only their sizes, and the free text of add-ons',
    },
    { flags: '--out <FILE>', description: 'also write the plan to a file, for keelson apply FILE', values: 'files' },
    html,
    { flags: '--detailed-exitcode', description: 'exit code 2 when there are changes, 0 when there are none' },
    ...choice('upgrade'),
    {
      flags: '--remove <NAME>',
      description:
        'plan to remove a machine that was added elsewhere, or to delete an object with data that a chart no longer has: KIND/NAMESPACE/NAME or KIND/NAME; repeatable',
      parse: collect,
    },
    { flags: '--rebuild <NAME>', description: 'plan to clear this node, and to join it again', parse: collect },
    revert,
    { flags: '--restart-founding', description: 'plan to restart a bootstrap that never had a quorum' },
  ],
  examples: [
    { says: 'What would change', line: 'keelson plan' },
    { says: 'With the contents of files', line: 'keelson plan --diff' },
    {
      says: 'Save it, have it read by somebody else, then run just that',
      line: 'keelson plan --out change.plan && keelson apply change.plan',
    },
    { says: 'With an HTML report for the change request', line: 'keelson plan --out change.plan --html change.html' },
    { says: 'In CI: fail when machines have drifted', line: 'keelson plan --detailed-exitcode' },
  ],
  load: async () => (await import('../commands/plan.ts')).plan,
};

export const applyCommand: CommandSpec = {
  name: 'apply',
  summary: 'Create or update the cluster: show the plan, ask, run it, verify',
  details:
    'May be interrupted and run again at any moment: it inspects the machines and resumes. The first Ctrl-C finishes the nodes in progress, and the second stops at once. --only and --except choose the nodes that get another version of Kubernetes; other changes go to all machines. With PLANFILE it plans again, and refuses when the configuration differs or a step is needed that is not in the file; what is already done is skipped. Without PLANFILE, if further steps turn out to be needed, apply shows a new plan and asks again. With -o json the result is one document on standard output, and events are JSON lines on standard error.',
  arguments: [{ name: '[PLANFILE]', description: 'a plan written by keelson plan --out', values: 'files' }],
  options: [
    { flags: '--diff', description: 'show the differences of files in the plan' },
    {
      flags: '--remove <NAME>',
      description:
        'confirm the removal of a machine that cluster.yaml no longer lists; --yes does not cover that; repeatable. With flannel, manifest or a release’s name: confirm that this pod network is replaced. With KIND/NAMESPACE/NAME or KIND/NAME: delete an object with data that a chart no longer has',
      parse: collect,
    },
    {
      flags: '--rebuild <NAME>',
      description:
        'drain this node, clear the state of its kubelet, containerd and pod network, and join it again. Volumes stay. A machine that was recreated takes the old one’s place; repeatable',
      parse: collect,
    },
    revert,
    allowDowntime,
    {
      flags: '--allow-root <NAME>',
      description: 'accept this new name in spec.access.editors, which can become root on every node; repeatable',
      parse: collect,
    },
    {
      flags: '--ignore-rehearsal <VERSION>',
      description: 'upgrade although keelson prepare’s rehearsal of this version has failed',
    },
    {
      flags: '--max-gap <DURATION>',
      description:
        'stop before the next step once a write to etcd or to the API has waited longer than this, such as 5s. The summary always shows the longest wait',
      parse: durationOption,
    },
    ...choice('upgrade'),
    until,
    { flags: '--skip-backup', description: 'do not save the data of etcd before an upgrade of Kubernetes or etcd' },
    { flags: '--restart-founding', description: 'restart a bootstrap that never had a quorum, with a new token' },
  ],
  examples: [
    { says: 'See the plan, say yes', line: 'keelson apply' },
    { says: 'Ordinary steps without a question', line: 'keelson apply --yes' },
    { says: 'Upgrade the control planes now, and the workers later', line: 'keelson apply --only control-plane' },
    { says: 'One pool, in a maintenance window', line: 'keelson apply --only pool=batch --until 05:00' },
    { says: 'A node is sick, or was recreated', line: 'keelson apply --rebuild worker-1' },
    { says: 'A plan that was agreed on', line: 'keelson apply change.plan --yes' },
    {
      says: 'Two machines were taken out of cluster.yaml',
      line: 'keelson apply --yes --remove worker-1 --remove worker-2',
    },
  ],
  load: async () => (await import('../commands/apply.ts')).apply,
};

export const prepareCommand: CommandSpec = {
  name: 'prepare',
  summary: 'Bring the binaries and images of an upgrade to the machines, and restart nothing',
  details:
    'Run it days before a maintenance window, after you have written the new version into cluster.yaml. Each node gets the new binaries next to its current ones, and the new images. The new components then try your settings, and the plan warns about whatever would stop the upgrade. At the end, keelson rehearses the upgrade: the new etcd and API server read a fresh backup in isolation, as in keelson backup drill. Exit code 3 means that they could not read all of it. Workers that are down and machines without disk space are left out. keelson apply makes the upgrade later, and runs all checks again. When it is interrupted, the same command resumes.',
  options: [
    { flags: '--dry-run', description: 'show what the machines would get; change nothing' },
    { flags: '--skip-rehearsal', description: 'do not let the new version read a copy of the cluster’s data' },
  ],
  examples: [
    { says: 'Before the maintenance window', line: 'keelson prepare' },
    { says: 'What the machines still lack', line: 'keelson prepare --dry-run' },
  ],
  load: async () => (await import('../commands/prepare.ts')).prepare,
};
