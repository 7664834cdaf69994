import { type Fields, isMap } from '../../model/fields.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeManifest } from './kube-manifests.ts';
import { podSubnetsOf } from './network.ts';
import { contains, type Prefix, parsePrefix } from './prefix.ts';

/** A subnet in a manifest of a pod network. */
interface Said {
  /** The path in the object: `data["net-conf.json"].Network`. */
  field: string;
  text: string;
  /**
   * How the manifest's subnet must relate to the cluster's pod subnet.
   * - `whole`: it must contain the whole pod subnet, because each node gets a part of the pod subnet.
   * - `pool`: it must lie within the pod subnet, because pods get their addresses from it.
   */
  as: 'whole' | 'pool';
}

/**
 * Finds manifests whose subnet does not match the cluster's pod subnet. Returns one message for each, with file and line number. A pod network is not checked
 * if keelson does not know it, or if it reads the subnet from the cluster instead of its manifests.
 */
export function subnetProblems(manifests: readonly KubeManifest[], podSubnet: string): string[] {
  const wanted = podSubnetsOf({ podSubnet });
  if (wanted.length === 0) return [];
  return manifests.flatMap(({ object, where }) =>
    saidBy(object).flatMap((said) => {
      const why = differs(said, wanted);
      if (why === null) return [];
      return [`${where}: ${object.kind} ${object.metadata.name}: ${said.field} ${why}`];
    }),
  );
}

function differs({ text, as }: Said, wanted: readonly string[]): string | null {
  const said = parsePrefix(text);
  if (said === null) return `is not a network: ${JSON.stringify(text)}`;
  const own = wanted.find((one) => one.includes(':') === text.includes(':'));
  const prefix = own === undefined ? null : parsePrefix(own);
  if (prefix === null)
    return `is ${text}, but spec.network.podSubnet ${wanted.join(',')} has no network of this address family`;
  if (as === 'whole' ? within(prefix, said) : within(said, prefix)) return null;
  return `is ${text}, but spec.network.podSubnet ${own}`;
}

function within(inner: Prefix, outer: Prefix): boolean {
  return inner.bits >= outer.bits && contains(outer, inner.address);
}

function saidBy(object: KubeObject): Said[] {
  return [...flannel(object), ...cilium(object), ...calico(object), ...environment(object)];
}

/** Returns the subnets in `net-conf.json`, a key of flannel's ConfigMap. */
function flannel(object: KubeObject): Said[] {
  const text = dataOf(object)['net-conf.json'];
  const config = text === undefined ? null : parsed(text);
  return ['Network', 'IPv6Network'].flatMap((name) => said(`data["net-conf.json"].${name}`, config?.[name], 'whole'));
}

/** Returns the subnets in the ConfigMap cilium-config. They apply only in the mode `cluster-pool`, in which Cilium itself divides a pool among the nodes. */
function cilium(object: KubeObject): Said[] {
  const data = dataOf(object);
  if (data.ipam !== undefined && !data.ipam.startsWith('cluster-pool')) return [];
  return ['cluster-pool-ipv4-cidr', 'cluster-pool-ipv6-cidr'].flatMap((name) =>
    (data[name] ?? '')
      .split(/[\s,]+/)
      .filter((part) => part !== '')
      .flatMap((part) => said(`data["${name}"]`, part, 'pool')),
  );
}

/** Returns the subnets of Calico's IP pools: those of IPPool objects, and those in the Installation object of its operator. */
function calico({ apiVersion, kind, spec }: KubeObject): Said[] {
  const own = mapOf(spec);
  if (/\.?projectcalico\.org\//.test(apiVersion) && kind === 'IPPool') return said('spec.cidr', own.cidr, 'pool');
  if (!apiVersion.startsWith('operator.tigera.io/') || kind !== 'Installation') return [];
  return listOf(mapOf(own.calicoNetwork).ipPools).flatMap((pool, n) =>
    said(`spec.calicoNetwork.ipPools[${n}].cidr`, mapOf(pool).cidr, 'pool'),
  );
}

/** The environment variables that contain a subnet in the manifests of Calico and Weave. */
const VARIABLES = new Set(['CALICO_IPV4POOL_CIDR', 'CALICO_IPV6POOL_CIDR', 'IPALLOC_RANGE']);

function environment({ spec }: KubeObject): Said[] {
  const pod = mapOf(mapOf(mapOf(spec).template).spec);
  return ['initContainers', 'containers'].flatMap((list) =>
    listOf(pod[list]).flatMap((container, n) =>
      listOf(mapOf(container).env).flatMap((variable) => {
        const { name, value } = mapOf(variable);
        if (typeof name !== 'string' || !VARIABLES.has(name)) return [];
        return said(`${name} in spec.template.spec.${list}[${n}].env`, value, 'pool');
      }),
    ),
  );
}

function said(field: string, value: unknown, as: Said['as']): Said[] {
  return typeof value === 'string' && value !== '' ? [{ field, text: value, as }] : [];
}

function mapOf(value: unknown): Fields {
  return isMap(value) ? value : {};
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

function dataOf({ kind, data }: KubeObject): Readonly<Record<string, string | undefined>> {
  if (kind !== 'ConfigMap') return {};
  return Object.fromEntries(Object.entries(mapOf(data)).filter(([, value]) => typeof value === 'string')) as Record<
    string,
    string
  >;
}

function parsed(text: string): Fields | null {
  try {
    return mapOf(JSON.parse(text));
  } catch {
    return null;
  }
}
