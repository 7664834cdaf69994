import type { ClusterConfig } from '../config/schema.ts';
import { componentFields } from './components.ts';
import { paths } from './paths.ts';

type Configured = { spec: Pick<ClusterConfig['spec'], 'controlPlane'> };
type Volume = { mountPath: string; hostPath: string };

/** Translates a path in a component's container to the path on the machine. Returns null if the path is in no mounted volume. */
export function hostPathOf(inside: string, extraVolumes: readonly Volume[]): string | null {
  // kubeadm mounts this directory into the pods.
  const [mount] = [{ mountPath: paths.pkiDirectory, hostPath: paths.pkiDirectory }, ...extraVolumes]
    .filter(({ mountPath }) => inside === mountPath || inside.startsWith(`${mountPath}/`))
    .toSorted((a, b) => b.mountPath.length - a.mountPath.length);
  return mount === undefined ? null : `${mount.hostPath}${inside.slice(mount.mountPath.length)}`;
}

/**
 * Matches the flags for which the user need not provide a file: flags for logs and directories, and `encryption-provider-config`, whose file keelson copies.
 */
const NOT_NEEDED = /log-(?:path|file)$|-dir$|^encryption-provider-config$/;
/** Matches the files that every control plane gets from kubeadm or keelson. */
const MADE =
  /^\/etc\/keelson\/|^\/etc\/kubernetes\/(?:(?:admin|scheduler|controller-manager)\.conf|pki\/(?:etcd\/)?(?:ca|sa|front-proxy-(?:ca|client)|apiserver(?:-(?:kubelet|etcd)-client)?)\.(?:crt|key|pub))$/;

/** Returns the files that the components' flags and volumes need on each control plane, and that only the user can put there. */
export function hostFilesOf({ spec }: Configured): readonly string[] {
  const all = Object.values(componentFields).flatMap((field) => {
    const { extraArgs = [], extraVolumes = [] } = spec.controlPlane?.[field] ?? {};
    // The value of tls-sni-cert-key has the form `CERTIFICATE,KEY:NAMES`.
    const named = extraArgs.flatMap(({ name, value }) => (NOT_NEEDED.test(name) ? [] : (value ?? '').split(/[,:]/)));
    return [
      ...named.flatMap((path) => hostPathOf(path, extraVolumes) ?? []),
      ...extraVolumes.flatMap(({ hostPath, pathType }) => (pathType?.endsWith('OrCreate') === false ? hostPath : [])),
    ];
  });
  return [...new Set(all)].filter((path) => !MADE.test(path));
}
