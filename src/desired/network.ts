import { parseEndpoint } from '../config/fields/address.ts';
import type { KubeManifest } from '../config/fields/kube-manifests.ts';
import type { ClusterConfig } from '../config/schema.ts';
import { digestOf } from '../model/canonical-json.ts';
import { defaultImages } from '../model/components.ts';
import type { KubeObject } from '../model/kube-object.ts';
import { flannelObjects } from '../render/flannel.ts';
import type { KubeRouterConfig } from '../render/kube-router.ts';
import { chartManifests } from './charts.ts';
import { withoutHooks } from './hooks.ts';
import { API_SERVER_PORT, controlPlaneEndpoint } from './kubeadm-cluster.ts';
import { nodesOf } from './nodes.ts';
import type { OperatorFiles } from './operator-files.ts';
import { policiesImage } from './pod-network.ts';
import type { Desired, Software } from './types.ts';

/**
 * An annotation on each object that keelson applies. Its value is the digest of the object as it was sent. A plan compares this digest, and so can ignore
 * fields that the API server has added.
 */
export const APPLIED = 'keelson.dev/applied';

/** Returns the objects of the pod network: keelson's flannel, or the user's manifests in the order of the files. */
export function networkOf(config: ClusterConfig, software: Software, files: OperatorFiles): readonly KubeManifest[] {
  return nodesOf(config).length === 0 ? [] : allStamped(manifestsOf(config, software, files));
}

/** Returns the objects of the pod network, also those that helm installs. */
export function networkManifests({ network, releases }: Desired): readonly KubeManifest[] {
  return [...network, ...chartManifests(releases.filter(({ isPodNetwork }) => isPodNetwork))];
}

/**
 * Returns the manifests, each with its digest in the annotation `APPLIED`. `all` must be manifests that are applied together, such as those of the pod network.
 */
export function allStamped(all: readonly KubeManifest[]): readonly KubeManifest[] {
  const jobs = all.filter(({ object }) => vanishes(object));
  const witness = jobs.length === 0 ? undefined : all.findLast(({ object }) => maySay(object));
  if (witness === undefined) return all.map((manifest) => stamped(manifest));
  return [
    ...all.filter((manifest) => manifest !== witness).map((manifest) => stamped(manifest)),
    stamped(witness, jobs),
  ];
}

/**
 * Whether the object is a Job that the cluster deletes when it has finished, such as the Job that creates Cilium's certificates.
 * keelson recognises an applied object by its digest annotation (`APPLIED`), but a deleted Job leaves no annotation behind. So `allStamped` includes such Jobs
 * in the digest of a permanent object, which keelson applies after them.
 */
export function vanishes(object: KubeObject): boolean {
  const { spec } = object as KubeObject & { spec?: { ttlSecondsAfterFinished?: unknown } };
  return object.kind === 'Job' && spec?.ttlSecondsAfterFinished !== undefined;
}

/**
 * Some Jobs are deleted when they finish, so keelson notes on another object that they were applied (see `vanishes`). Returns whether this object can carry
 * that note. The carrier must be applied last. This rules out Namespaces and CustomResourceDefinitions, which are applied first.
 */
function maySay(object: KubeObject): boolean {
  return !vanishes(object) && object.kind !== 'Namespace' && object.kind !== 'CustomResourceDefinition';
}

function manifestsOf(config: ClusterConfig, software: Software, { manifests }: OperatorFiles): readonly KubeManifest[] {
  const { network } = config.spec;
  if (network.cni.kind !== 'flannel') return withoutHooks(manifests);
  const endpoint = parseEndpoint(controlPlaneEndpoint(config));
  if (endpoint === null) throw new Error('the configuration has no endpoint that could be read');
  const objects = flannelObjects({
    image: network.cni.image ?? defaultImages.flannel,
    // A bundle installs flannel's CNI plug-in with the other plug-ins, so it is already on the machine.
    cniPlugin:
      software.source === 'bundle'
        ? { from: 'machine' }
        : { from: 'image', image: network.cni.pluginImage ?? defaultImages['flannel-plugin'] },
    podSubnets: network.podSubnet.split(','),
    apiServer: { host: endpoint.host, port: endpoint.port ?? API_SERVER_PORT },
    policies: policiesOf(config),
  });
  return objects.map((object) => ({ object, where: 'flannel' }));
}

function policiesOf(config: ClusterConfig): KubeRouterConfig | undefined {
  const image = policiesImage(config);
  if (image === undefined) return undefined;
  const { controlPlane, network } = config.spec;
  const nodePorts = controlPlane?.apiServer?.extraArgs?.findLast(
    ({ name }) => name === 'service-node-port-range',
  )?.value;
  return { image, serviceSubnets: network.serviceSubnet.split(','), nodePorts };
}

/** Returns the manifest with its digest in the annotation `APPLIED`. The digest also covers the objects in `also`, to record that they were applied too. */
export function stamped({ object, where }: KubeManifest, also: readonly KubeManifest[] = []): KubeManifest {
  const digest = digestOf(also.length === 0 ? object : [object, ...also.map((manifest) => manifest.object)]);
  const annotations = { ...object.metadata.annotations, [APPLIED]: digest };
  return { object: { ...object, metadata: { ...object.metadata, annotations } }, where };
}
