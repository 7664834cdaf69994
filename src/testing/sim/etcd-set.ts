import { ports } from '../../etcd-cluster/render/names.ts';
import { formOfPod } from '../../etcd-cluster/render/tls-form.ts';
import { refOf as ownRef } from '../../facts/kube-refs.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { memoize } from '../../model/memoize.ts';
import { publicKeySha256 } from '../../model/x509.ts';
import type { Clock } from '../../ports/clock.ts';
import type { EtcdAdmin } from '../../ports/etcd-admin.ts';
import type { Issuer } from '../../ports/issuer.ts';
import type { KubeApi, KubeApplied, KubeRef } from '../../ports/kube-api.ts';
import { authoritiesIn } from '../../ports/rotation.ts';
import type { Vault } from '../../ports/vault.ts';
import { portWith } from '../world.ts';
import { CertManager } from './cert-manager.ts';
import { failed, okay } from './etcd-admin.ts';
import { SetNodes } from './etcd-set-nodes.ts';
import { injected, isMissing, type PodRules, refusedPod, SetRestores } from './etcd-set-restores.ts';
import { fixtureIssuer } from './issuer.ts';
import { KUBECTL, KubeStore } from './kube-store.ts';
import { REMOVED, SetMembers } from './set-members.ts';
import { clearVault, emptyVault, simVault } from './vault.ts';

/** A simulated keelson process, with its ports to the cluster. */
export interface SimProcess {
  readonly kube: KubeApi;
  readonly etcd: EtcdAdmin;
  readonly asPeer: Pick<EtcdAdmin, 'status'>;
  readonly asVault: Pick<EtcdAdmin, 'acceptsOther' | 'servedCertificate'>;
  readonly vault: Vault;
  readonly pki: Issuer;
  readonly clock: Clock;
  /** Sends a file to a pod. */
  readonly sendToPod: (to: { pod: string }) => Promise<void>;
  /** Returns the number of write calls that the process has made. */
  readonly writes: () => number;
  /** Resolves when the process is killed. After that, none of its calls ever returns. */
  readonly died: Promise<void>;
}

/**
 * A simulated Kubernetes cluster with one etcd StatefulSet: the API server, the relevant controllers, the scheduler, the kubelets and etcd. Time passes only
 * during calls to `sleep`. Volumes of the class `elastic` can be expanded, volumes of `zonal` are bound to a zone, and `empty` provisions no volumes.
 */
export type SimSet = ReturnType<typeof simSet>;

interface Pod {
  /** The pod template from which the pod was created, as JSON. */
  revision: string;
  /** The CAs that the member loaded at startup, by the name of the certificate's Secret. */
  trusts: Readonly<Record<string, string>>;
  /** The certificates that the kubelet has mounted in the pod, by the name of their Secret. */
  shows: Readonly<Record<string, string>>;
  /** The pod's node; undefined until the pod is scheduled. */
  node?: string;
  runs: boolean;
  startedAt?: string;
  /** The termination message of the previous container. Kubernetes still shows it while the next container runs. */
  lastWords: string;
  /** The end of the kubelet's back-off. The crashed container is not restarted before this time. */
  waitsUntilMs?: number;
  /** The kubelet reports a restarted container as running until this time, although it exits at once. */
  seemsToRunUntilMs?: number;
}

interface PodTemplate {
  metadata?: KubeObject['metadata'];
  spec?: { securityContext?: { runAsUser?: number }; containers?: readonly { image: string }[] };
}

interface ClaimTemplate {
  metadata: { name: string };
  spec: { storageClassName?: string };
}

interface StatefulSet extends KubeObject {
  spec: {
    replicas: number;
    template: unknown;
    updateStrategy: { rollingUpdate: { partition: number } };
    volumeClaimTemplates: readonly ClaimTemplate[];
  };
}

const STARTS_MS = 1_000;
const BACK_OFF_MS = 300_000;
/** How long a slow kubelet takes to update a mounted Secret. Pods with an even ordinal have a slow kubelet. */
const BRINGS_MS = 60_000;

export interface SimSetOptions {
  /** The real certificate issuer, not a fake. */
  issuer: Issuer;
  /** Ready-made CA certificates in PEM, which the simulated cert-manager uses when it creates a CA. */
  authorities: readonly string[];
}

export function simSet(name: string, { issuer, authorities }: SimSetOptions) {
  const namespace = 'default';
  const store = new KubeStore();
  const certManager = new CertManager(store, authorities);
  const nodes = new SetNodes(store, namespace);
  const pods = new Map<string, Pod>();
  const vault = emptyVault();
  const previews = new Map<string, KubeApplied>();
  const rules: PodRules = { mesh: false, quota: false, full: false, label: null, owner: null };
  let reconciled: Readonly<Record<string, unknown>> | null = null;
  /** The pod template that all pods had when they were last all ready. Pods below the partition are created from this template. */
  let currentRevision = '';
  /** Whether the StatefulSet was deleted without its pods. */
  let isOrphaned = false;
  let nowMs = 0;

  const now = () => new Date(Date.UTC(2026, 0, 1) + nowMs);

  const setRef: KubeRef = { apiVersion: 'apps/v1', kind: 'StatefulSet', name, namespace };
  const dataOf = (kind: string, named: string): Readonly<Record<string, string>> | undefined => {
    const found = store.find({ apiVersion: 'v1', kind, name: named, namespace });
    return (found as { data?: Readonly<Record<string, string>> } | undefined)?.data;
  };
  const [peers, clients] = [`${name}-server-tls`, `${name}-client-tls`];
  const secretAt = (port: number): string => (port === ports.peer ? peers : clients);
  const textIn = (secret: string, key: string) =>
    Buffer.from(dataOf('Secret', secret)?.[key] ?? '', 'base64').toString();
  const caIn = (secret: string): string => textIn(secret, 'ca.crt');
  const trusted = (secret: string): string => dataOf('ConfigMap', `${name}-trust`)?.['ca.crt'] ?? caIn(secret);
  const trustedNow = () => ({ [peers]: trusted(peers), [clients]: trusted(clients) });
  const issued = () => ({ [peers]: caIn(peers), [clients]: caIn(clients) });
  const shows = (pod: string, secret: string): string => pods.get(pod)?.shows[secret] ?? '';
  /** Returns the certificate that a pod serves. A certificate of an old CA is represented by that CA. */
  const leafOf = (pod: string, secret: string): string =>
    shows(pod, secret) === caIn(secret) ? textIn(secret, 'tls.crt') : shows(pod, secret);
  const versionOf = (pod: string): string => /etcd:v([\d.]+)/.exec(pods.get(pod)?.revision ?? '')?.[1] ?? '3.6.8';
  const members = new SetMembers(name, {
    running: () => [...pods].flatMap(([pod, { runs }]) => (runs ? [pod] : [])),
    speechOf: (pod) => formIn(pods.get(pod)?.revision ?? '{}').peers,
    accepts: (pod, other) => accepts(pods.get(pod)?.trusts[peers], shows(other, peers)),
    shows: (pod, port) => leafOf(pod, port === 'peer' ? peers : clients),
    // keelson reloads its trusted CAs before each connection, so the current ones are used here.
    isTrusted: (pod) =>
      // While any member has no TLS for clients, all members accept plain connections, so no certificate is checked.
      [...pods.values()].some(({ revision }) => formIn(revision).clients === 'plain') ||
      (accepts(`${caIn(clients)}${trusted(clients)}`, shows(pod, clients)) &&
        (shows(pod, clients) === '' || accepts(pods.get(pod)?.trusts[clients], caIn(clients)))),
    versionOf,
    bootstrap: () => ({ ...dataOf('ConfigMap', `${name}-bootstrap`), ...dataOf('ConfigMap', `${name}-founded`) }),
  });

  const restores = new SetRestores(store, nodes, members);

  function nodeOf(pod: string): string | undefined {
    const node = pods.get(pod)?.node;
    return nodes.has(node) ? node : undefined;
  }

  function claimsOf(pod: string): string[] {
    const claims = store.all('PersistentVolumeClaim').map(({ metadata }) => metadata.name);
    return claims.filter((claim) => claim.endsWith(`-${pod}`));
  }

  /** Schedules a pod on a node that has no other member. */
  function place(pod: string, state: Pod): void {
    if (nodeOf(pod) !== undefined) return;
    const node = nodes.nodeFor(templateIn(state.revision).spec, claimsOf(pod), [...pods.keys()].map(nodeOf));
    if (node === undefined) return;
    state.node = node;
    nodes.bind(claimsOf(pod), node);
  }

  /** Runs one round of the controllers, the scheduler and the kubelets. */
  function tick(): void {
    certManager.tick();
    bring();
    const set = store.find(setRef) as StatefulSet | undefined;
    control(set);
    if (reconciled !== null) counted(store.find(setRef), store.mergePatch(setRef, { spec: reconciled }));
    for (const [pod, state] of pods) {
      place(pod, state);
      if (state.runs || state.node === undefined || lacksImage(state) || nowMs < (state.waitsUntilMs ?? 0)) continue;
      if (lacksSecret(state)) continue;
      Object.assign(state, { trusts: trustedNow(), shows: issued() });
      if (isDenied(state)) state.waitsUntilMs = nowMs + BACK_OFF_MS;
      const words = isDenied(state) ? 'open /data/.touch: permission denied' : (wrongFlag(state) ?? members.start(pod));
      state.runs = words === '';
      state.startedAt = now().toISOString();
      state.lastWords = words || state.lastWords;
    }
    for (const pod of pods.keys()) showPod(pod, set);
    restores.tick();
  }

  function isDenied({ revision }: Pod): boolean {
    return rules.owner !== null && templateIn(revision).spec?.securityContext?.runAsUser !== rules.owner;
  }

  /** Returns the message with which etcd exits if `snapshot-count` is no number. */
  function wrongFlag({ revision }: Pod): string | undefined {
    return /--snapshot-count=\D/.test(revision) ? 'invalid value for flag -snapshot-count: parse error' : undefined;
  }

  /** Whether the pod mounts a Secret that does not exist. The kubelet does not start such a pod. */
  function lacksSecret({ revision }: Pod): boolean {
    return [peers, clients].some(
      (secret) => revision.includes(`"${secret}"`) && dataOf('Secret', secret) === undefined,
    );
  }

  function lacksImage({ revision }: Pod): boolean {
    return templateIn(revision).spec?.containers?.some(isMissing) === true;
  }

  /** Updates the Secrets that are mounted in the pods: at once for odd ordinals, once a minute for even ones. */
  function bring(): void {
    const isSlowToo = Math.floor(nowMs / BRINGS_MS) > Math.floor((nowMs - STARTS_MS) / BRINGS_MS);
    for (const [pod, state] of pods) if (isSlowToo || /[13579]$/.test(pod)) state.shows = issued();
  }

  function control(set: StatefulSet | undefined): void {
    if (set === undefined && isOrphaned) return;
    isOrphaned = false;
    const wanted = set === undefined ? 0 : set.spec.replicas;
    for (const pod of pods.keys()) if (Number(/\d+$/.exec(pod)?.[0]) >= wanted) removePod(pod);
    if (set === undefined) return;
    const updateRevision = revisionOf(set);
    const { partition } = set.spec.updateStrategy.rollingUpdate;
    const all =
      pods.size >= wanted &&
      [...pods].every(([pod, { revision }]) => revision === updateRevision && members.serves(pod));
    if (all || currentRevision === '') currentRevision = updateRevision;
    const status = { observedGeneration: set.metadata.generation, updateRevision };
    store.put({ ...set, status }, 'the controller');
    for (let ordinal = 0; ordinal < wanted; ordinal += 1) {
      const pod = `${name}-${ordinal}`;
      if (nodeOf(pod) === undefined) for (const template of set.spec.volumeClaimTemplates) makeClaim(pod, template);
      if (pods.has(pod)) continue;
      const revision = ordinal < partition ? currentRevision : updateRevision;
      const refused = refusedPod(JSON.parse(revision), rules);
      if (refused !== null) {
        const metadata = { name: `${pod}.1`, namespace };
        const involvedObject = { kind: 'StatefulSet', name };
        const event = { reason: 'FailedCreate', message: refused.message, involvedObject };
        store.put({ apiVersion: 'v1', kind: 'Event', metadata, ...event }, 'the controller');
        continue;
      }
      pods.set(pod, { revision, trusts: trustedNow(), shows: issued(), runs: false, lastWords: '' });
    }
    for (let ordinal = wanted - 1; ordinal >= partition; ordinal -= 1) {
      const pod = `${name}-${ordinal}`;
      const isOld = pods.get(pod)?.revision !== updateRevision;
      if (isOld) removePod(pod);
      if (isOld || !members.serves(pod)) return;
    }
  }

  function makeClaim(pod: string, { metadata, spec }: ClaimTemplate): void {
    const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', name: `${metadata.name}-${pod}`, namespace };
    if (store.find(claim) !== undefined) return;
    const { apiVersion, kind, ...named } = claim;
    const creationTimestamp = new Date(nowMs).toISOString();
    store.put({ apiVersion, kind, metadata: { ...named, creationTimestamp }, spec }, 'the controller');
    if (metadata.name === 'etcd-data') members.empty(pod);
  }

  function showPod(pod: string, set: StatefulSet | undefined): void {
    const state = pods.get(pod);
    if (state === undefined || set === undefined) return;
    const conditions = [{ type: 'Ready', status: members.serves(pod) ? 'True' : 'False' }];
    if (nodeOf(pod) === undefined) {
      const message = 'no node is available';
      const scheduled = { type: 'PodScheduled', status: 'False', message };
      store.put(
        { ...podObject(pod), status: { phase: 'Pending', conditions: [...conditions, scheduled] } },
        'the scheduler',
      );
      return;
    }
    const reason = lacksSecret(state) ? 'ContainerCreating' : lacksImage(state) ? 'ErrImagePull' : 'CrashLoopBackOff';
    const message = state.lastWords === REMOVED ? {} : { message: state.lastWords };
    const seemsToRun = state.runs || nowMs < (state.seemsToRunUntilMs ?? 0);
    const etcd = {
      name: 'etcd',
      state: seemsToRun ? { running: { startedAt: state.startedAt } } : { waiting: { reason } },
      lastState: state.lastWords === '' ? {} : { terminated: message },
    };
    const containerStatuses = rules.mesh ? [{ name: 'linkerd-proxy', state: { running: {} } }, etcd] : [etcd];
    store.put({ ...podObject(pod), status: { phase: 'Running', conditions, containerStatuses } }, 'the kubelet');
  }

  function podObject(pod: string): KubeObject {
    const revision = pods.get(pod)?.revision ?? '{}';
    const { metadata, spec } = templateIn(revision);
    const labels = { app: name, 'controller-revision-hash': revision };
    const { annotations = {} } = metadata ?? {};
    const nodeName = nodeOf(pod);
    const placed = nodeName === undefined ? spec : { ...(spec as object), nodeName };
    const own = { name: pod, namespace, labels, annotations };
    return injected({ apiVersion: 'v1', kind: 'Pod', metadata: own, spec: placed }, rules);
  }

  /** Deletes a volume claim. If a scheduled pod still uses the claim, it is only marked for deletion. */
  function removeClaim(ref: KubeRef): ReturnType<KubeStore['remove']> {
    const claim = store.find(ref);
    const [, template, pod = ''] = /^(etcd-[a-z]+)-(.*)$/.exec(ref.name) ?? [];
    if (claim !== undefined && nodeOf(pod) !== undefined) {
      const metadata = { ...claim.metadata, deletionTimestamp: '2026-01-01T00:00:00Z' };
      store.put({ ...claim, metadata }, 'the server');
      return { is: 'ok', pending: true };
    }
    if (template === 'etcd-data') members.empty(pod);
    return store.remove(ref);
  }

  function removePod(pod: string): void {
    pods.delete(pod);
    for (const { apiVersion, kind, metadata } of store.all('PersistentVolumeClaim'))
      if (metadata.name.endsWith(`-${pod}`) && metadata.deletionTimestamp !== undefined)
        removeClaim({ apiVersion, kind, name: metadata.name, namespace });
    store.remove({ apiVersion: 'v1', kind: 'Pod', name: pod, namespace });
  }

  /** Increments `metadata.generation` when a write has changed the object's spec, as the API server does. */
  function counted<T extends { is: string; object?: KubeObject }>(before: KubeObject | undefined, answer: T): T {
    const { object } = answer;
    if (answer.is !== 'ok' || object === undefined) return answer;
    if (before !== undefined && JSON.stringify(before.spec) === JSON.stringify(object.spec)) return answer;
    const generation = Number(before?.metadata.generation ?? 0) + 1;
    return { ...answer, object: store.put({ ...object, metadata: { ...object.metadata, generation } }, 'the server') };
  }

  const refOf = (object: KubeObject): KubeRef => ({ ...ownRef(object), namespace });

  function sleepFor(ms: number): void {
    const before = Math.floor(nowMs / STARTS_MS);
    nowMs += Math.max(1, ms);
    if (Math.floor(nowMs / STARTS_MS) > before) tick();
  }

  function begun(killedAt?: number): SimProcess {
    let writes = 0;
    let alive = true;
    const { promise: died, resolve: die } = Promise.withResolvers<void>();

    async function look<T>(effect: () => T): Promise<T> {
      return alive ? effect() : never();
    }

    async function call<T>(effect: () => T): Promise<T> {
      if (!alive) return never();
      writes += 1;
      const answer = effect();
      return writes === killedAt ? end() : answer;
    }

    function end(): Promise<never> {
      alive = false;
      die();
      return never();
    }

    const clock: Clock = {
      now,
      monotonicMs: () => nowMs,
      sleep: async (ms, signal) => {
        if (!alive) return never();
        signal?.throwIfAborted();
        sleepFor(ms);
      },
    };
    const kube = portWith<KubeApi>('kube', {
      nameRun: () => {},
      get: (_call, ref) => look(() => store.get(ref)),
      list: (_call, kind, query) => look(() => store.list(kind, query)),
      preview: (_call, object, options) => look(() => refusal(object) ?? preview(object, options)),
      apply: (_call, object, options) =>
        call(() => {
          const before = store.find(refOf(object));
          const { resourceVersion } = object.metadata;
          if (resourceVersion !== undefined && resourceVersion !== before?.metadata.resourceVersion)
            return { is: 'conflict' as const, message: 'the object has been modified' };
          const refused = refusal(object);
          if (refused !== null) return refused;
          return counted(before, store.apply(object, options));
        }),
      mergePatch: (_call, ref, patch) => call(() => counted(store.find(ref), store.mergePatch(ref, patch))),
      create: (_call, object, { dryRun = false } = {}) =>
        (dryRun ? look : call)(() => {
          const refused = object.kind === 'Pod' ? (refusedPod(object, rules) ?? overQuota()) : null;
          return refused ?? (dryRun ? store.copy() : store).create(injected(object, rules));
        }),
      remove: (_call, ref, options) =>
        call(() => {
          if (ref.kind === 'PersistentVolumeClaim') return removeClaim(ref);
          if (ref.kind === 'Pod') removePod(ref.name);
          if (ref.kind === 'StatefulSet') {
            isOrphaned = options?.propagation === 'Orphan';
            currentRevision = '';
          }
          return store.remove(ref, options);
        }),
    });

    return {
      kube,
      etcd: members.admin(call, look),
      asPeer: portWith<EtcdAdmin>('etcd', {
        status: ({ host }) =>
          look(() => {
            // The call always fails, because etcd refuses a peer that connects from an unknown address. Only the reason shows whether the certificate was
            // accepted.
            const isAccepted = accepts(pods.get(host)?.trusts[peers], caIn(peers));
            return failed(isAccepted ? 'unreachable' : 'tls', 'the connection ended');
          }),
      }),
      asVault: {
        acceptsOther: ({ host, port }) =>
          look(() => {
            const other = vault.rotation ? authoritiesIn(vault.rotation).other.certificate : null;
            if (other === null || pods.get(host)?.runs !== true) return failed<boolean>('unreachable', 'no connection');
            return okay(accepts(pods.get(host)?.trusts[secretAt(port)], other));
          }),
        servedCertificate: ({ host, port }) => look(() => okay({ pem: shows(host, secretAt(port)), chain: [] })),
      },
      vault: simVault(
        () => vault,
        (what, effect) => (what.startsWith('read') ? look : call)(effect),
      ),
      pki: fixtureIssuer(issuer, (work) => work),
      died,
      writes: () => writes,
      clock,
      sendToPod: ({ pod: name }) =>
        call(() => {
          const pod = store.find({ apiVersion: 'v1', kind: 'Pod', name, namespace });
          if (pod === undefined) throw new Error(`there is no pod ${name}`);
          restores.send(pod);
        }),
    };
  }

  function overQuota() {
    if (!rules.full || pods.size === 0) return null;
    return { is: 'refused', status: 403, reason: 'Forbidden', message: 'exceeded quota: compute' } as const;
  }

  /** Returns the result of a dry run. It is cached, because it depends only on the stored object and the submitted one. */
  function preview(object: KubeObject, options: { whole?: boolean } = {}): KubeApplied {
    const key = `${store.find(refOf(object))?.metadata.resourceVersion} ${JSON.stringify([object, options])}`;
    const known = previews.get(key) ?? store.copy().apply(object, { force: true, ...options });
    previews.set(key, known);
    return known;
  }

  /** Returns why the API server refuses a change to an object; null when it accepts the change. */
  function refusal(object: KubeObject) {
    const before = store.find(refOf(object));
    if (before === undefined) return null;
    const refused = (message: string) => ({ is: 'refused', status: 422, reason: 'Invalid', message }) as const;
    if (object.kind === 'StatefulSet') {
      const volumesOf = ({ spec }: KubeObject) => JSON.stringify((spec as StatefulSet['spec']).volumeClaimTemplates);
      if (volumesOf(before) !== volumesOf(object)) return refused('updates to volumeClaimTemplates are forbidden');
    }
    const { storageClassName } = (before.spec ?? {}) as { storageClassName?: string };
    if (object.kind !== 'PersistentVolumeClaim' || storageClassName === 'elastic') return null;
    return refused('the storageclass that provisions the pvc must support resize');
  }

  return {
    /** Starts a keelson process. If `killedAt` is given, the process is killed at its write call with that number: the write takes effect, but never returns. */
    start: begun,
    /** The safety violations that have occurred. Tests expect this list to stay empty. */
    wrong: members.wrong,
    /** The policies of the namespace: what is injected into pods, and what pods must satisfy. */
    rules,
    /** Patches `spec` into the StatefulSet every second, as a GitOps controller would. Pass null to stop. */
    reconcile: (spec: typeof reconciled) => {
      reconciled = spec;
    },
    /** Applies manifests without keelson, as kubectl or a GitOps tool would. */
    kubectlApply: (objects: readonly KubeObject[]) => {
      for (const object of objects)
        counted(store.find(refOf(object)), { is: 'ok', object: store.put(object, KUBECTL) });
    },
    /** Removes a member's node from the cluster, so that its volume is unavailable. Returns a function that brings the node back. */
    loseNode: (pod: string) => {
      const node = nodeOf(pod) ?? '';
      store.remove({ apiVersion: 'v1', kind: 'Node', name: node });
      removePod(pod);
      for (let n = 0; n < 3; n += 1) tick();
      return () => nodes.add(Number(node.replace('node-', '')));
    },
    /** Removes all nodes except the first `count`. */
    keepNodes: (count: number) => {
      for (const { apiVersion, kind, metadata } of store.all('Node').slice(count))
        store.remove({ apiVersion, kind, name: metadata.name });
    },
    /** Simulates a node restart in which the disk with the member's volume is mounted a few seconds after its container has started. */
    mountLate: (pod: string) => {
      const mount = members.unmount(pod);
      removePod(pod);
      for (let n = 0; n < 3; n += 1) tick();
      mount();
      for (let n = 0; n < 3; n += 1) tick();
    },
    /** Deletes the Secret of keelson's CA in cert-manager. cert-manager then creates a new CA. */
    loseCa: () => {
      store.remove({ apiVersion: 'v1', kind: 'Secret', name: `${name}-ca`, namespace });
      tick();
    },
    /** Gives an issuer of the user's the CA `pem`. cert-manager then issues its certificates again. */
    renewCa: (issuerName: string, pem: string) => certManager.renew(issuerName, pem),
    /** Returns the etcd versions of the members that serve. */
    versions: () => [...pods.keys()].filter((pod) => members.serves(pod)).map(versionOf),
    vault,
    /** Simulates using the vault of another etcd, which has a different CA. */
    swapVault: () => {
      if (vault.ca !== null) vault.ca = { ...vault.ca, certificate: authorities[0] ?? '' };
    },
    /** Copies the vault. Returns a function that swaps the vault and the copy. */
    copyVault: () => {
      let copy = { rotation: null, ...vault };
      return () => {
        const present = { rotation: null, ...vault };
        Object.assign(vault, copy);
        copy = present;
      };
    },
    /** Returns what a client loads from the client Secret now. */
    client: () => ({ trusts: caIn(clients), shows: caIn(clients) }),
    /** Whether the client and every member accept each other's certificate. */
    serves: (client: { trusts: string; shows: string }) =>
      [...pods].every(
        ([pod, { trusts }]) => accepts(trusts[clients], client.shows) && accepts(client.trusts, shows(pod, clients)),
      ),
    /** Empties the vault, to simulate a user who does not have it. */
    loseVault: () => clearVault(vault),
    /** Tells the invariants that the user has removed this etcd on purpose. */
    wasReset: () => members.forget(),
    /** Deletes the ConfigMap that marks the bootstrap as complete. */
    forgetFounding: () => {
      store.remove({ apiVersion: 'v1', kind: 'ConfigMap', name: `${name}-founded`, namespace });
    },
    /** Cordons the node of a member, so that no new pods are scheduled on it. Returns a function that undoes this. */
    cordon: (pod: string) => {
      const node = store.find({ apiVersion: 'v1', kind: 'Node', name: nodeOf(pod) ?? '' });
      if (node !== undefined) store.put({ ...node, spec: { unschedulable: true } }, 'somebody');
      return () => nodes.add(Number(node?.metadata.name.replace('node-', '') ?? 0));
    },
    /** Deletes all pods, as after a power cut. The controller creates them again. */
    evictAll: () => {
      for (const pod of pods.keys()) removePod(pod);
      for (let n = 0; n < 3; n += 1) tick();
    },
    /** Erases the volume of a member, and deletes its pod. */
    wipe: (pod: string) => {
      members.empty(pod);
      removePod(pod);
      for (let n = 0; n < 3; n += 1) tick();
    },
    /** Restarts the container of a member that keeps crashing. The kubelet notices its next exit only after some seconds. */
    restartCrashing: (pod: string) => {
      Object.assign(pods.get(pod) ?? {}, { seemsToRunUntilMs: nowMs + 4_000 });
      tick();
    },
    /** Advances the simulated time while no keelson process is running. */
    pass: (seconds: number) => {
      for (let n = 0; n < seconds; n += 1) sleepFor(1_000);
    },
  };
}

/** Whether the CA bundle `trusted` accepts certificates of the CA `shown`. Keys are compared, because a renewed CA may keep its key. */
function accepts(trusted: string | undefined, shown: string): boolean {
  if (trusted === undefined || trusted.includes(shown)) return trusted !== undefined;
  const blocks = trusted.match(/-----BEGIN[^-]+-----[^-]+-----END[^-]+-----/g) ?? [];
  return blocks.some((block) => keyIn(block) === keyIn(shown));
}

const keyIn = memoize(publicKeySha256);

const templateIn = memoize((revision): PodTemplate => JSON.parse(revision));

/** Returns the TLS settings of a pod template that is given as JSON. */
const formIn = memoize((revision) => formOfPod(JSON.parse(revision)));

/** Returns a promise that never settles. All calls of a killed process return it. */
function never(): Promise<never> {
  return new Promise(() => undefined);
}

function revisionOf({ spec }: StatefulSet): string {
  return JSON.stringify(spec.template);
}
