import { LOCAL_PLACE } from '../../config/fields/local-endpoint.ts';
import { componentManifests, staticPodComponents } from '../../desired/components.ts';
import { paths } from '../../desired/paths.ts';
import type { HostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { memoize } from '../../model/memoize.ts';
import { tryParseCertificate } from '../../model/x509.ts';
import type { EtcdEnvelope } from '../../ports/etcd-admin.ts';
import type { KubeDeprecatedUse } from '../../ports/kube-api.ts';
import { manifestCommand, manifestImage } from '../../render/manifest.ts';
import { admitAgain } from './admission.ts';
import { flagsOf } from './bootstrap.ts';
import { removeSignatures } from './bootstrap-signer.ts';
import { initialiseNodes } from './cloud-controller.ts';
import { ClusterClients } from './cluster-clients.ts';
import { type Envelopes, envelopesOn, KINDS, unreadable } from './encryption.ts';
import type { SimEtcd } from './etcd.ts';
import { KubeStore } from './kube-store.ts';
import { completeRecorded } from './kubeadm-inert.ts';
import { KUBECONFIG, KUBELET_CERTIFICATE, kubeconfigText, type SimKubelet, type SimLogin } from './kubelet.ts';
import type { SimMachine } from './machine.ts';
import { NetworkPods } from './network-pods.ts';
import { outlineOf } from './outline.ts';
import { runsOwnProxy } from './own-proxy.ts';
import { PODS_MOVE_MS } from './pod-cgroups.ts';
import { settlePods, showStaticPod } from './pods.ts';
import type { RecordedKubernetes } from './recorded.ts';
import { settleUnits, unitOf } from './systemd.ts';
import { distrust, isAccepted, type TokenKeys, tokenKeysOn } from './trust.ts';
import { type KubeletOf, skewsOf } from './version-skew.ts';
import { emulatedVersionOfPod, gitVersion, podStarts, versionOfPod } from './versions.ts';

export const API_SERVER_MANIFEST = paths.apiServerManifest;
export const KUBERNETES_CA = '/etc/kubernetes/pki/ca.crt';
export const SERVED = '/etc/kubernetes/pki/apiserver.crt';
const ETCD_CA = '/etc/kubernetes/pki/etcd/ca.crt';
const ETCD_SERVER = '/etc/kubernetes/pki/etcd/server.crt';
const ETCD_CLIENT = '/etc/kubernetes/pki/apiserver-etcd-client.crt';
/** The time until an API server listens, counted from when its manifest is written or the kubelet starts. */
const START_MS = 4_000;
/** The minimum interval between two updates of the simulated machines and controllers, for each hundred machines. A call to a machine takes about as long. */
const SETTLE_EVERY_MS = 50;
const KUBE_VIP = '/etc/kubernetes/manifests/kube-vip.yaml';

/** The time until a node reports Ready, counted from when the pod network is installed or the kubelet starts. */
const READY_MS = 6_000;
const OF_READINESS: ReadonlySet<string> = new Set(['node.kubernetes.io/not-ready', 'node.kubernetes.io/unreachable']);
/** The time after which the node controller marks the node of a silent kubelet as unreachable. */
const LOST_MS = 50_000;
/** The `Ready` condition and the taint that the node controller sets in each state of a node. */
const NODE_STATES = {
  silent: { status: 'Unknown', message: 'Kubelet stopped posting node status.', taint: 'unreachable' },
  ready: { status: 'True', message: 'kubelet is posting ready status', taint: null },
  waiting: {
    status: 'False',
    message: 'container runtime network not ready: cni plugin not initialized',
    taint: 'not-ready',
  },
} as const;

export interface SimKubeOptions {
  machines: ReadonlyMap<HostId, SimMachine>;
  etcd: SimEtcd;
  /** Returns the simulated time in milliseconds since 1970. */
  wallMs: () => number;
  connected: (a: HostId, b: HostId) => boolean;
  /** Called for each newly generated certificate and its private key. */
  paired: (certificate: string, key: string) => void;
  /** Whether a lost cluster is being rebuilt. That ends a rotation at once, so the nodes that have survived are refused until they get their keys. */
  isRebuilt: () => boolean;
}

/** The state of an API server as a client sees it. */
export type SimServer =
  | { is: 'down' }
  /** The API server's etcd does not answer. */
  | { is: 'without-etcd' }
  | { is: 'ready'; store: KubeStore };

/** After a recording is loaded, new certificates are numbered from this value. No recording has this many, so new numbers never collide with recorded ones. */
const ISSUED_BEFORE = 10_000;

const commandOf = memoize((manifest) => flagsOf(manifestCommand(manifest)));

/**
 * Simulates Kubernetes on the machines: the API servers, the kubelets that register nodes, and the controller behaviour that keelson can observe. The state is
 * updated lazily: each query first brings it up to the simulated time.
 */
export class SimKube {
  /** The time that an API server needs to start. A test sets more for busy machines. */
  serverStartMs = START_MS;
  /** The number of kubeadm's next test Jobs that do not finish in time. */
  lateJobs = 0;
  /**
   * Whether kubeadm writes all flags and volumes, and applies whole patches, as an adoption needs it. By default it writes the short manifests that the recorded
   * clusters in test/released have.
   */
  wholeManifests = false;
  readonly #options: SimKubeOptions;
  /** The Kubernetes objects, by etcd cluster id. A newly bootstrapped etcd cluster starts with an empty store. */
  readonly #stores = new Map<string, KubeStore>();
  readonly #clients = new ClusterClients();
  readonly #kept = new Map<string, KubeStore>();
  /** The running API servers, by machine. `since` is the time from which the server has had everything it needs to start. */
  readonly #servers = new Map<
    HostId,
    {
      boots: number;
      since: number;
      manifest: string;
      podsIn: string;
      trusts: string;
      startedAt: number;
      tokens: TokenKeys;
      envelopes: Envelopes;
    }
  >();
  /** The machines by address, as of the last call of `settle`. */
  readonly #byAddress = new Map<string, SimMachine>();
  readonly #oldAddresses = new Set<string>();
  #settledAt = Number.NEGATIVE_INFINITY;
  /** For each node: since when its kubelet has been reporting, and the machine's boot count at that time. */
  readonly #readySince = new Map<string, { boots: number; at: number }>();
  readonly #lostSince = new Map<string, number>();
  /** The state that the node controller has written to each stored Node. A Node that anybody changes is a new object, and so is not in here. */
  readonly #shown = new WeakMap<KubeObject, keyof typeof NODE_STATES>();
  /** For each machine: the kubelet process that has registered its node. */
  readonly #registered = new Map<HostId, { machineId: string; boots: number; pid: number; store: KubeStore }>();
  /** All violations of Kubernetes' version skew policy that have occurred so far. */
  readonly skews = new Set<string>();
  /** The API servers that a run has stopped for replacement and that are not back yet. The value is the machine's boot count at the time of the stop. */
  readonly #replaced = new Map<HostId, number>();
  /** Violations in which a run stopped an API server before the previously replaced one was back. */
  readonly endedTooEarly = new Set<string>();
  /** Every CA that any API server has ever used. */
  readonly authorities = new Set<string>();
  /** All cases so far in which API servers and kubelets have refused each other during a rotation. */
  readonly distrusts = new Set<string>();
  /** The deprecated APIs that clients have used. */
  deprecatedUses: readonly KubeDeprecatedUse[] = [];
  #issued = 0;
  /** The nodes that the pod network no longer connects with other nodes. */
  readonly withoutPodRoutes = new Set<string>();
  /** The size above which the network drops the packets of a node's pods, by node. */
  readonly largestPackets = new Map<string, number>();
  /** The addresses of the DNS pods whose name servers do not answer. */
  readonly staleForwarders = new Set<string>();
  /** Whether Services have stopped working on all nodes, as after a kube-proxy has written wrong rules. */
  areServicesBroken = false;

  /** The addresses of DNS names. Any other name is a load balancer that works. */
  readonly dnsRecords = new Map<string, string>();
  /** The names and addresses of the user's load balancers that no longer exist. */
  readonly deadBalancers = new Set<string>();
  #virtualIps: readonly string[] = [];
  #givenUp: ReadonlySet<string> = new Set();
  readonly networkPods = new NetworkPods({
    wallMs: () => this.#options.wallMs(),
    leadsNowhere: (from, endpoint) => this.#leadsNowhere(from, endpoint),
  });

  constructor(options: SimKubeOptions) {
    this.#options = options;
  }

  adopt(other: SimKube): void {
    for (const [id, store] of other.#stores) this.#stores.set(id, store.copy());
    for (const [id, server] of other.#servers) this.#servers.set(id, { ...server });
    for (const [name, since] of other.#readySince) this.#readySince.set(name, since);
    for (const [id, process] of other.#registered) this.#registered.set(id, process);
    for (const ca of other.authorities) this.authorities.add(ca);
    this.#issued = other.#issued;
    this.wholeManifests = other.wholeManifests;
  }

  /** Saves a copy of the Kubernetes objects in an etcd cluster, under the id of the etcd snapshot that was just taken. */
  keep(etcdClusterId: string, snapshot: string): void {
    const store = this.#stores.get(etcdClusterId);
    if (store !== undefined) this.#kept.set(snapshot, store.copy());
  }

  /** Returns how the objects under an etcd prefix such as `/registry/secrets/` are stored, in the order of their keys. */
  envelopes(etcdClusterId: string, prefix: string): readonly EtcdEnvelope[] {
    const kind = KINDS[/^\/registry\/(.+)\/$/.exec(prefix)?.[1] ?? ''] ?? '';
    return [...(this.#stores.get(etcdClusterId)?.envelopes(kind) ?? [])]
      .map(([name, envelope]) => ({ key: `${prefix}${name}`, envelope }))
      .toSorted((a, b) => (a.key < b.key ? -1 : 1));
  }

  /** Restores the Kubernetes objects that were saved for a snapshot into a new etcd cluster. */
  bringBack(snapshot: string, etcdClusterId: string): void {
    const store = this.#kept.get(snapshot);
    if (store !== undefined) this.#stores.set(etcdClusterId, store.copy());
  }

  recorded(): RecordedKubernetes[] {
    return [...this.#stores].map(([etcdClusterId, store]) => ({ etcdClusterId, objects: store.recorded() }));
  }

  restore(recorded: readonly RecordedKubernetes[]): void {
    for (const { etcdClusterId, objects } of recorded)
      this.#stores.set(etcdClusterId, KubeStore.restored(completeRecorded(objects)));
    this.#issued = ISSUED_BEFORE;
  }

  /** Returns a text that changes whenever any Kubernetes object is written. */
  revision(): string {
    return [...this.#stores].map(([id, store]) => `${id} ${store.revision}`).join();
  }

  stores(): readonly KubeStore[] {
    return [...this.#stores.values()];
  }

  /** Writes a new fake certificate and key to `<base>.crt` and `<base>.key`, in place of those that kubeadm would generate. */
  issue(machine: SimMachine, base: string, ca: string, now: number, chain = ''): void {
    this.#issued += 1;
    const certificate = `${base} of ${machine.id}, number ${this.#issued}\n${ca}${chain}`;
    const key = `-----BEGIN EC PRIVATE KEY-----\n${base} ${machine.id} ${this.#issued}\n-----END EC PRIVATE KEY-----\n`;
    machine.putFile(`${base}.crt`, certificate, '644', now);
    machine.putFile(`${base}.key`, key, '600', now);
    this.#options.paired(certificate, key);
  }

  /** Returns the process id of the machine's API server. null while none listens. */
  processOn(machine: SimMachine): number | null {
    this.settle();
    const known = this.#servers.get(machine.id);
    return known !== undefined && this.#options.wallMs() >= known.since + START_MS ? 1000 + known.boots : null;
  }

  /** Returns the arguments of the control plane components that run, by name. */
  componentsOn(machine: SimMachine): ReadonlyMap<string, readonly string[]> {
    this.settle();
    const found = new Map<string, readonly string[]>();
    if (!machine.up || unitOf(machine, 'kubelet.service').state !== 'active') return found;
    for (const name of staticPodComponents) {
      const manifest = machine.files.get(componentManifests[name])?.content ?? '';
      const argv = manifestCommand(manifest);
      if (argv.length > 0 && podStarts(manifest)) found.set(name, argv);
    }
    return found;
  }

  /** Returns the leader election Lease of a component, freshly renewed by a machine that runs the component. Returns null when no machine runs it. */
  leaseOf(name: string): KubeObject | null {
    const holder = [...this.#options.machines.values()].find((machine) => this.componentsOn(machine).has(name));
    if (holder === undefined) return null;
    const spec = {
      holderIdentity: `${holder.id}_1`,
      renewTime: new Date(this.#options.wallMs()).toISOString(),
      leaseDurationSeconds: 15,
    };
    const metadata = { name, namespace: 'kube-system' };
    return { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata, spec } as KubeObject;
  }

  settle(): void {
    const { machines, etcd, wallMs } = this.#options;
    // Updates are throttled. Every API call triggers one, and each visits all machines, so the cost would otherwise be quadratic in the number of machines.
    if (wallMs() < this.#settledAt + SETTLE_EVERY_MS * Math.ceil(machines.size / 100)) return;
    this.#settledAt = wallMs();
    this.#byAddress.clear();
    for (const machine of machines.values()) {
      this.#byAddress.set(machine.address, machine);
      for (const old of machine.oldAddresses) this.#oldAddresses.add(old);
      if (!outlineOf(machine).isPlain) settleUnits(machine, wallMs());
    }
    etcd.settle();
    const hosts = [...machines.values()].filter((one) => !outlineOf(one).isPlain || this.#servers.has(one.id));
    for (const machine of hosts) this.#settleServer(machine);
    const living = new Set<KubeStore>();
    for (const { id } of hosts) {
      const server = this.#server(id);
      if (server.is === 'ready') living.add(server.store);
    }
    for (const store of living) {
      this.#control(store);
      for (const found of this.#clients.settle(store, this.#serversOf(store))) this.distrusts.add(found);
    }
    this.#compareVersions();
    if (!this.#options.isRebuilt()) for (const found of distrust(machines, this.tokenKeys())) this.distrusts.add(found);
    const ready = [...this.#servers].filter(([id]) => this.#server(id).is === 'ready');
    for (const found of unreadable(new Map(ready))) this.distrusts.add(found);
    for (const id of this.#replaced.keys()) if (this.#server(id).is !== 'down') this.#replaced.delete(id);
  }

  /** Exempts the next update from the throttle. */
  settleSoon(): void {
    this.#settledAt = Number.NEGATIVE_INFINITY;
  }

  /**
   * Records that a run stops the machine's API server to replace it. It is a violation if a previously replaced API server is not back yet, unless its machine
   * has lost power.
   */
  replaces({ id }: SimMachine): void {
    const { machines } = this.#options;
    this.settle();
    for (const [other, boots] of this.#replaced) {
      const machine = machines.get(other);
      if (other !== id && machine?.up === true && machine.boots === boots)
        this.endedTooEarly.add(`the API server of ${id} was ended before that of ${other} was back`);
    }
    this.#replaced.set(id, machines.get(id)?.boots ?? 0);
  }

  #serversOf(store: KubeStore): readonly SimMachine[] {
    return [...this.#servers.keys()].flatMap((id) => {
      const server = this.#server(id);
      return server.is === 'ready' && server.store === store ? (this.#options.machines.get(id) ?? []) : [];
    });
  }

  /** Describes the pods and extension API servers whose copies of Kubernetes' keys are out of date. */
  staleClients(): readonly string[] {
    this.settle();
    return this.stores().flatMap((store) =>
      this.#serversOf(store)
        .slice(0, 1)
        .flatMap((server) => this.#clients.stale(store, server)),
    );
  }

  /** Returns the version of the machine's API server. null while none runs. */
  versionOn(id: HostId): string | null {
    const manifest = this.#servers.get(id)?.manifest;
    return manifest === undefined ? null : versionOfPod(manifest);
  }

  /** Returns the versions of all API servers that run. */
  serverVersions(): ReadonlySet<string> {
    return new Set([...this.#servers.values()].map(({ manifest }) => versionOfPod(manifest)));
  }

  #compareVersions(): void {
    const servers = new Map([...this.#servers].map(([id, { manifest }]) => [id, emulatedVersionOfPod(manifest)]));
    const all = [...servers.keys()];
    const kubelets: KubeletOf[] = [];
    for (const machine of this.#options.machines.values()) {
      const { kubelet } = outlineOf(machine);
      if (kubelet === null) continue;
      const uses = this.#targets(machine, kubelet.server)?.map(({ id }) => id) ?? all;
      kubelets.push({ machine: machine.id, version: kubelet.version, uses });
    }
    for (const found of skewsOf(servers, kubelets)) this.skews.add(found);
  }

  server(id: HostId): SimServer {
    this.settle();
    return this.#server(id);
  }

  /**
   * Returns the object store of the API server that `from` reaches at `endpoint` (`host:port`); null when none is ready. If no machine has that address, the
   * endpoint is a load balancer, which forwards to any ready API server.
   */
  reach(from: SimMachine, endpoint: string): KubeStore | null {
    this.settle();
    return this.#reach(from, endpoint, (id) => this.#server(id));
  }

  /** Whether the endpoint leads to a ready API server whose certificate has not expired. */
  isTrusted(from: SimMachine, endpoint: string): boolean {
    const serverOn = (id: HostId) => (this.servesExpired(id) ? undefined : this.#server(id));
    return this.#reach(from, endpoint, serverOn) !== null;
  }

  servesExpired(id: HostId): boolean {
    const { machines, wallMs } = this.#options;
    const served = tryParseCertificate(machines.get(id)?.files.get(SERVED)?.content ?? '');
    return served?.isCa === false && Date.parse(served.notAfter) <= wallMs();
  }

  #reach(from: SimMachine, endpoint: string, serverOn: (id: HostId) => SimServer | undefined): KubeStore | null {
    const { machines, connected } = this.#options;
    const targets = this.#targets(from, endpoint);
    if (targets === undefined && this.#isGone(addressIn(endpoint))) return null;
    for (const { id } of targets ?? machines.values()) {
      if (id !== from.id && !connected(from.id, id)) continue;
      const server = serverOn(id);
      if (server?.is === 'ready') return server.store;
    }
    return null;
  }

  #isGone(address: string): boolean {
    return this.isDead(address) || this.#oldAddresses.has(address);
  }

  #leadsNowhere(from: SimMachine, endpoint: string): boolean {
    const targets = this.#targets(from, endpoint);
    return targets?.every(({ up, files }) => !up || !files.has(KUBECONFIG)) ?? this.#isGone(addressIn(endpoint));
  }

  /** Says which Services answer on the machine. That of the API needs kube-proxy, and that of DNS needs the pod network too. */
  servicesOn(machine: SimMachine): { api: boolean; dns: boolean } {
    const store = this.reach(machine, 'any');
    const api = store !== null && this.networkPods.hasServices(store, machine);
    return { api, dns: api && this.networkPods.hasRoutes(store, machine) };
  }

  /** Whether no load balancer serves a name or address: a test has ended it, or the machines have only other virtual IPs. */
  isDead(name: string): boolean {
    const address = this.dnsRecords.get(name) ?? name;
    if (this.deadBalancers.has(address)) return true;
    return this.#givenUp.has(address);
  }

  #settleVirtualIps(): void {
    const outlines = [...this.#options.machines.values()].map(outlineOf);
    const present = outlines.flatMap(({ virtualIps }) => virtualIps);
    // The user's load balancer may have taken over the address if keelson runs none.
    const isTakenOver = present.length === 0 && outlines.every(({ local }) => local === null);
    this.#givenUp = new Set(
      isTakenOver ? [] : [...this.#givenUp, ...this.#virtualIps].filter((ip) => !present.includes(ip)),
    );
    this.#virtualIps = present;
  }

  /**
   * Returns the machines to which `endpoint` leads; undefined for a load balancer that knows all. On localhost that is the caller, unless it runs a proxy for the
   * API. keelson's local load balancer knows only the servers that it has loaded.
   */
  #targets(from: SimMachine, endpoint: string): readonly SimMachine[] | undefined {
    const address = addressIn(endpoint);
    if (address !== 'localhost' && address !== '127.0.0.1') {
      const named = this.#byAddress.get(address);
      return named && [named];
    }
    const { local } = outlineOf(from);
    if (local?.binds.includes(endpoint.replace('localhost', '127.0.0.1')))
      return local.servers.flatMap((server) => this.#byAddress.get(server) ?? []);
    if (endpoint === LOCAL_PLACE) return [];
    return runsOwnProxy(from) ? undefined : [from];
  }

  /** Ends the API server of a machine that is replaced. The next update may come too late, because updates are throttled. */
  machineGone(id: HostId): void {
    this.#servers.delete(id);
  }

  #server(id: HostId): SimServer {
    const { machines, wallMs } = this.#options;
    const running = this.#servers.get(id);
    const machine = machines.get(id);
    if (machine === undefined || running === undefined || wallMs() < running.since + this.serverStartMs)
      return { is: 'down' };
    const clusterId = this.#etcdOf(machine);
    if (clusterId === null) return { is: 'without-etcd' };
    const store = this.#stores.get(clusterId) ?? new KubeStore();
    this.#stores.set(clusterId, store);
    // An API server that cannot decrypt all objects cannot fill its caches, and is not ready.
    if (!store.isReadableWith(running.envelopes)) return { is: 'without-etcd' };
    store.writesWith = running.envelopes;
    return { is: 'ready', store };
  }

  #settleServer(machine: SimMachine): void {
    const kubelet = unitOf(machine, 'kubelet.service');
    const manifest = machine.files.get(API_SERVER_MANIFEST)?.content;
    const runs =
      machine.up &&
      manifest !== undefined &&
      kubelet.state === 'active' &&
      unitOf(machine, 'containerd.service').state === 'active' &&
      podStarts(manifest) &&
      (machine.registry || machine.images.has(manifestImage(manifest) ?? ''));
    if (!runs) {
      this.#servers.delete(machine.id);
      return;
    }
    const { content: ca } = machine.files.get(KUBERNETES_CA) ?? {};
    if (ca !== undefined) this.authorities.add(ca);
    // The API server restarts after a boot, a change of its manifest, or a change of the kubelet's pod cgroup. A kubelet restart alone does not affect it.
    const known = this.#servers.get(machine.id);
    const { podsIn = '', startedAt } = kubelet;
    const moved = known?.podsIn !== podsIn && this.#options.wallMs() >= startedAt * 1000 + PODS_MOVE_MS;
    if (known?.boots === machine.boots && known.manifest === manifest && !moved) return;
    const envelopes = envelopesOn(machine, manifest);
    if (envelopes === null) this.#servers.delete(machine.id);
    else
      this.#servers.set(machine.id, {
        boots: machine.boots,
        since: this.#options.wallMs(),
        manifest,
        podsIn,
        // The API server loads etcd's CAs only at startup.
        trusts: machine.files.get(commandOf(manifest).get('etcd-cafile') ?? ETCD_CA)?.content ?? '',
        startedAt: this.#options.wallMs(),
        tokens: tokenKeysOn(machine),
        envelopes,
      });
  }

  /** Returns the id of the etcd cluster that the machine's API server uses. Returns null when the server reaches no healthy member. */
  #etcdOf(machine: SimMachine): string | null {
    const { etcd, connected } = this.#options;
    for (const address of etcdAddresses(machine.files.get(API_SERVER_MANIFEST)?.content ?? '')) {
      const local = address === '127.0.0.1' || address === '::1';
      const member = local ? machine : this.#byAddress.get(address);
      if (member === undefined || !etcd.serves(member.id)) continue;
      if (!this.#trustEachOther(machine, member)) continue;
      if (member === machine || connected(machine.id, member.id)) return etcd.data(member.id)?.clusterId ?? null;
    }
    return null;
  }

  /** Whether the machine's API server and a member of etcd accept each other's certificates. */
  #trustEachOther(machine: SimMachine, member: SimMachine): boolean {
    const shown = member.files.get(ETCD_SERVER)?.content ?? '';
    const own = machine.files.get(ETCD_CLIENT)?.content ?? '';
    const { trusts = '' } = this.#servers.get(machine.id) ?? {};
    // A missing or damaged certificate file causes no refusal, because connections that are already open keep working.
    const isRefused = (one: string, by: string): boolean => tryParseCertificate(one) !== null && !isAccepted(one, by);
    return !isRefused(shown, trusts) && !isRefused(own, this.#options.etcd.trustsOf(member.id));
  }

  /** Stops the machine's API server. It starts again as soon as its manifest exists. */
  ends({ id }: SimMachine): void {
    this.#servers.delete(id);
  }

  /** Records that the machine's API server was restarted together with the local etcd member, and has reloaded etcd's CAs. This adds no downtime of its own. */
  restartsBeside({ id, files }: SimMachine): void {
    const known = this.#servers.get(id);
    if (known !== undefined)
      this.#servers.set(id, { ...known, trusts: files.get(ETCD_CA)?.content ?? '', startedAt: this.#options.wallMs() });
  }

  /** Returns the service accounts' keys of each API server that runs, as it has read them when it started. */
  tokenKeys(): ReadonlyMap<HostId, TokenKeys> {
    return new Map([...this.#servers].map(([id, { tokens }]) => [id, tokens]));
  }

  /** Returns the start time of the machine's API server in seconds since 1970. null while none runs. */
  startOf(machine: SimMachine): number | null {
    this.settle();
    const startedAt = this.#servers.get(machine.id)?.startedAt;
    return startedAt === undefined ? null : startedAt / 1000;
  }

  /** Runs the controllers once: removes expired tokens, marks CustomResourceDefinitions as established, and updates nodes, kubelets and pods. */
  #control(store: KubeStore): void {
    const now = this.#options.wallMs();
    for (const secret of store.all('Secret')) {
      if (secret.type !== 'bootstrap.kubernetes.io/token' || expiryOf(secret) > now) continue;
      const { name, namespace = 'kube-system' } = secret.metadata;
      store.remove({ apiVersion: 'v1', kind: 'Secret', name, namespace }, {});
    }
    removeSignatures(store);
    for (const definition of store.all('CustomResourceDefinition'))
      store.put({ ...definition, status: { conditions: [{ type: 'Established', status: 'True' }] } }, 'the server');
    const speaking = this.#runKubelets(store);
    initialiseNodes(store);
    this.networkPods.settle(store, speaking);
    const networked = store.all('DaemonSet').some(({ metadata }) => !metadata.name.startsWith('kube-proxy'));
    for (const node of store.all('Node'))
      this.#readiness(node, store, { machine: speaking.get(node.metadata.name), networked });
    settlePods(store, { nowMs: now, speaks: (node) => speaking.has(node) });
    const hasKubeVip = store.all('Pod').some(({ metadata }) => metadata.name.startsWith('kube-vip-'));
    for (const [node, machine] of speaking)
      if (hasKubeVip || !outlineOf(machine).isPlain)
        showStaticPod(store, node, 'kube-vip', machine.files.get(KUBE_VIP)?.content);
  }

  /** Lets each kubelet bootstrap and register its node. Returns the machines whose kubelet can reach the API server, by node name. */
  #runKubelets(store: KubeStore): ReadonlyMap<string, SimMachine> {
    this.#settleVirtualIps();
    const servers = new Map([...this.#servers.keys()].map((id) => [id, this.#server(id)]));
    const serverOn = (id: HostId) => servers.get(id);
    const speaking = new Map<string, SimMachine>();
    for (const machine of this.#options.machines.values()) {
      const { joining } = outlineOf(machine);
      if (joining !== null && this.#reach(machine, joining.server, serverOn) === store)
        this.#bootstrap(machine, joining, store);
      const { kubelet } = outlineOf(machine);
      if (kubelet === null || this.#reach(machine, kubelet.server, serverOn) !== store) continue;
      this.#register(machine, kubelet, store);
      speaking.set(kubelet.nodeName, machine);
    }
    return speaking;
  }

  /** Simulates the TLS bootstrap: a kubelet that has only a valid bootstrap token gets a certificate and a kubeconfig. */
  #bootstrap(machine: SimMachine, known: SimLogin, store: KubeStore): void {
    if (!tokenLives(store, known.token)) return;
    const { content = '' } = machine.files.get(KUBERNETES_CA) ?? {};
    const user = `system:node:${known.nodeName}`;
    const now = this.#options.wallMs() / 1000;
    machine.putFile(KUBELET_CERTIFICATE, `of ${user}\n`, '600', now);
    machine.putFile(KUBECONFIG, kubeconfigText(user, known.server, content), '600', now);
  }

  /**
   * Registers a machine's node. A kubelet does this only once, at startup. If the Node already exists, the kubelet updates only its own fields. If the Node is
   * deleted later, the running kubelet does not create it again: https://github.com/kubernetes/kubernetes/issues/71398
   */
  #register(machine: SimMachine, kubelet: SimKubelet, store: KubeStore): void {
    const { machineId, boots } = machine;
    const { pid } = kubelet;
    const known = this.#registered.get(machine.id);
    const hasRegistered = known?.pid === pid && known.boots === boots && known.machineId === machineId;
    if (hasRegistered && known.store === store) return;
    this.#registered.set(machine.id, { machineId, boots, pid, store });
    const { nodeName: name, labels, taints, version } = kubelet;
    const nodeInfo = { kubeletVersion: gitVersion(version), machineID: machine.machineId, bootID: machine.bootId };
    const own = { 'kubernetes.io/hostname': machine.id, 'kubernetes.io/os': 'linux' };
    if (!hasRegistered) admitAgain(store, name, machine.files.get(paths.nodeKubeletConfig)?.content ?? '');
    const node = store.find({ apiVersion: 'v1', kind: 'Node', name });
    if (node !== undefined) {
      const { metadata } = node;
      const status = node.status as { nodeInfo?: { kubeletVersion?: string; bootID?: string } } | undefined;
      const { bootID = machine.bootId } = status?.nodeInfo ?? {};
      const isKnown =
        Object.entries(own).every(([key, value]) => metadata.labels?.[key] === value) &&
        status?.nodeInfo?.kubeletVersion === nodeInfo.kubeletVersion &&
        bootID === machine.bootId;
      const labels = { ...metadata.labels, ...own };
      if (!isKnown)
        store.put({ ...node, metadata: { ...metadata, labels }, status: { ...status, nodeInfo } }, 'kubelet');
      return;
    }
    if (hasRegistered) return;
    store.put(
      {
        apiVersion: 'v1',
        kind: 'Node',
        metadata: { name, labels: { ...own, ...labels } },
        spec: { taints: [{ key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' }, ...taints] },
        status: {
          conditions: [],
          nodeInfo,
        },
      },
      'kubelet',
    );
  }

  #readiness(node: KubeObject, store: KubeStore, by: { machine: SimMachine | undefined; networked: boolean }): void {
    const now = this.#options.wallMs();
    const { name } = node.metadata;
    const { machine, networked } = by;
    const speaks = machine !== undefined;
    const known = this.#readySince.get(name);
    // A node keeps its readiness when its kubelet loses the API server for a short time. Only a reboot or a missing pod network resets it.
    if (!networked) this.#readySince.delete(name);
    else if (speaks && known?.boots !== machine.boots) this.#readySince.set(name, { boots: machine.boots, at: now });
    if (speaks) this.#lostSince.delete(name);
    else this.#lostSince.set(name, this.#lostSince.get(name) ?? now);
    const silent = !speaks && now >= (this.#lostSince.get(name) ?? now) + LOST_MS;
    const ready = now >= (this.#readySince.get(name)?.at ?? Number.POSITIVE_INFINITY) + READY_MS;
    if (!speaks && !silent) return;
    const state = silent ? 'silent' : ready ? 'ready' : 'waiting';
    if (this.#shown.get(node) === state) return;
    const { taint, ...condition } = NODE_STATES[state];
    const { taints = [] } = node.spec as { taints?: readonly { key: string }[] };
    const others = taints.filter(({ key }) => !OF_READINESS.has(key));
    const added = taint === null ? [] : [{ key: `node.kubernetes.io/${taint}`, effect: 'NoSchedule' }];
    const spec = { ...(node.spec as object), taints: [...added, ...others] };
    const status = { ...(node.status as object), conditions: [{ type: 'Ready', ...condition }] };
    this.#shown.set(store.put({ ...node, spec, status }, 'node controller'), state);
  }
}

/** Returns the address in `host:port`. */
const addressIn = memoize((endpoint) => endpoint.replace(/:\d+$/, '').replace(/^\[|\]$/g, ''));

/** Returns the addresses at which an API server with this manifest finds etcd. */
const etcdAddresses = memoize((manifest) =>
  (commandOf(manifest).get('etcd-servers') ?? '')
    .split(',')
    .map((url) => new URL(url || 'https://127.0.0.1:2379').hostname.replace(/^\[|\]$/g, '')),
);

/** Whether a bootstrap token is valid: its Secret exists, and contains the token's secret part. */
export function tokenLives(store: KubeStore, token: string): boolean {
  const [id = '', half = ''] = token.split('.');
  const ref = { apiVersion: 'v1', kind: 'Secret', namespace: 'kube-system', name: `bootstrap-token-${id}` };
  const secret = store.find(ref)?.data as { 'token-secret'?: string } | undefined;
  return secret?.['token-secret'] === Buffer.from(half).toString('base64');
}

export function expiryOf(secret: KubeObject): number {
  const { expiration } = secret.data as { expiration?: string };
  if (expiration === undefined) return Number.POSITIVE_INFINITY;
  return Date.parse(Buffer.from(expiration, 'base64').toString());
}
