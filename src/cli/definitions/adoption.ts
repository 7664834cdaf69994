import type { CommandSpec } from '../define.ts';
import { html, login } from './options.ts';

export const inspectCommand: CommandSpec = {
  name: 'inspect',
  summary: 'Report on any kubeadm cluster: certificates, quorum, backups, and what an upgrade would drop',
  details:
    'Needs no cluster.yaml and no vault, works with any version of Kubernetes, and changes nothing. It finds the other machines by itself, and asks before it logs in there. Exit code 3 when a certificate expires within 30 days, access is open to all, a disk is full, pods or DNS fail, or a part of etcd or of the control plane is down or was not seen.',
  arguments: [
    {
      name: '<HOST...>',
      description:
        'a control plane, as [USER@]ADDRESS[:PORT] or a Host of ssh_config; also machines that need another login, and the workers if the API is down',
    },
  ],
  options: [...login, html],
  examples: [
    { says: 'What state is this cluster in', line: 'keelson inspect admin@10.0.0.11' },
    { says: 'An HTML report for colleagues', line: 'keelson inspect admin@10.0.0.11 --html cluster.html' },
    {
      says: 'The days until the first certificate expires',
      line: 'keelson inspect admin@10.0.0.11 --yes -o json | jq \'[.certificates[] | select(.kind != "unverified").daysLeft] | min\'',
    },
  ],
  load: async () => (await import('../commands/inspect.ts')).inspect,
};

export const adoptCommand: CommandSpec = {
  name: 'adopt',
  summary: 'Take over a running kubeadm cluster, without a restart',
  details:
    'Writes cluster.yaml, patches, a vault and a backup from what runs on the machines, and lets kubeadm prove that they give the running manifests. No machine changes before --finish, which writes keelson’s records there and restarts nothing. Until then --undo removes the files again. Exit code 5 when the cluster cannot be adopted.',
  arguments: [
    {
      name: '[HOST...]',
      description:
        'a control plane, as [USER@]ADDRESS[:PORT] or a Host of ssh_config; also machines that need another login, and the workers if the API is down',
    },
  ],
  options: [
    { flags: '--name <NAME>', description: 'the cluster’s name (default: kubeadm’s clusterName)' },
    ...login,
    { flags: '--finish', description: 'record on the machines that keelson manages them' },
    { flags: '--undo', description: 'remove what an unfinished adoption has written on this computer' },
  ],
  examples: [
    { says: 'Write the files, and change no machine', line: 'keelson adopt admin@10.0.0.11 --name prod' },
    { says: 'See what the first apply would improve', line: 'keelson plan --diff' },
    { says: 'Take the cluster over', line: 'keelson adopt --finish' },
    { says: 'Or leave it as it was', line: 'keelson adopt --undo' },
  ],
  load: async () => (await import('../commands/adopt.ts')).adopt,
};

export const releaseCommand: CommandSpec = {
  name: 'release',
  summary: 'Hand the cluster back to plain kubeadm; it keeps running',
  details:
    'Moves the files that the cluster needs to /etc/kubernetes, gives back the keys that only the vault has, removes keelson’s timers and records, and sets the vault aside. Components that read files from /etc/keelson restart once, one machine at a time. The report says what ends, when the first certificate expires, and how to upgrade with kubeadm. When it is interrupted, the same command resumes.',
  options: [
    { flags: '--dry-run', description: 'show the plan, and what would end; change nothing' },
    { flags: '--diff', description: 'show the differences of files in the plan' },
  ],
  examples: [
    { says: 'What would change, and what would end', line: 'keelson release --dry-run' },
    { says: 'Show the plan, ask, and release', line: 'keelson release' },
    { says: 'In a script', line: 'keelson release --yes -o json' },
  ],
  load: async () => (await import('../commands/release.ts')).release,
};
