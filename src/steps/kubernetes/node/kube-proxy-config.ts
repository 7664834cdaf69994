import { kubeProxyFact, PROXY_CONFIG, PROXY_MAP } from '../../../facts/kube.ts';
import { SERVER_LINE } from '../../../facts/kube-trust.ts';
import type { KubeProxyFact, View } from '../../../facts/types.ts';
import { mustGet } from '../../../facts/upgrade/node-pods.ts';
import { digestOf } from '../../../model/canonical-json.ts';
import { parseJson } from '../../../model/fields.ts';
import type { KubeObject } from '../../../model/kube-object.ts';
import { type FieldPath, fieldDifferences, parsedFields, textAt, withFields } from '../../../render/fields.ts';
import { isLocalhost } from '../../../state/adoption/own-proxies.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { possiblyApplied, wasApplied } from '../../../state/last-applied.ts';
import { endpointUrl, isToMove } from '../../../state/network/endpoint-change.ts';
import { patchProxy, readProxy } from '../../kube-proxy/objects.ts';
import {
  alreadyFailing,
  MIN_READY_S,
  type Revision,
  type RolloutContext,
  rollOut,
  rolloutContext,
} from '../../kube-proxy/rollout.ts';
import { diffLines } from '../../lib/diff.ts';
import { type ClientParams, clientParams } from '../../lib/params.ts';
import { type Change, defineStep, type StepVerdict } from '../../lib/types.ts';
import { recordLastApplied } from '../../vault/last-applied-settings.ts';
import { retryWhenApiReady } from '../control-plane/api-server.ts';

/** The annotation on the DaemonSet that stores {@link Before} until a rollout has succeeded, so that a resumed run can still roll back. */
const BEFORE = 'keelson.dev/before-settings';

/** The content of kube-proxy's ConfigMap. Its digest marks the pods that have read it. */
interface Settings {
  digest: string;
  data: Readonly<Record<string, string>>;
}

interface Before extends Settings {
  failed: number;
}

const ADVICE = {
  rolledBack: 'Correct spec.kubeProxy in cluster.yaml, then run the same command again.',
  byHand: 'Revert the settings with kubectl -n kube-system edit configmap kube-proxy',
  otherCause: 'Run keelson status, which names the repair. When the Services work, run the same command again.',
};

/** Runs kube-proxy with the settings of spec.kubeProxy on all nodes. Its DaemonSet replaces the pods one node at a time. */
export const kubeProxyConfig = defineStep<ClientParams, ClientParams>({
  kind: 'kube-proxy-config',
  traits: { changesCluster: true, seenByApi: true },
  risk: 'disruptive',
  settleMs: 5_000,
  parse: clientParams,
  stops: () => [],
  title: ({ from }) =>
    from === undefined ? 'run kube-proxy as configured' : 'let kube-proxy use the endpoint instead of localhost',
  reads: () => ['kube', 'vault'],
  judge: (params, view): StepVerdict => {
    const proxy = liveCluster(view)?.kubeProxy ?? null;
    if (proxy === null) return { is: 'satisfied' };
    const wanted = wantedText(view, proxy.config);
    const changes: Change[] =
      wanted === proxy.config
        ? []
        : [{ summary: 'change ConfigMap kube-system/kube-proxy', diff: diffLines(proxy.config, wanted) }];
    if (moves(params, view, proxy.server))
      changes.push({ summary: `set the server in ConfigMap kube-system/kube-proxy to ${endpointUrl(view)}` });
    if (changes.length === 0 && proxy.changed === proxy.rolled) {
      if (proxy.runs === proxy.rolled) return { is: 'satisfied' };
      return {
        is: 'needed',
        changes: [{ summary: 'check that kube-proxy runs with these settings on every node' }],
        risk: 'safe',
      };
    }
    if (proxy.rolled === '')
      changes.push({ summary: `set minReadySeconds of DaemonSet kube-system/kube-proxy to ${MIN_READY_S}` });
    changes.push({ summary: 'restart kube-proxy on every node, one after the other' });
    return { is: 'needed', changes, effect: effectOf(modeIn(proxy.config), modeIn(wanted)) };
  },
  apply: async (params, ctx, view) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    await changeSettings(params, rolloutContext(ctx, view, ctx.reader(cluster.through)));
  },
});

function modeIn(config: string): string {
  return textAt(parsedFields(config), ['mode']) || 'iptables';
}

/** kube-proxy removes the rules of IPVS only when it starts in nftables mode. Source: platformCleanup in cmd/kube-proxy/app of Kubernetes. */
function effectOf(from: string, to: string): string {
  if (from !== 'ipvs' || to === 'ipvs')
    return 'Existing connections stay open; changes to Services reach a node some seconds late.';
  return to === 'nftables'
    ? 'kube-proxy removes all IPVS virtual servers of each node, so open connections to Services may break.'
    : 'The rules of IPVS stay until a node reboots. Run keelson reboot --all afterwards.';
}

function moves({ from }: ClientParams, view: View, server: string | undefined): boolean {
  return from === undefined ? isToMove(view, server) : isLocalhost(server);
}

async function changeSettings(params: ClientParams, site: RolloutContext): Promise<void> {
  const { ctx, view, api } = site;
  const failed = await alreadyFailing(site);
  const [daemonSet, map] = [await readProxy(api), await api.ask((call) => mustGet(api.kube, call, PROXY_MAP))];
  const proxy = map === null ? null : kubeProxyFact(map, daemonSet);
  if (map === null || daemonSet === null || proxy === null) return;
  const present = { digest: proxy.changed, data: map.data as Settings['data'] };
  const isUnfinished = proxy.changed !== proxy.runs || proxy.rolled !== proxy.runs;
  const before = (isUnfinished ? notedIn(daemonSet) : null) ?? { ...present, failed };
  const wanted = wantedSettings(params, view, proxy, present);
  if (wanted.data['config.conf'] !== proxy.config) await recordLastApplied(ctx, view);
  await patchProxy(api, { metadata: { annotations: { [BEFORE]: JSON.stringify(before) } } });
  const minReadySeconds = Math.max(daemonSet.spec?.minReadySeconds ?? 0, MIN_READY_S);
  const revision = (name: string, { digest, data }: Settings, resourceVersion?: string): Revision => ({
    name,
    isIn: ({ object }) => (object.metadata.annotations?.[PROXY_CONFIG] ?? '') === digest,
    set: async () => {
      const annotations = { [PROXY_CONFIG]: digest || null };
      await patchProxy(
        api,
        { metadata: { annotations, ...(resourceVersion && { resourceVersion }) }, data },
        PROXY_MAP,
      );
      await patchProxy(api, { spec: { minReadySeconds, template: { metadata: { annotations } } } });
    },
  });
  await rollOut(site, {
    from: revision('its previous settings', before),
    to: revision('kube-proxy’s new settings', wanted, map.metadata.resourceVersion),
    isRolling: daemonSet.spec?.updateStrategy?.type !== 'OnDelete',
    failed: before.failed,
    until: 'all',
    advice: ADVICE,
  });
  // This annotation records that kube-proxy runs with these settings. Without it, the next apply checks again.
  await patchProxy(api, { metadata: { annotations: { [PROXY_CONFIG]: wanted.digest || null, [BEFORE]: null } } });
}

function notedIn({ metadata }: KubeObject): Before | null {
  const { digest, data, failed } = Object(parseJson(metadata.annotations?.[BEFORE] ?? ''));
  const isWhole = typeof digest === 'string' && typeof data?.['config.conf'] === 'string' && typeof failed === 'number';
  return isWhole ? { digest, data, failed } : null;
}

function wantedSettings(
  params: ClientParams,
  view: View,
  { config, server }: KubeProxyFact,
  present: Settings,
): Settings {
  const text = wantedText(view, config);
  const digest = text === config ? present.digest : digestOf(text);
  const data = { ...present.data, 'config.conf': text };
  if (!moves(params, view, server)) return { digest, data };
  const kubeconfig = (present.data['kubeconfig.conf'] ?? '').replace(SERVER_LINE, `$1${endpointUrl(view)}`);
  return { digest: digestOf([digest, endpointUrl(view)]), data: { ...data, 'kubeconfig.conf': kubeconfig } };
}

function wantedText(view: View, text: string): string {
  const isLeftOut = (path: FieldPath, value: unknown) => wasApplied(view, 'kubeProxy', path, value);
  const former = possiblyApplied(view).kubeProxy;
  return withFields(text, fieldDifferences(text, view.desired.config.spec.kubeProxy, former, isLeftOut));
}
