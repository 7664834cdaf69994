import type { CommandSpec } from '../define.ts';
import { collect } from './options.ts';

export const initCommand: CommandSpec = {
  name: 'init',
  summary: 'Write a first cluster.yaml',
  details:
    'From flags, from questions at a terminal, or from the file of another tool. A MACHINE is [NAME=][USER@]ADDRESS[:PORT], where ADDRESS is an IP address, a DNS name or an alias of your ssh_config; one flag takes several, separated by commas. An existing file is never overwritten without --force. --from reports the settings that it does not carry over, lost protection first and all with -v, and copies no secret; the other flags add to that file or override it. The result describes a new cluster; keelson adopt takes over a running one. -o json prints the path that was written, and with --from that list.',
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
      flags: '--host <MACHINE>',
      description: 'a machine for etcd, such as 10.77.0.10 or etcd-0=10.77.0.10; repeatable',
      parse: collect,
    },
    {
      flags: '--control-plane <MACHINE>',
      description: 'a control plane, such as 10.77.0.20, cp-0=admin@10.77.0.20 or an ssh alias; repeatable',
      parse: collect,
    },
    {
      flags: '--worker <MACHINE>',
      description: 'a worker; repeatable',
      parse: collect,
    },
    {
      flags: '--virtual-ip <ADDRESS>',
      description:
        'unused address in the machines’ subnet; haproxy and keepalived serve the API there, also when a control plane fails',
    },
    {
      flags: '--load-balancer <MACHINE>',
      description: 'a machine for haproxy and keepalived (default: the control planes); repeatable',
      parse: collect,
    },
    {
      flags: '--endpoint <HOST:PORT>',
      description:
        'where the API is reached: a name that leads to the virtual IP, or a load balancer of your own (default: the virtual IP, else a haproxy on each node, or the address of the only control plane)',
    },
    {
      flags: '--topology <TOPOLOGY>',
      description: 'where etcd runs (default: external with --host, else stacked on the control planes)',
      choices: ['external', 'stacked'],
    },
    {
      flags: '--pod-network <NETWORK>',
      description: 'flannel (the default), cilium or calico; the last two need helm, and cilium replaces kube-proxy',
      choices: ['flannel', 'cilium', 'calico'],
    },
    { flags: '--namespace <NAME>', description: 'with --kind EtcdCluster: its namespace (default: default)' },
    { flags: '--etcd-version <VERSION>', description: 'with --kind EtcdCluster: for example v3.6.8' },
    {
      flags: '--user <NAME>',
      description:
        'SSH login name of each machine that is given without one (default: that of your ssh_config, else root)',
    },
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
      says: 'Three control planes and a worker, by their addresses',
      line: 'keelson init --name lab --control-plane 10.77.0.20,10.77.0.21,10.77.0.22 --worker 10.77.0.30',
    },
    {
      says: 'Machines by their aliases in ~/.ssh/config',
      line: 'keelson init --name lab --control-plane kube1 --worker kube2,kube3',
    },
    {
      says: 'An etcd of three machines, from flags alone',
      line: 'keelson init --name lab --host etcd-0=10.77.0.10 --host etcd-1=10.77.0.11 --host etcd-2=10.77.0.12',
    },
    {
      says: 'A cluster of a control plane and two workers',
      line: 'keelson init --name lab --control-plane cp-0=10.77.0.20 --worker worker-0=10.77.0.30 --worker worker-1=10.77.0.31 --bundle ./bundle',
    },
    {
      says: 'Three control planes in any networks, with a haproxy on each node, and Calico',
      line: 'keelson init --name lab --control-plane cp-0=10.77.0.20 --control-plane cp-1=10.77.1.20 --control-plane cp-2=10.77.2.20 --pod-network calico',
    },
    {
      says: 'Three control planes behind a virtual IP, and a worker',
      line: 'keelson init --name lab --control-plane cp-0=10.77.0.20 --control-plane cp-1=10.77.0.21 --control-plane cp-2=10.77.0.22 --worker worker-0=10.77.0.30 --virtual-ip 10.77.0.100',
    },
    {
      says: 'From an inventory of Kubespray',
      line: 'keelson init --from inventory/prod/inventory.ini',
    },
    { says: 'An etcd on Kubernetes, in etcd.yaml', line: 'keelson init --kind EtcdCluster --namespace storage' },
    { says: 'To standard output', line: 'keelson init -f - --name lab --host etcd-0=10.77.0.10' },
  ],
  load: async () => (await import('../commands/init.ts')).init,
};

export const validateCommand: CommandSpec = {
  name: 'validate',
  summary: 'Check cluster.yaml and the files that it names, offline',
  details:
    'For an editor, a hook or a CI: it asks no machine, needs neither vault nor bundle, and writes nothing. Exit code 0 when all is right, 1 when something is wrong; each problem has its line.',
  examples: [
    { says: 'Before a commit', line: 'keelson validate' },
    { says: 'From standard input', line: 'cat cluster.yaml | keelson validate -f -' },
  ],
  load: async () => (await import('../commands/validate.ts')).validate,
};

export const renderCommand: CommandSpec = {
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
  load: async () => (await import('../commands/render.ts')).render,
};
