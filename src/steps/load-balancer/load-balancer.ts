import type { BalancerHost } from '../../desired/load-balancer.ts';
import { paths } from '../../desired/paths.ts';
import { HAPROXY, KEEPALIVED, PROGRAMS, type Program } from '../../desired/units.ts';
import { CA_FILE, endpointAnswer } from '../../facts/load-balancer.ts';
import type { UnitFacts, View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { ifAnswered, runRead } from '../../ports/answer.ts';
import { removePaths } from '../../ports/commands/files/files.ts';
import { disableServers, probeEndpoint } from '../../ports/commands/load-balancer/load-balancer.ts';
import { systemctl } from '../../ports/commands/services.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { HAPROXY_BACKEND, haproxyServers } from '../../render/haproxy.ts';
import { keepalivedPeers } from '../../render/keepalived.ts';
import { factOf } from '../../state/fact.ts';
import { hasAddress } from '../../state/network/virtual-ip.ts';
import { isMarked } from '../../state/owner.ts';
import { fileChanges } from '../lib/compare.ts';
import { type FormerParams, formerParams, optionalHosts } from '../lib/params.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { previousFiles, restartService, serviceOf } from '../lib/service.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';
import { balancerFiles, balancerOf, groupOf, socketOf } from './balancer-files.ts';
import { nicOf } from './balancer-nic.ts';
import { foreignBalancerUse } from './balancer-owner.ts';
import { hasUnreadConfig, missingPrograms, mustAccept, RELOADED } from './balancer-service.ts';
import { refuseSharedRouterId } from './foreign-routers.ts';
import { mustStayDown } from './stays-down.ts';
import { awaitVirtualIp, refuseUsedIp } from './virtual-ip.ts';

const UNIT = { haproxy: HAPROXY, keepalived: KEEPALIVED } as const;

interface Params extends FormerParams {
  /** The VRRP group, highest priority first, including machines that will be removed later. Null means the group in cluster.yaml. */
  among: readonly HostId[] | null;
  /**
   * Unreachable machines that this step removes as VRRP peers. The step first waits two minutes, and fails if one of them answers. If one came back after its
   * removal, two machines would hold the virtual IP.
   */
  dead: readonly HostId[] | null;
}

/**
 * Runs haproxy and keepalived as services. A new configuration is used only after the program itself has accepted it on that machine. A running program reloads
 * its configuration, and is never stopped. If haproxy fails, keepalived stays as it is. keelson does not change a configuration that somebody else has
 * written.
 */
export const loadBalancer = defineStep<Params, { among?: string; dead?: string } & FormerParams>({
  kind: 'load-balancer',
  risk: 'safe',
  attempts: 2,
  settleMs: 30_000,
  parse: (params) =>
    'former' in Object(params)
      ? { among: null, dead: null, ...formerParams(params) }
      : optionalHosts(params, 'among', 'dead'),
  title: ({ among, former }, on) =>
    former === 'drop'
      ? `remove the old endpoint from the load balancer on ${on}`
      : `run the load balancer on ${on}${among === null ? '' : ', alongside the machines that will be removed'}`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'units' },
    { on, fact: 'balancer' },
    { on, fact: 'balancerUse' },
    { on, fact: 'machine' },
    // The step reads the vault, because keepalived's password is derived from the cluster's uid.
    'vault',
  ],
  judge: ({ among, dead, former }, view, on) => {
    const finding = foreignBalancerUse(view, on) ?? missingPrograms(view, on);
    if (finding !== null) return { is: 'blocked', finding };
    const nic = nicOf(view, on, balancerOf(view));
    if ('code' in nic) return { is: 'blocked', finding: nic };
    const changes: Change[] = pods(view, on).map((path) => ({ summary: `remove ${path}` }));
    const group = groupOf(view, among);
    const gone = goneServers(view, on);
    const effects: string[] = [];
    for (const program of PROGRAMS) {
      const own = balancerFiles(view, on, program, nic, group, former).flatMap((spec) =>
        fileChanges(factOf(view, on, 'files'), spec),
      );
      const unit = factOf(view, on, 'units').get(UNIT[program]);
      changes.push(...own);
      if (unit?.enabled !== true) changes.push({ summary: `enable ${UNIT[program]}` });
      if (unit?.active !== 'active') changes.push({ summary: `start ${UNIT[program]}` });
      else if (own.length > 0 || stale(view, on, program, unit)) {
        if (program === 'haproxy' && gone.length > 0)
          changes.push({ summary: `end connections to the API server of ${gone.join(' and ')}` });
        changes.push({ summary: `reload ${UNIT[program]}` });
        if (program === 'haproxy') effects.push(RELOADED);
      }
    }
    if (changes.length === 0) return { is: 'satisfied' };
    if (dead !== null) changes.unshift({ summary: `wait two minutes in case ${dead.join(' and ')} comes back` });
    if (beginsAnew(view, on, group)) effects.push(AWAY);
    return { is: 'needed', changes, ...(effects.length === 0 ? {} : { effect: effects.join('; ') }) };
  },
  apply: async ({ among, dead, former }, ctx, view, on) => {
    const nic = nicOf(view, on, balancerOf(view));
    if ('code' in nic) throw new KeelsonError(nic.code, nic.message, { host: on });
    await mustStayDown(ctx, view, dead ?? []);
    await refuseUsedIp(ctx, view, balancerOf(view).virtualIp);
    await endPods(ctx, view, on);
    const group = groupOf(view, among);
    const gone = goneServers(view, on);
    for (const program of PROGRAMS) {
      const [config, ...others] = balancerFiles(view, on, program, nic, group, former);
      if (config === undefined) continue;
      // The other files are written before the configuration, because keepalived rejects a configuration that names a missing script.
      await placeFiles(ctx, view, on, others);
      await mustAccept(ctx, program, config);
      await placeFiles(ctx, view, on, [config]);
      const unit = factOf(view, on, 'units').get(UNIT[program]);
      // The new configuration is written before the removed servers are disabled. The order matters after an interruption: the next run reloads haproxy, and a
      // reload enables all servers in the configuration file again.
      if (program === 'haproxy' && gone.length > 0)
        await runOrThrow(ctx, disableServers(socketOf(view, on), HAPROXY_BACKEND, gone));
      if (unit?.enabled !== true) await runOrThrow(ctx, systemctl('enable', [UNIT[program]]));
      const asItIs = fileChanges(factOf(view, on, 'files'), config).length === 0;
      if (unit?.active === 'active' && asItIs && !stale(view, on, program, unit)) continue;
      const listens = program === 'keepalived' && unit?.active !== 'active';
      const service = { ...serviceOf(UNIT[program]), reloads: true } as const;
      await restartService(ctx, view, service, {
        previous: previousFiles(view, on, [config, ...others]),
        ...(listens ? { meanwhile: () => listenWhileItDoes(ctx, view, on) } : {}),
      });
    }
    if (beginsAnew(view, on, group)) await awaitVirtualIp(ctx, balancerOf(view));
  },
});

const AWAY = 'the virtual IP is down for about four seconds';

/**
 * Whether the change makes keepalived release the virtual IP for a moment. This happens when the first unicast peer is added, or the last one is removed.
 * keepalived then treats the reloaded VRRP instance as a new one: it releases the virtual IP, and listens before it takes the address again. Source:
 * `vrrp_exist` in keepalived's vrrp.c.
 */
function beginsAnew(view: View, on: HostId, group: readonly BalancerHost[]): boolean {
  const { virtualIp, peers } = balancerOf(view);
  const files = factOf(view, on, 'files');
  const runs =
    factOf(view, on, 'units').get(KEEPALIVED)?.active === 'active' && isMarked(files, paths.keepalivedConfig);
  if (!runs || !hasAddress(factOf(view, on, 'balancer'), virtualIp)) return false;
  const hadPeers = keepalivedPeers(files.text.get(paths.keepalivedConfig) ?? '').length > 0;
  return hadPeers !== (peers === 'unicast' && group.length > 1);
}

/** Returns the API servers that haproxy still forwards connections to, but that the new configuration no longer lists. */
function goneServers(view: View, on: HostId): readonly string[] {
  if (factOf(view, on, 'units').get(HAPROXY)?.active !== 'active') return [];
  const wanted = new Set(balancerOf(view).servers.map(({ name }) => name));
  const config = factOf(view, on, 'files').text.get(paths.haproxyConfig) ?? '';
  return haproxyServers(config).filter((name) => !wanted.has(name));
}

/**
 * Listens for other VRRP groups while keepalived starts. This costs no time, because keepalived itself listens for 3 s before it takes the virtual IP. If
 * another group uses the same router id, keepalived is stopped before it takes the virtual IP.
 */
async function listenWhileItDoes(ctx: StepContext, view: View, on: HostId): Promise<void> {
  try {
    await refuseSharedRouterId(ctx, view, on, balancerOf(view));
  } catch (error) {
    if (error instanceof KeelsonError && error.code === 'load-balancer.router-id') {
      await runOrThrow(ctx, systemctl('stop', [KEEPALIVED]));
      await runOrThrow(ctx, systemctl('disable', [KEEPALIVED]));
    }
    throw error;
  }
}

/**
 * Returns the paths of keelson's static pod manifests for keepalived and haproxy on the machine. These pods must go, because the systemd services need the same
 * port.
 */
function pods(view: View, on: HostId): string[] {
  const files = factOf(view, on, 'files');
  return [paths.keepalivedManifest, paths.haproxyManifest].filter((path) => isMarked(files, path));
}

const PODS_END_MS = 60_000;
const PAUSE_MS = 250;

async function endPods(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const there = pods(view, on);
  const { port, hosts } = balancerOf(view);
  const address = hosts.find(({ host }) => host === on)?.address ?? '';
  if (there.length === 0) return;
  await runOrThrow(ctx, removePaths(there));
  await waitUntil(ctx, { withinMs: PODS_END_MS, everyMs: PAUSE_MS, mayStop: false }, async () => {
    const answer = await ifAnswered(runRead(ctx.host, probeEndpoint(address, port, CA_FILE), ctx.signal));
    return answer !== null && endpointAnswer(answer.stdout).is === 'refused' ? null : 'the port is still taken';
  });
}

/** Whether the program needs a reload. A changed check script needs none, because keepalived starts the script again for each check. */
function stale(view: View, on: HostId, program: Program, unit: UnitFacts): boolean {
  return hasUnreadConfig(view, on, program === 'haproxy' ? paths.haproxyConfig : paths.keepalivedConfig, unit);
}
