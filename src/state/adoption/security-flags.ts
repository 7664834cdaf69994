import { configDigest } from '../../config/digest.ts';
import { type ArgumentOwner, entriesOf, flagsSetBy } from '../../config/extra-args.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import { componentFields, componentManifests, nextManifest, staticPodComponents } from '../../desired/components.ts';
import { serialOf } from '../../desired/encryption.ts';
import { inPki } from '../../desired/installers.ts';
import { kubeadmClusterOf } from '../../desired/kubeadm-cluster.ts';
import { paths } from '../../desired/paths.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { FilesFact, View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { firstWith } from '../../model/kubernetes/minors.ts';
import { rememberedByIdentity } from '../../model/memoize.ts';
import { withoutSecretValues } from '../../model/redact.ts';
import { asV1beta4, settingIn } from '../../render/cluster-configuration.ts';
import type { NameValue } from '../../render/kubeadm-config.ts';
import { flagsIn, manifestCommand } from '../../render/manifest.ts';
import { liveCluster } from '../cluster-view.ts';
import { componentProblem } from '../control-plane/component-health.ts';
import { factIfKnown } from '../fact.ts';
import { appliedConfig, appliedSince } from '../last-applied.ts';

// A static pod would lose some of its flags if keelson wrote its manifest anew. These functions find such flags for encryption, authentication, authorization
// and audit. They also tell whether keelson or somebody else has added each flag.

const SECURITY_FLAG =
  /^(?:(?:encryption-provider|audit|oidc|authentication|authorization|requestheader|auth)-.+|(?:client|peer)-(?:ca-file|crl-file|cert-allowed-.+)|service-account-(?:issuer|key-file|lookup|jwks-uri|signing-endpoint)|token-auth-file|anonymous-auth|api-audiences|kubelet-certificate-authority)$/;

/**
 * Matches `name=value` of the standard security flags: those that kubeadm sets in every cluster, and the flag that keelson sets for `access.login`. Certificate
 * paths may have `ssl` instead of `pki`, because Kubespray uses that directory.
 */
const BUILT_IN = new RegExp(
  `^(?:${[
    '(?:client-ca|requestheader-client-ca|service-account-key)-file=/etc/kubernetes/(?:pki|ssl)/(?:ca\\.crt|front-proxy-ca\\.crt|sa\\.pub)',
    'auth(?:entication|orization)-kubeconfig=/etc/kubernetes/(?:controller-manager|scheduler)\\.conf',
    'requestheader-[a-z-]+=(?:front-proxy-client|X-Remote-(?:User|Group|Extra-))',
    'authentication-config=.*/keelson-login-[0-9a-f]{8}\\.yaml',
  ].join('|')})$`,
);

/**
 * The static pods. `places` lists the paths at which a pod's manifest may be: first the usual path, then the temporary paths where an interrupted restart may
 * have left it.
 */
const pods = [
  ...staticPodComponents.map((pod) => ({
    pod,
    of: componentFields[pod],
    places: [componentManifests[pod], ...(pod === 'kube-apiserver' ? [paths.heldApiServer] : []), nextManifest(pod)],
  })),
  { pod: 'etcd', of: 'etcd' as const, places: [paths.manifest, paths.preparedManifest] },
];

export interface SecurityFlag extends NameValue {
  host: HostId;
  of: ArgumentOwner;
  /** The path of the manifest that has the flag. */
  path: string;
}

interface Judged {
  /**
   * Security flags that somebody else has put in a manifest: keelson has not applied them, and cluster.yaml does not name them. A new manifest would lack these
   * flags.
   */
  foreign: readonly SecurityFlag[];
  /**
   * keelson's own security flags that a manifest has now, but a new manifest would lack. Each has the form `HOST POD --NAME=VALUE`, as in the vault's
   * `told.json`, with secrets masked.
   */
  retired: readonly string[];
  /** The flags that cluster.yaml has and the last apply did not have, in the same form. */
  added: readonly string[];
}

/** Compares the security flags in the machines' manifests with cluster.yaml, and with what keelson has applied. */
export function securityFlags(view: View): Judged {
  const { desired, facts } = view;
  const all = desired.machines.flatMap(({ id }) => {
    const files = factIfKnown(facts, id, 'files');
    const own = pods.filter(({ of }) => (of === 'etcd' ? desired.hosts : desired.controlPlanes).has(id));
    return files !== undefined ? own.map((pod) => judgePod(view, id, files, pod)) : [];
  });
  const { flags: told = [] } = appliedSince(view) ?? {};
  return {
    foreign: all.flatMap(({ foreign }) => foreign),
    retired: all.flatMap(({ retired }) => retired),
    added: all.flatMap(({ added }) => added).filter((flag) => !told.includes(flag)),
  };
}

/**
 * Returns the security flags that this run adds to or removes from static pods, and that are not recorded yet. The vault's `told.json` must record them before
 * any manifest changes. Otherwise, after an interruption, keelson could find such a flag in a manifest and conclude that somebody else has put it there.
 */
export function unrecordedFlags(view: View): readonly string[] {
  if (isFirstApply(view)) return [];
  const { retired, added } = securityFlags(view);
  return [...retired.filter((flag) => appliedSince(view)?.flags?.includes(flag) !== true), ...added];
}

/**
 * Whether the cluster is still being created. If so, keelson has written every static pod manifest itself, although perhaps from an earlier version of
 * cluster.yaml.
 */
function isFirstApply(view: View): boolean {
  return appliedInventory(view) === undefined && view.desired.cluster.seed === null;
}

function judgePod(view: View, host: HostId, files: FilesFact, { pod, of, places }: (typeof pods)[number]): Judged {
  const { config, files: given } = view.desired;
  const key = ({ name, value }: NameValue): string => `${host} ${pod} --${name}=${value}`;
  const patches = (given.patches[host] ?? []).filter(({ name }) => name.startsWith(pod));
  const wanted = [...flagsOf(view, config, of, host), ...patches.flatMap(({ content }) => flagsInPatch(content))];
  // The flags for all control planes. A control plane that has just joined runs with these, even if cluster.yaml overrides them for this host.
  const common = flagsOf(view, config, of);
  const placed = patches.flatMap(({ name }) => flagsInPatch(files.text.get(`${paths.patchDirectory}/${name}`) ?? ''));
  const applied = new Set([...lastFlags(view, of, host), ...placed].map(key));
  const isKnown = (flag: NameValue): boolean =>
    applied.has(key(flag)) || appliedSince(view)?.flags?.includes(withoutSecretValues(key(flag))) === true;
  const omitted = entriesOf(config, of, host).filter(({ value }) => value === undefined);
  const path = places.find((place) => files.text.has(place)) ?? '';
  const lost = [...flagsIn(manifestCommand(files.text.get(path) ?? ''))]
    .flatMap(([name, values]) => values.map((value) => ({ host, of, path, name, value })))
    .filter((flag) => isGuarded(config, flag) && !wanted.some((one) => keeps(one, flag)))
    .filter((flag) => !omitted.some(({ name }) => name === flag.name) && !isRejected(view, host, pod, flag));
  // Whether keelson may drop a flag. It may if it has set the flag itself, or if cluster.yaml now gives the flag a new value.
  const isOwn = (flag: NameValue): boolean =>
    isFirstApply(view) || isKnown(flag) || wanted.some((one) => one.name === flag.name && !isKnown(one));
  const added = new Set([...wanted, ...common].filter((flag) => isGuarded(config, flag)).map(key));
  return {
    foreign: lost.filter((flag) => !isOwn(flag)),
    retired: lost.filter(isOwn).map(key).map(withoutSecretValues),
    added: [...added].filter((flag) => !applied.has(flag)).map(withoutSecretValues),
  };
}

/** Whether a component is down with a flag that no Kubernetes version has. Such a flag protects nothing, because the component exits with "unknown flag". */
function isRejected(view: View, host: HostId, pod: string, { name }: NameValue): boolean {
  const component = staticPodComponents.find((one) => one === pod);
  if (component === undefined || componentProblem(view, host, component) === null) return false;
  // The components read an underscore in a flag's name as a hyphen.
  return firstWith(({ flags }) => flags[component], name.replaceAll('_', '-')) === undefined;
}

function isGuarded({ spec }: ClusterConfig, { name, value }: NameValue): boolean {
  if (!SECURITY_FLAG.test(name) || BUILT_IN.test(`${name}=${value}`) || serialOf(value) !== null) return false;
  if (name === 'authorization-mode') return furtherModes(value).length > 0;
  return name !== 'service-account-issuer' || value !== `https://kubernetes.default.svc.${spec.network.dnsDomain}`;
}

function keeps(wanted: NameValue, { name, value }: NameValue): boolean {
  if (wanted.name !== name) return false;
  return name === 'authorization-mode'
    ? furtherModes(value).every((mode) => wanted.value.includes(mode))
    : wanted.value === value || wanted.value === inPki(value);
}

/** Returns the authorization modes besides kubeadm's. `AlwaysAllow` does not count, because it is no protection. */
function furtherModes(value: string): readonly string[] {
  return value.split(',').filter((mode) => !['Node', 'RBAC', 'AlwaysAllow'].includes(mode));
}

/** Returns the flags that `config` sets for a component on `host`. Without `host`, returns the flags that all machines share. */
function flagsOf({ desired }: View, config: ClusterConfig, of: ArgumentOwner, host?: HostId): readonly NameValue[] {
  if (of === 'etcd') return flagsSetBy(entriesOf(config, of, host));
  return kubeadmClusterOf(config, { files: desired.files }, host)[of].extraArgs;
}

function flagsInPatch(text: string): readonly NameValue[] {
  const found = text.matchAll(/--([a-z-]+)=(.*?)(?:["']|\s*\}|\s*$|\s+#|,\s)/gm);
  return [...found].map(([, name = '', value = '']) => ({ name, value }));
}

const digestOfConfig = rememberedByIdentity((config: ClusterConfig) => configDigest(config));

/**
 * Returns the flags that the last finished apply has set. They come from the configuration of that apply, which earlier versions of keelson did not store. If
 * it is not stored and cluster.yaml has changed since, the flags come from the kubeadm-config ConfigMap.
 */
function lastFlags(view: View, of: ArgumentOwner, host: HostId): readonly NameValue[] {
  const config = appliedConfig(view) ?? view.desired.config;
  if (digestOfConfig(config) === appliedInventory(view)?.configDigest)
    return [...flagsOf(view, config, of), ...flagsOf(view, config, of, host)];
  const text = asV1beta4(liveCluster(view)?.kubeadmConfig ?? '');
  const flags = settingIn(text, [...(of === 'etcd' ? ['etcd', 'local'] : [of]), 'extraArgs']);
  return Array.isArray(flags) ? (flags as NameValue[]) : [];
}
