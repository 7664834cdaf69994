import { join } from 'node:path';
import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import { bootstrappedObject } from '../../etcd-cluster/render/bootstrap.ts';
import { leavesOf } from '../../etcd-cluster/render/certificates.ts';
import { etcdSetObjects } from '../../etcd-cluster/render/index.ts';
import { objectNames, owned } from '../../etcd-cluster/render/names.ts';
import { operatorRole, readerRole } from '../../etcd-cluster/render/role.ts';
import { KEELSON, wantedForm } from '../../etcd-cluster/render/tls-form.ts';
import { yamlText } from '../../render/yaml.ts';
import { checkFolder, write } from '../render/render.ts';

export interface RenderedObject {
  kind: string;
  name: string;
  /** The manifest's path, relative to the output directory. */
  file: string;
}

export interface EtcdClusterRenderReport {
  directory: string;
  objects: readonly RenderedObject[];
  /** The Secrets that the pods need. They are not rendered, because their keys must not be stored in files. keelson writes them directly to the cluster. */
  secrets: readonly string[];
  /** The RBAC Role that keelson needs, and its file; null if it was not requested. */
  role: { name: string; file: string } | null;
}

export interface RenderEtcdClusterOptions {
  config: EtcdClusterConfig;
  directory: string;
  /** Whether to write into the directory even if it is not empty. */
  force: boolean;
  /** Whether etcd is already bootstrapped. If true, the manifests stop members without data from starting, which prevents a second bootstrap. */
  founded: boolean;
  /** Whether to also write the RBAC Roles that keelson needs for this etcd. */
  rbac: boolean;
}

const ROLE = 'role.yaml';

/** Writes each object to a separate manifest, and a kustomization that lists all of them. Connects to no cluster. */
export async function renderEtcdCluster({
  config,
  directory,
  force,
  founded,
  rbac,
}: RenderEtcdClusterOptions): Promise<EtcdClusterRenderReport> {
  await checkFolder(directory, force);
  // The ConfigMap that marks the bootstrap as finished comes first, because it must exist before any member starts.
  const all = [...(founded ? [owned(config, bootstrappedObject(config, 'none'))] : []), ...etcdSetObjects(config)];
  const made = all.map((object, index) => {
    const { kind, metadata } = object;
    // The file names are numbered, because kubectl applies the files of a directory in alphabetical order.
    const number = String(index + 1).padStart(2, '0');
    const file = join('manifests', `${number}-${kind.toLowerCase()}-${metadata.name}.yaml`);
    return { object, rendered: { kind, name: metadata.name, file } };
  });
  for (const { object, rendered } of made) await write(join(directory, rendered.file), yamlText(object));
  const objects = made.map(({ rendered }) => rendered);
  const kustomization = {
    apiVersion: 'kustomize.config.k8s.io/v1beta1',
    kind: 'Kustomization',
    resources: objects.map(({ file }) => file),
  };
  await write(join(directory, 'kustomization.yaml'), yamlText(kustomization));
  const secrets = [
    ...leavesOf(config, wantedForm(config)).flatMap(({ issuer, secret }) =>
      issuer === KEELSON ? [`Secret ${secret}`] : [],
    ),
    ...(config.spec.backup === undefined ? [] : [`Secret ${objectNames(config).backup}`]),
  ];
  if (!rbac) return { directory, objects, secrets, role: null };
  // The roles are not part of the kustomization, because the person who grants permissions is usually not the one who uses them.
  const roles = [operatorRole(config), readerRole(config)].map(yamlText);
  await write(join(directory, ROLE), roles.join('---\n'));
  return { directory, objects, secrets, role: { name: objectNames(config).lease, file: ROLE } };
}
