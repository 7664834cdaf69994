import { KUBELET_CA_FLAG } from '../desired/hardening.ts';
import { KUBELET_SERVING, kubeletsHaveOwn, signsKubelets } from '../desired/kubelet-serving.ts';
import { nodeCertificateFiles } from '../desired/node-certificates.ts';
import type { Node } from '../desired/nodes.ts';
import { asKeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import { tryParseCertificate } from '../model/x509.ts';
import { runRead } from '../ports/answer.ts';
import type { Clock } from '../ports/clock.ts';
import { certificatesIn } from '../ports/commands/kubeadm/kubeadm.ts';
import type { ReadHost } from '../ports/host.ts';
import type { KubeApi } from '../ports/kube-api.ts';
import { parseTexts } from './files.ts';
import type { Fact, View } from './types.ts';

/** The certificates of a node. Only `keelson status` reads them. */
export interface NodeCertificatesFact {
  /** The certificate in each file, as PEM. The key is the file's path. Private keys are left out. */
  files: Fact<ReadonlyMap<string, string>>;
  /** SHA-256 fingerprint of the certificate that the node's API server uses. Null on a worker, and when the API server did not answer earlier requests. */
  served: Fact<string> | null;
}

export interface NodeCertificateSources {
  hosts: ReadonlyMap<HostId, ReadHost>;
  kube: Pick<KubeApi, 'servedCertificate'>;
  clock: Clock;
}

/** Reads the certificates of the nodes that could be reached. An API server that did not answer earlier requests is not asked again. */
export async function gatherNodeCertificates(
  view: View,
  sources: NodeCertificateSources,
  signal: AbortSignal,
): Promise<ReadonlyMap<HostId, NodeCertificatesFact>> {
  const asked = view.desired.nodes.flatMap((node) => {
    const connection = sources.hosts.get(node.host);
    if (connection === undefined || view.facts.hosts.get(node.host)?.machine.is !== 'known') return [];
    return [read(view, node, connection, sources, signal)];
  });
  return new Map(await Promise.all(asked));
}

async function read(
  view: View,
  node: Node,
  host: ReadHost,
  sources: NodeCertificateSources,
  signal: AbortSignal,
): Promise<[HostId, NodeCertificatesFact]> {
  const fact = async <T>(ask: () => Promise<T>): Promise<Fact<T>> => {
    try {
      return { is: 'known', value: await ask(), at: sources.clock.now().toISOString() };
    } catch (error) {
      signal.throwIfAborted();
      return { is: 'unknown', because: asKeelsonError(error).message };
    }
  };
  const [files, served] = await Promise.all([
    fact(async () => {
      const serving = isServingVerified(view) ? [KUBELET_SERVING.certPath] : [];
      const { stdout } = await runRead(host, certificatesIn([...nodeCertificateFiles(node.role), ...serving]), signal);
      return parseTexts(stdout);
    }),
    showsOne(view, node) ? fact(() => shown(sources.kube, node, signal)) : null,
  ]);
  return [node.host, { files, served }];
}

/** Whether clients verify the kubelets' kubelet.crt. Otherwise it is self-signed, and its expiry does no harm. */
function isServingVerified({ desired: { config } }: View): boolean {
  const hasFlag = config.spec.controlPlane?.apiServer.extraArgs.some(({ name }) => name === KUBELET_CA_FLAG) === true;
  return signsKubelets(config) || (hasFlag && !kubeletsHaveOwn(config));
}

/**
 * Whether keelson can fetch the serving certificate of the node's API server. It can if the server has answered, or if the only failure was a certificate error
 * in the TLS handshake.
 */
function showsOne({ facts }: View, { host }: Node): boolean {
  const server = facts.kube.is === 'known' ? facts.kube.value.servers.get(host) : undefined;
  return server?.is === 'ok' || (server?.is === 'failed' && server.code === 'kube.tls');
}

async function shown(kube: NodeCertificateSources['kube'], { host }: Node, signal: AbortSignal): Promise<string> {
  const certificate = tryParseCertificate(await kube.servedCertificate({ on: host, signal }));
  if (certificate === null) throw new Error(`the API server on ${host} presents something that is not a certificate`);
  return certificate.fingerprint256;
}
