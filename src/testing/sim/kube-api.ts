import { hasExpired, isRenewalOf } from '../../model/authority.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { tokenKeyId } from '../../model/token-key.ts';
import { certificatesIn, isTrusted, publicHalvesIn } from '../../model/trusted.ts';
import type { KubeApi, KubeCall, KubeReadiness, KubeRefused } from '../../ports/kube-api.ts';
import { deniedByPolicy } from './admission.ts';
import { KUBERNETES_CA, SERVED } from './kube.ts';
import type { KubeStore } from './kube-store.ts';
import { dnsEndpoints } from './kubeadm-inert.ts';
import { KUBELET_CONFIG } from './kubelet.ts';
import { LOGGED } from './network-pods.ts';
import { podSecurityWarnings } from './pod-security.ts';
import { evictPod, removePod } from './pods.ts';
import type { InProcess } from './ports.ts';

/** The connection timeout. */
const GIVE_UP_MS = 5_000;
const WRITES = /^(?:apply|patch|create|remove|evict) /;
const CHECKS = ['ping', 'log', 'etcd', 'poststarthook/rbac/bootstrap-roles', 'shutdown'];

/** Simulates the Kubernetes API client of one keelson process. It trusts the vault's CA, unless it has `borrowed` a machine's kubeconfig. */
export function simKubeApi(own: InProcess, borrowed?: { ca: string }): KubeApi {
  const { sim, gate } = own;
  const { kube, machines } = sim;

  function unreachable(on: HostId): never {
    throw new KeelsonError('kube.unreachable', `the API server on ${on} cannot be reached: it does not answer`, {
      host: on,
    });
  }

  async function asked<T>(what: string, { on, signal }: KubeCall, body: () => T): Promise<T> {
    signal.throwIfAborted();
    // `body` runs at most once, even if the gate repeats the call, because the real adapter retries only idempotent writes.
    let done: { answer: T } | null = null;
    try {
      return await gate.call<T>({
        what: `kube ${what}`,
        host: on,
        effect: () => {
          done ??= { answer: body() };
          return done.answer;
        },
        onLost: () => unreachable(on),
        onIssue: () => {
          if (WRITES.test(what)) sim.watch.wroteElsewhere(own.run, `the API server on ${on} received ${what}`);
        },
      });
    } catch (error) {
      if (error instanceof KeelsonError && error.code === 'kube.unreachable') await gate.sleep(GIVE_UP_MS);
      throw error;
    }
  }

  /**
   * Returns the object store of the machine's API server, or `without-etcd` if that server cannot reach etcd. Throws when no trusted connection is possible.
   */
  function serverOn(on: HostId): 'without-etcd' | KubeStore {
    const machine = machines.get(on);
    if (machine === undefined || !sim.answers(on)) unreachable(on);
    const server = kube.server(on);
    if (server.is === 'down')
      throw new KeelsonError('kube.not-listening', `nothing accepts connections on the API server's port of ${on}`, {
        host: on,
      });
    const authority = borrowed?.ca ?? sim.vault.clusterKeys.get('kubernetes-ca')?.public;
    const [signer] = certificatesIn(authority ?? '');
    // TLS knows a CA by its key and name, so another certificate of the same CA does as well until it expires.
    const isValid = (ca: string): boolean => !hasExpired(ca, new Date(sim.clock.wallMs()));
    const trusted = certificatesIn(machine.files.get(KUBERNETES_CA)?.content ?? '').filter(isValid);
    if (signer === undefined || !isValid(signer) || !trusted.some((ca) => ca === signer || isRenewalOf(signer, ca)))
      throw new KeelsonError('kube.tls', `no trusted connection to the API server on ${on}`, { host: on });
    if (kube.servesExpired(on))
      throw new KeelsonError('kube.tls', `the certificate of the API server on ${on} has expired`, { host: on });
    return server.is === 'without-etcd' ? server.is : server.store;
  }

  function verb<T>(what: string, call: KubeCall, body: (store: KubeStore) => T): Promise<T | KubeRefused> {
    return asked(what, call, (): T | KubeRefused => {
      const store = serverOn(call.on);
      return store === 'without-etcd' ? withoutEtcd() : body(store);
    });
  }

  return {
    get: (call, ref) =>
      verb(`get ${ref.kind} ${ref.name}`, call, (store) => {
        const lease = ref.kind === 'Lease' ? kube.leaseOf(ref.name) : null;
        if (lease !== null) return { is: 'ok' as const, object: lease };
        const got = store.get(ref);
        return got.is === 'ok' ? { ...got, object: store.withManagedFields(got.object) } : got;
      }),
    list: (call, kind, query) =>
      verb(`list ${kind.kind}`, call, (store) => {
        const page = store.list(kind, query);
        if (page.is !== 'ok') return page;
        if (kind.kind === 'EndpointSlice') return { ...page, objects: [...page.objects, ...dnsEndpoints(store)] };
        return query.metadataOnly
          ? { ...page, objects: page.objects.map((one) => store.withManagedFields(one)) }
          : page;
      }),
    apply: (call, object, options) =>
      verb(`apply ${object.kind} ${object.metadata.name}`, call, (store) => store.apply(object, options)),
    preview: (call, object) =>
      verb(`preview ${object.kind}`, call, (store) => {
        const [applied, warnings] = [store.copy().apply(object, { force: true }), podSecurityWarnings(store, object)];
        return applied.is === 'ok' && warnings.length > 0 ? { ...applied, warnings } : applied;
      }),
    mergePatch: (call, ref, patch) =>
      verb(`patch ${ref.kind} ${ref.name}`, call, (store) => {
        // A client that has changed kube-proxy reads the progress of its rollout at once.
        if (ref.kind === 'DaemonSet' && ref.name === 'kube-proxy') sim.kube.settleSoon();
        return store.mergePatch(ref, patch);
      }),
    create: (call, object, { dryRun = false } = {}) =>
      dryRun
        ? verb(`try ${object.kind}`, call, (store) => store.copy().create(object))
        : verb(`create ${object.kind}`, call, (store) => deniedByPolicy(store, object) ?? store.create(object)),
    remove: (call, ref, options = {}) =>
      verb(`remove ${ref.kind}`, call, (store) =>
        ref.kind === 'Pod' ? removePod(store, ref, options, sim.clock.wallMs()) : store.remove(ref, options),
      ),
    evict: (call, pod, options = {}) =>
      verb(`evict ${pod.name}`, call, (store) => evictPod(store, pod, options, sim.clock.wallMs())),
    // Charts are tested with the real helm, in test/control-plane.
    installChart: async () => ({ is: 'failed', message: 'the simulation has no helm' }),
    previewChart: async () => ({ is: 'failed', message: 'the simulation has no helm' }),
    podLog: (call, { namespace, name }) =>
      verb(`log ${name}`, call, (store) => {
        const pod = store.find({ apiVersion: 'v1', kind: 'Pod', namespace, name });
        return pod === undefined
          ? ({ is: 'absent' } as const)
          : ({ is: 'ok', text: pod.metadata.annotations?.[LOGGED] ?? '' } as const);
      }),
    // Nobody approves the request of a kubelet that asks the cluster for its serving certificate.
    kubeletHealth: (call, node) =>
      verb(`kubelet ${node}`, call, () => {
        const config = [...machines.values()].find(({ id }) => id === node)?.files.get(KUBELET_CONFIG)?.content ?? '';
        if (!/^serverTLSBootstrap: true$/m.test(config)) return { is: 'ok' } as const;
        const message = 'error trying to reach service: remote error: tls: internal error';
        return { is: 'refused', status: 503, reason: 'ServiceUnavailable', message } as const;
      }),
    servedCertificate: (call) =>
      asked('certificate', call, () => {
        serverOn(call.on);
        return machines.get(call.on)?.files.get(SERVED)?.content ?? '';
      }),
    accepts: (call, { client, kubeletPort, forUser }) =>
      asked('accepts', call, () => {
        if (kubeletPort === undefined) serverOn(call.on);
        else if (!sim.answers(call.on)) unreachable(call.on);
        const path = forUser === undefined ? KUBERNETES_CA : '/etc/kubernetes/pki/front-proxy-ca.crt';
        return isTrusted(client.certificate, machines.get(call.on)?.files.get(path)?.content ?? '');
      }),
    tokenKeys: (call) => {
      const ids = () => publicHalvesIn(kube.tokenKeys().get(call.on)?.accepts ?? '').map(tokenKeyId);
      return verb('token keys', call, () => ({ is: 'ok' as const, ids: ids() }));
    },
    readyz: (call) => asked('readyz', call, () => readiness(serverOn(call.on) !== 'without-etcd')),
    deprecatedUses: (call) => verb('metrics', call, () => ({ is: 'ok' as const, uses: kube.deprecatedUses })),
    version: (call) =>
      asked('version', call, () => {
        serverOn(call.on);
        const gitVersion = kube.versionOn(call.on) ?? '';
        const [major = '', minor = ''] = gitVersion.slice(1).split('.');
        return { is: 'ok', gitVersion, major, minor };
      }),
  };
}

function readiness(ready: boolean): KubeReadiness {
  if (ready) return { is: 'ok', ready, status: 200, failing: [], passing: CHECKS };
  const failing = [{ name: 'etcd', said: 'reason withheld' }];
  return { is: 'ok', ready, status: 500, failing, passing: CHECKS.filter((name) => name !== 'etcd') };
}

function withoutEtcd(): KubeRefused {
  return { is: 'refused', status: 500, reason: 'InternalError', message: 'etcdserver: request timed out' };
}
