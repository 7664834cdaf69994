import { setAsidePath } from '../../../desired/installers.ts';
import { paths } from '../../../desired/paths.ts';
import { LOCAL_HAPROXY } from '../../../desired/units.ts';
import { CA_FILE, endpointAnswer } from '../../../facts/load-balancer.ts';
import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { joinWords } from '../../../model/text.ts';
import { runRead } from '../../../ports/answer.ts';
import { probeEndpoint } from '../../../ports/commands/load-balancer/load-balancer.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { apiPortOf, ownProxyOn } from '../../../state/adoption/own-proxies.ts';
import { awaitsProxyPort, proxyPlaces, takenPlaces } from '../../../state/adoption/proxy-port.ts';
import { factOf } from '../../../state/fact.ts';
import { localBalancerFiles } from '../../../state/network/local-balancer.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { previousFiles, restartService, serviceOf } from '../../lib/service.ts';
import { defineStep } from '../../lib/types.ts';
import { waitUntil } from '../../lib/wait.ts';
import { hasUnreadConfig, mustAccept } from '../../load-balancer/balancer-service.ts';
import { setAside, settingAside } from './own-proxy-removed.ts';

/** The proxies close their port at the first signal. This limit also covers a pod that uses all of its 30 s to end. */
const ENDS_MS = 60_000;

/**
 * Gives the port of a worker's proxy to its local load balancer. nginx shares no port, so its pod has to end first. If haproxy does not get the port, the pod
 * starts again. After an interruption, the manifest's copy shows the next plan that the port is still owed.
 */
export const ownProxyReplaced = defineStep({
  kind: 'own-proxy-replaced',
  risk: 'safe',
  attempts: 2,
  settleMs: 15_000,
  title: (_params, on) => `replace the proxy for the API on ${on} with its local load balancer`,
  reads: (_params, on) => [
    { on, fact: 'traits' },
    { on, fact: 'files' },
    { on, fact: 'units' },
  ],
  judge: (_params, view, on) => {
    if (!awaitsProxyPort(view, on) && !isUnread(view, on)) return { is: 'satisfied' };
    const file = ownProxyOn(view, on);
    return {
      is: 'needed',
      changes: [
        ...(file === undefined ? [] : [settingAside(file)]),
        { summary: `let ${LOCAL_HAPROXY} listen at ${joinWords(proxyPlaces(view, on))} too, and reload it` },
      ],
      effect: 'Clients of the proxy, such as the pod network’s agent, reconnect after some seconds. Pods keep running.',
    };
  },
  apply: async (_params, ctx, view, on) => {
    const { config } = localBalancerFiles(view, on, undefined, proxyPlaces(view, on));
    await mustAccept(ctx, 'haproxy', config);
    const file = ownProxyOn(view, on);
    const manifest = file === undefined ? [] : await setAside(ctx, file);
    try {
      if (takenPlaces(view, on).length === 0) await awaitFreePort(ctx, apiPortOf(view));
      await placeFiles(ctx, view, on, [config]);
      const service = { ...serviceOf(LOCAL_HAPROXY), reloads: true } as const;
      await restartService(ctx, view, service, { previous: previousFiles(view, on, [config]) });
    } catch (error) {
      // After any other error, haproxy may have the port.
      if (!(error instanceof KeelsonError && error.code === 'service.ends') || manifest.length === 0) throw error;
      await ctx.host.putFiles(manifest, ctx.signal);
      throw new KeelsonError(error.code, `${error.message}. The manifest of the old proxy is back`, error.details);
    }
  },
});

/** Whether an attempt has ended between the new configuration and the reload. */
function isUnread(view: View, on: HostId): boolean {
  const unit = factOf(view, on, 'units').get(LOCAL_HAPROXY);
  return unit !== undefined && hasUnreadConfig(view, on, paths.localHaproxyConfig, unit);
}

async function awaitFreePort(ctx: StepContext, port: number): Promise<void> {
  const late = await waitUntil(ctx, { withinMs: ENDS_MS, everyMs: 200, mayStop: false }, async () => {
    const { stdout } = await runRead(ctx.host, probeEndpoint('127.0.0.1', port, CA_FILE), ctx.signal);
    return endpointAnswer(stdout).is === 'refused' ? null : `port ${port} is still in use`;
  });
  if (late === null) return;
  throw new KeelsonError('service.ends', `haproxy-local on ${ctx.host.id} cannot replace the proxy: ${late}`, {
    host: ctx.host.id,
    action: `Find the program with ss -ltnp there, stop it, and run keelson apply again. To leave the port to it, delete ${setAsidePath('*')} and the old proxy’s manifest.`,
  });
}
