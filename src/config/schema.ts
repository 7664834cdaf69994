import * as z from 'zod';
import { DEFAULT_VERSION, NEWEST_MINOR, OLDEST_ADOPTED, OLDEST_MINOR } from '../model/kubernetes/minors.ts';
import { Access, Namespace } from './fields/access.ts';
import { Addons } from './fields/addons.ts';
import { Backup } from './fields/backup.ts';
import { Audit } from './fields/component-files.ts';
import { ControlPlane } from './fields/control-plane.ts';
import { type DefaultName, Disable } from './fields/disable.ts';
import { Encryption } from './fields/encryption.ts';
import { extraArgsOf, HostExtraArgs } from './fields/extra-args.ts';
import {
  ageRecipient,
  backupSchedule,
  byteQuantity,
  certificateSan,
  criSocket,
  dataDirectory,
  dnsLabel,
  duration,
  hostKeyFingerprint,
  imageRepository,
  imageTag,
  kubeletFields,
  kubeProxyFields,
  kubernetesVersion,
  labelKey,
  labelValue,
  loginName,
  machineAddress,
  machineName,
  operatorPath,
  preflightError,
  proxyJump,
  reason,
  recipientName,
  repositoryUrl,
  secondaryAddress,
  sshAddress,
  wholeNumber,
} from './fields/grammar.ts';
import { supportedVersions } from './fields/kubernetes-policy.ts';
import { Monitoring } from './fields/monitoring.ts';
import { Network } from './fields/network.ts';
import { CloudProvider, Groups, machineSettings, ownSettings } from './fields/node-settings.ts';
import { MachineProxy, Registries } from './fields/registries.ts';
import { Taint } from './fields/taint.ts';
import { Upgrade } from './fields/upgrade.ts';
import { withAdvice } from './yaml/problem-text.ts';

// Each field has its description, default and example here: the JSON Schema and docs/reference/config.md are generated from them. Rules about several fields
// are in rules/. Parsing never changes the meaning of a field. It only fills in defaults, and converts addresses and sizes to their canonical form.

export const API_VERSION = 'keelson.dev/v1alpha1';

/** The defaults that the cross-field rules need, because these rules see the file before its defaults are filled in. */
export const defaults = {
  ports: { client: 2379, peer: 2380, metrics: 2381, apiServer: 6443 },
  leafValidity: '8760h',
  caValidity: '87600h',
  sshPort: 22,
} as const;

const port = wholeNumber(1, 65_535);

const sshFields = {
  identityFile: operatorPath.optional().meta({
    description: 'Private key to log in with. Without it ssh decides: the agent, ssh_config, its default keys.',
    examples: ['~/.ssh/id_ed25519'],
  }),
  proxyJump: proxyJump.optional().meta({
    description: 'Jump hosts, as ssh -J takes them; `none` disables a jump host from ssh_config.',
    examples: ['jump@bastion.example.com:22'],
  }),
  become: z
    .literal('sudo')
    .optional()
    .meta({
      description: 'How the user becomes root. By default `sudo` for every user but root.',
      examples: ['sudo'],
    }),
};

const Ssh = z
  .strictObject({
    user: loginName.default('root').meta({ description: 'Login name on the machines.', examples: ['admin'] }),
    port: port.default(defaults.sshPort).meta({ description: 'Port of sshd.', examples: [2222] }),
    ...sshFields,
  })
  .meta({ description: 'How machines are logged in to. Each host may override each field.' });

const HostSsh = z
  .strictObject({
    address: sshAddress.optional().meta({
      description:
        'Address or name by which your computer reaches this machine, where that is not `address`: a public address, or one of a management network. The cluster never uses it.',
      examples: ['192.0.2.11'],
    }),
    user: loginName.optional().meta({ description: 'Login name on this machine.', examples: ['admin'] }),
    port: port.optional().meta({ description: 'Port of sshd on this machine.', examples: [2222] }),
    ...sshFields,
    hostKey: hostKeyFingerprint.optional().meta({
      description: 'Fingerprint that the machine’s host key must have; `keelson hosts trust` records no other.',
      examples: ['SHA256:n4bQgYhMfWWaL+qgxVrQFaO/TxsrC4Is0V1sFbDwCgg'],
    }),
  })
  .meta({ description: 'What differs on this machine from `spec.ssh`.' });

const Software = z
  .strictObject({
    source: z
      .enum(['packages', 'bundle', 'preinstalled'])
      .default('packages')
      .meta({
        description:
          'Where the software comes from: `packages` installs packages from a repository, with apt or dnf; `bundle` copies a directory of binaries and images with checksums, for sites without internet; `preinstalled` installs nothing and checks what is there.',
        examples: ['bundle'],
      }),
    bundle: operatorPath.optional().meta({
      description: 'Directory of the bundle, relative to this file. Needed with `source: bundle`, and refused without.',
      examples: ['./bundle'],
    }),
    repository: z
      .strictObject({
        url: repositoryUrl.optional().meta({
          description:
            'Repository of the kubelet’s and kubeadm’s packages. By default the public one of Kubernetes for the minor version. An address that ends with `/deb/` is read with `/rpm/` on machines with dnf.',
          examples: ['https://pkgs.example.com/kubernetes/v1.36/deb/'],
        }),
        signingKey: operatorPath.optional().meta({
          description:
            'File with the ASCII-armoured public key that signs the repository. By default it is fetched from the repository (`Release.key`).',
          examples: ['./kubernetes.asc'],
        }),
      })
      .optional()
      .meta({ description: 'The package repository, with `source: packages` alone.' }),
    containerdFrom: operatorPath.optional().meta({
      description:
        'Directory of a bundle of any version. Its containerd and runc run instead of those of the distribution. With `source: packages` alone.',
      examples: ['./bundle'],
    }),
    convertKubelets: z
      .boolean()
      .optional()
      .meta({
        description:
          'Whether `apply` moves the flags and settings of adopted kubelets into kubeadm’s files, with `source: preinstalled`. With the other sources it always does. `keelson adopt` sets this where it is needed.',
        examples: [true],
      }),
    peerTransfer: z
      .boolean()
      .optional()
      .meta({
        description:
          'Whether machines pass a bundle’s binaries and public images on to each other, unencrypted, on TCP port 10271. They do unless this is `false`; then each machine gets its own copy through SSH.',
        examples: [false],
      }),
  })
  .meta({ description: 'Where Kubernetes’ binaries come from.' });

const Kubelet = kubeletFields.meta({
  description:
    'Any field of KubeletConfiguration (kubelet.config.k8s.io/v1beta1), merged over keelson’s own. Fields that keelson or kubeadm sets itself are refused, and so are values with which the kubelet exits; the container runtime’s fields are in `spec.runtime`.',
  examples: [{ failSwapOn: false, maxPods: 20 }],
});

const Etcd = z
  .strictObject({
    topology: z
      .enum(['external', 'stacked'])
      .default('external')
      .meta({
        description:
          'Where etcd runs. `external`: on machines of its own, with the role etcd. `stacked`: on the control planes.',
        examples: ['external'],
      }),
    ports: z
      .strictObject({
        client: port.default(defaults.ports.client).meta({ description: 'Port for clients.', examples: [2379] }),
        peer: port.default(defaults.ports.peer).meta({ description: 'Port for the other members.', examples: [2380] }),
        metrics: port.default(defaults.ports.metrics).meta({
          description:
            'Port for metrics and probes, on the loopback address; with `spec.monitoring` also on the machine’s.',
          examples: [2381],
        }),
      })
      .prefault({})
      .meta({ description: 'TCP ports of each member.' }),
    dataDir: dataDirectory.default('/var/lib/etcd').meta({
      description: 'Data directory on each machine.',
      examples: ['/data/etcd'],
    }),
    quotaBackendBytes: byteQuantity({ min: '1Mi', max: '64Gi' })
      .optional()
      .meta({
        description:
          'Size at which the database takes no more writes; etcd’s own default is 2Gi, and more than 8Gi is not advised.',
        examples: ['8Gi'],
      }),
    heartbeatIntervalMs: wholeNumber(1, 10_000)
      .optional()
      .meta({
        description:
          'Time between two heartbeats of the leader, about the round trip between members; etcd’s own default is 100.',
        examples: [100],
      }),
    electionTimeoutMs: wholeNumber(10, 50_000)
      .optional()
      .meta({
        description:
          'Time without heartbeat after which members elect a leader, at least 5 times the heartbeat; etcd’s own default is 1000.',
        examples: [1000],
      }),
    imageRepository: imageRepository.optional().meta({
      description: 'Repository of etcd’s image. By default kubeadm’s.',
      examples: ['registry.example.com/k8s'],
    }),
    imageTag: imageTag.optional().meta({
      description: 'Tag of etcd’s image. By default kubeadm’s for the Kubernetes version.',
      examples: ['3.6.8-0'],
    }),
    adoptedImage: z
      .strictObject({
        tag: imageTag.meta({ description: 'Tag of that image.', examples: ['v3.6.7'] }),
        kubernetesVersion: kubernetesVersion.meta({
          description: 'Version of Kubernetes at the adoption.',
          examples: ['v1.36.3'],
        }),
      })
      .optional()
      .meta({
        description:
          'The image that etcd ran at its adoption. It stays until an upgrade brings an etcd that is not older. imageTag overrides it.',
      }),
    serverCertSANs: z
      .array(certificateSan)
      .default([])
      .meta({
        description: 'Further names and addresses in each member’s server certificate.',
        examples: [['etcd.example.com']],
      }),
    peerCertSANs: z
      .array(certificateSan)
      .default([])
      .meta({
        description: 'Further names and addresses in each member’s peer certificate.',
        examples: [['etcd.example.com']],
      }),
    extraArgs: extraArgsOf('etcd')
      .default([])
      .meta({
        description:
          'Further flags of etcd, after kubeadm’s. Flags that keelson sets itself, and unsafe flags, are refused.',
        examples: [[{ name: 'snapshot-count', value: '10000' }]],
      }),
    maintenance: z
      .strictObject({
        schedule: backupSchedule.meta({
          description: 'When maintenance begins, in UTC: five fields as cron has them, or an interval such as `12h`.',
          examples: ['0 3 * * sun'],
        }),
        lasts: duration({ min: '10m', max: '24h' })
          .optional()
          .meta({
            description: 'How long after the scheduled time a member may still begin its maintenance; `2h` by default.',
            examples: ['1h'],
          }),
      })
      .optional()
      .meta({
        description:
          'A maintenance window in which each member defragments its own database, if that frees enough space. Without it, only `apply` defragments.',
        examples: [{ schedule: '0 3 * * sun' }],
      }),
    allowEvenMembers: reason.optional().meta({
      description:
        'Why this cluster has an even number of members, which tolerates no more failures than one less. Without a reason an even number is refused.',
      examples: ['the third room is built next month'],
    }),
  })
  .meta({ description: 'The etcd cluster.' });

const Runtime = z
  .strictObject({
    criSocket: criSocket.optional().meta({
      description: 'Socket of the container runtime. By default containerd’s.',
      examples: ['unix:///run/containerd/containerd.sock'],
    }),
    cgroupDriver: z
      .enum(['systemd', 'cgroupfs'])
      .optional()
      .meta({
        description: 'Must match the container runtime’s cgroup driver. By default the runtime is asked for it.',
        examples: ['systemd'],
      }),
    syncImagePulls: z
      .boolean()
      .optional()
      .meta({
        description:
          'Whether containerd writes a pulled image to disk before it uses it, so that a power cut leaves no empty files. On in a new cluster. A change restarts containerd; a config.toml of your own stays as it is.',
        examples: [true],
      }),
  })
  .meta({ description: 'The container runtime on the machines.' });

// A certificate's validity is limited to a century, which is more than anybody needs. A certificate cannot contain a date after the year 9999.
const validity = duration({ min: '1h', max: '876000h' });

function companyCa(name: string, title: string) {
  return z
    .strictObject({
      certificate: operatorPath.meta({
        description: 'File with the CA’s certificate and its chain up to the root, in PEM or PKCS #7.',
        examples: [`./pki/${name}.crt`],
      }),
      key: operatorPath.meta({
        description: 'PEM file of its private key, without a passphrase.',
        examples: [`./pki/${name}.key`],
      }),
    })
    .optional()
    .meta({
      description: `An intermediate CA of your company, to be ${title} and nothing else. By default keelson makes a CA. A running cluster changes to it with \`keelson rotate ${name}\`.`,
    });
}

const Pki = z
  .strictObject({
    algorithm: z
      .enum(['ecdsa-p256', 'rsa-2048'])
      .default('ecdsa-p256')
      .meta({
        description: 'Kind of the keys that keelson makes.',
        examples: ['rsa-2048'],
      }),
    serviceAccountAlgorithm: z
      .enum(['ecdsa-p256', 'rsa-2048'])
      .optional()
      .meta({
        description:
          'Kind of the key that signs service account tokens. Some outside verifiers accept only RSA, which a new cluster gets. An existing key changes only with `keelson rotate service-account-key`. Without this field and that default, the first key follows `algorithm`, and a rotation keeps its kind.',
        examples: ['rsa-2048'],
      }),
    leafValidity: validity.default(defaults.leafValidity).meta({
      description: 'How long leaf certificates are valid; they expire with their CA at the latest.',
      examples: ['8760h'],
    }),
    renewBefore: validity.optional().meta({
      description:
        'How long before its expiry `apply` renews a certificate: 60 days (`1440h`) by default, and at most a third of its validity.',
      examples: ['720h'],
    }),
    autoRenew: z
      .boolean()
      .optional()
      .meta({
        description:
          'Whether the machines renew certificates by themselves, even when nobody runs keelson. They do by default; with `false` only `apply` does.',
        examples: [true],
      }),
    signKubelets: z
      .boolean()
      .optional()
      .meta({
        description:
          'Whether the Kubernetes CA signs the kubelets’ serving certificates, so that their clients can verify them. When absent, it does with `spec.hardening`, `spec.monitoring` or the add-on `metrics-server`.',
        examples: [true],
      }),
    caValidity: validity.default(defaults.caValidity).meta({
      description: 'How long the CA is valid; no leaf may outlive it.',
      examples: ['87600h'],
    }),
    caKeyPlacement: z
      .enum(['vault', 'first-host'])
      .default('vault')
      .meta({
        description:
          'Where the CA’s private key is: sealed in the vault alone, or on the first machine too, as the Kubernetes documentation has it.',
        examples: ['first-host'],
      }),
    ca: z
      .strictObject({
        certificate: operatorPath.meta({
          description: 'PEM file of the CA’s certificate.',
          examples: ['./pki/ca.crt'],
        }),
        key: operatorPath.meta({
          description: 'PEM file of its private key, without a passphrase.',
          examples: ['./pki/ca.key'],
        }),
      })
      .optional()
      .meta({
        description:
          'A CA of your own for etcd; it may be an intermediate one. By default keelson makes one. A running cluster changes to another one with `keelson rotate etcd-ca`.',
      }),
    kubernetesCa: companyCa('kubernetes-ca', 'the Kubernetes CA'),
    frontProxyCa: companyCa('front-proxy-ca', 'the front proxy’s CA'),
  })
  .meta({ description: 'Certificates.' });

const NamedRecipient = z.strictObject({
  name: recipientName.meta({ description: 'The person or program, as messages name them.', examples: ['alice'] }),
  key: ageRecipient.meta({
    description: 'The public key that `keelson identity` prints.',
    examples: ['age1365tafg53anr5cy58ejc3rsw39whmxu0mk53mn88gvlj6tyzpezqga6clm'],
  }),
});

const Recipient = z.union([ageRecipient, NamedRecipient], {
  error: withAdvice('is not a recipient', 'write { name: NAME, key: KEY }, as keelson identity prints it'),
});

const Vault = z
  .strictObject({
    recipients: z
      .array(Recipient)
      .default([])
      .meta({
        description:
          'age recipients that can open the vault: each is a public key, or `{ name, key }`. Your own identity, which is made on first use, can open it too. Once the list includes your identity, only the listed recipients can. The next apply makes a change take effect.',
        examples: [['age1365tafg53anr5cy58ejc3rsw39whmxu0mk53mn88gvlj6tyzpezqga6clm']],
      }),
  })
  .meta({ description: 'The directory that keeps keys and identity of the cluster, sealed.' });

const wait = duration({ min: '1s', max: '24h' });

const Timeouts = z
  .strictObject({
    connect: wait.default('10s').meta({
      description:
        'For one SSH connect. A value above 10s also multiplies the time that a login, a command on a machine, and a request to etcd or to an API server may take.',
      examples: ['10s'],
    }),
    hostReturn: wait.default('5m').meta({
      description:
        'How long keelson waits for a machine that became unreachable during a run, or that is too slow to confirm the lock.',
      examples: ['5m'],
    }),
    lostCommand: wait.default('2m').meta({
      description: 'How long a command whose connection was lost may still run on its machine before it is stopped.',
      examples: ['2m'],
    }),
    memberHealthy: wait.default('2m').meta({
      description: 'How long members may take to become healthy.',
      examples: ['2m'],
    }),
    nodeReady: wait.default('5m').meta({
      description:
        'How long a node may take to become Ready after it joined, and an API server to answer. A value above 5m also multiplies the time that keelson waits for programs to start, and most of kubeadm’s time limits.',
      examples: ['5m'],
    }),
    drain: wait.default('10m').meta({
      description:
        'How long a drain may go on without any pod ending, and how long the evicted pods’ replacements may take to become ready.',
      examples: ['10m'],
    }),
  })
  .meta({ description: 'Time limits for keelson’s operations.' });

const Concurrency = z
  .strictObject({
    hosts: wholeNumber(1, 100)
      .default(10)
      .meta({ description: 'Machines worked on at a time.', examples: [10] }),
    joins: wholeNumber(1, 100)
      .default(10)
      .meta({
        description:
          'Workers that join at a time. Control planes join a new cluster together, and an existing one in turn.',
        examples: [10],
      }),
    connects: wholeNumber(1, 100)
      .default(8)
      .meta({
        description:
          'SSH connects at a time. sshd’s default (MaxStartups 10:30:100) begins to refuse at 10. keelson reads four times as many machines at a time.',
        examples: [8],
      }),
  })
  .meta({ description: 'How much is done at a time.' });

const Kubeadm = z
  .strictObject({
    ignorePreflightErrors: z
      .array(preflightError)
      .default([])
      .meta({
        description:
          'Checks of kubeadm’s preflight that may fail, by name. `all` is refused: it would hide every fault.',
        examples: [['SystemVerification']],
      }),
    patches: operatorPath.optional().meta({
      description:
        'Directory with patches of what kubeadm makes, for all nodes, as `kubeadm --patches` takes them (`kube-apiserver0+merge.yaml`); relative to this file.',
      examples: ['./patches'],
    }),
  })
  .meta({ description: 'How kubeadm is run on control planes and workers.' });

const roles = ['etcd', 'control-plane', 'worker', 'load-balancer'] as const;
export type Role = (typeof roles)[number];

const Host = z.strictObject({
  name: machineName.meta({
    description: 'Name of the machine, of its node or etcd member, and in its certificates. It may have dots.',
    examples: ['etcd-0'],
  }),
  address: machineAddress.meta({
    description:
      'IPv4 or IPv6 address for SSH and for the other members; one family in a cluster. A DNS name is looked up on your computer each time that the file is read; if it does not resolve, the address of the last apply is used.',
    examples: ['10.77.0.10'],
  }),
  secondaryAddress: secondaryAddress.optional().meta({
    description: 'The node’s address of the other family, in a dual-stack cluster.',
    examples: ['fd00:77::10'],
  }),
  roles: z
    .array(z.enum(roles))
    .min(1, withAdvice('is empty', 'name the machine’s role, such as [etcd] or [worker]'))
    .meta({
      description:
        'What the machine does: `etcd` is a member of an external etcd, `control-plane`, `worker`, or `load-balancer` with haproxy and keepalived alone. Only `control-plane` and `worker` can be combined: such a control plane also runs ordinary pods.',
      examples: [['etcd']],
    }),
  group: dnsLabel.optional().meta({
    description: 'The node’s group in `spec.groups`.',
    examples: ['gpu'],
  }),
  labels: z
    .record(labelKey, labelValue)
    .default({})
    .meta({ description: 'Labels of the node.', examples: [{ zone: 'a' }] }),
  taints: z
    .array(Taint)
    .optional()
    .meta({
      description:
        'Taints of the node. Also as kubectl writes them: `dedicated=ingress:NoSchedule`. They replace those of its group. By default a control plane takes no ordinary pods, and a worker has none; `[]` lets a control plane take them.',
      examples: [[{ key: 'dedicated', value: 'ingress', effect: 'NoSchedule' }]],
    }),
  zone: labelValue.optional().meta({
    description: 'Failure zone of the node, its label topology.kubernetes.io/zone.',
    examples: ['room-2'],
  }),
  patches: operatorPath.optional().meta({
    description:
      'Directory with patches of what kubeadm makes on this machine, besides those of `spec.kubeadm.patches`: a file here replaces the file of the same name there.',
    examples: ['./patches/cp-0'],
  }),
  extraArgs: HostExtraArgs.optional(),
  ...ownSettings,
  ssh: HostSsh.prefault({}),
});

const Spec = z
  .strictObject({
    kubernetesVersion: kubernetesVersion.meta({
      description: `Exact version of kubelet and kubeadm, from ${supportedVersions}. It decides etcd’s version too.`,
      examples: [DEFAULT_VERSION],
    }),
    allowUntestedVersion: reason.optional().meta({
      description: `Why this cluster tries v1.${NEWEST_MINOR + 1}, which this keelson does not know, or why it still runs v1.${OLDEST_ADOPTED} or v1.${OLDEST_MINOR - 1} after its adoption. Without a reason these versions are refused. Each plan warns about it.`,
      examples: ['it has a fix that we need'],
    }),
    disable: Disable.optional(),
    ssh: Ssh.prefault({}),
    software: Software.prefault({}),
    kubelet: Kubelet.default({}),
    ...machineSettings,
    etcd: Etcd.prefault({}),
    controlPlane: ControlPlane.optional(),
    kubeProxy: kubeProxyFields.default({}).meta({
      description:
        'Any field of KubeProxyConfiguration (kubeproxy.config.k8s.io/v1alpha1), for the kube-proxy of all nodes.',
      examples: [{ mode: 'nftables' }],
    }),
    kubeadm: Kubeadm.prefault({}),
    network: Network.prefault({}),
    runtime: Runtime.prefault({}),
    registries: Registries.optional(),
    proxy: MachineProxy.optional(),
    pki: Pki.prefault({}),
    vault: Vault.prefault({}),
    hardening: z
      .enum(['cis'])
      .optional()
      .meta({
        description:
          '`cis` passes the checks of the CIS Kubernetes Benchmark that harm no workload: no profiling, strong TLS ciphers, verified kubelets, and kubelet files that only root reads. Your own `extraArgs` and `spec.kubelet` take precedence. A new cluster has it by default.',
        examples: ['cis'],
      }),
    audit: Audit.optional(),
    encryption: Encryption.optional(),
    monitoring: Monitoring.optional(),
    addons: Addons.optional(),
    cloudProvider: CloudProvider.optional(),
    backup: Backup.optional(),
    access: Access.optional(),
    namespaces: z
      .array(Namespace)
      .optional()
      .meta({
        description: 'Namespaces, who may use them, and how much. keelson leaves the other objects in them alone.',
        examples: [[{ name: 'shop', editors: ['ci-shop'], quota: { cpu: 40, memory: '160Gi' } }]],
      }),
    timeouts: Timeouts.prefault({}),
    concurrency: Concurrency.prefault({}),
    upgrade: Upgrade.optional(),
    groups: Groups.optional(),
    hosts: z.array(Host).meta({
      description:
        'The machines. The number of etcd machines, or of control planes with `topology: stacked`, must be odd and at most 7.',
    }),
  })
  .meta({ description: 'The desired state of the cluster.' });

/** The schema of cluster.yaml as the user writes it. It does not include the cross-field rules. */
export const ClusterFile = z
  .strictObject({
    apiVersion: z.literal(API_VERSION).meta({ description: 'Version of this format.', examples: [API_VERSION] }),
    kind: z.literal('Cluster').meta({ description: 'Always `Cluster`.', examples: ['Cluster'] }),
    metadata: z
      .strictObject({
        name: dnsLabel.meta({ description: 'Name of the cluster and of its vault’s directory.', examples: ['lab'] }),
      })
      .meta({ description: 'What the cluster is called.' }),
    spec: Spec,
  })
  .meta({ title: 'keelson cluster.yaml', description: 'A cluster, as keelson makes and keeps it.' });

/** The configuration for all other code, with the schema's defaults filled in. Opening a cluster adds those of defaults.ts. */
export const ClusterConfig = ClusterFile.transform((file) => ({ ...file, spec: complete(file.spec) }));
export type ClusterConfig = z.output<typeof ClusterConfig> & {
  /** The defaults that were added, and the configuration without them. */
  defaults?: { edition: number; kept: readonly DefaultName[]; written: ClusterConfig };
};

function complete(spec: z.output<typeof Spec>) {
  const { repository } = spec.software;
  return {
    ...spec,
    vault: completeVault(spec.vault),
    software: {
      ...spec.software,
      repository: { ...repository, url: withSlash(repository?.url ?? publicRepository(spec.kubernetesVersion)) },
    },
    hosts: spec.hosts.map((host) => ({
      ...host,
      // The roles are sorted into a fixed order, because the first role decides what keelson sets up on the machine.
      roles: roles.filter((role) => host.roles.includes(role)),
      ssh: completeSsh(spec.ssh, host.ssh),
    })),
  };
}

/** Separates the keys from the names. `names` is absent if there are none, so that it changes no digest of such a file. */
function completeVault({ recipients }: z.output<typeof Vault>): {
  recipients: string[];
  names?: Record<string, string>;
} {
  const named = recipients.flatMap((one) => (typeof one === 'string' ? [] : [[one.key, one.name] as const]));
  return {
    recipients: recipients.map((one) => (typeof one === 'string' ? one : one.key)),
    ...(named.length > 0 && { names: Object.fromEntries(named) }),
  };
}

/** Returns the SSH settings of a machine. The machine's own settings override the common ones. */
export function completeSsh(common: z.output<typeof Ssh>, own: z.output<typeof HostSsh>) {
  const merged = { ...common, ...own };
  const user = own.user ?? common.user;
  // A machine on which keelson logs in as root needs no sudo, even if the other machines do.
  const become = own.become ?? (user === 'root' && own.user !== undefined ? undefined : common.become);
  return {
    ...merged,
    user,
    port: own.port ?? common.port,
    become: become ?? (user === 'root' ? undefined : 'sudo'),
  } as const;
}

export function publicRepository(version: string): string {
  return `https://pkgs.k8s.io/core:/stable:/${version.split('.').slice(0, 2).join('.')}/deb/`;
}

/** Adds a slash to the end of a URL, because a flat Debian repository is a directory. */
function withSlash(url: string): string {
  return url.endsWith('/') ? url : `${url}/`;
}
