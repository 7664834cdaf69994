import { podTroubles } from '../../../diagnosis/pod-trouble.ts';
import { kubeProxyFact, PROXY_CONFIG, PROXY_DAEMON_SET, PROXY_MAP } from '../../../facts/kube.ts';
import { SERVER_LINE } from '../../../facts/kube-trust.ts';
import type { KubeProxyFact, View } from '../../../facts/types.ts';
import { digestOf } from '../../../model/canonical-json.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { KubeCall, KubePatched } from '../../../ports/kube-api.ts';
import type { World } from '../../../ports/world.ts';
import { type FieldPath, fieldDifferences, withFields } from '../../../render/fields.ts';
import { clusterOf } from '../../../state/cluster-view.ts';
import { endpointUrl, isToMove } from '../../../state/endpoint-change.ts';
import { possiblyApplied, wasApplied } from '../../../state/last-applied.ts';
import { changeConfigMap } from '../../lib/config-map.ts';
import { diffLines } from '../../lib/diff.ts';
import { noParams } from '../../lib/params.ts';
import { type Change, type Check, defineStep } from '../../lib/types.ts';
import { recordLastApplied } from '../../vault/last-applied-settings.ts';
import { noApiServer } from '../control-plane/api-server.ts';

/** How long a rollout of kube-proxy may go without progress. The time starts again whenever one more node has finished. */
const ROLLED_MS = 300_000;
const POLL_MS = 1_000;
const LOOK_MS = 10_000;
/**
 * How long a new kube-proxy has to run before the DaemonSet replaces the pod on the next node. kube-proxy has no readiness probe, so it would count as ready
 * even if its configuration made it exit at once.
 */
export const STAYS_S = 5;

/** Runs kube-proxy with the settings of spec.kubeProxy on all nodes. Its DaemonSet replaces the pods one node at a time. */
export const kubeProxyConfig = defineStep({
  kind: 'kube-proxy-config',
  traits: { changesCluster: true, seenByApi: true },
  risk: 'disruptive',
  attempts: 1,
  settleMs: 5_000,
  parse: noParams,
  stops: () => [],
  title: () => 'run kube-proxy as configured',
  reads: () => ['kube', 'vault'],
  judge: (_params, view): Check => {
    const proxy = clusterOf(view)?.kubeProxy ?? null;
    if (proxy === null) return { is: 'satisfied' };
    const wanted = wantedText(view, proxy.config);
    const changes: Change[] =
      wanted === proxy.config
        ? []
        : [{ summary: 'change ConfigMap kube-system/kube-proxy', diff: diffLines(proxy.config, wanted) }];
    if (isToMove(view, proxy.server))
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
      changes.push({ summary: `set minReadySeconds of DaemonSet kube-system/kube-proxy to ${STAYS_S}` });
    changes.push({ summary: 'restart kube-proxy on every node, one after the other' });
    return {
      is: 'needed',
      changes,
      effect: 'Existing connections stay open; changes to Services reach a node some seconds late.',
    };
  },
  apply: async (_params, world, view) => {
    const cluster = clusterOf(view);
    if (cluster === null) return noApiServer(world, view);
    const call = { on: cluster.through, signal: world.signal };
    let digest = cluster.kubeProxy?.changed ?? '';
    if (cluster.kubeProxy !== null && wantedText(view, cluster.kubeProxy.config) !== cluster.kubeProxy.config) {
      await recordLastApplied(world, view);
      await changeConfigMap(world, cluster.through, { name: PROXY_MAP.name, key: 'config.conf' }, (text) => {
        const wanted = wantedText(view, text);
        digest = digestOf(wanted);
        return { text: wanted, annotations: { [PROXY_CONFIG]: digest } };
      });
    }
    if (isToMove(view, cluster.kubeProxy?.server)) {
      digest = digestOf([digest, endpointUrl(view)]);
      await changeConfigMap(world, cluster.through, { name: PROXY_MAP.name, key: 'kubeconfig.conf' }, (text) => ({
        text: text.replace(SERVER_LINE, `$1${endpointUrl(view)}`),
        annotations: { [PROXY_CONFIG]: digest },
      }));
    }
    const annotations = { [PROXY_CONFIG]: digest };
    const patched = await world.kube.mergePatch(call, PROXY_DAEMON_SET, {
      spec: { minReadySeconds: STAYS_S, template: { metadata: { annotations } } },
    });
    if (patched.is !== 'ok') throw proxyNotChanged(patched);
    await rolled(world, view, call);
    // This annotation records that kube-proxy runs with these settings. Without it, the next apply checks again.
    const noted = await world.kube.mergePatch(call, PROXY_DAEMON_SET, { metadata: { annotations } });
    if (noted.is !== 'ok') throw proxyNotChanged(noted);
  },
});

export function proxyNotChanged(answer: Exclude<KubePatched, { is: 'ok' }>): KeelsonError {
  const why = answer.is === 'absent' ? 'it is gone' : answer.message;
  return new KeelsonError('kube.refused', `the API server refused to change DaemonSet kube-system/kube-proxy: ${why}`);
}

function wantedText(view: View, text: string): string {
  const isLeftOut = (path: FieldPath, value: unknown) => wasApplied(view, 'kubeProxy', path, value);
  const former = possiblyApplied(view).kubeProxy;
  return withFields(text, fieldDifferences(text, view.desired.config.spec.kubeProxy, former, isLeftOut));
}

async function rolled(world: World, view: View, call: KubeCall): Promise<void> {
  const { clock, patience = 1 } = world;
  let [end, looked, least] = [
    clock.monotonicMs() + ROLLED_MS * patience,
    clock.monotonicMs(),
    Number.POSITIVE_INFINITY,
  ];
  world.note('waiting for kube-proxy on every node');
  for (;;) {
    const fact = await asked(world, call);
    if (fact?.pending === 0) return;
    const now = clock.monotonicMs();
    if (fact !== null && fact.pending < least) [least, end] = [fact.pending, now + ROLLED_MS * patience];
    if (now >= looked + LOOK_MS) {
      looked = now;
      const troubles = await podTroubles(world, view.desired, call.on, 'all');
      const trouble = troubles.find(({ pod, lasting }) => lasting && pod.startsWith('kube-system/kube-proxy-'));
      if (trouble !== undefined)
        throw new KeelsonError(
          'kube.component-down',
          `kube-proxy does not come up on ${trouble.node}: ${trouble.why}`,
          {
            action: 'Correct spec.kubeProxy in cluster.yaml, then run the same command again.',
          },
        );
    }
    if (now >= end) {
      const many = fact === null ? 'some' : String(fact.pending);
      throw new KeelsonError('kube.component-down', `kube-proxy does not come up on ${many} of the nodes`);
    }
    await clock.sleep(POLL_MS, world.idle);
  }
}

async function asked(world: World, call: KubeCall): Promise<KubeProxyFact | null> {
  const [map, daemonSet] = await Promise.all([world.kube.get(call, PROXY_MAP), world.kube.get(call, PROXY_DAEMON_SET)]);
  return map.is === 'ok' && daemonSet.is === 'ok' ? kubeProxyFact(map.object, daemonSet.object) : null;
}
