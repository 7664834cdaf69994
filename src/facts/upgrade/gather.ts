import { fullName } from '../../desired/images.ts';
import { asKeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { runRead } from '../../ports/answer.ts';
import type { Clock } from '../../ports/clock.ts';
import { kubeadmImages } from '../../ports/commands/upgrade/other-version.ts';
import type { ReadHost } from '../../ports/host.ts';
import type { KubeApi } from '../../ports/kube-api.ts';
import { gatherNodeCertificates } from '../node-certificates.ts';
import { disksProbe } from '../preflight/disks.ts';
import { fitnessProbe } from '../preflight/node-requirements.ts';
import { askFact, type Probe } from '../probe.ts';
import { readyServers } from '../ready-servers.ts';
import type { Fact, View } from '../types.ts';
import { replaysV2 } from './etcd-log.ts';
import type { UpgradeFacts, Workloads } from './types.ts';
import type { Unread } from './unread.ts';
import { readWorkloads } from './workloads.ts';

export interface UpgradeSources {
  hosts: ReadonlyMap<HostId, ReadHost>;
  kube: KubeApi;
  clock: Clock;
}

/** The parts of the cluster that an upgrade changes. keelson reads facts only about these. */
export interface Changed {
  /** Whether the upgrade drains nodes. */
  drains: boolean;
  /** Whether the minor version changes, so that deprecated APIs may be removed. */
  apis: boolean;
  /** The etcd members whose write-ahead log must be checked, because their new version of etcd cannot replay v2 API requests. */
  logs?: readonly HostId[];
  /** The ClusterConfiguration that decides the new images. */
  imageSettings?: string;
}

/** Reads the facts that are needed only before an upgrade. */
export async function gatherUpgrade(
  view: View,
  { hosts, kube, clock }: UpgradeSources,
  { drains, apis, logs = [], imageSettings }: Changed,
  signal: AbortSignal,
): Promise<UpgradeFacts> {
  const [machines, certificates, deprecated, found, replaying, images] = await Promise.all([
    readMachines(view, { hosts, clock }, signal),
    gatherNodeCertificates(view, { hosts, kube, clock }, signal),
    apis ? readDeprecated(view, kube, signal) : ('not-asked' as const),
    drains ? gatherWorkloads(view, kube, signal) : ('not-asked' as const),
    readLogs(view, hosts, logs, signal),
    imageSettings === undefined ? [] : readImages(view, hosts, imageSettings, signal),
  ]);
  return { machines, certificates, replaying, images, workloads: found, deprecated };
}

/** Asks one control plane's kubeadm for its images. A failure is ignored, because the run pulls the images before anything stops. */
async function readImages(
  { facts: { kube } }: View,
  hosts: UpgradeSources['hosts'],
  settings: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const host = kube.is === 'known' && kube.value.cluster !== null ? hosts.get(kube.value.cluster.through) : undefined;
  const listed = host === undefined ? null : await runRead(host, kubeadmImages(settings), signal).catch(() => null);
  signal.throwIfAborted();
  return listed?.stdout.match(/^\S+$/gm)?.map(fullName) ?? [];
}

/**
 * Returns the etcd members whose write-ahead log has v2 API requests to replay. Unreadable logs are skipped, because the run reads each member's log again
 * before it stops that member.
 */
async function readLogs(
  view: View,
  hosts: UpgradeSources['hosts'],
  members: readonly HostId[],
  signal: AbortSignal,
): Promise<readonly HostId[]> {
  const asked = [...hosts].filter(([on]) => members.includes(on));
  const answers = await Promise.all(asked.map(([, host]) => replaysV2(host, view, signal).catch(() => false)));
  signal.throwIfAborted();
  return asked.filter((_, n) => answers[n]).map(([on]) => on);
}

/** Reads the pods, PodDisruptionBudgets and other objects that can block a drain. If no ready API server returns them, returns the reason in `unread`. */
export async function gatherWorkloads(view: View, kube: KubeApi, signal: AbortSignal): Promise<Workloads | Unread> {
  const cluster = view.facts.kube.is === 'known' ? view.facts.kube.value.cluster : null;
  let found: Workloads | Unread = { unread: 'no API server answers' };
  if (cluster === null) return found;
  for (const on of new Set([cluster.through, ...readyServers(view)])) {
    found = await readWorkloads(kube, { on, signal }).catch((error: unknown) => {
      signal.throwIfAborted();
      return { unread: asKeelsonError(error).message };
    });
    if (!('unread' in found)) break;
  }
  return found;
}

/** Reads which deprecated APIs are in use. Queries every ready API server, because each server knows only the requests of its own clients. */
async function readDeprecated(view: View, kube: KubeApi, signal: AbortSignal): Promise<UpgradeFacts['deprecated']> {
  try {
    const told = await Promise.all(readyServers(view).map((on) => kube.deprecatedUses({ on, signal })));
    const uses = told.flatMap((one) => (one.is === 'ok' ? [one.uses] : []));
    return uses.length === told.length ? uses.flat() : 'unread';
  } catch {
    signal.throwIfAborted();
    return 'unread';
  }
}

/** Reads from each reachable node its disks, and properties such as CPUs, memory and kernel modules. */
async function readMachines(
  { desired, facts }: View,
  { hosts, clock }: Pick<UpgradeSources, 'hosts' | 'clock'>,
  signal: AbortSignal,
): Promise<UpgradeFacts['machines']> {
  const read = async <T>(host: ReadHost, probe: Probe<T>): Promise<Fact<T>> => {
    try {
      return { is: 'known', value: await askFact(host, probe, desired, signal), at: clock.now().toISOString() };
    } catch (error) {
      signal.throwIfAborted();
      return { is: 'unknown', because: asKeelsonError(error).message };
    }
  };
  const asked = desired.nodes.flatMap(({ host }) => {
    const connection = hosts.get(host);
    if (connection === undefined || facts.hosts.get(host)?.machine.is !== 'known') return [];
    return [{ host, connection }];
  });
  return new Map(
    await Promise.all(
      asked.map(async ({ host, connection }) => {
        const [disks, fitness] = await Promise.all([read(connection, disksProbe), read(connection, fitnessProbe)]);
        return [host, { disks, fitness }] as const;
      }),
    ),
  );
}
