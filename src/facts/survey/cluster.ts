import { isIP } from 'node:net';
import { type Component, componentManifests } from '../../desired/components.ts';
import { paths } from '../../desired/paths.ts';
import { asKeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { urlHost } from '../../model/ip.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { EtcdAdmin, EtcdAlarm, EtcdEndpoint } from '../../ports/etcd-admin.ts';
import type { KubeApi } from '../../ports/kube-api.ts';
import { listFacts } from '../../ports/kube-list.ts';
import { at } from '../../render/fields.ts';
import { flagsOf } from '../../render/flags.ts';
import type { NameValue } from '../../render/kubeadm-config.ts';
import { manifestCommand } from '../../render/manifest.ts';
import { alarmsIn } from '../etcd-alarms.ts';
import type { Fact } from '../types.ts';
import type { ApiSurvey, SeenMachine, Survey, SurveyedMachine, SurveyedMember } from './types.ts';

/** A static pod that kubeadm makes. */
export type StaticPod = Component | 'etcd';

export const manifestPaths: Readonly<Record<StaticPod, string>> = { ...componentManifests, etcd: paths.manifest };

export type Seen = Omit<SurveyedMachine, 'seen'> & { seen: SeenMachine };

/** Returns the machines that have answered, all or those of one role. */
export function seenIn({ machines }: Pick<Survey, 'machines'>, role?: SurveyedMachine['role']): readonly Seen[] {
  return machines.flatMap(({ seen, ...machine }) =>
    seen.is === 'known' && (role ?? machine.role) === machine.role ? [{ ...machine, seen: seen.value }] : [],
  );
}

/** Returns the flags in a static pod's manifest. For an etcd without a manifest, returns those of its process. */
export function flagsOn(seen: SeenMachine, pod: StaticPod): readonly NameValue[] {
  const text = seen.manifests.get(manifestPaths[pod]);
  return text === undefined ? (pod === 'etcd' && seen.etcd?.flags) || [] : flagsOf(manifestCommand(text));
}

/** Returns the host and the port of each URL in a comma-separated list. */
export function parseHostPorts(urls: string | undefined): readonly { address: string; port: number }[] {
  return (urls ?? '').split(',').flatMap((url) => {
    const [, host, port] = /^\w+:\/\/(\[[^\]]+\]|[^:/]+)(?::(\d+))?/.exec(url.trim()) ?? [];
    return host === undefined ? [] : [{ address: host.replace(/^\[|\]$/g, ''), port: Number(port ?? 443) }];
  });
}

export function isLoopback(address: string): boolean {
  return address === 'localhost' || address === '::1' || (isIP(address) === 4 && address.startsWith('127.'));
}

/** Returns the address that the Node reports for traffic within the cluster. */
export function nodeAddress(node: KubeObject): string | undefined {
  const addresses = (at(node, ['status', 'addresses']) ?? []) as readonly { type: string; address: string }[];
  return addresses.find(({ type }) => type === 'InternalIP')?.address;
}

/** Reads the cluster's objects from the first of the API servers that answers. */
export async function surveyApi(
  kube: KubeApi,
  servers: readonly HostId[],
  now: string,
  signal: AbortSignal,
): Promise<Fact<ApiSurvey>> {
  try {
    const through = await Promise.any(servers.map((on) => mustAnswer(kube, on, signal)));
    return { is: 'known', value: await objectsOf(kube, through, signal), at: now };
  } catch (error) {
    signal.throwIfAborted();
    const { message, code } = asKeelsonError(error instanceof AggregateError ? (error.errors[0] ?? error) : error);
    return { is: 'unknown', because: message, code };
  }
}

async function mustAnswer(kube: KubeApi, on: HostId, signal: AbortSignal): Promise<HostId> {
  const got = await kube.get({ on, signal }, { apiVersion: 'v1', kind: 'Namespace', name: 'kube-system' });
  if (got.is !== 'ok') throw new Error(`the API server on ${on} says: ${'message' in got ? got.message : got.is}`);
  return on;
}

async function objectsOf(kube: KubeApi, through: HostId, signal: AbortSignal): Promise<ApiSurvey> {
  const call = { on: through, signal };
  const namespace = 'kube-system';
  const list = async (apiVersion: string, kind: string, selection = {}): Promise<readonly KubeObject[]> => {
    const listed = await listFacts(kube, call, { apiVersion, kind }, selection, ({ metadata, ...object }) => [
      { ...object, apiVersion, kind, metadata: { ...metadata, managedFields: undefined } },
    ]);
    if (listed.is === 'unknown-kind') return [];
    if (listed.is !== 'ok') throw new Error(`the API server on ${through} does not list ${kind}s: ${listed.message}`);
    return listed.objects;
  };
  const [maps, nodes, ...system] = await Promise.all([
    list('v1', 'ConfigMap', { namespace }),
    list('v1', 'Node'),
    list('apps/v1', 'Deployment', { namespace }),
    list('apps/v1', 'DaemonSet', { namespace }),
    list('batch/v1', 'CronJob', { namespace }),
  ]);
  // Up to 1.23 the kubelet's ConfigMap had the minor version in its name.
  const text = (name: RegExp, key: string): string | null => {
    const found = maps.filter(({ metadata }) => name.test(metadata.name));
    const value = at(found.find(({ metadata }) => !/\d$/.test(metadata.name)) ?? found.at(-1), ['data', key]);
    return typeof value === 'string' ? value : null;
  };
  return {
    through,
    kubeadmConfig: text(/^kubeadm-config$/, 'ClusterConfiguration'),
    kubeletConfig: text(/^kubelet-config(?:-1\.\d+)?$/, 'kubelet'),
    kubeProxyConfig: text(/^kube-proxy$/, 'config.conf'),
    nodes,
    system: system.flat(),
  };
}

export async function surveyMember(
  etcd: EtcdAdmin,
  endpoint: EtcdEndpoint,
  signal: AbortSignal,
): Promise<SurveyedMember> {
  const { host, address, port } = endpoint;
  const status = await etcd.status(endpoint, signal);
  const member = { host, clientUrl: `https://${urlHost(address)}:${port}`, status };
  if (status.is === 'failed') return { ...member, members: [], alarms: [] };
  const listed = await etcd.members(endpoint, signal, { linearizable: false });
  // The alarms are taken from the status, because a request for them needs the quorum and adds an entry to etcd's log.
  const { errors, memberId: own } = status.value;
  const alarms = alarmsIn(errors).map(({ type, memberId }) => ({ type, memberId: memberId ?? own }) as EtcdAlarm);
  return { ...member, members: listed.is === 'ok' ? listed.value.members : [], alarms };
}
