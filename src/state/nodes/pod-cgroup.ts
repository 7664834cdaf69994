import { parse } from 'yaml';
import { paths } from '../../desired/paths.ts';
import { CONTAINERD, KUBELET } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { memoize } from '../../model/memoize.ts';
import { keepsRuntime } from '../adoption/adopted-software.ts';
import { factIfKnown, newerThan, textOn } from '../fact.ts';
import { wrongNodeName } from './kubelet-flags.ts';

// When a kubelet starts, it replaces every pod whose cgroup does not match the kubelet's configuration: `!pcm.Exists(pod) && !firstSync` in SyncPod,
// pkg/kubelet/kubelet.go. This happens after a change of the cgroup driver, or of the kubelet's own cgroup settings.

/** How long after a kubelet's start keelson still expects it to replace pods in the wrong cgroup. It does so within seconds. */
const SOON_MS = 60_000;

/** Whether etcd's container is replaced when the machine's kubelet starts again with this configuration. */
export function restartReplacesEtcd(view: View, on: HostId, kubeletConfig: string): boolean {
  const process = factIfKnown(view.facts, on, 'etcdProcess');
  if (process?.is !== 'running' || process.podsIn === undefined) return false;
  const next = podsCgroup(kubeletConfig, runtimesDriver(view, on));
  return next !== null && next !== process.podsIn;
}

/**
 * Whether the kubelet replaces a node's pods when it restarts with `kubeletConfig`. It does so if the pods' parent cgroup changes. The current cgroup is read
 * from etcd's container, or derived from the kubelet's current configuration if etcd does not run. Static pods are also replaced when a wrong node name is
 * corrected, because their names contain the node name.
 */
export function restartReplacesPods(view: View, on: HostId, kubeletConfig: string): boolean {
  if (wrongNodeName(view, on) !== null) return true;
  // A lost configuration is put back as it was.
  if (kubeletConfig === '') return false;
  if (factIfKnown(view.facts, on, 'etcdProcess')?.is === 'running') return restartReplacesEtcd(view, on, kubeletConfig);
  const driver = runtimesDriver(view, on);
  const next = podsCgroup(kubeletConfig, driver);
  const today = textOn(view, on, paths.nodeKubeletConfig);
  return today !== undefined && next !== null && next !== podsCgroup(today, driver);
}

/** Whether the kubelet has just started, and is about to replace etcd's container. Until then, etcd still answers from the old container. */
export function isBeingReplaced(view: View, on: HostId): boolean {
  const units = factIfKnown(view.facts, on, 'units');
  const kubelet = units?.get(KUBELET);
  const files = factIfKnown(view.facts, on, 'files');
  if (kubelet?.active !== 'active' || files === undefined) return false;
  // The kubelet asks containerd for the cgroup driver at its own start. If containerd started later, the kubelet has not learnt the current driver, and is not
  // expected to replace etcd's container.
  if ((units?.get(CONTAINERD)?.startedAt ?? 0) > kubelet.startedAt) return false;
  const path = kubelet.argv.findLast((arg) => arg.startsWith('--config='))?.slice('--config='.length) ?? '';
  const text = files.text.get(path);
  if (text === undefined || newerThan(files, path, kubelet.startedAt)) return false;
  return now(view, on) - kubelet.startedAt * 1000 < SOON_MS && restartReplacesEtcd(view, on, text);
}

/** Returns the time on the machine's clock at the moment when keelson read the machine's services. */
function now({ facts }: View, on: HostId): number {
  const units = facts.hosts.get(on)?.units;
  return Date.parse(units?.is === 'known' ? units.at : '') + (factIfKnown(facts, on, 'machine')?.clockSkewMs ?? 0);
}

/**
 * Returns the cgroup driver that the runtime reports to the kubelet. Since containerd 2 this driver takes precedence over the kubelet's configuration
 * (KubeletCgroupDriverFromCRI). Returns null when the kubelet's configuration decides, and undefined when the driver is unknown, because containerd has not
 * read its changed configuration yet.
 */
function runtimesDriver(view: View, on: HostId): CgroupDriver | null | undefined {
  const major = Number.parseInt(factIfKnown(view.facts, on, 'tools')?.get('containerd')?.version ?? '', 10);
  if (!(major >= 2)) return null;
  // With a bundle, an earlier step has written keelson's containerd configuration, which uses the systemd cgroup driver.
  if (view.desired.software.source === 'bundle' && !keepsRuntime(view, on)) return 'systemd';
  const runtime = factIfKnown(view.facts, on, 'runtime');
  const files = factIfKnown(view.facts, on, 'files');
  const startedAt = factIfKnown(view.facts, on, 'units')?.get(CONTAINERD)?.startedAt ?? 0;
  if (runtime?.is !== 'containerd' || files === undefined) return undefined;
  return newerThan(files, paths.containerdConfig, startedAt) ? undefined : runtime.cgroupDriver;
}

type CgroupDriver = 'systemd' | 'cgroupfs';

interface CgroupSettings {
  cgroupDriver?: CgroupDriver;
  cgroupRoot?: string;
  cgroupsPerQOS?: boolean;
}

const settingsOf = memoize((text): CgroupSettings => (parse(text) ?? {}) as CgroupSettings);

/**
 * Returns the cgroup in which a kubelet with this configuration creates its pods; null when the kubelet creates no cgroups for them, or when the cgroup is
 * unknown.
 */
export function podsCgroup(kubeletConfig: string, driver: CgroupDriver | null | undefined): string | null {
  const { cgroupDriver = 'cgroupfs', cgroupRoot = '/', cgroupsPerQOS = true } = settingsOf(kubeletConfig);
  if (!cgroupsPerQOS || driver === undefined) return null;
  const names = [...cgroupRoot.split('/').filter((name) => name !== ''), 'kubepods'];
  if ((driver ?? cgroupDriver) === 'cgroupfs') return `/${names.join('/')}`;
  // The name of a systemd slice contains the names of all its parents, joined with hyphens.
  const escaped = names.map((name) => name.replaceAll('-', '_'));
  return escaped.map((_, n) => `/${escaped.slice(0, n + 1).join('-')}.slice`).join('');
}
