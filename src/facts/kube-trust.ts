import { rotates, signerOf } from '../desired/key-rotation.ts';
import type { Desired } from '../desired/types.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { PodShape, WorkloadShape } from '../model/kube-shapes.ts';
import { signerOfToken, tokenKeyId } from '../model/token-key.ts';
import type { KubeApi, KubeCall, KubeRef } from '../ports/kube-api.ts';
import { listAll, listFacts } from '../ports/kube-list.ts';
import { refOf } from './kube-refs.ts';

/** The copies of Kubernetes' CAs and tokens that the cluster's objects hold. */
export interface KubeTrustFact {
  /** The distinct contents of the ca.crt that pods get, across all namespaces. */
  ofPods: readonly string[];
  /** The CAs that extension API servers trust, for clients and for the front proxy; null when they are not published. */
  ofExtensions: string | null;
  /**
   * The DaemonSets and Deployments of kubeadm and of the pod network. `restartedFor` identifies the last rotation that restarted the workload's pods; empty if
   * there was none.
   */
  workloads: readonly { ref: KubeRef; restartedFor: string }[];
  /** The Secrets whose token was not signed by the current signing key. */
  oldTokens: readonly KubeRef[];
}

export const CLUSTER_INFO: KubeRef = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  namespace: 'kube-public',
  name: 'cluster-info',
};
export const KUBEADM_CONFIG: KubeRef = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  namespace: 'kube-system',
  name: 'kubeadm-config',
};
export const EXTENSION_TRUST: KubeRef = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  namespace: 'kube-system',
  name: 'extension-apiserver-authentication',
};
/**
 * The annotation that keelson sets on a pod template to restart its pods in a CA rotation. When all pods have restarted, keelson also sets the annotation on
 * the workload.
 */
export const RESTARTED_FOR = 'keelson.dev/rotation';
/** The annotation on the cluster-info ConfigMap that records since when new pods trust both the old and the new CA of a rotation. */
export const TRUSTED_SINCE = 'keelson.dev/trusted-since';
/**
 * The annotation that records when the last completed rotation began. A backup from before that rotation lacks this value. The annotation is set on two
 * ConfigMaps:
 * - cluster-info, because earlier versions of keelson read it only there.
 * - kubeadm-config, because `kubeadm init` replaces cluster-info in a restore on new machines.
 */
export const LAST_ROTATION = 'keelson.dev/last-rotation';
/** The annotation on cluster-info while clients move to a new endpoint. Its value lists the URLs that they leave, separated by spaces. */
export const FORMER_SERVER = 'keelson.dev/former-server';
export const SERVER_LINE = /^( *server: *)(\S+)/m;
/** Matches the line of a kubeconfig that contains the CAs in base64. */
export const AUTHORITY_LINE = /^( *certificate-authority-data: *)(\S+)/m;

export function dataIn(object: KubeObject): Readonly<Record<string, string | undefined>> {
  return (object.data ?? {}) as Readonly<Record<string, string | undefined>>;
}

/** Returns the CAs that cluster-info gives to machines that join; null when it has none. */
export function joinAuthorities(clusterInfo: KubeObject | null): string | null {
  const data = clusterInfo === null ? undefined : AUTHORITY_LINE.exec(dataIn(clusterInfo).kubeconfig ?? '')?.[2];
  return data === undefined ? null : Buffer.from(data, 'base64').toString();
}

/**
 * Returns the distinct values of ca.crt in the ConfigMaps `kube-root-ca.crt`, from which pods get their trusted CAs. Returns null if the ConfigMaps cannot be
 * listed.
 */
export async function readPodTrust(kube: KubeApi, call: KubeCall): Promise<readonly string[] | null> {
  const fields = 'metadata.name=kube-root-ca.crt';
  const listed = await listAll(kube, call, { apiVersion: 'v1', kind: 'ConfigMap' }, { fields });
  return listed.is === 'ok' ? [...new Set(listed.objects.map((one) => dataIn(one)['ca.crt'] ?? ''))] : null;
}

/** Returns the Secrets whose ServiceAccount token was not signed by this key; null when the API server does not list them. */
export async function readOldTokens(kube: KubeApi, call: KubeCall, signer: string): Promise<readonly KubeRef[] | null> {
  const fields = 'type=kubernetes.io/service-account-token';
  const listed = await listAll(kube, call, { apiVersion: 'v1', kind: 'Secret' }, { fields });
  if (listed.is !== 'ok') return null;
  const isOld = (secret: KubeObject): boolean => {
    const token = Buffer.from(dataIn(secret).token ?? '', 'base64').toString();
    return token !== '' && signerOfToken(token) !== tokenKeyId(signer);
  };
  return listed.objects.filter(isOld).map(refOf);
}

/**
 * Reads which CAs the cluster's ConfigMaps contain, and which Secrets have old ServiceAccount tokens. Returns null if any read fails. `own` holds the objects
 * of kubeadm, the pod network and the add-ons. The result lists the DaemonSets and Deployments among them as `workloads`, and those of a pod
 * network that the user or an operator has installed.
 */
export async function readTrust(
  desired: Desired,
  kube: KubeApi,
  call: KubeCall,
  own: readonly KubeObject[],
): Promise<KubeTrustFact | null> {
  const [ofPods, extensions, oldTokens, ofNetwork] = await Promise.all([
    readPodTrust(kube, call),
    kube.get(call, EXTENSION_TRUST),
    rotates(desired, 'service-account') ? readOldTokens(kube, call, signerOf(desired, 'service-account')) : [],
    // A chart may install only an operator, which then creates the DaemonSets, as Calico's does.
    ['chart', 'none'].includes(desired.config.spec.network.cni.kind) ? readNetworkDaemonSets(kube, call) : [],
  ]);
  if (ofPods === null || oldTokens === null || ofNetwork === null || extensions.is === 'refused') return null;
  const isOwn = ({ kind, metadata: { namespace, name } }: KubeObject): boolean =>
    own.some((one) => one.kind === kind && one.metadata.namespace === namespace && one.metadata.name === name);
  const data = extensions.is === 'ok' ? dataIn(extensions.object) : null;
  return {
    ofPods,
    ofExtensions: data === null ? null : `${data['client-ca-file'] ?? ''}${data['requestheader-client-ca-file'] ?? ''}`,
    workloads: [...own, ...ofNetwork.filter((one) => !isOwn(one))]
      .filter(({ kind }) => kind === 'DaemonSet' || kind === 'Deployment')
      .map((one) => ({ ref: refOf(one), restartedFor: one.metadata.annotations?.[RESTARTED_FOR] ?? '' })),
    oldTokens,
  };
}

/** Returns the DaemonSets that mount the directory of CNI configurations, as those of pod networks do; null when the API server does not list them. */
async function readNetworkDaemonSets(kube: KubeApi, call: KubeCall): Promise<readonly KubeObject[] | null> {
  const listed = await listFacts(kube, call, { apiVersion: 'apps/v1', kind: 'DaemonSet' }, {}, (one) => {
    const { volumes = [] } = (one as KubeObject & WorkloadShape).spec?.template?.spec ?? {};
    return volumes.some(({ hostPath }) => /^\/etc\/cni\/net\.d\/?$/.test(hostPath?.path ?? '')) ? [one] : [];
  });
  return listed.is === 'ok' ? listed.objects : null;
}

export interface RunningPod {
  /** `namespace/name`. */
  name: string;
  /** When the pod's oldest container started, in milliseconds. Containers report their start time in whole seconds. */
  startedAt: number;
  hasCa: boolean;
  /**
   * Whether the pod mounts a ServiceAccount token, which it might read only at startup. Always false for kube-proxy and CoreDNS, because they reload their
   * tokens.
   */
  hasToken: boolean;
}

/** Returns the pods that run; null when the API server does not list them. */
export async function runningPods(kube: KubeApi, call: KubeCall): Promise<readonly RunningPod[] | null> {
  const listed = await listFacts(
    kube,
    call,
    { apiVersion: 'v1', kind: 'Pod' },
    { fields: 'status.phase=Running' },
    (pod) => {
      const { metadata, spec, status } = pod as KubeObject & PodShape;
      const sources = (spec?.volumes ?? []).flatMap(({ projected }) => projected?.sources ?? []);
      const starts = (status?.containerStatuses ?? []).flatMap(({ state }) => state?.running?.startedAt ?? []);
      const isOfKubeadm =
        metadata.namespace === 'kube-system' && /^kube-(?:proxy|dns)$/.test(metadata.labels?.['k8s-app'] ?? '');
      if (metadata.deletionTimestamp !== undefined) return [];
      return [
        {
          name: `${metadata.namespace}/${metadata.name}`,
          startedAt: Math.min(...starts.map(Date.parse)),
          hasCa: sources.some(({ configMap }) => configMap?.name === 'kube-root-ca.crt'),
          hasToken: !isOfKubeadm && sources.some(({ serviceAccountToken }) => serviceAccountToken !== undefined),
        },
      ];
    },
  );
  return listed.is === 'ok' ? listed.objects : null;
}
