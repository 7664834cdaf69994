import { expect, it } from 'vitest';
import { nodeFact } from '../../facts/kube.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import { hostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeApi } from '../../ports/kube-api.ts';
import { manualClock } from '../../testing/manual-clock.ts';
import { mergePatched } from '../../testing/sim/merge-patch.ts';
import { nodesView, stackedConfig } from '../../testing/views/stacked.ts';
import { done, worldWith } from '../../testing/world.ts';
import { upgradeProxy } from './proxy-upgraded.ts';

const OLD = 'v1.35.4';
const PATCH = 'v1.35.5';
const MINOR = 'v1.36.3';
const CONTROL_PLANES = ['cp-0', 'cp-1', 'cp-2'];
/** The controller replaces the pods in this order. The real one takes them at random. */
const NODES = [...Array.from({ length: 40 }, (_, n) => `worker-${n}`), ...CONTROL_PLANES];
const DNS_ANSWER = '006a000085000001000100000000';
const imageOf = (version: string) => `registry.k8s.io/kube-proxy:${version}`;
const refusal = (status: number, message: string) => ({ is: 'refused', status, reason: '', message }) as const;

interface Proxy {
  version: string;
  startsAt: number;
  /** The version that has written the node's rules. They stay until the next pod has started. */
  rules: string;
}

interface Scene {
  /** The version of kube-proxy that writes wrong rules. */
  broken?: string;
  /** The nodes that go down, and when. */
  down?: Readonly<Record<string, number>>;
  /** The version of cp-0's pod at the start. */
  own?: string;
  /** How long a pod needs to start on cp-0. */
  ownStartMs?: number;
  /** The text that an admission webhook appends to the image of each pod. */
  digest?: string;
  /** Returns what goes wrong with a request. `isBroken` tells whether the Services fail on the API server's machine. */
  fault?: (request: { verb: string; on: string; now: number; isBroken: boolean }) => Error | object | false;
  /** Whether DNS fails at this time for another reason. */
  lacksDns?: (now: number) => boolean;
  /** Whether the broken version leaves the API's Service alone. */
  breaksOnlyDns?: boolean;
}

/** Upgrades kube-proxy from cp-0, against a model of `rollingUpdate` in pkg/controller/daemon/update.go with `maxUnavailable: 1`. */
async function upgraded(to: string, scene: Scene = {}) {
  const clock = manualClock(undefined, 1);
  const now = clock.monotonicMs;
  const containers = [{ name: 'kube-proxy', image: imageOf(OLD) }];
  let daemonSet = { metadata: { name: 'kube-proxy' }, spec: { template: { spec: { containers } } } };
  const wanted = () => daemonSet.spec.template.spec.containers[0]?.image.split(':')[1] ?? '';
  const first = (node: string) => (node === 'cp-0' ? (scene.own ?? OLD) : OLD);
  const pods = new Map<string, Proxy>(
    NODES.map((node) => [node, { version: first(node), rules: first(node), startsAt: -60_000 }]),
  );
  const isDown = (node: string) => now() >= (scene.down?.[node] ?? Number.POSITIVE_INFINITY);
  const runsFor = (node: string, ms: number) => !isDown(node) && now() >= (pods.get(node)?.startsAt ?? 0) + ms;
  const rulesOn = (node: string) => pods.get(node)?.[runsFor(node, 0) ? 'version' : 'rules'] ?? '';
  const replace = (node: string) => {
    const startsAt = now() + (node === 'cp-0' ? (scene.ownStartMs ?? 1_000) : 1_000);
    pods.set(node, { version: wanted(), rules: rulesOn(node), startsAt });
  };
  const updated = () => NODES.filter((node) => pods.get(node)?.version === wanted());
  const available = () => NODES.filter((node) => runsFor(node, 5_000));
  const control = () => {
    const next = NODES.find((node) => pods.get(node)?.version !== wanted());
    if (next !== undefined && available().length === NODES.length) replace(next);
  };
  const nodeObject = (name: string): KubeObject => ({
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name },
    status: {
      conditions: [{ type: 'Ready', status: isDown(name) ? 'Unknown' : 'True' }],
      nodeInfo: { kubeletVersion: OLD },
    },
  });
  const podObject = (nodeName: string): KubeObject => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: `kube-proxy-${nodeName}`, namespace: 'kube-system' },
    spec: {
      nodeName,
      containers: [{ name: 'kube-proxy', image: imageOf(pods.get(nodeName)?.version ?? '') + (scene.digest ?? '') }],
    },
    status: { conditions: [{ type: 'Ready', status: runsFor(nodeName, 0) ? 'True' : 'False' }] },
  });
  const answer = async <T>(verb: string, on: string, work: () => object): Promise<T> => {
    const fault = scene.fault?.({ verb, on, now: now(), isBroken: rulesOn(on) === scene.broken });
    if (fault instanceof Error) throw fault;
    return (fault || { is: 'ok', ...work() }) as T;
  };
  const kube: Partial<KubeApi> = {
    get: ({ on }) =>
      answer('get', on, () => {
        const counts = { updatedNumberScheduled: updated().length, numberAvailable: available().length };
        return { object: { ...daemonSet, status: { desiredNumberScheduled: NODES.length, ...counts } } };
      }),
    list: ({ on }, { kind }, { fields }) =>
      answer('list', on, () => {
        const chosen = NODES.filter((node) => fields === undefined || fields === `spec.nodeName=${node}`);
        return { objects: chosen.map(kind === 'Node' ? nodeObject : podObject), continue: null };
      }),
    mergePatch: ({ on }, _ref, patch) =>
      answer('patch', on, () => {
        daemonSet = mergePatched(daemonSet, patch) as typeof daemonSet;
        control();
        return { object: daemonSet };
      }),
    remove: ({ on }, { name }) =>
      answer('delete', on, () => {
        replace(name.replace('kube-proxy-', ''));
        return { pending: false };
      }),
  };
  const runAll = async () => {
    const isBroken = rulesOn('cp-0') === scene.broken;
    const api = isBroken && scene.breaksOnlyDns !== true ? '' : 'api=ok\n';
    return [done(api + (isBroken || scene.lacksDns?.(now()) === true ? '' : `dns=${DNS_ANSWER}\n`))];
  };
  const ready = { is: 'ok', ready: true, failing: [], version: to } as const;
  const view = nodesView(stackedConfig(), {
    kube: {
      servers: new Map(CONTROL_PLANES.map((name) => [hostId(name), ready])),
      cluster: { nodes: new Map(NODES.map((name) => [name, nodeFact(nodeObject(name))])) },
    },
  });
  const sleep = (ms: number) => clock.sleep(ms).then(control);
  const world = worldWith({ kube, host: { runAll }, clock: { ...clock, sleep } });
  const end = await clock.drive(upgradeProxy(world, view, to)).then(
    () => 'done',
    (error) => `${asKeelsonError(error).code}: ${error.message} [${error.action}]`,
  );
  return { end, wanted: wanted(), own: rulesOn('cp-0'), updated: updated().length };
}

const ROLLED_BACK = { end: expect.stringMatching(/^upgrade\.services: .* work again/), wanted: OLD, own: OLD };

it('waits for all nodes before drains, and only for the first ones in a patch upgrade', async () => {
  expect(await upgraded(MINOR)).toMatchObject({ end: 'done', updated: NODES.length });
  const { end, own, updated } = await upgraded(PATCH);
  expect([end, own, updated < 6]).toEqual(['done', PATCH, true]);
});

it('the rollback repairs the control plane although a node that is down pauses the DaemonSet', async () => {
  expect(await upgraded(MINOR, { broken: MINOR, down: { 'worker-7': 0 } })).toMatchObject(ROLLED_BACK);
});

it('the rollback repairs the control plane before the other nodes', async () => {
  expect(await upgraded(MINOR, { broken: MINOR })).toMatchObject(ROLLED_BACK);
});

const WEBHOOK = refusal(500, 'failed calling webhook "policy.example.com"');

it('the rollback uses an API server that still reaches the webhooks', async () => {
  const fault: Scene['fault'] = ({ verb, isBroken }) => verb === 'patch' && isBroken && WEBHOOK;
  expect(await upgraded(MINOR, { broken: MINOR, fault })).toMatchObject(ROLLED_BACK);
});

it('a rollback that every API server refuses is reported with the broken Services', async () => {
  const fault: Scene['fault'] = ({ verb, now }) => verb === 'patch' && now > 30_000 && WEBHOOK;
  expect((await upgraded(MINOR, { broken: MINOR, fault })).end).toMatch(
    /^upgrade\.services: Services fail on cp-0 .* failed calling webhook .* set image .*kube-proxy:v1\.35\.4/,
  );
});

it('a patch upgrade tests the Services only when the new pod runs on the control plane', async () => {
  expect(await upgraded(PATCH, { broken: PATCH, ownStartMs: 20_000 })).toMatchObject(ROLLED_BACK);
});

it.each<[string, Scene]>([
  ['is left from an earlier rollout', { own: 'v1.34.2', down: { 'worker-7': 0 } }],
  ['is pinned to a digest', { digest: `@sha256:${'0'.repeat(64)}` }],
  ['cannot be listed at first', { fault: ({ verb, now }) => verb === 'list' && now < 2_000 && refusal(429, 'later') }],
  [
    'cannot be deleted at first',
    { fault: ({ verb, now }) => verb === 'delete' && now < 2_000 && refusal(500, 'etcd') },
  ],
])('the control plane’s pod is replaced and tested if it %s', async (_what, scene) => {
  expect(await upgraded(PATCH, { broken: PATCH, ...scene })).toMatchObject(ROLLED_BACK);
});

it('one lost DNS query before the rollout does not excuse broken DNS', async () => {
  const scene = { broken: MINOR, breaksOnlyDns: true, lacksDns: (now: number) => now < 500 };
  expect(await upgraded(MINOR, scene)).toMatchObject(ROLLED_BACK);
});

it('a node that goes down during the rollout does not stop the upgrade', async () => {
  expect(await upgraded(MINOR, { down: { 'worker-30': 60_000 } })).toMatchObject({ end: 'done', wanted: MINOR });
});

it('the rollout outlasts a minute in which no API server answers', async () => {
  const lost = new KeelsonError('kube.timeout', 'no answer');
  const fault: Scene['fault'] = ({ now }) => now > 60_000 && now < 120_000 && lost;
  expect(await upgraded(MINOR, { fault })).toMatchObject({ end: 'done', updated: NODES.length });
});
