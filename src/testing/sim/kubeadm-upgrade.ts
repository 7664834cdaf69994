import type { KubeObject } from '../../model/kube-object.ts';
import { minorOf } from '../../model/version.ts';
import type { CommandResult } from '../../ports/host.ts';
import { settingIn } from '../../render/cluster-configuration.ts';
import { args, type Command, type HandlerWorld, ok, said, seconds, type Work } from './handler.ts';
import type { KubeStore } from './kube-store.ts';
import { clusterChecks, unknownDns, upgradeDns, upgradeProxy } from './kubeadm-addons.ts';
import {
  annotate,
  findsSocket,
  hasLocalSocket,
  INSTANCE_CONFIG,
  instanceConfig,
  knowsAnnotation,
  kubeletConfigOf,
} from './kubeadm-kubelet.ts';
import { clusterConfigurationIn, kubeletConfigurationIn } from './kubeadm-phases.ts';
import { type FailedCheck, MANIFESTS, preflightText, withoutIgnored } from './kubeadm-preflight.ts';
import { KUBECONFIG, KUBELET_CONFIG, nodeNameOf } from './kubelet.ts';
import type { SimMachine } from './machine.ts';
import { imagesOfKubeadm, refusedByKubeadm } from './versions.ts';

const ADMIN = '/etc/kubernetes/admin.conf';
const KUBEADM_CONFIG = { apiVersion: 'v1', kind: 'ConfigMap', namespace: 'kube-system', name: 'kubeadm-config' };

/** The state of a run of `kubeadm upgrade`, after it has read the cluster's configuration. */
interface Upgrade {
  m: SimMachine;
  world: HandlerWorld;
  store: KubeStore;
  /** The version of kubeadm itself. */
  kubeadm: string;
  /** The wanted version; null for `kubeadm upgrade node`. */
  version: string | null;
  flag: (name: string) => string | undefined;
}

/** Runs `kubeadm upgrade apply` or `kubeadm upgrade node`, or their phase `preflight` alone. The phase `control-plane` is not simulated. */
export function* runKubeadmUpgrade(m: SimMachine, c: Command, world: HandlerWorld): Work {
  const [folder = '', verb = '', ...more] = args(c);
  const flag = (name: string) => more.find((word) => word.startsWith(`--${name}=`))?.slice(name.length + 3);
  const kubeadm = m.program('kubeadm', folder)?.version;
  if (kubeadm === undefined) return said(127, 'sh: kubeadm: not found');
  yield 500;
  const text = m.files.get(verb === 'apply' ? ADMIN : KUBECONFIG)?.content;
  const server = /^ *server: https:\/\/(\S+)/m.exec(text ?? '')?.[1] ?? '';
  const store = text === undefined ? null : world.kube.reach(m, server);
  if (store === null)
    return said(1, `error: failed to get the config map: dial tcp ${server}: connect: connection refused`);
  const cluster = clusterConfigurationIn(store);
  if (cluster === null) return said(1, 'error: failed to get the config map kubeadm-config');
  if (!findsSocket(m, kubeadm, store, nodeNameOf(m)))
    return said(1, `error: node ${nodeNameOf(m)} doesn't have kubeadm.alpha.kubernetes.io/cri-socket annotation`);
  const tooOld = refusedByKubeadm(kubeadm, cluster.kubernetesVersion ?? '');
  if (tooOld !== null) return said(1, tooOld);
  const version = verb === 'apply' ? (more.find((word) => word.startsWith('v1.')) ?? '') : null;
  const upgrade = { m, world, store, kubeadm, version, flag };
  const skipped = flag('skip-phases')?.split(',') ?? [];
  for (const [name, run] of phases) {
    const isAsked = more[0] === 'phase' ? more[1] === name : !skipped.some((one) => `${name}/`.startsWith(`${one}/`));
    if (!isAsked) continue;
    yield 500;
    const failed = run(upgrade);
    if (failed !== null) return failed;
  }
  yield 500;
  return ok('[upgrade] SUCCESS!\n');
}

/** The phases, in kubeadm's order. Each returns null, or the result of the failed command. */
const phases: ReadonlyMap<string, (upgrade: Upgrade) => CommandResult | null> = new Map([
  ['preflight', preflight],
  ['upload-config', upload],
  ['kubelet-config', kubeletConfig],
  ['addon/coredns', dns],
  ['addon/kube-proxy', proxy],
]);

/** Pulls the images of a control plane. `kubeadm upgrade node` takes the version from the ConfigMap. The configuration in kubeadm-upgrade.sh forbids pulls. */
function pullCheck({ m, store, kubeadm, version, flag }: Upgrade): FailedCheck[] {
  const cluster = clusterConfigurationIn(store);
  if (cluster === null || flag('config') !== undefined || !m.files.has(`${MANIFESTS}/kube-apiserver.yaml`)) return [];
  const images = imagesOfKubeadm(kubeadm, version === null ? cluster : { ...cluster, kubernetesVersion: version });
  if (m.registry) for (const image of images) m.images.add(image);
  return images
    .filter((image) => !m.images.has(image))
    .map((image) => ['ImagePull', `failed to pull image ${image}: no such host`]);
}

function preflight(upgrade: Upgrade): CommandResult | null {
  const { store, world, kubeadm, version, flag } = upgrade;
  const checks = [...(version === null ? [] : clusterChecks(store)), ...pullCheck(upgrade)];
  if (version !== null && world.kube.lateJobs > 0) {
    world.kube.lateJobs -= 1;
    checks.push(['CreateJob', 'Job "upgrade-health-check" in the namespace "kube-system" did not complete in 1m0s']);
  }
  const failed = withoutIgnored(checks, {
    ignorePreflightErrors: flag('ignore-preflight-errors')?.split(',') ?? [],
  });
  if (failed.length > 0) return said(1, preflightText(failed));
  const refused = version === null ? null : refusedUpgrade(store, kubeadm, version, world);
  return refused === null ? null : said(1, `error: the version argument is invalid due to these errors: ${refused}\n`);
}

function kubeletConfig({ m, world, store, kubeadm, flag }: Upgrade): CommandResult | null {
  const text = kubeletConfigurationIn(store);
  if (text === undefined) return said(1, 'error: failed to get the config map kubelet-config');
  const config = kubeletConfigOf(m, kubeadm, text, flag('patches'));
  if (m.files.get(KUBELET_CONFIG)?.content !== config) m.putFile(KUBELET_CONFIG, config, '644', seconds(world));
  if (!hasLocalSocket(kubeadm)) return null;
  m.putFile(INSTANCE_CONFIG, instanceConfig(), '644', seconds(world));
  if (knowsAnnotation(kubeadm)) annotate(store, nodeNameOf(m), false);
  return null;
}

function dns({ m, store, flag }: Upgrade): CommandResult | null {
  const unknown = unknownDns(store);
  if (unknown !== null) return said(1, `error: unable to get list of changes to the configuration.: ${unknown}`);
  upgradeDns(store, m, flag('patches'));
  return null;
}

function proxy({ store, version }: Upgrade): null {
  const { ClusterConfiguration = '' } = (store.find(KUBEADM_CONFIG)?.data ?? {}) as Readonly<Record<string, string>>;
  if (version !== null && settingIn(ClusterConfiguration, ['proxy', 'disabled']) !== true) upgradeProxy(store, version);
  return null;
}

/** Returns the first reason why kubeadm refuses the upgrade, or null. Source: EnforceVersionPolicies in cmd/kubeadm/app/phases/upgrade/policy.go. */
function refusedUpgrade(store: KubeStore, kubeadm: string, to: string, world: HandlerWorld): string | null {
  const [wanted, own] = [minorOf(to), minorOf(kubeadm)];
  const cluster = Math.min(...[...world.kube.serverVersions()].map(minorOf));
  if (wanted > cluster + 1)
    return `Specified version to upgrade to "${to}" is too high; kubeadm can upgrade only 1 minor version at a time`;
  if (wanted < cluster - 1)
    return `Specified version to downgrade to "${to}" is too low; kubeadm can downgrade only 1 minor version at a time`;
  if (wanted !== own) return `Kubeadm version ${kubeadm} can only be used to upgrade to Kubernetes version 1.${own}`;
  const kubelets = store.all('Node').map(kubeletVersionOf);
  const tooOld = kubelets.filter((version) => wanted > minorOf(version) + 3);
  return tooOld.length === 0
    ? null
    : `There are kubelets in this cluster that are too old that have these versions [${tooOld.join(' ')}]`;
}

function kubeletVersionOf({ status }: KubeObject): string {
  return (status as { nodeInfo?: { kubeletVersion?: string } } | undefined)?.nodeInfo?.kubeletVersion ?? '';
}

/** Writes the new version to the `kubeadm-config` ConfigMap, where the other nodes read it. */
function upload({ m, store, kubeadm, version }: Upgrade): null {
  const map = store.find(KUBEADM_CONFIG);
  if (map === undefined || version === null) return null;
  const { ClusterConfiguration = '', ...others } = map.data as Readonly<Record<string, string>>;
  const text = ClusterConfiguration.replace(/^kubernetesVersion: .*$/m, `kubernetesVersion: ${version}`);
  store.put({ ...map, data: { ...others, ClusterConfiguration: text } }, 'kubeadm');
  if (knowsAnnotation(kubeadm)) annotate(store, nodeNameOf(m), !hasLocalSocket(kubeadm));
  return null;
}
