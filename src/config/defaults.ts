import { newFlannel } from '../model/components.ts';
import { type Fields, isMap } from '../model/fields.ts';
import { type ArgumentOwner, placedEntries } from './extra-args.ts';
import { AUDIT_VOLUME, FILES_VOLUME } from './fields/component-files.ts';
import type { DefaultName } from './fields/disable.ts';
import { type ClusterConfig, ClusterFile } from './schema.ts';

// The settings that a cluster gets when its cluster.yaml says nothing. The vault records the edition with which a cluster began, and the cluster keeps that
// edition. So a released row never changes: a new or changed default is a row of the next edition.

/** The edition of adopted clusters, and of those that began before the vault recorded one. Every cluster gets its rows, so they must restart nothing. */
export const FIRST_EDITION = 0;
/** The edition of a new cluster. */
export const NEWEST_EDITION = 1;

type Spec = ClusterConfig['spec'];

interface Default {
  /** Its name in `spec.disable`; null if it is only one of several values of a field. */
  name: DefaultName | null;
  /** The first edition that has it. */
  edition: number;
  /** Its fields below `spec`, as a user would write them. */
  fields: Fields;
  /** Whether it makes sense for this kind of cluster. */
  suits: (spec: Spec) => boolean;
  /** Whether the cluster has it already, by these fields or by the user's own means. */
  has: (spec: Spec) => boolean;
}

const always = (): boolean => true;
const hasNodes = ({ hosts }: Spec): boolean => hosts.some(({ roles }) => roles.includes('control-plane'));
const hasFlannel = (spec: Spec): boolean => hasNodes(spec) && spec.network.cni.kind === 'flannel';

const table: readonly Default[] = [
  {
    name: 'renewal',
    edition: 0,
    fields: { pki: { autoRenew: true } },
    suits: always,
    has: ({ pki }) => pki.autoRenew === true,
  },
  { name: 'backups', edition: 0, fields: { backup: {} }, suits: always, has: ({ backup }) => backup !== undefined },
  {
    name: 'encryption',
    edition: 1,
    fields: { encryption: { resources: ['secrets'] } },
    suits: hasNodes,
    has: (spec) => spec.encryption !== undefined || hasFlag(spec, 'apiServer', 'encryption-provider-config'),
  },
  {
    name: 'audit',
    edition: 1,
    fields: { audit: { space: '500Mi' } },
    suits: (spec) => hasNodes(spec) && !takesAuditVolumes(spec),
    has: (spec) => spec.audit !== undefined || hasFlag(spec, 'apiServer', 'audit-policy-file', 'audit-log-path'),
  },
  {
    name: 'hardening',
    edition: 1,
    fields: { hardening: 'cis' },
    suits: hasNodes,
    has: ({ hardening }) => hardening !== undefined,
  },
  // API servers compact their etcd. An etcd without them would keep all revisions until its database is full.
  {
    name: 'compaction',
    edition: 1,
    fields: { etcd: { extraArgs: [{ name: 'auto-compaction-retention', value: '8h' }] } },
    suits: (spec) => !hasNodes(spec),
    has: (spec) => hasFlag(spec, 'etcd', 'auto-compaction-'),
  },
  {
    name: 'reserved-memory',
    edition: 1,
    fields: { kubelet: { systemReserved: { memory: '512Mi' } } },
    // The memory manager's `reservedMemory` must equal the sum of all reservations.
    suits: (spec) => hasNodes(spec) && !someKubelet(spec, (fields) => 'reservedMemory' in fields),
    has: ({ kubelet }) => [kubelet.systemReserved, kubelet.kubeReserved].some((one) => isMap(one) && 'memory' in one),
  },
  // The package unattended-upgrades limits the delay of a shutdown to 30 s, and the kubelet ignores a longer period.
  {
    name: 'graceful-shutdown',
    edition: 1,
    fields: { kubelet: { shutdownGracePeriod: '30s', shutdownGracePeriodCriticalPods: '10s' } },
    suits: (spec) =>
      hasNodes(spec) &&
      !someKubelet(spec, ({ featureGates: gates }) => isMap(gates) && gates.GracefulNodeShutdown === false),
    has: (spec) => someKubelet(spec, (fields) => Object.keys(fields).some((key) => key.startsWith('shutdownGrace'))),
  },
  {
    name: 'synced-pulls',
    edition: 1,
    fields: { runtime: { syncImagePulls: true } },
    suits: (spec) => hasNodes(spec) && spec.software.source !== 'preinstalled',
    has: ({ runtime }) => runtime.syncImagePulls === true,
  },
  // Some verifiers refuse ES256 tokens, such as Microsoft Entra ID's workload identity.
  {
    name: 'rsa-token-key',
    edition: 1,
    fields: { pki: { serviceAccountAlgorithm: 'rsa-2048' } },
    suits: hasNodes,
    has: ({ pki }) => pki.serviceAccountAlgorithm !== undefined || pki.algorithm === 'rsa-2048',
  },
  {
    name: 'current-flannel',
    edition: 1,
    fields: { network: { cni: newFlannel } },
    suits: hasFlannel,
    has: ({ network }) => network.cni.image !== undefined,
  },
  {
    name: 'network-policies',
    edition: 1,
    fields: { network: { cni: { networkPolicies: true } } },
    suits: hasFlannel,
    has: ({ network }) => network.cni.networkPolicies === true,
  },
  // Kubernetes will change its default mode, and a cluster's mode should change only on purpose.
  {
    name: null,
    edition: 1,
    fields: { kubeProxy: { mode: 'iptables' } },
    suits: (spec) => hasNodes(spec) && spec.network.withoutKubeProxy !== true,
    has: ({ kubeProxy }) => kubeProxy.mode !== undefined,
  },
];

interface Exceptions {
  /** Defaults of later editions that the cluster has already. */
  kept?: readonly DefaultName[];
  /** Defaults that do not suit the running cluster. */
  without?: readonly DefaultName[];
}

/** Returns the configuration with the defaults of an edition, except those in `spec.disable`. The user's own values always stay. */
export function withDefaults(
  config: ClusterConfig,
  edition: number,
  { kept = config.defaults?.kept ?? [], without = [] }: Exceptions = {},
): ClusterConfig {
  const written = asWritten(config);
  const off = new Set<string | null>([...(written.spec.disable ?? []), ...without]);
  const spec = lacking(written.spec)
    .filter((row) => (row.edition <= edition || kept.some((name) => name === row.name)) && !off.has(row.name))
    .reduce<unknown>((all, { fields }) => filled(all, parsed(fields)), written.spec) as Spec;
  return { ...written, spec, defaults: { edition, kept, written } };
}

/** Returns the configuration as cluster.yaml has it, without what {@link withDefaults} has added. */
export function asWritten(config: ClusterConfig): ClusterConfig {
  return config.defaults?.written ?? config;
}

/** Returns the edition as the vault and the machines record it. They leave out the first one, so that older records stay as they are. */
export function recordedEdition({ defaults }: ClusterConfig): { defaults?: number } {
  return defaults === undefined || defaults.edition === FIRST_EDITION ? {} : { defaults: defaults.edition };
}

/** Returns the fields that would give a cluster this default; null if it has the default, and undefined if the default does not suit it. */
export function missingFields({ spec }: ClusterConfig, name: DefaultName): Fields | null | undefined {
  const row = table.find((one) => one.name === name && one.suits(spec));
  return row?.has(spec) === true ? null : row?.fields;
}

/** Whether only `spec.disable` keeps this default from the cluster. */
export function isSwitchedOff({ spec, defaults }: ClusterConfig, name: DefaultName): boolean {
  const edition = defaults?.edition ?? NEWEST_EDITION;
  return (
    spec.disable?.includes(name) === true && lacking(spec).some((row) => row.name === name && row.edition <= edition)
  );
}

function lacking(spec: Spec): readonly Default[] {
  return table.filter(({ suits, has }) => suits(spec) && !has(spec));
}

function parsed(fields: Fields): Fields {
  const { shape } = ClusterFile.shape.spec;
  return Object.fromEntries(
    Object.entries(fields).map(([key, value]) => [key, shape[key as keyof Spec].parse(value, { jitless: true })]),
  );
}

/** Returns `own` with the fields and list entries of `added` that it lacks. */
function filled(own: unknown, added: unknown): unknown {
  if (Array.isArray(own) && Array.isArray(added)) return [...own, ...added];
  if (!isMap(own) || !isMap(added)) return own ?? added;
  return { ...own, ...Object.fromEntries(Object.entries(added).map(([key, value]) => [key, filled(own[key], value)])) };
}

/** Whether a component's `extraArgs`, on any machine, have a flag that begins with one of `prefixes`. */
function hasFlag(spec: Spec, of: ArgumentOwner, ...prefixes: readonly string[]): boolean {
  return placedEntries({ spec }, of).some(({ name }) => prefixes.some((prefix) => name.startsWith(prefix)));
}

function someKubelet(spec: Spec, test: (fields: Fields) => boolean): boolean {
  return [spec, ...Object.values(spec.groups ?? {}), ...spec.hosts].some(({ kubelet = {} }) => test(kubelet));
}

/** Whether the user's own volumes of the API server lie where the audit log needs its own. */
function takesAuditVolumes({ controlPlane }: Spec): boolean {
  return (controlPlane?.apiServer.extraVolumes ?? []).some(({ name, mountPath }) =>
    [AUDIT_VOLUME, FILES_VOLUME].some((own) => name === own.name || `${mountPath}/`.startsWith(`${own.mountPath}/`)),
  );
}
