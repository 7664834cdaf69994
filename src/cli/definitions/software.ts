import type { CommandSpec } from '../define.ts';
import { collect } from './options.ts';

export const bundleCommand: CommandSpec = {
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
            'a mirror to download from instead of dl.k8s.io, github.com, registry.k8s.io, ghcr.io or docker.io; repeatable',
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
      load: async () => (await import('../commands/bundle.ts')).bundleCreate,
    },
  ],
};

export const loginCommand: CommandSpec = {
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
  load: async () => (await import('../commands/login.ts')).login,
};
