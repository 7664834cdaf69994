import { readApiPods, readApiUsers } from '../../../facts/kube-localhost.ts';
import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import { urlHost } from '../../../model/ip.ts';
import { joinWords } from '../../../model/text.ts';
import { ifAnswered, runRead } from '../../../ports/answer.ts';
import { resolveName } from '../../../ports/commands/load-balancer/load-balancer.ts';
import { otherProxyUsers } from '../../../state/adoption/own-proxies.ts';
import { takenPlaces } from '../../../state/adoption/proxy-port.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { factIfKnown } from '../../../state/fact.ts';
import { endpointUrl, placeOf } from '../../../state/network/endpoint-change.ts';
import {
  balancerShrinks,
  formerAddresses,
  formerLocalBalancers,
  formerPorts,
  keptNames,
  retiredPlaces,
  unmanagedNodes,
} from '../../../state/network/former-endpoint.ts';
import { isSameAddress } from '../../../state/network/virtual-ip.ts';
import { defineStep } from '../../lib/types.ts';
import { waitUntil } from '../../lib/wait.ts';
import { retryWhenApiReady } from './api-server.ts';

// These checks run before an old endpoint loses its SAN, its virtual IP or its port. If one fails, both endpoints keep working.

/** Checks that a node's DNS lookups of the endpoint and of `certSANs` return no old virtual IP. */
export const endpointResolved = defineStep({
  kind: 'endpoint-resolved',
  traits: { leavesNoTrace: true, seenByApi: true },
  risk: 'safe',
  title: (_params, on) => `check on ${on} that the API’s DNS names have left the old virtual IP`,
  reads: () => ['kube'],
  judge: (_params, view) => ({ is: 'needed', changes: [{ summary: `look up ${joinWords(keptNames(view))}` }] }),
  apply: async (_params, ctx, view, on) => {
    for (const name of keptNames(view)) {
      const lookup = runRead(ctx.host, resolveName(name), ctx.signal);
      // Only the endpoint's name has to resolve on a node.
      const answer = await (name === view.desired.endpoint?.host ? lookup : ifAnswered(lookup));
      const words = answer?.stdout.split(/\s+/) ?? [];
      const old = formerAddresses(view).find((ip) => words.some((word) => isSameAddress(word, ip)));
      if (old === undefined) continue;
      throw new KeelsonError('change.endpoint', `${name} still resolves to the old virtual IP ${old} on ${on}`, {
        host: on,
        action: `Both addresses work now. Point the name to ${view.desired.loadBalancer?.virtualIp ?? 'the addresses of the control planes'}, wait for its TTL, and run keelson apply again. Or keep ${old}: add it to spec.controlPlane.apiServer.certSANs.`,
      });
    }
  },
});

/** Checks that no workload and no component names an old endpoint. */
export const endpointLeft = defineStep({
  kind: 'endpoint-left',
  traits: { leavesNoTrace: true, seenByApi: true },
  risk: 'safe',
  title: () => 'check that the cluster no longer uses the old endpoint',
  reads: () => ['kube'],
  judge: (_params, view) => {
    const unlisted = unmanagedNodes(view);
    const others =
      unlisted.length === 0 ? '' : ` keelson does not change the kubelet.conf of ${joinWords(unlisted, 5)}.`;
    const old = retiredPlaces(view).map((place) => `https://${place}`);
    // A local load balancer serves only its node.
    const [own] = view.desired.localBalancer?.servers ?? [];
    const server =
      own === undefined ? endpointUrl(view) : `a control plane, such as https://${urlHost(own.address)}:${own.port}`;
    return {
      is: 'needed',
      changes: [{ summary: 'look for it in DaemonSets, Deployments, pods and the components’ kubeconfigs' }],
      effect: `Afterwards, kubeconfigs with the server ${old.join(' or ')} stop working. Set their server to ${server}, or make new ones with keelson kubeconfig.${others} To keep an old name or virtual IP for now, add it to spec.controlPlane.apiServer.certSANs.`,
    };
  },
  apply: async (_params, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const ports = balancerShrinks(view) ? formerPorts(view) : [];
    const old = [...retiredPlaces(view), ...keptNames(view).flatMap((name) => ports.map((port) => `${name}:${port}`))];
    const call = { on: cluster.through, signal: ctx.signal };
    const isOld = (host: string, port: string): boolean => old.includes(`${urlHost(host)}:${port}`);
    const workloads = await readApiUsers(ctx.kube, call, isOld);
    const users = [
      ...new Set([...workloads.map(({ name }) => name), ...proxyClients(view)]),
      ...componentsAt(view, old),
    ];
    // A rollout may still be replacing pods.
    const wait = { within: view.desired.config.spec.timeouts.nodeReady, everyMs: 5_000, mayStop: true, tells: true };
    const left =
      stillNamed(users) ??
      (await waitUntil(ctx, wait, async () => stillNamed(await readApiPods(ctx.kube, call, isOld))));
    if (left === null) return;
    throw new KeelsonError('change.endpoint', left, {
      action: `Replace it there with the host and port of ${endpointUrl(view)}, restart what reads it, and run keelson apply again. Until then keelson keeps the old endpoint.`,
    });
  },
});

function stillNamed(users: readonly string[]): string | null {
  return users.length === 0 ? null : `the old endpoint is still named in ${joinWords(users, 5)}`;
}

/** Names the clients of an installer's proxy, whose port would close with the local load balancers. */
function proxyClients(view: View): readonly string[] {
  const heirs = formerLocalBalancers(view).filter((on) => takenPlaces(view, on).length > 0);
  return heirs.flatMap((on) => otherProxyUsers(view, on).map((name) => `${name} (as localhost)`));
}

/** Finds kubeconfigs that somebody has pointed at an old address, and that no step has moved. */
function componentsAt(view: View, places: readonly string[]): readonly string[] {
  return view.desired.nodes.flatMap(({ host: on }) => {
    const servers = factIfKnown(view.facts, on, 'node')?.kubeconfigServers;
    return ['kubelet', 'controller-manager', 'scheduler']
      .filter((name) => places.includes(placeOf(view, servers?.get(name) ?? '') ?? ''))
      .map((name) => `/etc/kubernetes/${name}.conf on ${on}`);
  });
}
