import { runsBalancerServices, runsLocalBalancer } from '../../desired/needed-programs.ts';
import type { Desired } from '../../desired/types.ts';
import { asKeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { Clock } from '../../ports/clock.ts';
import type { ReadCommand } from '../../ports/command.ts';
import type { ImageTrial } from '../../ports/commands/software/image-trial.ts';
import type { PackageTrial } from '../../ports/commands/software/package-trial.ts';
import type { ReadHost, ReadResult } from '../../ports/host.ts';
import type { Probe, RoundTrip } from '../probe.ts';
import type { Fact, View } from '../types.ts';
import { clockProbe } from './clock.ts';
import { disksProbe, fsyncProbe } from './disks.ts';
import { usersEndpointProbe } from './endpoint.ts';
import { hostKeysProbe, nodeFilesProbe } from './identity.ts';
import { listenersProbe } from './listeners.ts';
import { fitnessProbe } from './node-requirements.ts';
import { overlayProbe } from './overlay.ts';
import { trialProbe } from './packages.ts';
import { peersProbe } from './peers.ts';
import { waysProbe } from './reachability.ts';
import { registriesProbe } from './registries.ts';
import { routersProbe } from './routers.ts';
import { booleansOffProbe } from './selinux.ts';
import type { ForwardingFact, PreflightFacts } from './types.ts';

export interface PreflightSources {
  hosts: ReadonlyMap<HostId, ReadHost>;
  clock: Clock;
  /** Tests forwarding with a real connection through the machine's sshd. */
  forwarding: (host: HostId, signal: AbortSignal) => Promise<Fact<ForwardingFact>>;
  /** Skips the two slowest probes, which never lead to a refusal: the search for VRRP routers, and the disk speed test. */
  quick: boolean;
  /** The installation to try on each machine that gets packages. */
  trials?: ReadonlyMap<HostId, PackageTrial>;
  /** The images for which each machine asks its registries. */
  pulls?: ReadonlyMap<HostId, ImageTrial>;
}

/** Runs the preflight probes on all machines in parallel. A machine that is unreachable in `view` is not tried again, and does not affect the others. */
export async function gatherPreflight(
  view: View,
  sources: PreflightSources,
  signal: AbortSignal,
): Promise<ReadonlyMap<HostId, PreflightFacts>> {
  const reached = new Set(
    view.desired.machines.map((m) => m.id).filter((id) => view.facts.hosts.get(id)?.machine.is === 'known'),
  );
  const between = probesBetween(view, reached);
  const asked = view.desired.machines.map(async ({ id: host }): Promise<[HostId, PreflightFacts]> => {
    const machine = view.facts.hosts.get(host)?.machine;
    const connection = sources.hosts.get(host);
    if (connection === undefined || machine?.is !== 'known') {
      const because = machine?.is === 'unknown' ? machine.because : 'keelson has not collected it';
      const code = machine?.is === 'unknown' ? machine.code : undefined;
      return [host, allUnknown({ is: 'unknown', because, ...(code === undefined ? {} : { code }) })];
    }
    return [host, await askHost(view, connection, between, sources, signal)];
  });
  const all = await Promise.all(asked);
  if (all.every(([, { overlay }]) => silentIn(overlay).length === 0)) return new Map(all);
  // The probes before may have delayed one machine until the others stopped listening. So all repeat the exchange, and now begin together.
  const repeated = all.map(async ([id, facts]): Promise<[HostId, PreflightFacts]> => {
    const host = sources.hosts.get(id);
    if (host === undefined || facts.overlay.is !== 'known') return [id, facts];
    const again = reader(view.desired, id, sources.clock);
    const read = again.add(between.overlay);
    const overlay = await again.send(host, signal).then(read, () => facts.overlay);
    signal.throwIfAborted();
    const isBetter =
      overlay.is === 'known' && overlay.value !== null && silentIn(overlay).length < silentIn(facts.overlay).length;
    return [id, isBetter ? { ...facts, overlay } : facts];
  });
  return new Map(await Promise.all(repeated));
}

function silentIn(overlay: PreflightFacts['overlay']): readonly string[] {
  return overlay.is === 'known' ? (overlay.value?.silent ?? []) : [];
}

/**
 * Returns the probes in which machines test their connections to each other. The probes are created once for all machines, so the set of participating machines
 * is computed only once.
 */
function probesBetween(view: View, reached: ReadonlySet<HostId>) {
  return { peers: peersProbe(view, reached), ways: waysProbe(view, reached), overlay: overlayProbe(view, reached) };
}

async function askHost(
  view: View,
  host: ReadHost,
  between: ReturnType<typeof probesBetween>,
  sources: PreflightSources,
  signal: AbortSignal,
): Promise<PreflightFacts> {
  const { desired } = view;
  try {
    const clock = reader(desired, host.id, sources.clock);
    const readClock = clock.add(clockProbe);
    await clock.send(host, signal);
    const rest = reader(desired, host.id, sources.clock);
    const isMember = desired.hosts.has(host.id);
    const isNode = desired.nodes.some((node) => node.host === host.id);
    const balances = runsBalancerServices(desired, host.id);
    const notAsked = (): typeof NOT_ASKED => NOT_ASKED;
    // The port tests (`peers`, `ways`, `overlay`) run early, because the machines must test each other at about the same time. Only `listeners` and
    // `usersEndpoint` run earlier: the port tests open listening sockets, which would distort these two probes.
    const read = {
      listeners: rest.add(listenersProbe),
      usersEndpoint: isNode ? rest.add(usersEndpointProbe) : notAsked,
      // Control planes with a stacked etcd member skip this probe, because `waysProbe` tests their peer port.
      peers: isMember && !isNode ? rest.add(between.peers) : notAsked,
      ways: isNode || balances ? rest.add(between.ways) : notAsked,
      overlay: isNode ? rest.add(between.overlay) : notAsked,
      disks: rest.add(disksProbe),
      hostKeys: rest.add(hostKeysProbe),
      nodeFiles: rest.add(nodeFilesProbe),
      fitness: isNode ? rest.add(fitnessProbe) : notAsked,
      booleansOff: balances || runsLocalBalancer(desired, host.id) ? rest.add(booleansOffProbe) : notAsked,
    };
    // A quick preflight skips this slow probe. Instead, a step of the plan listens for VRRP routers while other steps run.
    const readRouters = sources.quick ? notAsked : rest.add(routersProbe);
    const readFsync = sources.quick || !isMember ? notAsked : rest.add(fsyncProbe);
    const trial = sources.trials?.get(host.id);
    const readPackages = trial === undefined ? notAsked : rest.add(trialProbe(trial));
    const pulls = sources.pulls?.get(host.id);
    const readRegistries = pulls === undefined ? notAsked : rest.add(registriesProbe(pulls));
    const [forwarding] = await Promise.all([sources.forwarding(host.id, signal), rest.send(host, signal)]);
    return {
      clock: readClock(),
      listeners: read.listeners(),
      disks: read.disks(),
      hostKeys: read.hostKeys(),
      nodeFiles: read.nodeFiles(),
      peers: read.peers(),
      ways: read.ways(),
      overlay: read.overlay(),
      fitness: read.fitness(),
      fsync: readFsync(),
      routers: readRouters(),
      usersEndpoint: read.usersEndpoint(),
      packages: readPackages(),
      registries: readRegistries(),
      booleansOff: read.booleansOff(),
      forwarding,
    };
  } catch (error) {
    signal.throwIfAborted();
    const { message, code } = asKeelsonError(error);
    return allUnknown({ is: 'unknown', because: message, code });
  }
}

type Unknown = Extract<Fact<never>, { is: 'unknown' }>;

/** The value of a fact that this preflight does not read. */
export const NOT_ASKED: Unknown = { is: 'unknown', because: 'not asked' };

function allUnknown(why: Unknown): PreflightFacts {
  return {
    clock: why,
    listeners: why,
    disks: why,
    fsync: why,
    hostKeys: why,
    nodeFiles: why,
    peers: why,
    forwarding: why,
    ways: why,
    overlay: why,
    fitness: why,
    routers: why,
    usersEndpoint: why,
    packages: why,
    registries: why,
    booleansOff: why,
  };
}

/** Collects the commands of several probes for one round trip. Each probe gets its own results. */
function reader(desired: Desired, on: HostId, clock: Clock) {
  const commands: ReadCommand[] = [];
  let results: readonly ReadResult[] = [];
  let trip: RoundTrip = { sentAt: 0, receivedAt: 0 };
  return {
    add: <T>(probe: Probe<T>): (() => Fact<T>) => {
      const own = probe.commands(desired, on);
      const from = commands.push(...own) - own.length;
      return () => {
        try {
          const value = probe.parse(results.slice(from, from + own.length), desired, on, trip);
          return { is: 'known', value, at: new Date(trip.receivedAt).toISOString() };
        } catch (error) {
          return { is: 'unknown', because: error instanceof Error ? error.message : String(error) };
        }
      };
    },
    send: async (host: ReadHost, signal: AbortSignal): Promise<void> => {
      const sentAt = clock.now().getTime();
      results = await host.runAll(commands, signal);
      trip = { sentAt, receivedAt: clock.now().getTime() };
    },
  };
}
