import type { HostId } from '../model/ids.ts';
import { etcdCa } from './certificates.ts';
import { clusterKeyFiles } from './cluster-keys.ts';
import { metricsOn } from './metrics.ts';
import {
  hasKubelet,
  type NeededProgram,
  neededPrograms,
  runsBalancerServices,
  runsLocalBalancer,
} from './needed-programs.ts';
import { type OwnTimer, ownTimer } from './own-timers.ts';
import { paths } from './paths.ts';
import type { Desired } from './types.ts';
import { dutiesOf } from './upkeep.ts';

/** Something that keelson has set up on a machine, with what it cannot work without. test/scenarios/status/losses.long.test.ts keeps the lists complete. */
export interface Installed {
  /** The effect of losing a part of it. */
  effect: string;
  files?: readonly string[];
  programs?: readonly string[];
  /** A timer that must be active. */
  timer?: string;
  /** Set if cluster.yaml can ask for it before `apply` has set it up. Any of these files shows that it was set up. */
  signs?: readonly string[];
}

const NO_KUBELET = 'the kubelet would not start again as it runs now';
const NO_CONTAINERS = 'containerd cannot start containers, now or after its next restart';

/** Returns what runs on every machine of its role. An adopted machine may keep these files and programs elsewhere. */
export function basicsOn(desired: Desired, on: HostId): readonly Installed[] {
  if (!hasKubelet(desired, on)) return [];
  const isNode = desired.nodes.some(({ host }) => host === on);
  const ofKubelet: readonly string[] = isNode
    ? [paths.nodeKubeletConfig, paths.kubeletFlags, paths.kubernetesCa]
    : [paths.kubeletConfig, paths.kubeletDropIn];
  const kernel = [paths.nodeModules, paths.nodeSysctls];
  const keys = clusterKeyFiles.flatMap((file) => [file.public, file.key]).filter((path) => !ofKubelet.includes(path));
  if (desired.hosts.has(on)) keys.push(etcdCa.keyPath);
  const signs = [paths.kubeletUnit, paths.containerdUnit];
  const isBundled = desired.software.source === 'bundle';
  const table: readonly (readonly [boolean, Installed])[] = [
    [true, { effect: NO_KUBELET, programs: ['kubelet'], files: ofKubelet }],
    [true, { effect: 'kubeadm cannot renew or upgrade anything there', programs: ['kubeadm'] }],
    [desired.criSocket.includes('containerd'), { effect: NO_CONTAINERS, programs: ['containerd'] }],
    [isBundled, { effect: NO_KUBELET, files: [paths.kubeletUnit, ...(isNode ? [paths.kubeadmDropIn] : [])], signs }],
    [
      isBundled,
      { effect: NO_CONTAINERS, files: [paths.containerdUnit, paths.containerdConfig], programs: ['runc'], signs },
    ],
    [isNode, { effect: 'pods would get no network after the next boot', files: kernel, signs: kernel }],
    [
      desired.controlPlanes.has(on),
      { effect: 'the control plane would not start again, or not renew its certificates', files: keys },
    ],
  ];
  return table.flatMap(([isThere, installed]) => (isThere ? [installed] : []));
}

const JOBS: Readonly<Record<OwnTimer['name'], Pick<Required<Installed>, 'effect' | 'files'>>> = {
  backup: {
    effect: 'it makes no backups',
    files: [paths.backupJob, paths.backupSettings, paths.backupRecipients, paths.backupConfiguration],
  },
  maintenance: { effect: 'it does not maintain etcd’s database', files: [paths.upkeepJob, paths.upkeepSettings] },
  renewal: { effect: 'it does not renew its certificates', files: [paths.upkeepJob, paths.upkeepSettings] },
};

/** Returns the timers that a machine runs. */
export function jobsOn(desired: Desired, on: HostId): readonly OwnTimer['name'][] {
  const backsUp = desired.config.spec.backup !== undefined && desired.hosts.has(on);
  return [...(backsUp ? (['backup'] as const) : []), ...dutiesOf(desired, on)];
}

/** Returns what cluster.yaml adds to a machine. */
export function extrasOn(desired: Desired, on: HostId): readonly Installed[] {
  const programsOf = (user: NeededProgram['neededBy']): string[] =>
    neededPrograms(desired, on).flatMap(({ program, neededBy }) => (neededBy === user ? [program] : []));
  const jobs = jobsOn(desired, on).map((name): Installed => {
    const { timer, timerPath, servicePath } = ownTimer(name);
    const own = name === 'renewal' && desired.controlPlanes.has(on) ? [paths.upkeepKubeadm] : [];
    const files = [timerPath, servicePath, ...JOBS[name].files, ...own];
    const programs = name === 'backup' ? programsOf('backups') : [];
    return { effect: JOBS[name].effect, files, programs, timer, signs: [timerPath, servicePath] };
  });
  const balancer: Installed = {
    effect: 'its load balancer would not start again',
    files: [paths.haproxyConfig, paths.keepalivedConfig, paths.checkScript],
    programs: programsOf('the load balancer'),
    signs: [paths.keepalivedConfig, paths.checkScript],
  };
  const ownFiles = [paths.localHaproxyConfig, paths.localHaproxyUnit];
  const local: Installed = { ...balancer, files: ownFiles, signs: ownFiles };
  const metrics = metricsOn(desired, on).map(({ source, socketPath, servicePath }) => ({
    effect: `it cannot serve the metrics of ${source}`,
    files: [socketPath, servicePath, ...(source === 'keelson' ? [paths.metricsScript] : [])],
    signs: [socketPath, servicePath],
  }));
  return [
    ...(runsBalancerServices(desired, on) ? [balancer] : []),
    ...(runsLocalBalancer(desired, on) ? [local] : []),
    ...jobs,
    ...metrics,
  ];
}
