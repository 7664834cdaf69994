import { posix } from 'node:path';
import { parse } from 'yaml';
import { remembered } from '../model/remembered.ts';

interface Container {
  name?: unknown;
  command?: unknown;
  args?: unknown;
  image?: unknown;
  volumeMounts?: readonly { name?: unknown; mountPath?: unknown; readOnly?: unknown }[];
}

/** A directory or file of the machine that is mounted into a container. */
export interface ManifestMount {
  hostPath: string;
  mountPath: string;
  readOnly: boolean;
}

interface PodManifest {
  metadata?: { name?: unknown };
  spec?: { containers?: Container[]; volumes?: readonly { name?: unknown; hostPath?: { path?: unknown } }[] };
}

/** Returns the program and the arguments of the component in a static pod's manifest. Empty when there are none. */
export function manifestCommand(text: string): readonly string[] {
  const { command, args } = ownContainer(text) ?? {};
  return [command, args].flatMap((words) => (Array.isArray(words) ? words.map(String) : []));
}

export function manifestImage(text: string): string | null {
  const image = ownContainer(text)?.image;
  return typeof image === 'string' ? image : null;
}

/**
 * Returns the version in the tag of the component's image, without a leading v: `3.6.8`, or `3.6` for a shorter tag. Returns null when the tag contains no
 * version.
 */
export function manifestVersion(text: string): string | null {
  return /:v?(\d[\d.]*)[^:/]*$/.exec(manifestImage(text) ?? '')?.[1] ?? null;
}

/** Returns the hostPath mounts of the component's container. */
export function manifestMounts(text: string): readonly ManifestMount[] {
  const { spec } = parse(text) as PodManifest;
  return (ownContainer(text)?.volumeMounts ?? []).flatMap(({ name, mountPath, readOnly }) => {
    const hostPath = spec?.volumes?.find((volume) => volume.name === name)?.hostPath?.path;
    return typeof hostPath === 'string' && typeof mountPath === 'string'
      ? [{ hostPath, mountPath, readOnly: readOnly === true }]
      : [];
  });
}

/** Returns where a path inside the component's container is on the machine; null if no hostPath volume has it. */
export function hostPathIn(text: string, path: string): string | null {
  const mounts = ownContainer(text) === undefined ? [] : manifestMounts(text);
  const holds = ({ mountPath }: ManifestMount): boolean => `${path}/`.startsWith(posix.join(mountPath, '/'));
  const [mount] = mounts.filter(holds).toSorted((a, b) => b.mountPath.length - a.mountPath.length);
  return mount === undefined ? null : posix.join(mount.hostPath, posix.relative(mount.mountPath, path));
}

/** Returns the container that has the pod's own name. It need not be the first one, because a patch may add containers before it. */
const ownContainer = remembered((text): Container | undefined => {
  try {
    const pod = parse(text) as PodManifest | null;
    const containers = pod?.spec?.containers ?? [];
    return containers.find(({ name }) => name === pod?.metadata?.name) ?? containers[0];
  } catch {
    return undefined;
  }
});
