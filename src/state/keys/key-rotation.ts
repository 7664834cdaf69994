import { clusterKeyFiles, controlPlaneCertificateFiles } from '../../desired/cluster-keys.ts';
import { nextManifest, staticPodComponents } from '../../desired/components.ts';
import { chainOf, rotates, signerOf } from '../../desired/key-rotation.ts';
import { KUBELET_SERVING, signsKubelets } from '../../desired/kubelet-serving.ts';
import { API_SERVER_CERTIFICATE } from '../../desired/node-certificates.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { chainsTo, publicKeySha256 } from '../../model/x509.ts';
import { factOf, fileExists } from '../fact.ts';
import { isClusterInfoOld, tokenHolders, trustLacks } from './cluster-trust.ts';
import { leafLacks, oldKubeconfigs, rotationFiles } from './key-files.ts';
import { kubeletLacks, needsRestart } from './kubelet-keys.ts';

/** Returns what is still missing in the current pass of a rotation of Kubernetes' keys. The list is empty when all files, restarts and objects are done. */
export function keysLacking(view: View): readonly string[] {
  const { desired, facts } = view;
  if (desired.keyRotation === undefined) return [];
  const concernsWorkers = rotates(desired, 'kubernetes-ca') || rotates(desired, 'service-account');
  const away = concernsWorkers ? desired.away.map(({ id }) => `${id} is left out, and would keep the old keys`) : [];
  const ofNodes = desired.nodes.flatMap(({ host, role }) => {
    const { files, node } = facts.hosts.get(host) ?? {};
    if (files?.is !== 'known' || node?.is !== 'known') return [`${host} does not report which keys it has`];
    return [...(role === 'control-plane' ? ofControlPlane(view, host) : []), ...ofKubelet(view, host)];
  });
  return [...away, ...ofNodes, ...ofObjects(view)];
}

function ofControlPlane(view: View, on: HostId): readonly string[] {
  const files = factOf(view, on, 'files');
  const { text, publicKeys } = files;
  const oldKeys = clusterKeyFiles.flatMap(({ name, public: path, key }) => {
    const half = view.desired.clusterKeys.get(name) ?? '';
    return [
      ...(text.get(path) === half ? [] : [path]),
      ...(publicKeys.get(key) === publicKeySha256(half) ? [] : [key]),
    ];
  });
  const oldLeaves = controlPlaneCertificateFiles.filter(
    ({ certPath, issuer }) =>
      leafLacks(view, on, text.get(certPath) ?? '', issuer, certPath === API_SERVER_CERTIFICATE) !== null,
  );
  const old = [
    ...rotationFiles(view, on).flatMap(({ path, content }) => (text.get(path) === content ? [] : [path])),
    ...oldKeys,
    ...oldLeaves.map(({ certPath }) => certPath),
    ...oldKubeconfigs(view, on).map((name) => `/etc/kubernetes/${name}.conf`),
  ];
  return [
    ...old.map((path) => `${path} on ${on} has not been updated for this pass`),
    ...[...staticPodComponents, 'kube-vip' as const]
      .filter((name) => fileExists(files, nextManifest(name)))
      .map((name) => `${name} on ${on} has not restarted`),
  ];
}

function ofKubelet(view: View, on: HostId): readonly string[] {
  const lacks = kubeletLacks(view, on);
  const { desired } = view;
  const served = factOf(view, on, 'files').text.get(KUBELET_SERVING.certPath) ?? '';
  const mustServe =
    desired.keyRotation?.pass === 'issue' && rotates(desired, 'kubernetes-ca') && signsKubelets(desired.config);
  if (mustServe && !(chainsTo(served, signerOf(desired, 'kubernetes-ca')) && served.includes(chainOf(desired))))
    return [`the kubelet of ${on} does not have the serving certificate of this pass`];
  const isDone = !needsRestart(lacks) && !lacks.caFile && lacks.left.length === 0;
  return isDone ? [] : [`the kubelet of ${on} does not have the keys of this pass`];
}

function ofObjects(view: View): readonly string[] {
  const lacks = trustLacks(view);
  if (lacks === null) return ['no API server reports which CAs the cluster’s objects contain'];
  return [
    ...(isClusterInfoOld(view) ? ['ConfigMap kube-public/cluster-info has other CAs'] : []),
    ...(lacks.pods ? ['some namespaces give their pods other CAs'] : []),
    ...(lacks.extensions === null ? [] : ['extension API servers trust other CAs']),
    ...[...lacks.workloads, ...tokenHolders(view)].map(
      ({ kind, namespace, name }) => `the pods of ${kind} ${namespace}/${name} have not restarted`,
    ),
    ...lacks.tokens.map(({ namespace, name }) => `Secret ${namespace}/${name} has a token of the dropped key`),
  ];
}
