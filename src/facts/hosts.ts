import pLimit from 'p-limit';
import type { Desired } from '../desired/types.ts';
import { asKeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import type { Cache } from '../ports/cache.ts';
import type { Clock } from '../ports/clock.ts';
import type { ReadHost, ReadResult } from '../ports/host.ts';
import { balancerUseProbe } from './balancer-use.ts';
import { componentsProbe } from './components.ts';
import { artefactsProbe, etcdDataProbe, filesProbe, recordProbe } from './files.ts';
import { foundSoftwareProbe } from './found-software.ts';
import { balancerProbe, endpointNameProbe, endpointProbe, formerPeersProbe } from './load-balancer.ts';
import { machineProbe } from './machine.ts';
import { etcdProcessProbe, manifestsProbe } from './manifests.ts';
import { nodeProbe } from './node.ts';
import type { Probe } from './probe.ts';
import { unitsProbe } from './services.ts';
import { imagesProbe, runtimeProbe, toolsProbe } from './software.ts';
import { traitsProbe } from './traits.ts';
import type { Fact, FactRef, HostFactName, HostFacts, ManifestFact, View } from './types.ts';
import { isSame, memoryText, nothingRemembered, type Remembered, recall, rememberedOf } from './version-cache.ts';

const probes: { readonly [N in HostFactName]: Probe<HostFacts[N] extends Fact<infer T> ? T : never> } = {
  machine: machineProbe,
  record: recordProbe,
  files: filesProbe,
  units: unitsProbe,
  tools: toolsProbe,
  runtime: runtimeProbe,
  images: imagesProbe,
  manifests: manifestsProbe,
  etcdData: etcdDataProbe,
  etcdProcess: etcdProcessProbe,
  artefacts: artefactsProbe,
  foundSoftware: foundSoftwareProbe,
  node: nodeProbe,
  components: componentsProbe,
  balancer: balancerProbe,
  balancerUse: balancerUseProbe,
  endpoint: endpointProbe,
  endpointName: endpointNameProbe,
  formerPeers: formerPeersProbe,
  traits: traitsProbe,
};
export const hostFactNames = Object.keys(probes) as HostFactName[];

export const NOT_READ = { is: 'unknown', because: 'it was not read' } as const;
const nothingRead: HostFacts = Object.fromEntries(hostFactNames.map((name) => [name, NOT_READ])) as Record<
  HostFactName,
  typeof NOT_READ
>;

export interface HostSources {
  hosts: ReadonlyMap<HostId, ReadHost>;
  /** Caches results, so that later runs need not read them from the machines again. */
  cache: Cache;
  clock: Clock;
  /** Runs the software bundle's kubeadm on the user's computer, for machines that have no kubeadm yet; null if it cannot run there. */
  bundleKubeadm: ReadHost | null;
}

/** The cached program versions and manifests of all machines. `kept` is null until the cache is first read. */
export interface Memory {
  kept: ReadonlyMap<HostId, Remembered> | null;
}

/**
 * This many machines are read at a time for each login that may run at a time. Without a limit, slow machines would pile up open connections. Each costs an ssh
 * process here, and machines that share a hypervisor or a link would slow each other down until their commands time out.
 */
const READS_PER_LOGIN = 4;

export async function readHosts(
  sources: HostSources,
  memory: Memory,
  desired: Desired,
  refs: readonly FactRef[] | 'all',
  last: View | null,
  signal: AbortSignal,
): Promise<ReadonlyMap<HostId, HostFacts>> {
  if (refs === 'all') memory.kept ??= last === null ? await recall(sources.cache) : rememberedHosts(last.facts.hosts);
  const asked =
    refs === 'all' ? sources.hosts.keys() : new Set(refs.flatMap((r) => (typeof r === 'object' ? [r.on] : [])));
  const few = pLimit(READS_PER_LOGIN * desired.config.spec.concurrency.connects);
  const read = few.map(asked, async (id): Promise<[HostId, HostFacts][]> => {
    const host = sources.hosts.get(id);
    if (host === undefined) return [];
    const old = last?.facts.hosts.get(id) ?? nothingRead;
    const known = old.tools.is === 'known' ? rememberedOf(old) : (memory.kept?.get(id) ?? nothingRemembered);
    const names = refs === 'all' ? hostFactNames : namesFor(refs, id);
    return [[id, { ...old, ...(await readHost(sources, desired, id, host, names, known, signal)) }]];
  });
  const fresh = (await read).flat();
  const kept = refs === 'all' ? undefined : last?.facts.hosts;
  if (kept !== undefined && fresh.length === 0) return kept;
  const hosts = new Map(kept);
  for (const [id, facts] of fresh) hosts.set(id, facts);
  if (refs === 'all') await remember(sources.cache, memory, hosts);
  return hosts;
}

/**
 * Writes the cache if its content has changed. The cache is a single text for all machines, perhaps a thousand, so it is written only once, after all machines
 * were read. A machine that did not answer keeps its earlier results.
 */
async function remember(cache: Cache, memory: Memory, hosts: ReadonlyMap<HostId, HostFacts>): Promise<void> {
  const before = memory.kept ?? new Map();
  const seen = new Map([...before, ...rememberedHosts(hosts)]);
  if (isSame(seen, before)) return;
  memory.kept = seen;
  await cache.write(memoryText(seen));
}

function rememberedHosts(hosts: ReadonlyMap<HostId, HostFacts>): ReadonlyMap<HostId, Remembered> {
  const answered = [...hosts].filter(([, facts]) => facts.tools.is === 'known');
  return new Map(answered.map(([id, facts]) => [id, rememberedOf(facts)]));
}

function namesFor(refs: readonly FactRef[], id: HostId): HostFactName[] {
  const names = new Set<HostFactName>();
  for (const ref of refs) if (typeof ref === 'object' && ref.on === id) names.add(ref.fact);
  return [...names];
}

async function readHost(
  sources: HostSources,
  desired: Desired,
  id: HostId,
  host: ReadHost,
  names: readonly HostFactName[],
  known: Remembered,
  signal: AbortSignal,
): Promise<Partial<HostFacts>> {
  const asked = names.map((name) => ({ name, commands: probes[name].commands(desired, id, known) }));
  const sentAt = sources.clock.now().getTime();
  let results: readonly ReadResult[];
  try {
    results = await host.runAll(
      asked.flatMap((a) => a.commands),
      signal,
    );
  } catch (error) {
    signal.throwIfAborted();
    const { message, code, details } = asKeelsonError(error);
    // The advice for an unreachable machine depends on the command, so each command adds its own.
    const advice = details.action === undefined || code === 'host.unreachable' ? {} : { action: details.action };
    return Object.fromEntries(names.map((name) => [name, { is: 'unknown', because: message, code, ...advice }]));
  }
  const receivedAt = sources.clock.now();
  const trip = { sentAt, receivedAt: receivedAt.getTime() };
  const at = receivedAt.toISOString();
  const facts: Record<string, Fact<unknown>> = {};
  let next = 0;
  for (const { name, commands } of asked) {
    const own = results.slice(next, next + commands.length);
    next += commands.length;
    try {
      facts[name] = { is: 'known', value: probes[name].parse(own, desired, id, trip, known), at };
    } catch (error) {
      facts[name] = { is: 'unknown', because: error instanceof Error ? error.message : String(error) };
    }
  }
  return withBundleKubeadm(sources, desired, id, facts as Partial<HostFacts>, signal);
}

/**
 * Generates the manifests for a machine that has no kubeadm yet, by running the bundle's kubeadm on the user's computer. Returns `facts` unchanged if that
 * computer cannot run the bundle's kubeadm.
 */
async function withBundleKubeadm(
  sources: HostSources,
  desired: Desired,
  id: HostId,
  facts: Partial<HostFacts>,
  signal: AbortSignal,
): Promise<Partial<HostFacts>> {
  const fact = facts.manifests;
  if (sources.bundleKubeadm === null || fact?.is !== 'known' || fact.value.running.is !== 'no-kubeadm') return facts;
  const commands = manifestsProbe.commands(desired, id);
  if (commands.length === 0) return facts;
  const results = await sources.bundleKubeadm.runAll(commands, signal);
  try {
    const { running, founding } = manifestsProbe.parse(results, desired, id, { sentAt: 0, receivedAt: 0 });
    return { ...facts, manifests: { ...fact, value: { running: byBundle(running), founding: byBundle(founding) } } };
  } catch (error) {
    return { ...facts, manifests: { is: 'unknown', because: `on this computer ${asKeelsonError(error).message}` } };
  }
}

function byBundle(made: ManifestFact): ManifestFact {
  return made.is === 'made' ? { ...made, by: 'bundle', stamp: '' } : made;
}
