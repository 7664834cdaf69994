import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import { createEtcdAdmin } from '../../etcd/admin.ts';
import type { RotationPorts } from '../../etcd-cluster/facts/rotation.ts';
import { readPods } from '../../etcd-cluster/facts/view.ts';
import { objectNames } from '../../etcd-cluster/render/names.ts';
import { formOfPod } from '../../etcd-cluster/render/tls-form.ts';
import { createKubeApi } from '../../kube/api.ts';
import type { KubectlAccess } from '../../kube/kubectl.ts';
import { type KubectlProxy, startKubectlProxy } from '../../kube/kubectl-proxy.ts';
import { type PodFile, sendToPod } from '../../kube/kubectl-send.ts';
import { hasExpired } from '../../model/authority.ts';
import { digestOf } from '../../model/canonical-json.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { RunEvent } from '../../model/events.ts';
import { type Digest, KUBERNETES } from '../../model/ids.ts';
import { Secret } from '../../model/secret.ts';
import { createIssuer, ephemeralClientCertificate, etcdClient } from '../../pki/issuer.ts';
import type { Plan } from '../../plan/types.ts';
import type { Clock } from '../../ports/clock.ts';
import type { EtcdAdmin, EtcdEndpoint } from '../../ports/etcd-admin.ts';
import type { CertificatePair, Issuer } from '../../ports/issuer.ts';
import type { KubeApi } from '../../ports/kube-api.ts';
import type { Random } from '../../ports/random.ts';
import type { RunStore } from '../../ports/run-store.ts';
import type { Vault } from '../../ports/vault.ts';
import { createRunStore } from '../../vault/run-store.ts';
import { identityFileOf } from '../open/identity-file.ts';
import { deadOwner, operatorName, systemClock, systemRandom, thisOperator } from '../open/local.ts';
import type { Operator } from '../run/locked-run.ts';
import { configFolder, journalFolder } from './folder.ts';
import { mustHaveKubeconfig } from './kubeconfig-there.ts';
import { openSetVault } from './vault.ts';

export interface OpenEtcdClusterOptions extends KubectlAccess {
  config: EtcdClusterConfig;
  /** The path of the configuration; `-` for standard input. The journals are stored beside it. */
  file: string;
  /** The configuration file's original text. It is stored with each backup. */
  text?: string;
  vault?: string;
  /** The path of the age identity that decrypts the vault. */
  identity?: string;
}

export interface EtcdClusterContext extends AsyncDisposable {
  config: EtcdClusterConfig;
  /** The configuration file's original text. */
  text: string;
  configDigest: Digest;
  identityFile: string;
  /** The directory of the vault and the journals. */
  folder: string;
  /** The directory of the configuration file. */
  configFolder: string;
  kube: KubeApi;
  etcd: EtcdAdmin;
  /** An etcd client that authenticates to the members with a peer certificate instead of a client certificate. */
  asPeer: Pick<EtcdAdmin, 'status'>;
  asVault: RotationPorts['asVault'];
  pki: Issuer;
  vault: Vault;
  clock: Clock;
  random: Random;
  runStore: RunStore<RunEvent, Plan>;
  operator: (command: string) => Promise<Operator>;
  /** Writes a file into a container of a pod. */
  sendToPod: (file: PodFile, content: AsyncIterable<Uint8Array>, signal: AbortSignal) => Promise<void>;
}

const TIMEOUT_MS = 15_000;
const WAY_MS = 10_000;
/** The timeout for connecting to a member, including the start of kubectl. */
const START_MS = 20_000;

export async function openEtcdCluster(options: OpenEtcdClusterOptions): Promise<EtcdClusterContext> {
  const { config, text = '' } = options;
  if (options.kubeconfig === undefined) await mustHaveKubeconfig(process.env);
  const proxy = await startKubectlProxy(options);
  const kube = createKubeApi({
    dial: (_host, signal) => proxy.dialApi(signal),
    credentials: 'none',
    operator: operatorName(),
    clock: systemClock,
    timeoutMs: TIMEOUT_MS,
    wayMs: WAY_MS,
  });
  const identityFile = identityFileOf(options);
  const vault = openSetVault(options);
  const { namespace } = config.metadata;
  const members = {
    dial: ({ host, port }: EtcdEndpoint, signal: AbortSignal) => proxy.dialPod({ namespace, name: host }, port, signal),
    timeoutMs: TIMEOUT_MS,
    wayMs: START_MS,
  };
  const etcd = createEtcdAdmin({ ...members, credentials: () => clientCredentials(config, kube) });
  const { secret: ofPeers } = objectNames(config).peerCertificate;
  const asPeer = createEtcdAdmin({ ...members, credentials: () => credentialsIn(config, kube, ofPeers) });
  const asVault = clientOfVault(vault, proxy, namespace);
  return {
    config,
    text,
    identityFile,
    folder: journalFolder(options),
    configFolder: configFolder(options.file),
    configDigest: digestOf(config),
    kube,
    etcd,
    asPeer,
    asVault,
    pki: createIssuer({ clock: systemClock }),
    vault,
    clock: systemClock,
    random: systemRandom,
    runStore: createRunStore<RunEvent, Plan>({ folder: journalFolder(options) }),
    operator: async (command) => ({ owner: await thisOperator(command), isDead: await deadOwner() }),
    sendToPod: (file, content, signal) => sendToPod(options, file, content, signal),
    [Symbol.asyncDispose]: async () => {
      etcd.close();
      asPeer.close();
      asVault.close();
      kube.close();
      await proxy.close();
    },
  };
}

/**
 * Returns an etcd client that tests which CAs the members trust. The client has its own port forwards, because kubectl may close a forward after a member
 * refuses a certificate.
 */
function clientOfVault(vault: Vault, proxy: KubectlProxy, namespace: string) {
  async function credentialsOf(ca: CertificatePair) {
    const { certificate, key } = await ephemeralClientCertificate(etcdClient, ca, systemClock);
    return { ca: ca.certificate, cert: certificate, key };
  }
  return createEtcdAdmin({
    dial: ({ host, port }, signal) => proxy.dialPod({ namespace, name: host }, port, signal, 'trust'),
    timeoutMs: TIMEOUT_MS,
    wayMs: START_MS,
    credentials: async () => credentialsOf(await vault.etcdCa()),
    otherCredentials: async () => {
      const other = await vault.otherEtcdCa();
      if (other === null) return null;
      return hasExpired(other.certificate, systemClock.now()) ? 'expired' : credentialsOf(other);
    },
  });
}

/**
 * Returns the client credentials for etcd, which etcdctl in the pods also uses. Returns null if any pod has TLS switched off for clients. No credentials are
 * needed then: during a switch to or from TLS, the other pods accept plain connections too.
 */
async function clientCredentials(config: EtcdClusterConfig, kube: KubeApi) {
  const call = { on: KUBERNETES, signal: AbortSignal.timeout(TIMEOUT_MS) };
  const pods = await readPods(kube, call, config);
  if (pods.some((pod) => formOfPod(pod).clients === 'plain')) return null;
  return credentialsIn(config, kube, objectNames(config).clientCertificate.secret);
}

async function credentialsIn(config: EtcdClusterConfig, kube: KubeApi, name: string) {
  const { namespace } = config.metadata;
  const call = { on: KUBERNETES, signal: AbortSignal.timeout(TIMEOUT_MS) };
  const got = await kube.get(call, { apiVersion: 'v1', kind: 'Secret', namespace, name });
  if (got.is !== 'ok')
    throw new KeelsonError(
      'kube.refused',
      `Secret ${name} cannot be read, but keelson needs it to connect to the etcd members`,
      { action: `Check that the Secret exists and that you may read it: kubectl -n ${namespace} get secret ${name}` },
    );
  const { data = {} } = got.object as { data?: Readonly<Record<string, string>> };
  const text = (key: string): string => Buffer.from(data[key] ?? '', 'base64').toString('utf8');
  // Also reads the trust bundle, because during a change of the issuer some members have certificates from the old issuer, and others from the new one.
  const bundle = await kube.get(call, {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    namespace,
    name: objectNames(config).trust,
  });
  const { data: trusted = {} } = (bundle.is === 'ok' ? bundle.object : {}) as {
    data?: Readonly<Record<string, string>>;
  };
  return {
    ca: `${text('ca.crt')}\n${trusted['ca.crt'] ?? ''}`,
    cert: text('tls.crt'),
    key: new Secret(text('tls.key')),
  };
}
