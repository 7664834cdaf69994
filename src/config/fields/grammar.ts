import * as z from 'zod';
import { formatIp, parseIp } from '../../model/ip.ts';
import { DEFAULT_VERSION } from '../../model/kubernetes/minors.ts';
import { nearest } from '../../model/nearest.ts';
import type { ConfigCode } from '../yaml/problem.ts';
import { withAdvice } from '../yaml/problem-text.ts';
import { normalizeAddress, parseEndpoint, unusableAddress } from './address.ts';
import type { FieldProblem } from './component-fields.ts';
import { goDurationPattern, parseGoDuration } from './duration.ts';
import { kubeProxyFieldProblem } from './kube-proxy-fields.ts';
import { kubeletFieldProblem } from './kubelet-fields.ts';
import { formatPrefix, parsePrefix } from './prefix.ts';
import { parseQuantity, quantityPattern } from './quantity.ts';
import { type ControlPlaneComponentName, reservedArgument } from './reserved-arguments.ts';
import { mayHoldData } from './reserved-directories.ts';
import { reservedKubeletFields, reservedKubeProxyFields } from './reserved-fields.ts';
import { reservedFlag } from './reserved-flags.ts';
import { parseSchedule } from './schedule.ts';

// The patterns for the strings in cluster.yaml. Each pattern lists the allowed characters. Most values end up in an ssh argument, a systemd unit, a URL or
// another program's file, so no allowed character may have a special meaning in these places. Repetitions in a pattern never overlap, so that no input makes
// matching slow.

export function text(pattern: RegExp, wrong: string, action: string, max = 255) {
  return z
    .string()
    .max(max, withAdvice(`is longer than ${max} characters`, 'shorten it'))
    .regex(pattern, withAdvice(wrong, action));
}

export function refuse(
  ctx: z.core.$RefinementCtx,
  code: ConfigCode,
  wrong: string,
  action: string,
  path: string[] = [],
): void {
  ctx.addIssue({ code: 'custom', message: withAdvice(wrong, action), params: { code }, path });
}

const LABEL = '[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?';
const USER = '[A-Za-z_][A-Za-z0-9_.-]{0,31}';
/** The domain part of a user name from a directory service. */
const DOMAIN = '[A-Za-z0-9](?:[A-Za-z0-9.-]{0,200}[A-Za-z0-9])?';
const HOST = '(?:[A-Za-z0-9_](?:[A-Za-z0-9_.-]*)|\\[[0-9A-Fa-f:.]{2,45}\\])';
/** An optional colon and port number, up to 65535. */
const PORT = '(?::0*(?:[0-9]{1,4}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?';
/** A file name that is neither `.` nor `..`, does not start with a dash, and has blanks only in the middle. */
const NAME =
  '(?!\\.{1,2}(?:/|$))[\\p{L}\\p{M}\\p{N}_.@+][\\p{L}\\p{M}\\p{N}_.@+=,:-]*(?: +[\\p{L}\\p{M}\\p{N}_.@+=,:-]+)*';
const HOST_PATH = '(?:/[A-Za-z0-9_][A-Za-z0-9_.-]*)+';

/** A DNS label by RFC 1123. It is valid as the name of a Kubernetes node, and safe as the name of a directory. */
export const dnsLabel = text(
  new RegExp(`^${LABEL}$`),
  'is not a DNS label',
  'use at most 63 lower-case letters, digits and dashes, with a letter or digit first and last',
  63,
);

/** A machine's name. It has at most 63 characters, because the kubelet puts it into the label kubernetes.io/hostname. */
export const machineName = text(
  new RegExp(`^(?!(?:\\d+\\.)+\\d+$)${LABEL}(?:\\.${LABEL})*$`),
  'is not a host name',
  'use at most 63 lower-case letters, digits, dashes and dots, with a letter or digit first and last',
  63,
);

/** The namespace and name of an object, in which `*` stands for any characters. */
export const namePattern = text(
  /^[a-z0-9*][a-z0-9*-]*\/[a-z0-9*.-]+$/,
  'is not a namespace and a name',
  'write both, such as db/primary; * stands for any characters, as in ci/runner-*',
  317,
);

/** A shell command that the user writes in cluster.yaml. It is passed to `sh -c` as one argument, so quotes, pipes and variables work as usual. */
export const shellLine = text(
  /^(?=\s*\S)(?:[^\p{Cc}\p{Cf}\p{Zl}\p{Zp}]|[\t\n])+$/u,
  'is not a command',
  'write a line of shell without control characters',
  4000,
);

/** The name of a Kubernetes object, such as a Secret. */
export const objectName = text(
  new RegExp(`^${LABEL}(?:\\.${LABEL})*$`),
  'is not the name of an object',
  'use lower-case letters, digits, dashes and dots, with a letter or digit first and last',
  253,
);

export const serviceAccount = text(
  new RegExp(`^${LABEL}/${LABEL}(?:\\.${LABEL})*$`),
  'is not a ServiceAccount',
  'write its namespace and its name, such as monitoring/prometheus-k8s',
  317,
);

export const kubernetesVersion = text(
  /^v?(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})$/,
  'is not an exact Kubernetes version',
  `write the three numbers of a final release, such as ${DEFAULT_VERSION}`,
  20,
)
  // Adds a missing leading v, because users copy versions from packages and images, which have none.
  .overwrite((value) => value.replace(/^(?=\d)/, 'v'));

export const loginName = text(
  new RegExp(`^${USER}(?:@${DOMAIN})?$`),
  'is not a login name',
  'use at most 32 letters, digits, dots, dashes and underscores, with a letter or underscore first; @ and a domain may follow',
  255,
);

/** Jump hosts in the format of OpenSSH's ProxyJump, or `none`. */
export const proxyJump = text(
  new RegExp(`^(?:${USER}@)?${HOST}${PORT}(?:,(?:${USER}@)?${HOST}${PORT})*$`),
  'is not a list of jump hosts',
  'write [user@]host[:port], several with commas between, or none',
);

export const hostKeyFingerprint = text(
  /^SHA256:[A-Za-z0-9+/]{43}$/,
  'is not a SHA256 fingerprint of a host key',
  'copy it as ssh-keygen -lf prints it: SHA256: and 43 characters',
);

/** A path on the computer that runs keelson: absolute, under `~/`, or relative to cluster.yaml. */
export const operatorPath = text(
  new RegExp(`^(?:~/|\\./|(?:\\.\\./)+|/)?${NAME}(?:/${NAME})*/?$`, 'u'),
  'is not a plain path',
  'use an absolute path, one under ~/ or one relative to this file; without quotes, %, $, a dash at the start or a space at either end, and with .. only at the start',
  1024,
);

/** A path on a machine of the cluster: absolute and normalised. */
export const hostPath = text(
  new RegExp(`^${HOST_PATH}$`),
  'is not a plain absolute path',
  'write it in full from /, with letters, digits, dots, dashes and underscores, without .. and without a slash at the end',
);

export const dataDirectory = hostPath.refine(mayHoldData, {
  error: withAdvice('belongs to the system or to another program', 'use a directory of its own, such as /var/lib/etcd'),
});

export const criSocket = text(
  new RegExp(`^unix://${HOST_PATH}$`),
  'is not the address of a Unix socket',
  'write unix:// and an absolute path, such as unix:///run/containerd/containerd.sock',
  114,
);

export const imageRepository = text(
  /^[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?(?::\d{1,5})?(?:\/[a-z0-9]+(?:(?:\.|_{1,2}|-+)[a-z0-9]+)*)*$/,
  'is not an image repository',
  'write a registry and a path without tag or digest, such as registry.example.com/k8s',
);

export const imageTag = text(
  /^[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}$/,
  'is not an image tag',
  'use at most 128 letters, digits, dots, dashes and underscores, such as 3.6.8-0',
  128,
);

/** A URL without user, query and fragment. keelson writes it into the package manager's list of sources. */
export const repositoryUrl = text(
  new RegExp(`^https?://${HOST}${PORT}(?:/[A-Za-z0-9_~][A-Za-z0-9._:~+-]*)*/?$`),
  'is not the URL of a package repository',
  'write http:// or https://, a host and a path, without a user, blanks, % and ?',
  1024,
);

export const backupSchedule = text(/^[\x20-\x7e]+$/, 'is not a schedule', 'write it on one line', 200).refine(
  (value) => parseSchedule(value) !== null,
  {
    error: withAdvice(
      'is not a schedule',
      'write five fields as cron has them, such as 0 */6 * * *, or an interval that divides an hour or a day, such as 6h',
    ),
  },
);

/** A directory on an SSH server, in the notation of scp or as a URL. */
export const sshFolder = text(
  new RegExp(`^(?:${USER}@${HOST}:|ssh://${USER}@${HOST}${PORT}(?=/))${HOST_PATH}/?$`),
  'is not a directory on an SSH server',
  'write user, server and an absolute path, such as backup@10.0.0.9:/srv/etcd, or ssh://backup@10.0.0.9:2222/srv/etcd',
);

export const backupEndpoint = text(
  new RegExp(`^https?://${HOST}${PORT}/?$`),
  'is not the address of an S3 server',
  'write http:// or https:// and a host, without a path: the bucket has a field of its own',
);

export const backupBucket = text(
  /^[a-z0-9](?:[a-z0-9.-]{1,61})[a-z0-9]$/,
  'is not the name of a bucket',
  'use 3 to 63 lower-case letters, digits, dots and dashes',
  63,
);

export const backupRegion = text(
  /^[a-z][a-z0-9-]{0,31}$/,
  'is not a region',
  'use lower-case letters, digits and dashes, such as eu-central-1',
  32,
);

export const backupPrefix = text(
  /^[A-Za-z0-9_][A-Za-z0-9_.-]*(?:\/[A-Za-z0-9_][A-Za-z0-9_.-]*)*\/?$/,
  'is not a directory in a bucket',
  'write it without a slash in front, with letters, digits, dots, dashes and underscores',
);

/** A registry in the same notation as at the beginning of image names: `docker.io`, `registry.example.com:5000`. */
export const registryName = text(
  new RegExp(`^(?:\\*|[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?${PORT}|\\[[0-9a-f:]{2,45}\\]${PORT})$`),
  'is not the name of a registry',
  'write it as images do, such as docker.io or registry.example.com:5000, or "*" for all others',
);

export const registryUrl = text(
  new RegExp(`^https?://${HOST}${PORT}(?:/[A-Za-z0-9_~][A-Za-z0-9._~-]*)*/?$`),
  'is not the address of a mirror',
  'write http:// or https://, a host and perhaps a path, such as https://mirror.example.com/v2/k8s',
  1024,
);

/** The name of an account at a registry or a proxy. It must not contain a colon, because a colon separates it from the password. */
export const accountName = text(
  /^[\x21-\x39\x3b-\x7e]+$/,
  'is not the name of an account',
  'use printable ASCII characters without spaces and colons',
);

export const proxyUrl = text(
  new RegExp(`^https?://${HOST}${PORT}/?$`),
  'is not the address of a proxy',
  'write http:// or https://, a host and a port, such as http://proxy.example.com:3128; the account has a field of its own',
);

/** An entry of `no_proxy`. */
export const proxyException = text(
  /^(?:\.?[A-Za-z0-9_](?:[A-Za-z0-9_.-]*[A-Za-z0-9])?(?::\d{1,5}|\/\d{1,2})?|[0-9A-Fa-f:]{2,39}(?:\/\d{1,3})?)$/,
  'is not a host, a domain or a network',
  'write one of them, such as registry.example.com, .example.com or 10.0.0.0/8',
);

/** The public key of an age recipient. Only its format is checked here. The age library validates the key when the vault is created. */
export const ageRecipient = text(
  /^age1(?:pq1)?[02-9ac-hj-np-z]{58,2048}$/,
  'is not an age recipient',
  'give the public key that keelson identity prints: age1 and 58 lower-case characters',
  2100,
);

export const recipientName = text(
  /^\p{L}[\p{L}\p{N}._@-]*$/u,
  'is not the name of a recipient',
  'use letters, digits and . _ @ -, and begin with a letter',
  100,
);

/**
 * Returns the schema for the name of an etcd flag. It checks for reserved names before it checks the spelling, because a reserved name is the more important
 * problem.
 */
function etcdFlag(on: 'machines' | 'kubernetes') {
  return z
    .string()
    .superRefine((value, ctx) => {
      const reserved = reservedFlag(value);
      if (reserved === undefined || (on === 'machines' && reserved.except?.includes(value) === true)) return;
      const { code, why, action, onKubernetes = action } = reserved;
      refuse(ctx, code, why, on === 'kubernetes' ? onKubernetes : action);
    })
    .regex(
      /^[a-z][a-z0-9-]{0,63}$/,
      withAdvice(
        'is not the name of a flag',
        'write it without dashes in front and without a value, such as snapshot-count',
      ),
    );
}
export const flagName = etcdFlag('machines');
export const flagNameOnKubernetes = etcdFlag('kubernetes');

/** The first patch version of etcd 3.5 with the health endpoints that the probes use: https://etcd.io/docs/v3.5/op-guide/monitoring/#health-check */
const FIRST_PATCH_OF_3_5 = 12;

export const etcdVersion = text(
  /^v3\.(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})$/,
  'is not an exact version of etcd',
  'write all three numbers of a release, such as v3.6.8',
  20,
).superRefine((value, ctx) => {
  const [, minor = 0, patch = 0] = value.split('.').map(Number);
  const known = minor === 6 || minor === 7 || (minor === 5 && patch >= FIRST_PATCH_OF_3_5);
  if (!known && /^v3\.\d+\.\d+$/.test(value))
    refuse(
      ctx,
      'config.invalid-value',
      'is not a version that keelson knows',
      'choose one of v3.5.12 and later, or of v3.6 or v3.7',
    );
});

// In a pod's arguments, the kubelet replaces $(NAME) with the value of that environment variable, and $$ with $.
export const flagValue = text(
  /^(?!.*\$[($])[\x20-\x7e]*$/,
  'is not a plain value',
  'use printable ASCII characters on one line, without $( and $$',
  1024,
);

/** An IP address at which other machines can reach this one. It is normalised as Go prints it: IPv6 in lower case and compressed. */
const addressOr = (action: string, neither = 'not an IPv4 or IPv6 address') =>
  z.string().transform((value, ctx) => {
    const unusable = parseIp(value) === null ? neither : unusableAddress(value);
    if (unusable === null) return normalizeAddress(value) ?? value;
    refuse(ctx, 'config.address', `is ${unusable}`, action);
    return z.NEVER;
  });
export const machineAddress = addressOr(
  'give the IP address at which the other machines reach this one',
  'neither an IP address nor a name that resolves to one address on this computer',
);
export const secondaryAddress = addressOr('give the machine’s address of the other family');
/** A virtual IP address, which moves between machines. */
export const virtualAddress = addressOr('give an unused IP address in the subnet of the machines');

/** A machine's address for ssh: an IP address, or a name from DNS or ssh_config. */
export const sshAddress = z.string().transform((value, ctx) => {
  if (parseIp(value) !== null) return normalizeAddress(value) ?? value;
  if (value.length <= 253 && /^[A-Za-z0-9][A-Za-z0-9._-]*$/.test(value)) return value;
  refuse(
    ctx,
    'config.invalid-value',
    'is neither an IP address nor a name for ssh',
    'write it as for ssh, without user and port',
  );
  return z.NEVER;
});

/**
 * A network such as `10.244.0.0/16`. For dual stack, an IPv4 and an IPv6 network with a comma between them. Addresses are stored as Go prints them: for
 * example, `FD00:0::/64` becomes `fd00::/64`.
 */
export const networkPrefix = z.string().transform(networks);

/** The value of `spec.network.podSubnet` in a cluster whose pod network manages the pods' addresses itself. */
export const NO_POD_SUBNET = 'none';
export const podNetworkPrefix = z
  .string()
  .transform((value, ctx) => (value === NO_POD_SUBNET ? value : networks(value, ctx)));

function networks(value: string, ctx: z.RefinementCtx): string {
  const given = value.split(/, ?/);
  if (given.length > 2 || (given.length === 2 && given.filter((one) => one.includes(':')).length !== 1)) {
    const action = 'name one network, or one IPv4 and one IPv6 network';
    refuse(ctx, 'config.invalid-value', 'names several networks of one address family', action);
    return z.NEVER;
  }
  return given.map((one) => oneNetwork(one, ctx)).join(',');
}

function oneNetwork(value: string, ctx: z.RefinementCtx): string {
  const prefix = parsePrefix(value);
  // 240.0.0.0/4 is accepted, because Linux routes it, and some sites without free private networks use it for pods.
  const isSpare = prefix?.address.length === 4 && (prefix.address[0] ?? 0) >= 240;
  const unusable = prefix === null || isSpare ? null : unusableAddress(formatIp(prefix.address));
  if (unusable !== null) {
    const action = 'choose a private network that nothing else uses';
    refuse(ctx, 'config.invalid-value', `begins with ${unusable}`, action);
    return value;
  }
  // A network with host bits stays as it is written, because the flags of a running cluster have that text. rules/new-cluster.ts reports it.
  if (prefix !== null) return prefix.exact ? formatPrefix(prefix) : value;
  const action = 'write an address, a slash and the length of the prefix, such as 10.244.0.0/16';
  refuse(ctx, 'config.invalid-value', 'is not a network', action);
  return value;
}

export const dnsDomain = text(
  new RegExp(`^${LABEL}(?:\\.${LABEL})*$`),
  'is not a DNS domain',
  'use lower-case labels with dots between, such as cluster.local',
  253,
);

/** `HOST` or `HOST:PORT`; HOST is a DNS name, an IPv4 address, or an IPv6 address (in brackets before a port). */
export const endpointAddress = z.string().superRefine((value, ctx) => {
  const endpoint = parseEndpoint(value);
  if (endpoint === null) {
    const action = 'write a DNS name or an address and a port, such as api.example.com:6443 or [fd00::100]:6443';
    refuse(ctx, 'config.invalid-value', 'is not an endpoint', action);
  }
});

/** The name of a network interface. Linux accepts at most 15 bytes, without slashes and blanks. */
export const interfaceName = text(
  /^[A-Za-z0-9_][A-Za-z0-9_.-]{0,14}$/,
  'is not the name of a network interface',
  'use the name that `ip link` prints, such as eth0',
  15,
);

/** An image: its repository with a tag, a digest, or both. */
export const imageReference = text(
  /^[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?(?::\d{1,5})?(?:\/[a-z0-9]+(?:(?:\.|_{1,2}|-+)[a-z0-9]+)*)+(?::[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}(?:@sha256:[0-9a-f]{64})?|@sha256:[0-9a-f]{64})$/,
  'is not an image with a tag',
  'write registry, path and tag or digest, such as registry.example.com/haproxy:2.8',
  512,
);

const featureGateName = z
  .string()
  .regex(/^[A-Z][A-Za-z0-9]{0,63}$/, withAdvice('is not a feature gate', 'write its name as the documentation does'))
  // RootlessControlPlane is refused because kubeadm ignores it in a dry run. keelson relies on dry runs to learn how kubeadm configures the components.
  .refine(
    (name) => name !== 'RootlessControlPlane',
    withAdvice('cannot be used', 'kubeadm will soon remove this feature gate: remove it here'),
  );

/** The feature gates of kubeadm itself. */
export const featureGates = z.record(featureGateName, z.boolean()).superRefine((gates, ctx) => {
  // ControlPlaneKubeletLocalMode must stay on. Otherwise kubeadm 1.33 and 1.34 rewrite an etcd member's manifest after the join, so that the member could start
  // a second cluster.
  const name = 'ControlPlaneKubeletLocalMode';
  if (gates[name] === false) refuse(ctx, 'config.invalid-value', 'cannot be switched off', 'remove it', [name]);
});

/** The name of a flag of a control plane component. Refuses flags that keelson or kubeadm sets. */
export function argumentName(component: ControlPlaneComponentName) {
  return z
    .string()
    .superRefine((value, ctx) => {
      const reserved = reservedArgument(component, value);
      if (reserved !== undefined) refuse(ctx, 'config.reserved-argument', 'is decided by keelson or kubeadm', reserved);
    })
    .regex(
      /^[a-z][a-z0-9-]{0,63}$/,
      withAdvice(
        'is not the name of a flag',
        'write it without dashes in front and without a value, such as profiling',
      ),
    );
}

const LABEL_VALUE = '(?:[A-Za-z0-9](?:[A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?)?';
const LABEL_NAME = '[A-Za-z0-9](?:[A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?';

export const labelKey = text(
  new RegExp(`^(?:${LABEL}(?:\\.${LABEL})*/)?${LABEL_NAME}$`),
  'is not the key of a label',
  'use letters, digits, dashes, underscores and dots, with a DNS domain and a slash in front or not',
  317,
);

export const labelValue = text(
  new RegExp(`^${LABEL_VALUE}$`),
  'is not the value of a label',
  'use at most 63 letters, digits, dashes, underscores and dots, with a letter or digit first and last',
  63,
);

/**
 * kubeadm's preflight checks with fixed names. The list is not complete: other names contain a port or a path, such as Port-6443, and other kubeadm versions
 * may add checks.
 */
const preflightChecks =
  `ContainerRuntimeVersion CRI ExternalEtcdClientCertificates ExternalEtcdVersion Firewalld Hostname HTTPProxy HTTPProxyCIDR
  ImagePull IsPrivilegedUser KubeletVersion KubernetesVersion Mem NumCPU Swap SystemVerification`.split(/\s+/);

/** The name of a preflight check of kubeadm. These names are case-insensitive. */
export const preflightError = text(
  /^(?!all$)[A-Za-z][A-Za-z0-9._-]{0,127}$/i,
  'is not the name of a preflight check',
  'name each check that may fail, such as SystemVerification; `all` would hide every fault',
  128,
).superRefine((value, ctx) => {
  if (preflightChecks.some((name) => name.toLowerCase() === value.toLowerCase())) return;
  const near = value.includes('-') ? undefined : nearest(value, preflightChecks);
  if (near !== undefined)
    refuse(ctx, 'config.invalid-value', 'is not the name of a preflight check', `did you mean ${near}?`);
});

/** Any fields of KubeProxyConfiguration, except those that other fields of cluster.yaml set. */
export const kubeProxyFields = z.record(z.string(), z.unknown()).superRefine((fields, ctx) => {
  refuseFields(ctx, fields, reservedKubeProxyFields, kubeProxyFieldProblem);
});

const dnsName = new RegExp(`^(?:\\*\\.)?${LABEL}(?:\\.${LABEL})*$`);

/** A DNS name, which may begin with `*.`, or an IP address. */
export const certificateSan = z.string().transform((value, ctx) => {
  if (parseIp(value) !== null) return normalizeAddress(value) ?? value;
  if (value.length <= 253 && dnsName.test(value) && !/^[\d.]+$/.test(value)) return value;
  refuse(
    ctx,
    'config.invalid-value',
    'is neither a DNS name nor an IP address',
    'use lower-case names such as etcd.example.com',
  );
  return z.NEVER;
});

export function duration(range: { min: string; max: string }) {
  return text(
    goDurationPattern,
    'is not a duration',
    'write it as Go does, with the units h, m, s and ms, such as 8760h or 1m30s',
    64,
  ).refine((value) => inRange(value, range), {
    error: withAdvice(`is not between ${range.min} and ${range.max}`, 'choose a duration in this range'),
  });
}

function inRange(value: string, range: { min: string; max: string }): boolean {
  const seconds = parseGoDuration(value);
  // An unparsable duration passes this range check, because the pattern has already refused it.
  return (
    seconds === null || (seconds >= (parseGoDuration(range.min) ?? 0) && seconds <= (parseGoDuration(range.max) ?? 0))
  );
}

/** Any fields of KubeletConfiguration, except those that other fields of cluster.yaml set. */
export const kubeletFields = z.record(z.string(), z.unknown()).superRefine((fields, ctx) => {
  refuseFields(ctx, fields, reservedKubeletFields, kubeletFieldProblem);
});

function refuseFields(
  ctx: z.RefinementCtx,
  fields: Readonly<Record<string, unknown>>,
  reserved: ReadonlyMap<string, string>,
  problemOf: (name: string, value: unknown) => FieldProblem | null,
): void {
  for (const [name, value] of Object.entries(fields)) {
    const action = reserved.get(name);
    const problem = problemOf(name, value);
    if (action !== undefined) refuse(ctx, 'config.reserved-field', 'cannot be set here', action, [name]);
    // Unknown fields are reported by a separate rule, because their validity depends on the Kubernetes version.
    else if (problem?.code === 'config.invalid-value')
      refuse(ctx, problem.code, problem.wrong, problem.action, [name, ...problem.within]);
  }
}

/** An amount of CPU, memory or another resource in the notation of Kubernetes: `500m`, `1Gi`. */
export const quantity = z
  .union([z.string(), z.number()], {
    error: withAdvice('is not a quantity', 'write a number, or one with a unit, such as 500m or 1Gi'),
  })
  .transform(String)
  .pipe(
    text(
      /^(?:0|[1-9]\d{0,14})(?:\.\d{1,9})?(?:m|k|M|G|T|Ki|Mi|Gi|Ti)?$/,
      'is not a quantity',
      'write a number, or one with a unit, such as 500m or 1Gi',
      32,
    ),
  );

/** A size in whole bytes, as a number or as a Kubernetes quantity. It is stored as a number. */
export function byteQuantity(range: { min: string; max: string }) {
  const wrong = withAdvice('is not a size in bytes', 'write a whole number, or one with Mi or Gi, such as 8Gi');
  return z.union([z.int(), z.string().regex(quantityPattern, wrong)], { error: wrong }).transform((value, ctx) => {
    const bytes = parseQuantity(String(value));
    if (bytes !== null && bytes >= (parseQuantity(range.min) ?? 0) && bytes <= (parseQuantity(range.max) ?? 0))
      return bytes;
    refuse(ctx, 'config.invalid-value', `is not between ${range.min} and ${range.max}`, 'choose a size in this range');
    return z.NEVER;
  });
}

export function wholeNumber(min: number, max: number) {
  const wrong = withAdvice(`is not between ${min} and ${max}`, 'choose a whole number in this range');
  // The custom message also covers numbers that are too large to be exact, which zod refuses before it checks the range.
  return z
    .int({ error: ({ code }) => (code === 'invalid_type' ? undefined : wrong) })
    .min(min, wrong)
    .max(max, wrong);
}

const wrongPart = withAdvice(
  'is neither a number from 1 on nor a percentage from 1% to 100%',
  'write one such as 5 or 10%',
);

/** An amount given as a whole number or as a percentage, such as `2` or `25%`. */
export const numberOrPercentage = z.union(
  [z.int({ error: wrongPart }).min(1, wrongPart), z.string().regex(/^(?:[1-9]\d?|100)%$/, wrongPart)],
  { error: wrongPart },
);

/** A justification in free text, on one line. */
export const reason = text(
  /^(?=.*\S)[^\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+$/u,
  'gives no reason',
  'say why in words, on one line',
  300,
);

/** Matches the name of a person or a program in a client certificate. */
export const personPattern = /^[A-Za-z0-9](?:[A-Za-z0-9._@-]{0,62}[A-Za-z0-9])?$/;

/**
 * The subject of an access right. A plain name is a person or program with a certificate. `group:NAME` and `login:NAME` are a group and a user of the OpenID
 * Connect login.
 */
export const subject = text(
  new RegExp(
    `${personPattern.source}|^serviceaccount:${LABEL}/${LABEL}(?:\\.${LABEL})*$|^(?:group|login):[^\\s\\p{C}](?:[^\\p{C}\\p{Zl}\\p{Zp}]{0,200}[^\\s\\p{C}])?$`,
    'u',
  ),
  'is not a name',
  'write the name in a certificate (letters and digits, with . _ @ - between them), group:NAME, login:NAME or serviceaccount:NAMESPACE/NAME',
);

/** The URL of an OpenID Connect issuer. API servers require exactly the same text in each token. */
export const issuerUrl = text(
  new RegExp(`^https://${HOST}${PORT}(?:/[A-Za-z0-9_~][A-Za-z0-9._~+-]*)*/?$`),
  'is not the address of an issuer',
  'write https://, a host and a path, exactly as the issuer names itself',
  1024,
);

/** A client id or a claim name of an OpenID Connect issuer. */
export const issuerTerm = text(
  /^[A-Za-z0-9_][A-Za-z0-9_.:@-]*(?:\/{1,2}[A-Za-z0-9_][A-Za-z0-9_.:@-]*)*$/,
  'is not a valid OIDC client ID, claim or scope',
  'use letters, digits and _ . : / @ -',
);

const notProcessors = withAdvice('is not a number of CPUs', 'write 40, 0.5 or 500m');

/** A number of CPUs in the notation of Kubernetes: `40`, `0.5`, `500m`. */
export const processors = z
  .union([z.number(), z.string()], { error: notProcessors })
  .transform(String)
  .pipe(z.string().regex(/^(?:(?:0|[1-9]\d{0,6})(?:\.\d{1,3})?|[1-9]\d{0,9}m)$/, notProcessors));
