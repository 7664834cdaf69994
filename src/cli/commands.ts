import { InvalidArgumentError } from 'commander';
import type { CommandSpec, OptionSpec } from './define.ts';
import { parseDuration, parseMoment } from './duration.ts';
import { DEFAULT_FILE } from './next-command.ts';

// This file defines all commands and options as data. The help, the reference page and shell completion are generated from these definitions.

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

function durationOption(text: string): { ms: number; text: string } {
  const ms = parseDuration(text);
  if (ms === null) throw new InvalidArgumentError('Write a duration like 90s, 10m or 1h30m.');
  return { ms, text };
}

function momentOption(text: string): Date {
  const moment = parseMoment(text, new Date());
  if (moment === null)
    throw new InvalidArgumentError('Write a time ago like 30m, 2h or 7d, or a time in UTC like 2026-03-01T14:00.');
  return moment;
}

function countOption(text: string): number {
  if (!/^[1-9][0-9]{0,6}$/.test(text)) throw new InvalidArgumentError('Write a whole number from 1 on.');
  return Number(text);
}

function collect(text: string, previous: unknown): unknown {
  return [...(Array.isArray(previous) ? previous : []), text];
}

function timeOfDayOption(text: string): string {
  if (!/^(?:[01]?\d|2[0-3]):[0-5]\d$/.test(text))
    throw new InvalidArgumentError('Write a local time of day like 05:00 or 23:30.');
  return text;
}

/** Returns the flags that choose the machines to upgrade or to reboot. */
function choice(verb: string): readonly OptionSpec[] {
  return [
    {
      flags: '--only <NODES>',
      description: `${verb} only these: names or roles (worker-1,worker-2; control-plane), or a label selector (pool=gpu); repeat it to add more`,
      values: 'hosts',
      parse: collect,
    },
    {
      flags: '--except <NODES>',
      description: `do not ${verb} these; takes what --only takes`,
      values: 'hosts',
      parse: collect,
    },
  ];
}

const until: OptionSpec = {
  flags: '--until <TIME>',
  description: 'start no further node after this local time, such as 05:00; nodes in progress are finished',
  parse: timeOfDayOption,
};

const except: OptionSpec = {
  flags: '--except <HOST>',
  description: 'a machine that may be left out when it cannot be reached; repeatable',
  values: 'hosts',
  parse: collect,
};

const html: OptionSpec = {
  flags: '--html <FILE>',
  description: 'also write an HTML report: one file, for readers without keelson',
  values: 'files',
};

/** The flags for machines that no cluster.yaml lists. */
const login: readonly OptionSpec[] = [
  { flags: '--ssh-key <FILE>', description: 'private key for the login (default: as for ssh)', values: 'files' },
  { flags: '--jump <HOSTS>', description: 'jump hosts, as ssh -J takes them (default: as for ssh)' },
];

export const commands: readonly CommandSpec[] = [
  {
    name: 'init',
    summary: 'Write a first cluster.yaml',
    details:
      'From flags, from questions at a terminal, or from the file of another tool. An existing file is never overwritten without --force. --from reports the settings that it does not carry over, lost protection first and all with -v, and copies no secret; the other flags add to that file or override it. The result describes a new cluster; keelson adopt takes over a running one. -o json prints the path that was written, and with --from that list.',
    options: [
      {
        flags: '--from <FILE>',
        description: 'convert a Kubespray inventory with its group_vars, or a KubeOne, k0sctl or kubeadm file',
        values: 'files',
      },
      {
        flags: '--kind <KIND>',
        description: 'a Cluster of machines, or an EtcdCluster on Kubernetes, for which no further questions are asked',
        choices: ['Cluster', 'EtcdCluster'],
        fallback: 'Cluster',
      },
      { flags: '--name <NAME>', description: 'the cluster’s name' },
      { flags: '--kubernetes-version <VERSION>', description: 'for example v1.37.3' },
      {
        flags: '--host <NAME=ADDRESS>',
        description: 'a machine for etcd, for example etcd-0=10.77.0.10; repeatable',
        parse: collect,
      },
      {
        flags: '--control-plane <NAME=ADDRESS>',
        description: 'a control plane, for example cp-0=10.77.0.20; repeatable',
        parse: collect,
      },
      {
        flags: '--worker <NAME=ADDRESS>',
        description: 'a worker, for example worker-0=10.77.0.30; repeatable',
        parse: collect,
      },
      {
        flags: '--virtual-ip <ADDRESS>',
        description:
          'unused address in the machines’ subnet; haproxy and keepalived serve the API there, also when a control plane fails',
      },
      {
        flags: '--load-balancer <NAME=ADDRESS>',
        description: 'a machine for haproxy and keepalived (default: the control planes); repeatable',
        parse: collect,
      },
      {
        flags: '--endpoint <HOST:PORT>',
        description:
          'where the API is reached: a name that leads to the virtual IP, or a load balancer of your own (default: the virtual IP, else the control plane’s address)',
      },
      {
        flags: '--topology <TOPOLOGY>',
        description: 'where etcd runs (default: external with --host, else stacked on the control planes)',
        choices: ['external', 'stacked'],
      },
      {
        flags: '--pod-network <NETWORK>',
        description:
          'flannel (the default) ignores NetworkPolicies; cilium enforces them, replaces kube-proxy, and needs helm',
        choices: ['flannel', 'cilium'],
      },
      { flags: '--namespace <NAME>', description: 'with --kind EtcdCluster: its namespace (default: default)' },
      { flags: '--etcd-version <VERSION>', description: 'with --kind EtcdCluster: for example v3.6.8' },
      { flags: '--user <NAME>', description: 'SSH login name (default: root)' },
      {
        flags: '--source <SOURCE>',
        description: 'where the software comes from',
        choices: ['packages', 'bundle', 'preinstalled'],
      },
      { flags: '--bundle <DIR>', description: 'directory of the bundle, with --source bundle', values: 'folders' },
      { flags: '--full', description: 'also show every other field in a comment, with its default' },
      { flags: '--force', description: 'overwrite an existing file' },
    ],
    examples: [
      { says: 'Answer a few questions', line: 'keelson init' },
      {
        says: 'An etcd of three machines, from flags alone',
        line: 'keelson init --name lab --host etcd-0=10.77.0.10 --host etcd-1=10.77.0.11 --host etcd-2=10.77.0.12',
      },
      {
        says: 'A cluster of a control plane and two workers',
        line: 'keelson init --name lab --control-plane cp-0=10.77.0.20 --worker worker-0=10.77.0.30 --worker worker-1=10.77.0.31 --bundle ./bundle',
      },
      {
        says: 'Three control planes behind a virtual IP, and a worker',
        line: 'keelson init --name lab --control-plane cp-0=10.77.0.20 --control-plane cp-1=10.77.0.21 --control-plane cp-2=10.77.0.22 --worker worker-0=10.77.0.30 --virtual-ip 10.77.0.100',
      },
      {
        says: 'From an inventory of Kubespray',
        line: 'keelson init --from inventory/prod/inventory.ini --virtual-ip 10.77.0.100',
      },
      { says: 'An etcd on Kubernetes, in etcd.yaml', line: 'keelson init --kind EtcdCluster --namespace storage' },
      { says: 'To standard output', line: 'keelson init -f - --name lab --host etcd-0=10.77.0.10' },
    ],
    load: async () => (await import('./commands/init.ts')).init,
  },
  {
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
    load: async () => (await import('./commands/inspect.ts')).inspect,
  },
  {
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
    load: async () => (await import('./commands/adopt.ts')).adopt,
  },
  {
    name: 'validate',
    summary: 'Check cluster.yaml and the files that it names, offline',
    details:
      'For an editor, a hook or a CI: it asks no machine, needs neither vault nor bundle, and writes nothing. Exit code 0 when all is right, 1 when something is wrong; each problem has its line.',
    examples: [
      { says: 'Before a commit', line: 'keelson validate' },
      { says: 'From standard input', line: 'cat cluster.yaml | keelson validate -f -' },
    ],
    load: async () => (await import('./commands/validate.ts')).validate,
  },
  {
    name: 'hosts',
    summary: 'Work with the machines of the configuration',
    examples: [],
    commands: [
      {
        name: 'trust',
        summary: 'Show each machine’s host key and record it on confirmation',
        details:
          'Compare the fingerprints with what the machines’ consoles show before you say yes. No other command that reads cluster.yaml accepts an unknown key. A key that differs from the recorded one is refused with exit code 5, except for machines that --replace names.',
        arguments: [
          {
            name: '[HOST...]',
            description: 'machines (default: all of the configuration); NAME=ADDRESS for one that it does not list',
            values: 'hosts',
          },
        ],
        options: [
          {
            flags: '--fingerprint <HOST=FINGERPRINT>',
            description:
              'expected fingerprint, SHA256:...; the key is recorded without a question if it matches; repeatable',
            parse: collect,
          },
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
          { says: 'Trust whatever answers now', line: 'keelson hosts trust --yes' },
        ],
        load: async () => (await import('./commands/hosts-trust.ts')).hostsTrust,
      },
    ],
  },
  {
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
    load: async () => (await import('./commands/check.ts')).check,
  },
  {
    name: 'plan',
    summary: 'Show what apply would change, host by host',
    details:
      'Writes nothing on any machine. A plan that is refused by a safety rule is exit code 5. Before the bootstrap it also shows the failed preflight checks, for which apply would refuse it: exit code 3. The same applies if the audit log does not fit on a disk. If steps wait for a file, or for a control plane, etcd member or load balancer that is down, the exit code is 1.',
    options: [
      { flags: '--diff', description: 'show the differences of files, not only their sizes' },
      { flags: '--out <FILE>', description: 'also write the plan to a file, for keelson apply FILE', values: 'files' },
      html,
      { flags: '--detailed-exitcode', description: 'exit code 2 when there are changes, 0 when there are none' },
      ...choice('upgrade'),
      {
        flags: '--remove <NAME>',
        description:
          'plan to delete an object with data that a chart no longer has: KIND/NAMESPACE/NAME or KIND/NAME; repeatable',
        parse: collect,
      },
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
    load: async () => (await import('./commands/plan.ts')).plan,
  },
  {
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
          'confirm the removal of a machine that cluster.yaml no longer lists; repeatable. --yes is enough to remove one machine; name each if several leave, or if spec.hosts names a file. With flannel, manifest or a release’s name: confirm that this pod network is replaced. With KIND/NAMESPACE/NAME or KIND/NAME: delete an object with data that a chart no longer has',
        parse: collect,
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
      { says: 'Without questions', line: 'keelson apply --yes' },
      { says: 'Upgrade the control planes now, and the workers later', line: 'keelson apply --only control-plane' },
      { says: 'One pool, in a maintenance window', line: 'keelson apply --only pool=batch --until 05:00' },
      { says: 'A plan that was agreed on', line: 'keelson apply change.plan --yes' },
      {
        says: 'Two machines were taken out of cluster.yaml',
        line: 'keelson apply --yes --remove worker-1 --remove worker-2',
      },
    ],
    load: async () => (await import('./commands/apply.ts')).apply,
  },
  {
    name: 'status',
    summary: 'Show members, leader, quorum, API servers, nodes, certificates and what is wrong',
    details:
      'Exit code 3 when the cluster is not healthy. Without the vault’s identity it shows what the machines show.',
    options: [
      {
        flags: '-w, --watch',
        description: 'refresh every 5 seconds, until Ctrl-C; the exit code is that of the last refresh',
      },
      html,
    ],
    examples: [
      { says: 'Is the cluster healthy', line: 'keelson status' },
      { says: 'While a machine comes back', line: 'keelson status --watch' },
      { says: 'Every certificate and member id', line: 'keelson status -v' },
      { says: 'An HTML report with the machines by zone and a time line', line: 'keelson status --html status.html' },
      { says: 'How many failures it tolerates now', line: 'keelson status -o json | jq .etcd.quorum.tolerates' },
      {
        says: 'Nodes that are not Ready, where there are nodes',
        line: "keelson status -o json | jq -r '.kubernetes.nodes[] | select(.ready != true).name'",
      },
    ],
    load: async () => (await import('./commands/status.ts')).status,
  },
  {
    name: 'test',
    summary: 'Start a pod on each node, and test its DNS and the pod network',
    details:
      'The pods run the pause image in kube-system for some seconds, and are then deleted. Exit code 3 when a node fails, or cannot be tested. apply and reboot run this test at their end, on the nodes that they have changed.',
    arguments: [{ name: '[HOST...]', description: 'nodes (default: all)', values: 'hosts' }],
    examples: [
      { says: 'Do new pods work on every node', line: 'keelson test' },
      { says: 'After work on one machine', line: 'keelson test worker-0' },
    ],
    load: async () => (await import('./commands/test.ts')).test,
  },
  {
    name: 'production',
    summary: 'Compare the cluster with the Kubernetes page “Production environment”',
    details:
      'Shows each requirement of that page: met; missing, with the lines for cluster.yaml; or yours to judge. Changes nothing, and ends with exit code 0 whatever it finds.',
    options: [html],
    examples: [
      { says: 'What is missing for production', line: 'keelson production' },
      { says: 'An HTML report for an audit', line: 'keelson production --html production.html' },
      {
        says: 'Only what is missing, for a ticket',
        line: 'keelson production -o json | jq -r \'.demands[] | select(.is == "missing") | .demand + ": " + .found\'',
      },
    ],
    load: async () => (await import('./commands/production.ts')).production,
  },
  {
    name: 'audit',
    summary: 'Show who did what in the cluster, from the audit logs of all control planes',
    details:
      'Needs spec.audit. Each control plane searches its own log, with the rotated files; no API server has to answer. Shows the newest matching requests, the oldest first. Ends with exit code 3 if a control plane did not answer, because its events are missing then.',
    options: [
      { flags: '-n, --namespace <NAME>', description: 'only objects in this namespace' },
      { flags: '--verb <VERB>', description: 'only this verb: create, update, patch, delete, get, list' },
      { flags: '--user <NAME>', description: 'only this user, such as dora or system:serviceaccount:shop:ci' },
      { flags: '--resource <NAME>', description: 'only this kind of object, in the plural: secrets, pods/exec' },
      {
        flags: '--since <TIME>',
        description: 'from this time on: 2h or 7d ago, or 2026-03-01T14:00 in UTC',
        parse: momentOption,
      },
      { flags: '--until <TIME>', description: 'before this time', parse: momentOption },
      { flags: '--limit <N>', description: 'the maximum number of events (default: 1000)', parse: countOption },
    ],
    examples: [
      { says: 'Who has deleted something in shop', line: 'keelson audit --namespace shop --verb delete --since 2h' },
      { says: 'Who has opened a shell in a pod', line: 'keelson audit --resource pods/exec --since 7d' },
    ],
    load: async () => (await import('./commands/audit.ts')).audit,
  },
  {
    name: 'kubeconfig',
    summary: 'Write a kubeconfig for yourself or for somebody else, or merge it into yours',
    details:
      'Issues a client certificate from the Kubernetes CA in the vault (group kubeadm:cluster-admins, which RBAC makes administrators) and asks no machine. The certificate cannot be revoked before it expires: keep the file to yourself, and set --validity no longer than you need. A new file has mode 0600; with --merge, an existing file keeps its owner and mode. An entry of another cluster with the same name is never replaced. -o json prints paths and names, but never the key.',
    options: [
      {
        flags: '--out <FILE>',
        description: 'where to write; - is standard output (default: CLUSTER.kubeconfig in this directory)',
        values: 'files',
      },
      {
        flags: '--merge',
        description:
          'merge into the file that kubectl would write to (from KUBECONFIG, or ~/.kube/config), and keep its other entries',
      },
      {
        flags: '--use',
        description: 'with --merge: make it the current context, even if another context is current',
      },
      {
        flags: '--user <NAME>',
        description:
          'the user’s name in the certificate (default: kubernetes-admin). Once cluster.yaml has spec.access or spec.namespaces, cluster.yaml must name the user, and decides the user’s permissions',
      },
      {
        flags: '--login',
        description:
          'one file for everybody, without a secret: kubectl logs in at the OIDC issuer of spec.access.login',
      },
      {
        flags: '--validity <DURATION>',
        description:
          'how long the certificate is good: 24h, 8760h (default: spec.pki.leafValidity; with --super-admin 24h)',
      },
      {
        flags: '--super-admin',
        description: 'group system:masters, which bypasses RBAC: for emergencies in which RBAC itself is broken',
      },
    ],
    examples: [
      { says: 'A file for this cluster', line: 'keelson kubeconfig && kubectl --kubeconfig lab.kubeconfig get nodes' },
      { says: 'Into the kubeconfig that kubectl uses', line: 'keelson kubeconfig --merge --use' },
      {
        says: 'For a colleague, for a day',
        line: 'keelson kubeconfig --user alice --validity 24h --out alice.kubeconfig',
      },
      { says: 'For everybody who logs in with OIDC', line: 'keelson kubeconfig --login --out shop.kubeconfig' },
    ],
    load: async () => (await import('./commands/kubeconfig.ts')).kubeconfig,
  },
  {
    name: 'render',
    summary: 'Write every file of every host into a directory, without touching a host',
    details:
      'Private keys are never written. Files that only a machine can generate, and a signing key that apply downloads, are listed but not written. For an EtcdCluster it writes the manifests and a kustomization.yaml, for kubectl apply -k and for GitOps.',
    arguments: [{ name: '<DIR>', description: 'an empty or new directory', values: 'folders' }],
    options: [
      { flags: '--force', description: 'write into a directory that is not empty' },
      {
        flags: '--founded',
        description:
          'for an EtcdCluster that is already bootstrapped: no member can start without data, and none can bootstrap a second cluster',
      },
      {
        flags: '--rbac',
        description: 'for an EtcdCluster: also write the Role with the permissions that keelson needs for it',
      },
      { flags: '--monitoring', description: 'write only the scrape configuration, alert rules and Grafana dashboards' },
    ],
    examples: [
      { says: 'Look at everything that would be on the machines', line: 'keelson render ./out && find ./out -type f' },
      { says: 'The files for Prometheus and Grafana', line: 'keelson render --monitoring ./monitoring' },
      { says: 'The manifests of an etcd on Kubernetes', line: 'keelson render -f etcd.yaml ./manifests' },
    ],
    load: async () => (await import('./commands/render.ts')).render,
  },
  {
    name: 'bundle',
    summary: 'Work with bundles: binaries and images for air-gapped machines',
    examples: [],
    commands: [
      {
        name: 'create',
        summary: 'Make a bundle from the release files and images of Kubernetes, containerd and the others',
        details:
          'On a computer with internet, or with a mirror. Each file is checked against the checksum that its project publishes. After an interruption, the same command resumes. The bundle is complete when bundle.json exists. HTTPS_PROXY, HTTP_PROXY and NO_PROXY are respected; use NODE_EXTRA_CA_CERTS for a CA of your own.',
        options: [
          {
            flags: '--kubernetes <VERSION>',
            description: 'as spec.kubernetesVersion says (default: that of keelson init)',
          },
          {
            flags: '--from <VERSION>',
            description:
              'the version that a cluster has now: also makes a bundle for each intermediate minor version, in the subdirectory way/',
          },
          {
            flags: '--through <VERSION>',
            description:
              'with --from, an intermediate version to use instead of the newest patch of its minor version; repeatable',
            parse: collect,
          },
          {
            flags: '--content <CONTENT>',
            description: 'for machines of etcd alone, or also for control planes and workers, with flannel',
            choices: ['etcd', 'cluster'],
            fallback: 'etcd',
          },
          {
            flags: '--arch <ARCHITECTURE>',
            description: 'the machines’ CPUs',
            choices: ['amd64', 'arm64'],
            fallback: 'amd64',
          },
          { flags: '--out <DIR>', description: 'directory of the bundle', values: 'folders', fallback: 'bundle' },
          {
            flags: '--image <IMAGE>',
            description: 'an additional image, for example of a load balancer that runs as pods; repeatable',
            parse: collect,
          },
          {
            flags: '--addons',
            description:
              'also the charts and images of the pod network and the add-ons in cluster.yaml; implies --content cluster and that file’s Kubernetes version',
          },
          {
            flags: '--mirror <HOST=URL>',
            description:
              'a mirror to download from instead of dl.k8s.io, github.com, registry.k8s.io or ghcr.io; repeatable',
            parse: collect,
          },
        ],
        examples: [
          { says: 'For a cluster of etcd', line: 'keelson bundle create --kubernetes v1.37.3 --out ./bundle' },
          {
            says: 'For a whole cluster on ARM machines',
            line: 'keelson bundle create --content cluster --arch arm64 --out ./bundle-arm64',
          },
          {
            says: 'For an upgrade over several minor versions',
            line: 'keelson bundle create --kubernetes v1.36.3 --from v1.33.13 --content cluster --out ./bundle-v1.36.3',
          },
          { says: 'With the charts and images that cluster.yaml needs', line: 'keelson bundle create --addons' },
          {
            says: 'With the image of kube-vip',
            line: 'keelson bundle create --content cluster --image ghcr.io/kube-vip/kube-vip:v1.0.1',
          },
          {
            says: 'From mirrors inside the company',
            line: 'keelson bundle create --mirror dl.k8s.io=https://files.example.com/k8s --mirror github.com=https://files.example.com/github --mirror registry.k8s.io=https://harbor.example.com/k8s',
          },
        ],
        load: async () => (await import('./commands/bundle.ts')).bundleCreate,
      },
    ],
  },
  {
    name: 'backup',
    summary: 'Create, list and verify backups of etcd',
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
            description: 'where to write it (default: CLUSTER-TIME.backup in the working directory)',
            values: 'files',
          },
          { flags: '--force', description: 'replace the file if it is there' },
          {
            flags: '--to-targets',
            description:
              'let a machine make it now, and send it to the targets of spec.backup; nothing comes to this computer',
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
          { says: 'The same, but to the targets of the scheduled backups', line: 'keelson backup create --to-targets' },
          {
            says: 'On a schedule, always to the same file',
            line: 'keelson backup create --out /mnt/nas/lab.backup --force',
          },
          { says: 'Of an etcd on Kubernetes', line: 'keelson backup create -f etcd.yaml' },
          { says: 'Of any kubeadm cluster, with its keys', line: 'keelson backup create --host admin@10.0.0.11' },
        ],
        load: async () => (await import('./commands/backup.ts')).backupCreate,
      },
      {
        name: 'list',
        summary: 'List the backups that the machines have made by themselves',
        details:
          'keelson reads the targets of spec.backup directly from this computer, so this works even when all machines are lost.',
        examples: [
          { says: 'What could be restored', line: 'keelson backup list' },
          { says: 'The newest one', line: `keelson backup list -o json | jq -r '.backups[0].name'` },
        ],
        load: async () => (await import('./commands/backup-targets.ts')).backupList,
      },
      {
        name: 'fetch',
        summary: 'Copy a backup from its target to this computer',
        arguments: [{ name: '[NAME]', description: 'as keelson backup list shows it (default: latest)' }],
        options: [
          {
            flags: '--out <FILE>',
            description: 'where to write it (default: its name in the working directory)',
            values: 'files',
          },
          { flags: '--force', description: 'replace the file if it is there' },
        ],
        examples: [{ says: 'The newest one', line: 'keelson backup fetch' }],
        load: async () => (await import('./commands/backup-targets.ts')).backupFetch,
      },
      {
        name: 'access',
        summary: 'Give the machines access to the targets of backups',
        details:
          'Prints the SSH key that a target has to let in, and asks for the credentials of S3, which go to the vault. Without a terminal they come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. The next apply copies them to the machines.',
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
        load: async () => (await import('./commands/backup-targets.ts')).backupAccess,
      },
      {
        name: 'verify',
        summary: 'Open a backup, and check that it is intact',
        details: 'Asks no machine, and needs no cluster.yaml. Needs an identity that opens the backup.',
        arguments: [{ name: '<FILE>', description: 'the backup', values: 'files' }],
        examples: [{ says: 'The copy on another disk', line: 'keelson backup verify /mnt/nas/lab-Mon-06.backup' }],
        load: async () => (await import('./commands/backup.ts')).backupVerify,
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
        load: async () => (await import('./commands/backup.ts')).backupOpen,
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
        load: async () => (await import('./commands/backup-copy.ts')).backupKubectl,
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
        load: async () => (await import('./commands/backup-copy.ts')).backupExport,
      },
    ],
  },
  {
    name: 'login',
    summary: 'Put a password for an image registry or the proxy into the vault',
    details:
      'For the accounts in spec.registries and spec.proxy. Asks no machine; the next apply copies the password to the machines.',
    arguments: [
      {
        name: '[HOST]',
        description: 'as cluster.yaml names it (default: each whose password the vault does not have)',
      },
    ],
    options: [{ flags: '--password-stdin', description: 'read the password from standard input; with one HOST' }],
    examples: [
      { says: 'After a user was added in cluster.yaml', line: 'keelson login' },
      {
        says: 'In a script',
        line: 'pass show registry | keelson login registry.example.com --password-stdin',
      },
    ],
    load: async () => (await import('./commands/login.ts')).login,
  },
  {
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
      { flags: '--discard-old', description: 'remove from the machines what earlier restores have put aside' },
      {
        flags: '--destroyed <HOST>',
        description: 'a machine that does not answer and will never come back; repeatable',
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
    load: async () => (await import('./commands/restore.ts')).restore,
  },
  {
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
    load: async () => (await import('./commands/certificates.ts')).certificates,
    commands: [
      {
        name: 'renew',
        summary: 'Renew certificates now, whenever they expire',
        details:
          'Runs an apply that renews every leaf certificate from keelson and kubeadm, except those issued in the last hour. It shows a plan, asks, and then works on one machine after the other. The CAs stay, and so do the kubelets’ own certificates, which renew themselves.',
        arguments: [
          { name: '[MACHINE...]', description: 'whose certificates (default: all machines)', values: 'hosts' },
        ],
        examples: [
          { says: 'After a key may have leaked', line: 'keelson certificates renew' },
          { says: 'Only those of one machine', line: 'keelson certificates renew etcd-0' },
        ],
        load: async () => (await import('./commands/certificates.ts')).certificatesRenew,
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
        load: async () => (await import('./commands/etcd-client.ts')).etcdClient,
      },
    ],
  },
  {
    name: 'vault',
    summary: 'Work with the vault, keelson’s own records and keys',
    examples: [],
    commands: [
      {
        name: 'recover',
        summary: 'Make a new vault for a running cluster, when the old one or its identity is lost',
        details:
          'Takes the CAs, keys and settings from the machines, over SSH. It compares the keys of all control planes first, and refuses machines of another cluster. It changes nothing on the machines, and works with expired certificates, too. What is left of the old vault is kept in a directory beside the new files. The key of an external etcd’s CA is on no machine, unless spec.pki.caKeyPlacement is first-host.',
        options: [except],
        examples: [
          { says: 'See what would be written, say yes', line: 'keelson vault recover' },
          {
            says: 'When the vault directory is gone, and with it the host keys',
            line: 'keelson hosts trust && keelson vault recover',
          },
          { says: 'While cp-2 is broken', line: 'keelson vault recover --except cp-2' },
        ],
        load: async () => (await import('./commands/vault.ts')).vaultRecover,
      },
    ],
  },
  {
    name: 'rotate',
    summary: 'Rotate certificate authorities and keys while the cluster works',
    details:
      'A rotation has three passes, each with a plan and a question: all components trust both the old and the new key, the new key signs, and nobody trusts the old one any more. A pass begins only when the previous pass is verified for every process. Between passes the rotation may wait for days, and all other commands take it into account. It can be undone until the last pass begins. The CA of etcd is replaced first; the new CA is the one in spec.pki.ca, or keelson generates one. The keys of Kubernetes follow, and share their passes. The key of spec.encryption comes last: API servers read with the new key, write with it, and then drop the old one. That rotation is never undone. An etcd on Kubernetes has only etcd-ca, and needs issuer: keelson. keelson rotate vault encrypts the secrets in the vault with fresh keys, for the recipients of cluster.yaml, and asks no machine.',
    arguments: [
      {
        name: '[NAME...]',
        description: 'what is replaced; all means each CA and key that the cluster has',
        choices: [
          'etcd-ca',
          'kubernetes-ca',
          'front-proxy-ca',
          'service-account-key',
          'encryption-key',
          'all',
          'vault',
        ],
      },
    ],
    options: [
      { flags: '--status', description: 'show how far a rotation has come, and what the next pass does' },
      { flags: '--undo', description: 'roll back to the old keys' },
      { flags: '--stolen', description: 'somebody else has the current keys: do not wait for clients or pods' },
      { flags: '--clients-ready', description: 'with --yes: run pass 2 although the old CA cannot cross-sign' },
      { flags: '--dry-run', description: 'show what the next pass would do; change nothing' },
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
    load: async () => (await import('./commands/rotate.ts')).rotate,
  },
  {
    name: 'runs',
    summary: 'List the journal: what ran, when, by whom, how it ended',
    options: [
      {
        flags: '--limit <N>',
        description: 'only the newest ones',
        parse: countOption,
      },
    ],
    examples: [
      { says: 'All runs, newest first', line: 'keelson runs' },
      {
        says: 'The last one that failed',
        line: `keelson runs -o json | jq -r '[.runs[] | select(.outcome == "failed")][0].run'`,
      },
    ],
    load: async () => (await import('./commands/runs.ts')).runs,
    commands: [
      {
        name: 'show',
        summary: 'Show one run: each step, how long it took, what it said',
        arguments: [{ name: '<ID>', description: 'id of the run; last is the newest', values: 'runs' }],
        options: [html],
        examples: [
          { says: 'The newest run, with notes and outputs', line: 'keelson runs show last -v' },
          { says: 'An HTML report of a run', line: 'keelson runs show last --html run.html' },
          { says: 'One of the list', line: 'keelson runs show 20261121t101500z-3f9a1c' },
        ],
        load: async () => (await import('./commands/runs.ts')).runsShow,
      },
    ],
  },
  {
    name: 'lock',
    summary: 'Show who holds the cluster’s lock, on each machine',
    examples: [{ says: 'Who holds the lock', line: 'keelson lock' }],
    load: async () => (await import('./commands/lock.ts')).lock,
  },
  {
    name: 'unlock',
    summary: 'Release the lock of a run whose process has died',
    details:
      'Needs the id of the run that keelson lock shows. It raises the fencing number on all machines, so that the old run can write nothing more, and stops the commands that this run left running. Refused while a machine cannot be reached, unless it is left out by --except.',
    arguments: [{ name: '<ID>', description: 'id of the run that holds the lock' }],
    options: [except],
    examples: [
      { says: 'After keelson lock has shown the id', line: 'keelson unlock 20261121t101500z-3f9a1c' },
      { says: 'While etcd-2 is down', line: 'keelson unlock 20261121t101500z-3f9a1c --except etcd-2' },
    ],
    load: async () => (await import('./commands/lock.ts')).unlock,
  },
  {
    name: 'reset',
    summary: 'Delete the cluster, or clear a machine that has left it',
    details:
      'Resets all machines of the cluster, or only the named ones, which must no longer be members. Naming a current member is refused (exit code 5), and so is a machine of another cluster. Confirmed by typing the cluster’s name, or by --confirm NAME.',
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
      { flags: '--diff', description: 'show the differences of files in the plan' },
    ],
    examples: [
      { says: 'The whole cluster; you confirm by typing its name', line: 'keelson reset' },
      { says: 'In a script', line: 'keelson reset --confirm lab' },
    ],
    load: async () => (await import('./commands/reset.ts')).reset,
  },
  {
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
    load: async () => (await import('./commands/release.ts')).release,
  },
  {
    name: 'prepare',
    summary: 'Bring the binaries and images of an upgrade to the machines, and restart nothing',
    details:
      'Run it days before a maintenance window, after you have written the new version into cluster.yaml. Each node gets the new binaries next to its current ones, and the new images. The new components then try your settings, and the plan warns about whatever would stop the upgrade. Workers that are down and machines without disk space are left out. keelson apply makes the upgrade later, and runs all checks again. When it is interrupted, the same command resumes.',
    options: [{ flags: '--dry-run', description: 'show what the machines would get; change nothing' }],
    examples: [
      { says: 'Before the maintenance window', line: 'keelson prepare' },
      { says: 'What the machines still lack', line: 'keelson prepare --dry-run' },
    ],
    load: async () => (await import('./commands/prepare.ts')).prepare,
  },
  {
    name: 'reboot',
    summary: 'Drain and reboot machines, one at a time',
    details:
      'Reboots the machines that need it after an update, or the named ones. Members of etcd and control planes come first, each only when the others can work without it; workers come last. A node is cordoned, its pods are evicted as PodDisruptionBudgets allow, and it is uncordoned when the machine is back. The next machine waits until these pods are ready again. When it is interrupted, the same command resumes, and a machine reboots twice only if it needs another reboot.',
    arguments: [{ name: '[HOST...]', description: 'machines (default: those that ask for a reboot)', values: 'hosts' }],
    options: [
      { flags: '--all', description: 'every machine of the cluster' },
      ...choice('reboot'),
      until,
      { flags: '--dry-run', description: 'show which machines would reboot, and in which order; change nothing' },
    ],
    examples: [
      { says: 'After updates of the system', line: 'keelson reboot' },
      { says: 'Which machines would that be', line: 'keelson reboot --dry-run' },
      { says: 'One machine, without a question', line: 'keelson reboot worker-0 --yes' },
      { says: 'Every machine of the cluster', line: 'keelson reboot --all' },
      { says: 'Every worker of one pool, until 5 o’clock', line: 'keelson reboot --all --only pool=gpu --until 05:00' },
    ],
    load: async () => (await import('./commands/reboot.ts')).reboot,
  },
  {
    name: 'explain',
    summary: 'Tell what an error, a finding or a field of cluster.yaml means',
    details:
      'Give the code of an error or a finding, or the path of a field of cluster.yaml or etcd.yaml. Without an argument, or with the beginning of a code, it lists codes. Works offline.',
    arguments: [
      {
        name: '[CODE]',
        description: 'for example safety.quorum; status. lists all of status; spec.etcd is a field',
        values: 'codes',
      },
    ],
    examples: [
      { says: 'A field of cluster.yaml, and those below it', line: 'keelson explain spec.etcd.maintenance' },
      { says: 'One code', line: 'keelson explain safety.data-gone' },
      { says: 'All that status can find', line: 'keelson explain status.' },
    ],
    load: async () => (await import('./commands/explain.ts')).explain,
  },
  {
    name: 'completion',
    summary: 'Print a completion script for a shell',
    arguments: [{ name: '<SHELL>', description: 'bash, zsh or fish', choices: ['bash', 'zsh', 'fish'] }],
    examples: [
      { says: 'bash, in this shell', line: 'source <(keelson completion bash)' },
      { says: 'zsh, permanently', line: 'keelson completion zsh > "${fpath[1]}/_keelson"' },
      { says: 'fish, permanently', line: 'keelson completion fish > ~/.config/fish/completions/keelson.fish' },
    ],
    load: async () => (await import('./commands/completion.ts')).completion,
  },
  {
    name: 'version',
    summary: 'Show the version',
    examples: [{ says: 'For a script', line: 'keelson version -o json | jq -r .version' }],
    load: async () => (await import('./commands/version.ts')).version,
  },
];
