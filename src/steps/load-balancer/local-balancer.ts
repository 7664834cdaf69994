import { paths } from '../../desired/paths.ts';
import { LOCAL_HAPROXY } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { joinWords } from '../../model/text.ts';
import { disableServers } from '../../ports/commands/load-balancer/load-balancer.ts';
import { systemctl } from '../../ports/commands/services.ts';
import { HAPROXY_BACKEND } from '../../render/haproxy.ts';
import { factOf } from '../../state/fact.ts';
import { listedServers, localBalancerFiles, wantedServers } from '../../state/network/local-balancer.ts';
import { fileChanges } from '../lib/compare.ts';
import { type FormerParams, formerParams } from '../lib/params.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { previousFiles, restartService, serviceOf } from '../lib/service.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { hasUnreadConfig, missingPrograms, mustAccept, RELOADED } from './balancer-service.ts';

/**
 * Runs a node's own haproxy. A new configuration is used only after haproxy has accepted it there, and a running haproxy is reloaded, never stopped. With the
 * param `former`, the node stops using the control planes that leave.
 */
export const localBalancer = defineStep<FormerParams, FormerParams>({
  kind: 'local-balancer',
  risk: 'safe',
  attempts: 2,
  settleMs: 15_000,
  parse: formerParams,
  title: ({ former }, on) =>
    former === 'drop'
      ? `take the leaving control planes out of the local load balancer on ${on}`
      : `run the local load balancer on ${on}`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'units' },
    { on, fact: 'machine' },
  ],
  judge: ({ former }, view, on) => {
    const finding = missingPrograms(view, on);
    if (finding !== null) return { is: 'blocked', finding };
    const { files, enables, starts, reloads } = workOn(view, on, former);
    const gone = goneServers(view, on, former);
    const changes: Change[] = [
      ...files,
      ...(enables ? [{ summary: `enable ${LOCAL_HAPROXY}` }] : []),
      ...(gone.length > 0 ? [{ summary: `end connections to the API server of ${joinWords(gone)}` }] : []),
      ...(starts || reloads ? [{ summary: `${starts ? 'start' : 'reload'} ${LOCAL_HAPROXY}` }] : []),
    ];
    if (changes.length === 0) return { is: 'satisfied' };
    return { is: 'needed', changes, ...(reloads && { effect: RELOADED }) };
  },
  apply: async ({ former }, ctx, view, on) => {
    const { config, unit } = localBalancerFiles(view, on, former);
    const { enables, starts, reloads, loadsUnit } = workOn(view, on, former);
    await mustAccept(ctx, 'haproxy', config);
    await placeFiles(ctx, view, on, [config, unit]);
    // The servers are disabled after the file is written. After an interruption the next run then reloads a file that no longer lists them.
    const gone = goneServers(view, on, former);
    if (gone.length > 0) await runOrThrow(ctx, disableServers(paths.localHaproxySocket, HAPROXY_BACKEND, gone));
    if (loadsUnit) await runOrThrow(ctx, systemctl('daemon-reload'));
    if (enables) await runOrThrow(ctx, systemctl('enable', [LOCAL_HAPROXY]));
    if (!starts && !reloads) return;
    const service = { ...serviceOf(LOCAL_HAPROXY), reloads: true } as const;
    await restartService(ctx, view, service, { previous: previousFiles(view, on, [config]) });
  },
});

function workOn(view: View, on: HostId, former?: 'drop') {
  const wanted = localBalancerFiles(view, on, former);
  const found = factOf(view, on, 'files');
  const [ofConfig, ofUnit] = [fileChanges(found, wanted.config), fileChanges(found, wanted.unit)];
  const unit = factOf(view, on, 'units').get(LOCAL_HAPROXY);
  const runs = unit?.active === 'active';
  return {
    files: [...ofConfig, ...ofUnit],
    loadsUnit: ofUnit.length > 0 || unit?.needsReload === true,
    enables: unit?.enabled !== true,
    starts: !runs,
    reloads: runs && (ofConfig.length > 0 || hasUnreadConfig(view, on, wanted.config.path, unit)),
  };
}

/** Returns the API servers that the running haproxy still uses, and that the new configuration no longer lists. */
function goneServers(view: View, on: HostId, former?: 'drop'): readonly string[] {
  if (factOf(view, on, 'units').get(LOCAL_HAPROXY)?.active !== 'active') return [];
  const wanted = wantedServers(view, on, former);
  return (listedServers(view, on) ?? [])
    .filter(({ name, address }) => !wanted.some((one) => one.name === name && one.address === address))
    .map(({ name }) => name);
}
