import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { ClusterConfig } from '../../config/schema.ts';
import { withAnchors } from '../../desired/company-ca.ts';
import { nodesOf } from '../../desired/nodes.ts';
import { endpointRefuses, firstListening } from '../../kube/endpoint-refuses.ts';
import {
  type KubeconfigEntry,
  type KubeconfigFile,
  type KubectlLogin,
  mergeKubeconfig,
  printKubeconfig,
  writeKubeconfig,
} from '../../kube/kubeconfig.ts';
import { KeelsonError } from '../../model/errors.ts';
import { parseCertificate } from '../../model/x509.ts';
import { createIssuer } from '../../pki/issuer.ts';
import type { Clock } from '../../ports/clock.ts';
import { rotatedKeys } from '../../ports/history.ts';
import type { Issuer } from '../../ports/issuer.ts';
import type { Vault } from '../../ports/vault.ts';
import { type OpenOptions, openContext } from '../open/context.ts';
import { systemClock } from '../open/local.ts';
import { fileToReplace, homeFolder } from '../open/paths.ts';
import { openVault } from '../open/ports.ts';
import { locateNewest } from '../vault/with-vault.ts';
import { administratorsGroup } from './kubeconfig-group.ts';
import { kubeconfigServers, uncertifiedName } from './kubeconfig-servers.ts';
import { validitySeconds } from './validity.ts';

export interface KubeconfigRequest {
  /** A name to which cluster.yaml gives permissions. Without it, the kubeconfig is for the administrator kubernetes-admin. */
  user?: string;
  /** Whether to revoke all earlier kubeconfigs of kubernetes-admin first. */
  revoke?: boolean;
  /** Whether to write a kubeconfig that all users can share. It has no secret, because kubectl logs in through the company's OIDC provider. */
  login?: boolean;
  /** Whether the user bypasses RBAC, for emergencies in which the RBAC roles themselves are broken. */
  superAdmin: boolean;
  /** The certificate's validity, as a Go duration. By default `spec.pki.leafValidity`, or one day for a super-admin. */
  validity?: string;
  /** The API server's `host:port` or URL. By default the cluster's endpoint; with local load balancers, the first control plane that answers. */
  server?: string;
  /**
   * If this callback is set, keelson also tests the cluster's endpoint, and calls the callback if the endpoint rejects the vault's CA. An unreachable
   * endpoint is ignored. The callback also learns of a revocation as soon as it is done, because writing the file may still fail, and of a file that is set aside.
   */
  warn?: (text: string) => void;
  to:
    | { is: 'output'; write: (text: string) => void }
    /** Writes a separate file, by default CLUSTER.kubeconfig in the working directory. Another user's file of that name is set aside. */
    | { is: 'file'; path?: string }
    /** Merges the new entries into kubectl's own files. {@link kubectlFiles} returns their `paths`. */
    | { is: 'merge'; paths: readonly string[]; use: boolean };
}

/** Describes the new kubeconfig. The report does not contain the private key. */
export interface KubeconfigReport {
  /** The path of the written file; null if the kubeconfig was written to standard output. */
  file: string | null;
  /** The file's permissions in octal digits; null without a file. A merge keeps the permissions of an existing file. */
  mode: string | null;
  cluster: string;
  user: string;
  groups: readonly string[];
  /** Set if cluster.yaml gives the user less than an administrator's permissions in the whole cluster. */
  restricted?: true;
  /** The user's first namespace, if cluster.yaml gives the user permissions only in namespaces. */
  namespace?: string;
  context: string;
  /** Whether the new context is the current context. After a merge, this takes into account all files that kubectl reads. */
  current: boolean;
  server: string;
  /** The other API servers, if `server` is one of several control planes. The same kubeconfig works with each. */
  otherServers?: readonly string[];
  /** The expiry time of the user's certificate, in ISO 8601. For a kubeconfig without a client certificate, this is the expiry time of the cluster's CA. */
  expiresAt: string;
}

export interface KubeconfigSources {
  config: ClusterConfig;
  vault: Pick<Vault, 'clusterKey'> & Partial<Pick<Vault, 'read'>>;
  issuer: Pick<Issuer, 'issue'>;
  clock: Clock;
  /** Returns the group that the cluster binds to cluster-admin. With `revoke`, it replaces the group first. */
  group: (revoke: boolean) => Promise<string>;
}

/** Opens the configuration and the vault that `options` names, and calls {@link makeKubeconfig}. */
export async function openKubeconfig(
  options: OpenOptions,
  request: KubeconfigRequest,
  signal: AbortSignal = new AbortController().signal,
): Promise<KubeconfigReport> {
  const located = await locateNewest(options);
  const clock = systemClock;
  const group = (revoke: boolean) => groupInCluster(options, revoke, signal);
  const sources = { config: located.config, vault: openVault(located), issuer: createIssuer({ clock }), clock, group };
  const servers = kubeconfigServers(located.config, request.server);
  const server = servers.length > 1 ? await firstListening(servers) : undefined;
  const made = await makeKubeconfig(sources, { ...request, ...(server !== undefined && { server }) });
  const otherServers = servers.filter((one) => one !== made.server);
  const report = otherServers.length === 0 ? made : { ...made, otherServers };
  const uncertified = request.server === undefined ? null : uncertifiedName(located.config, made.server);
  if (uncertified !== null) request.warn?.(uncertified);
  // The kubeconfig has already been written. So an error while asking the API server is ignored, and does not fail the command.
  if (request.warn !== undefined && (await refusesVault(report.server, sources).catch(() => false)))
    request.warn(
      `Warning: ${report.server} refuses certificates of this vault’s Kubernetes CA, so this kubeconfig will not work. The vault may be an old copy: run keelson status.`,
    );
  return report;
}

async function groupInCluster(options: OpenOptions, revoke: boolean, signal: AbortSignal): Promise<string> {
  await using context = await openContext({
    ...options,
    software: 'unread',
    lenient: true,
    offline: true,
    cached: true,
  });
  const { config, ports, machines } = context;
  const state = await ports.vault.read();
  if (state.is !== 'open') throw new Error('the vault that has given the CA is not open');
  const sources = { ...ports, config, identity: state.identity, connect: machines.connect };
  return await administratorsGroup(sources, revoke, signal);
}

/** Whether the API server refuses the vault's Kubernetes CA. Asks with a short-lived certificate that has no permissions. */
async function refusesVault(server: string, { config, vault, issuer }: KubeconfigSources): Promise<boolean> {
  const ca = await vault.clusterKey('kubernetes-ca');
  const { algorithm } = config.spec.pki;
  const client = await issuer.issue(
    { commonName: 'keelson:probe', ekus: ['clientAuth'], dns: [], ips: [], algorithm, validitySeconds: 3_600 },
    { certificate: ca.public, key: ca.key },
  );
  return endpointRefuses(server, client);
}

/** The API server allows this group everything without checking RBAC. */
const MASTERS = 'system:masters';
const SUPER_ADMIN_VALIDITY = '24h';

/** Issues a client certificate from the vault's Kubernetes CA and writes a kubeconfig with it. */
export async function makeKubeconfig(
  sources: KubeconfigSources,
  request: KubeconfigRequest,
): Promise<KubeconfigReport> {
  const { config, vault, issuer, clock } = sources;
  if (!nodesOf(config).some((node) => node.role === 'control-plane'))
    throw new KeelsonError(
      'usage',
      'cluster.yaml lists no control plane, and a cluster with only etcd has no kubeconfig',
      {
        action: 'Use this command for a cluster with control planes.',
      },
    );
  checkRevocation(request);
  const { superAdmin } = request;
  const ca = await vault.clusterKey('kubernetes-ca');
  const cluster = config.metadata.name;
  const state = await vault.read?.();
  const { chains, history } = state?.is === 'open' ? state.identity : {};
  const trusted = withAnchors(ca.public, chains);
  const otherCaKeys = rotatedKeys(history, 'kubernetes-ca');
  const place = { cluster, server: kubeconfigServers(config, request.server)[0], ca: trusted, otherCaKeys };
  if (request.login === true) {
    const entry = { ...place, context: cluster, user: { is: 'login' as const, login: loginOf(config, request) } };
    const expiresAt = parseCertificate(ca.public).notAfter;
    return { ...(await written(entry, request)), user: 'login', groups: [], expiresAt };
  }
  const user = userOf(request);
  const { algorithm, leafValidity } = config.spec.pki;
  const authority = { name: 'the Kubernetes CA', certificate: ca.public };
  const usual = superAdmin ? SUPER_ADMIN_VALIDITY : leafValidity;
  const seconds = validitySeconds(request.validity, usual, authority, clock);
  const scope = request.user === undefined ? {} : scopeOf(config, user);
  const groups = await groupsOf(sources, request);
  const pair = await issuer.issue(
    {
      commonName: user,
      organizations: groups,
      ekus: ['clientAuth'],
      dns: [],
      ips: [],
      algorithm,
      validitySeconds: seconds,
    },
    { certificate: ca.public, key: ca.key },
  );
  const entry: KubeconfigEntry = {
    ...place,
    ...scope,
    context: `${user}@${cluster}`,
    user: { is: 'certificate', ...pair },
  };
  return {
    ...(await written(entry, request)),
    user,
    groups,
    ...scope,
    expiresAt: parseCertificate(pair.certificate).notAfter,
  };
}

async function written(
  entry: KubeconfigEntry,
  request: KubeconfigRequest,
): Promise<Omit<KubeconfigReport, 'user' | 'groups' | 'expiresAt'>> {
  const { file, current } = await put(entry, request);
  const { cluster, context, server } = entry;
  const mode = file === null ? null : ((await stat(file)).mode & 0o777).toString(8);
  return { file, mode, cluster, context, current, server };
}

function loginOf({ spec }: ClusterConfig, { user, validity, superAdmin }: KubeconfigRequest): KubectlLogin {
  if (user !== undefined || validity !== undefined || superAdmin)
    throw new KeelsonError(
      'usage',
      '--login writes one file for everybody and issues no certificate, so the flags for a certificate do not apply',
      {
        action: 'Leave out --user, --validity and --super-admin.',
      },
    );
  const login = spec.access?.login;
  if (login === undefined)
    throw new KeelsonError('usage', 'cluster.yaml configures no OIDC login', {
      action: 'Add spec.access.login with its issuer and client, and run keelson apply.',
    });
  const { issuer, client, scopes = ['email'] } = login;
  return { issuer, client, scopes };
}

function checkRevocation({ revoke, user, login, superAdmin }: KubeconfigRequest): void {
  if (revoke === true && (user !== undefined || login === true || superAdmin))
    throw new KeelsonError('usage', '--revoke applies only to the kubeconfigs of kubernetes-admin', {
      action:
        'Leave out --user, --login and --super-admin. To revoke a user’s permissions, remove the name from cluster.yaml, and run keelson apply.',
    });
}

/**
 * Returns the groups for the user's certificate. A certificate cannot be revoked, so its permissions must come from a binding that can be changed. A named
 * user gets no group, and has only the permissions that cluster.yaml lists.
 */
async function groupsOf({ group }: KubeconfigSources, request: KubeconfigRequest): Promise<readonly string[]> {
  const { user, superAdmin, revoke = false } = request;
  if (superAdmin) return [MASTERS];
  if (user !== undefined) return [];
  const name = await group(revoke);
  if (revoke) request.warn?.(REVOKED);
  return [name];
}

const REVOKED =
  'All earlier kubeconfigs of kubernetes-admin are revoked, except those in the group kubeadm:cluster-admins: admin.conf, and files from keelson 0.3.0 or older. To revoke these, run keelson rotate kubernetes-ca.';

/** Returns how far the user's permissions reach. Refuses a user whom cluster.yaml does not list. */
function scopeOf(
  { spec: { access = {}, namespaces = [] } }: ClusterConfig,
  user: string,
): Pick<KubeconfigReport, 'restricted' | 'namespace'> {
  const hasUser = ({ admins = [], editors = [], viewers = [] }: typeof access): boolean =>
    [...admins, ...editors, ...viewers].includes(user);
  if (access.admins?.includes(user) === true) return {};
  if (hasUser(access)) return { restricted: true };
  const first = namespaces.find(hasUser);
  if (first !== undefined) return { restricted: true, namespace: first.name };
  const lines = `access: { viewers: [${JSON.stringify(user)}] }`;
  throw new KeelsonError('usage', `cluster.yaml gives ${user} no permissions`, {
    action: `Add ${lines} below spec, or add the name to admins, editors or viewers there or in an entry of spec.namespaces. Run keelson apply, and then this command again.`,
  });
}

async function put(
  entry: KubeconfigEntry,
  { to, warn }: KubeconfigRequest,
): Promise<{ file: string | null; current: boolean }> {
  if (to.is === 'output') {
    printKubeconfig(entry, to.write);
    return { file: null, current: true };
  }
  if (to.is === 'merge') {
    const { file, isCurrent } = await mergeKubeconfig(await replaceable(to.paths), entry, to.use);
    return { file, current: isCurrent };
  }
  // The shared login kubeconfig has a different default name, so that it and the administrator's kubeconfig do not overwrite each other.
  const file = to.path ?? `${entry.cluster}${entry.user.is === 'login' ? '-login' : ''}.kubeconfig`;
  // The new file always gets the name. A script may hand that file to the user, who must not get the administrator's.
  const keepsOthers = to.path === undefined;
  const aside = await writeKubeconfig({ path: file, target: await fileToReplace(file) }, entry, { keepsOthers });
  if (aside !== null) warn?.(`${file} was another user’s kubeconfig. That one is now ${aside}.`);
  return { file, current: true };
}

/** Returns the user's name. Refuses the names of Kubernetes' own components, because the user would get their permissions. */
function userOf({ user, superAdmin }: KubeconfigRequest): string {
  if (superAdmin && user !== undefined)
    throw new KeelsonError('usage', '--super-admin always uses the user name kubernetes-super-admin', {
      action: 'Leave out --user.',
    });
  const name = user ?? (superAdmin ? 'kubernetes-super-admin' : 'kubernetes-admin');
  if (/^[A-Za-z0-9](?:[A-Za-z0-9._@-]{0,62}[A-Za-z0-9])?$/.test(name)) return name;
  throw new KeelsonError('usage', `--user ${JSON.stringify(name)} is not a valid name for a person`, {
    action: 'Use up to 64 letters and digits, with . _ @ - only between them.',
  });
}

/** Returns the kubeconfig files that can be replaced. Devices such as /dev/null are skipped. Rejects if no path is left. */
async function replaceable(paths: readonly string[]): Promise<KubeconfigFile[]> {
  const found = await Promise.allSettled(paths.map(async (path) => ({ path, target: await fileToReplace(path) })));
  const files = found.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  if (files.length > 0) return files;
  throw found.find((one) => one.status === 'rejected')?.reason;
}

/** Returns the files that kubectl reads, in order of precedence: the files in KUBECONFIG, or the one in the home directory. */
export function kubectlFiles(env: Readonly<Record<string, string | undefined>>): readonly string[] {
  const named = new Set((env.KUBECONFIG ?? '').split(':').filter((path) => path !== ''));
  return named.size > 0 ? [...named] : [join(homeFolder(), '.kube', 'config')];
}
