import { paths } from '../../desired/paths.ts';
import { HAPROXY, KEEPALIVED, type Program } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { removePaths } from '../../ports/commands/files/files.ts';
import { systemctl } from '../../ports/commands/services.ts';
import { factOf } from '../../state/fact.ts';
import { isMarked } from '../../state/owner.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { servesOthers } from './balancer-owner.ts';
import { awaitIpReleased } from './virtual-ip.ts';

interface Service {
  program: Program;
  unit: string;
  stop: boolean;
  disable: boolean;
  means: string;
}

/**
 * Takes the machine out of the load balancer. keepalived or kube-vip stops first, so that another machine takes over the virtual IP at once. Then haproxy
 * stops, which closes the connections through it. The services stay disabled, and the reset of the machine removes them later.
 */
export const loadBalancerLeave = defineStep({
  kind: 'load-balancer-leave',
  risk: 'safe',
  attempts: 2,
  settleMs: 15_000,
  title: (_params, on) => `take ${on} out of the load balancer`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'units' },
    { on, fact: 'balancerUse' },
  ],
  judge: (_params, view, on) => {
    const stopped = servicesOf(view, on).filter(({ stop, disable }) => stop || disable);
    const others = servesOthers(
      view,
      on,
      stopped.map(({ program }) => program),
    );
    if (others !== null) return { is: 'blocked', finding: others };
    const changes = [
      ...podsOf(view, on).map(({ path, means }): Change => ({ summary: `remove ${path}: ${means}` })),
      ...servicesOf(view, on).flatMap(({ unit, stop, disable, means }): Change[] => [
        ...(stop ? [{ summary: `stop ${unit}: ${means}` }] : []),
        ...(disable ? [{ summary: `disable ${unit}` }] : []),
      ]),
    ];
    if (changes.length === 0) return { is: 'satisfied' };
    return {
      is: 'needed',
      changes,
      effect: `connections to the API servers through ${on} are closed${view.desired.localBalancer === null ? ', and clients reconnect' : ''}`,
    };
  },
  apply: async (_params, ctx, view, on) => {
    for (const { path } of podsOf(view, on)) {
      await runOrThrow(ctx, removePaths([path]));
      await awaitIpReleased(ctx, view);
    }
    for (const { unit, stop, disable } of servicesOf(view, on)) {
      if (stop) await runOrThrow(ctx, systemctl('stop', [unit]));
      if (disable) await runOrThrow(ctx, systemctl('disable', [unit]));
    }
  },
});

/** Whether keelson's keepalived and haproxy services both run on the machine. */
export function runsBalancer({ facts }: View, on: HostId): boolean {
  const { files, units } = facts.hosts.get(on) ?? {};
  if (files?.is !== 'known' || units?.is !== 'known') return false;
  return [
    { unit: KEEPALIVED, path: paths.keepalivedConfig },
    { unit: HAPROXY, path: paths.haproxyConfig },
  ].every(({ unit, path }) => isMarked(files.value, path) && units.value.get(unit)?.active === 'active');
}

/** A cluster that changes to local load balancers takes all machines out. */
const ofVirtualIp = ({ desired }: View): string =>
  desired.localBalancer === null ? 'another machine takes the virtual IP' : 'the virtual IP goes away';
const CUTS = 'connections through it are closed';

/**
 * Returns the manifests of the load balancer's static pods on the machine. Removing a manifest is enough to stop its pod, because the kubelet is still running
 * at this point.
 */
function podsOf(view: View, on: HostId): { path: string; means: string }[] {
  const files = factOf(view, on, 'files');
  return [
    { path: paths.kubeVipManifest, means: ofVirtualIp(view) },
    { path: paths.keepalivedManifest, means: ofVirtualIp(view) },
    { path: paths.haproxyManifest, means: CUTS },
  ].filter(({ path }) => isMarked(files, path));
}

function servicesOf(view: View, on: HostId): Service[] {
  const files = factOf(view, on, 'files');
  const units = factOf(view, on, 'units');
  const both = [
    { program: 'keepalived', unit: KEEPALIVED, path: paths.keepalivedConfig, means: ofVirtualIp(view) },
    { program: 'haproxy', unit: HAPROXY, path: paths.haproxyConfig, means: CUTS },
  ] as const;
  return both.flatMap(({ program, unit, path, means }) => {
    if (!isMarked(files, path)) return [];
    const { active = 'inactive', enabled = false } = units.get(unit) ?? {};
    const stop = active !== 'inactive' && active !== 'failed';
    return [{ program, unit, stop, disable: enabled, means }];
  });
}
