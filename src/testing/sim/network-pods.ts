import { PROXY_DAEMON_SET, PROXY_MAP } from '../../facts/kube.ts';
import { DNS } from '../../facts/kube-dns.ts';
import { SERVER_LINE } from '../../facts/kube-trust.ts';
import { hasKubeRouter } from '../../facts/switched-policies.ts';
import type { HostId } from '../../model/ids.ts';
import { urlHost } from '../../model/ip.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { rememberedByIdentity } from '../../model/memoize.ts';
import { FLANNEL_DAEMON_SET as FLANNEL } from '../../render/flannel.ts';
import { flannelAnnotation } from '../../state/network/flannel-address.ts';
import type { KubeStore } from './kube-store.ts';
import type { SimMachine } from './machine.ts';

/** How long a machine forwards a dead endpoint. */
const FORWARDS_MS = 3_600_000;

/** A kube-proxy that runs: its pod's template, and the server that it has read at its start. */
interface Proxy {
  template: string;
  bootId: string;
  server: string;
}

export interface NetworkWorld {
  wallMs: () => number;
  /** Whether a client on the machine finds no API server at this `host:port`, however long it waits. */
  leadsNowhere: (from: SimMachine, endpoint: string) => boolean;
}

/**
 * Simulates the pods that connect to the control plane endpoint themselves. flannel has the endpoint in its DaemonSet, and kube-proxy reads it from its
 * ConfigMap when it starts. Real ones leave their last routes and rules behind when the endpoint dies. Here these count as outdated at once.
 */
export class NetworkPods {
  readonly #world: NetworkWorld;
  /** A restore makes a new store, so all pods start again. */
  readonly #proxies = new WeakMap<KubeStore, Map<HostId, Proxy>>();
  readonly #forwarded = new Map<HostId, { endpoint: string; bootId: string; untilMs: number }>();
  /** The boot in which kube-router has written rules on a machine. They outlast its pod. */
  readonly #policyRules = new Map<HostId, string>();

  constructor(world: NetworkWorld) {
    this.#world = world;
  }

  /** `speaking` has the machines whose kubelets reach the API server, by node name. */
  settle(store: KubeStore, speaking: ReadonlyMap<string, SimMachine>): void {
    const nodes = store.all('Node');
    this.#startProxies(store, speaking, nodes);
    this.#runFlannel(store, speaking, nodes);
    if (speaking.size > 0)
      showDns(
        store,
        [...speaking.values()].some((machine) => this.hasServices(store, machine)),
      );
  }

  /** Whether the machine's kube-proxy knows the Services. */
  hasServices(store: KubeStore, machine: SimMachine): boolean {
    const proxy = this.#proxies.get(store)?.get(machine.id);
    return proxy === undefined || !this.#world.leadsNowhere(machine, proxy.server);
  }

  /** Whether the machine's flannel knows the other nodes. */
  hasRoutes(store: KubeStore, machine: SimMachine): boolean {
    const flannel = store.find(FLANNEL);
    return flannel === undefined || !this.#crashes(machine, endpointOf(flannel));
  }

  /** Returns the `host:port` that the machine's kube-proxy has read. */
  proxyServer(store: KubeStore, on: HostId): string | undefined {
    return this.#proxies.get(store)?.get(on)?.server;
  }

  /** Ends the machine's kube-proxy. Its kubelet starts it again. */
  restartProxy(store: KubeStore, { id }: SimMachine): void {
    this.#proxies.get(store)?.delete(id);
  }

  hasPolicyRules({ id, bootId }: SimMachine): boolean {
    return this.#policyRules.get(id) === bootId;
  }

  removePolicyRules({ id }: SimMachine): void {
    this.#policyRules.delete(id);
  }

  forward({ id, bootId }: SimMachine, endpoint: string): void {
    this.#forwarded.set(id, { endpoint, bootId, untilMs: this.#world.wallMs() + FORWARDS_MS });
  }

  #startProxies(store: KubeStore, speaking: ReadonlyMap<string, SimMachine>, nodes: readonly KubeObject[]): void {
    const [daemonSet, map] = [store.find(PROXY_DAEMON_SET), store.find(PROXY_MAP)];
    if (daemonSet === undefined) this.#proxies.delete(store);
    const server = map === undefined ? null : serverIn(map);
    if (daemonSet === undefined || server === null) return;
    const proxies = this.#proxies.get(store) ?? new Map<HostId, Proxy>();
    this.#proxies.set(store, proxies);
    const template = templateOf(daemonSet);
    // The pod of a node that is down uses up `maxUnavailable`, so a rolling update replaces no other pod.
    const rolls = nodes.every(({ metadata }) => speaking.has(metadata.name));
    for (const { id, bootId } of speaking.values()) {
      const known = proxies.get(id);
      if (known?.bootId !== bootId || (rolls && known.template !== template))
        proxies.set(id, { template, bootId, server });
    }
    // Only a rollout that withholds a new endpoint shows in the DaemonSet's status.
    const waiting = [...speaking.values()].filter(({ id }) => {
      const proxy = proxies.get(id);
      return proxy?.template !== template && proxy?.server !== server;
    });
    showStall(store, daemonSet, { all: nodes.length, up: speaking.size, waiting: waiting.length });
  }

  #crashes(machine: SimMachine, endpoint: string | null): boolean {
    if (endpoint === null || !this.#world.leadsNowhere(machine, endpoint)) return false;
    const way = this.#forwarded.get(machine.id);
    return way?.endpoint !== endpoint || way.bootId !== machine.bootId || this.#world.wallMs() >= way.untilMs;
  }

  /** A flannel that works announces its machine's address. Only those that crash have a Pod here. A rolling update replaces these even while a node is down. */
  #runFlannel(store: KubeStore, speaking: ReadonlyMap<string, SimMachine>, nodes: readonly KubeObject[]): void {
    const flannel = store.find(FLANNEL);
    const endpoint = flannel === undefined ? null : endpointOf(flannel);
    if (flannel === undefined || endpoint === null) return;
    // A machine stops forwarding when its flannel has another endpoint.
    for (const [id, way] of this.#forwarded) if (way.endpoint !== endpoint) this.#forwarded.delete(id);
    const crashing: string[] = [];
    for (const node of nodes) {
      const machine = speaking.get(node.metadata.name);
      if (machine === undefined) continue;
      if (hasKubeRouter(flannel)) this.#policyRules.set(machine.id, machine.bootId);
      if (this.#crashes(machine, endpoint)) crashing.push(node.metadata.name);
      else announce(store, node, machine.address);
    }
    if (crashing.length > 0 || flannel.status !== undefined) showCrashes(store, flannel, crashing, nodes.length);
  }
}

const templateOf = rememberedByIdentity((daemonSet: KubeObject) => JSON.stringify(Object(daemonSet.spec).template));

const serverIn = rememberedByIdentity(
  (map: KubeObject) =>
    SERVER_LINE.exec(Object(map.data)['kubeconfig.conf'] ?? '')?.[2]?.replace('https://', '') ?? null,
);

/** Returns the `host:port` in flannel's environment; null if flannel uses the API's Service. */
const endpointOf = rememberedByIdentity((daemonSet: KubeObject): string | null => {
  const env: readonly { name: string; value?: string }[] =
    Object(daemonSet.spec).template?.spec?.containers?.[0]?.env ?? [];
  const [host, port] = ['HOST', 'PORT'].map(
    (part) => env.find(({ name }) => name === `KUBERNETES_SERVICE_${part}`)?.value,
  );
  return host === undefined ? null : `${urlHost(host)}:${port}`;
});

function announce(store: KubeStore, node: KubeObject, address: string): void {
  const [{ metadata }, key] = [node, flannelAnnotation(address)];
  if (metadata.annotations?.[key] !== address)
    store.put(
      { ...node, metadata: { ...metadata, annotations: { ...metadata.annotations, [key]: address } } },
      'flanneld',
    );
}

function showStall(store: KubeStore, daemonSet: KubeObject, pods: { all: number; up: number; waiting: number }): void {
  const { status, ...plain } = daemonSet;
  const isShown = Object(status).simStalled === true;
  if (isShown === pods.waiting > 0) return;
  const stalled = {
    simStalled: true,
    observedGeneration: daemonSet.metadata.generation ?? 1,
    desiredNumberScheduled: pods.all,
    updatedNumberScheduled: pods.up - pods.waiting,
    numberReady: pods.up,
    numberAvailable: pods.up,
  };
  store.put(isShown ? plain : { ...plain, status: stalled }, 'controller');
}

/** CoreDNS gets ready only when it reaches the API's Service. The field `simBefore` keeps its status meanwhile. */
function showDns(store: KubeStore, hasServices: boolean): void {
  const dns = store.find(DNS);
  const { simBefore } = Object(dns?.status);
  if (dns === undefined || hasServices === (simBefore === undefined)) return;
  const cutOff = { observedGeneration: 1, readyReplicas: 0, simBefore: dns.status ?? {} };
  store.put({ ...dns, status: hasServices ? simBefore : cutOff }, 'controller');
}

/** An annotation that only the simulation uses: the last line of a pod's log. */
export const LOGGED = 'sim/logged';

function showCrashes(store: KubeStore, flannel: KubeObject, crashing: readonly string[], all: number): void {
  const { apiVersion, kind, namespace, name } = FLANNEL;
  const endpoint = endpointOf(flannel);
  for (const pod of store.all('Pod')) {
    const logged = pod.metadata.annotations?.[LOGGED];
    if (logged === undefined || (logged.includes(`tcp ${endpoint}:`) && crashing.includes(Object(pod.spec).nodeName)))
      continue;
    store.remove({ apiVersion: 'v1', kind: 'Pod', namespace, name: pod.metadata.name });
  }
  for (const nodeName of crashing) {
    const pod = `${name}-${nodeName}`;
    if (store.find({ apiVersion: 'v1', kind: 'Pod', namespace, name: pod }) !== undefined) continue;
    const logged = `E0101 00:00:00.000000       1 main.go:226] Failed to create SubnetManager: error retrieving pod spec for '${namespace}/${pod}': Get "https://${endpoint}/api/v1/namespaces/${namespace}/pods/${pod}": dial tcp ${endpoint}: connect: no route to host`;
    const ownerReferences = [{ apiVersion, kind, name, uid: flannel.metadata.uid ?? '', controller: true }];
    const metadata = {
      name: pod,
      namespace,
      labels: { app: 'flannel' },
      annotations: { [LOGGED]: logged },
      ownerReferences,
    };
    const spec = { nodeName, hostNetwork: true, tolerations: [{ operator: 'Exists' }] };
    store.put({ apiVersion: 'v1', kind: 'Pod', metadata, spec, status: CRASHING }, 'kubelet');
  }
  const { status: _before, ...plain } = flannel;
  const ready = all - crashing.length;
  const status = {
    observedGeneration: 1,
    desiredNumberScheduled: all,
    updatedNumberScheduled: all,
    numberReady: ready,
    numberAvailable: ready,
    numberUnavailable: crashing.length,
  };
  store.put(crashing.length === 0 ? plain : { ...plain, status }, 'controller');
}

const CRASHING = {
  phase: 'Running',
  conditions: [{ type: 'Ready', status: 'False' }],
  containerStatuses: [
    {
      name: 'kube-flannel',
      ready: false,
      restartCount: 3,
      state: { waiting: { reason: 'CrashLoopBackOff' } },
      lastState: { terminated: { exitCode: 1, reason: 'Error' } },
    },
  ],
};
