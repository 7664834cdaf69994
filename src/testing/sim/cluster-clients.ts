import { componentManifests } from '../../desired/components.ts';
import { paths } from '../../desired/paths.ts';
import { CLUSTER_INFO, dataIn, EXTENSION_TRUST, RESTARTED_FOR } from '../../facts/kube-trust.ts';
import { memoize } from '../../model/memoize.ts';
import { certificatesIn, publicHalvesIn } from '../../model/trusted.ts';
import { publicKeySha256 } from '../../model/x509.ts';
import type { KubeRef } from '../../ports/kube-api.ts';
import { manifestCommand } from '../../render/manifest.ts';
import { flagsOf } from './bootstrap.ts';
import type { KubeStore } from './kube-store.ts';
import type { SimMachine } from './machine.ts';
import { isAccepted, signerOf } from './trust.ts';

const PKI = '/etc/kubernetes/pki';
const ROOT_CA = { apiVersion: 'v1', kind: 'ConfigMap', namespace: 'kube-system', name: 'kube-root-ca.crt' };

/** The credentials that a workload's pods have read at their start. */
interface Held {
  mark: string;
  ca: string;
  tokenKey: string;
}

const textOn = ({ files }: SimMachine, path: string): string => files.get(path)?.content ?? '';
const flagsIn = memoize((manifest) => flagsOf(manifestCommand(manifest)));

/**
 * Simulates who publishes Kubernetes' keys inside a cluster, and who holds a copy. CoreDNS reads its CA only when it
 * starts, and the pod network copies its token, as Calico does. After a restore, pods start before the controller manager.
 */
export class ClusterClients {
  readonly #held = new WeakMap<KubeStore, Map<string, Held>>();

  /** `servers` are the machines whose API servers are ready. Returns what is wrong with their controller managers. */
  settle(store: KubeStore, servers: readonly SimMachine[]): readonly string[] {
    const managers = servers.filter(({ files }) => files.has(componentManifests['kube-controller-manager']));
    const [leader] = managers;
    if (leader === undefined || store.find(CLUSTER_INFO) === undefined) return [];
    const fileOf = (machine: SimMachine, flag: string): string =>
      textOn(
        machine,
        flagsIn(textOn(machine, componentManifests['kube-controller-manager'])).get(flag) ?? `${PKI}/ca.crt`,
      );
    const ca = fileOf(leader, 'root-ca-file');
    const published = dataOf(store, ROOT_CA)['ca.crt'];
    this.#start(store, { ca: published ?? ca, tokenKey: textOn(leader, `${PKI}/sa.key`) });
    if (ca !== '' && ca !== published) publish(store, ROOT_CA, { 'ca.crt': ca });
    for (const server of servers) addCas(store, server);
    return managers
      .filter(
        (machine) =>
          machine.files.has(paths.keyRotation) &&
          certificatesIn(fileOf(machine, 'cluster-signing-cert-file')).length > 1,
      )
      .map(({ id }) => `the controller manager of ${id} refuses a signing file with two CAs`);
  }

  #start(store: KubeStore, read: Omit<Held, 'mark'>): void {
    const held = this.#held.get(store) ?? new Map<string, Held>();
    this.#held.set(store, held);
    for (const { metadata, spec } of [...store.all('Deployment'), ...store.all('DaemonSet')]) {
      const mark = Object(spec).template?.metadata?.annotations?.[RESTARTED_FOR] ?? '';
      if (held.get(metadata.name)?.mark !== mark) held.set(metadata.name, { mark, ...read });
    }
  }

  /** Describes the clients that do not work with this control plane's keys, or that trust a CA which it has dropped. */
  stale(store: KubeStore, server: SimMachine): readonly string[] {
    const [dns, network] = ['coredns', 'kube-flannel-ds'].map((name) => this.#held.get(store)?.get(name));
    const hasFlannel = store.all('DaemonSet').some(({ metadata }) => metadata.name === 'kube-flannel-ds');
    const signer = network === undefined || !hasFlannel ? null : signerOf(network.tokenKey);
    const cas = certificatesIn(`${textOn(server, `${PKI}/ca.crt`)}${textOn(server, `${PKI}/front-proxy-ca.crt`)}`);
    const published = certificatesIn(Object.values(dataOf(store, EXTENSION_TRUST)).join(''));
    return [
      ...(dns === undefined || isAccepted(textOn(server, `${PKI}/apiserver.crt`), dns.ca)
        ? []
        : ['CoreDNS refuses the API servers']),
      ...(signer === null ||
      publicHalvesIn(textOn(server, `${PKI}/sa.pub`))
        .map(publicKeySha256)
        .includes(signer)
        ? []
        : ['the API servers refuse the token of the pod network']),
      ...(published.every((ca) => cas.includes(ca)) ? [] : ['extension API servers trust a dropped CA']),
    ];
  }
}

/** An API server adds its CAs for extension API servers, and never removes one. */
function addCas(store: KubeStore, server: SimMachine): void {
  for (const [key, file] of [
    ['client-ca-file', 'ca.crt'],
    ['requestheader-client-ca-file', 'front-proxy-ca.crt'],
  ] as const) {
    const [data, own] = [dataOf(store, EXTENSION_TRUST), textOn(server, `${PKI}/${file}`)];
    const present = data[key] ?? '';
    const added = present.includes(own) ? [] : certificatesIn(own).filter((ca) => !present.includes(ca));
    if (added.length > 0) publish(store, EXTENSION_TRUST, { ...data, [key]: `${present}${added.join('')}` });
  }
}

function dataOf(store: KubeStore, ref: KubeRef): Readonly<Record<string, string | undefined>> {
  const found = store.find(ref);
  return found === undefined ? {} : dataIn(found);
}

function publish(store: KubeStore, { name, namespace = '', ...kind }: KubeRef, data: object): void {
  store.put({ ...kind, metadata: { name, namespace }, data }, 'the server');
}
