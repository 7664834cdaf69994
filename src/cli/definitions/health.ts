import type { CommandSpec } from '../define.ts';
import { html } from './options.ts';

export const statusCommand: CommandSpec = {
  name: 'status',
  summary: 'Show members, leader, quorum, API servers, nodes, certificates and what is wrong',
  details: 'Exit code 3 when the cluster is not healthy. Without the vault’s identity it shows what the machines show.',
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
  load: async () => (await import('../commands/status.ts')).status,
};

export const testCommand: CommandSpec = {
  name: 'test',
  summary: 'Start a pod on each node, and test its DNS and the pod network',
  details:
    'The pods run the pause image in kube-system for some seconds, and are then deleted. Exit code 3 when a node fails, or cannot be tested. apply and reboot run this test at their end, on the nodes that they have changed.',
  arguments: [{ name: '[HOST...]', description: 'nodes (default: all)', values: 'hosts' }],
  examples: [
    { says: 'Do new pods work on every node', line: 'keelson test' },
    { says: 'After work on one machine', line: 'keelson test worker-0' },
  ],
  load: async () => (await import('../commands/test.ts')).test,
};

export const productionCommand: CommandSpec = {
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
  load: async () => (await import('../commands/production.ts')).production,
};
