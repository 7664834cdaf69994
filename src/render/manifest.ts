import { posix } from 'node:path';
import { parse } from 'yaml';
import { memoize } from '../model/memoize.ts';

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

/** Returns the binary and the arguments of the component in a static pod's manifest, with each flag as `--name=value`. Empty when there are none. */
export function manifestCommand(text: string): readonly string[] {
  return joinedFlags(manifestWords(text));
}

/**
 * Rewrites `--name value` and other spellings of a flag as `--name=value`. etcd and Kubernetes' components take no positional arguments, so the word after a
 * flag is its value. The words `true` and `false` are not joined, because a boolean flag takes its value only after `=`.
 */
export function joinedFlags(argv: readonly string[]): readonly string[] {
  const isEtcd = /(?:^|\/)etcd$/.test(argv[0] ?? '');
  const words: string[] = [];
  for (const word of argv) {
    const last = words.at(-1) ?? '';
    if (/^--[^=]+$/.test(last) && !/^(?:-\D|true$|false$)/.test(word)) words[words.length - 1] = `${last}=${word}`;
    else if (isEtcd || /^-v(?:=|$)/.test(word)) words.push(word.replace(/^-(?=[a-z])/, '--'));
    else words.push(word.replace(/^--[^=]+/, (name) => name.replaceAll('_', '-')));
  }
  return words;
}

/**
 * Returns a map from each flag of a command to its values, in their order. A flag without a value gets `'true'`. Words that are not flags, such as the binary,
 * are listed under the key `''`.
 */
export function flagsIn(argv: readonly string[]): Map<string, readonly string[]> {
  const flags = new Map<string, readonly string[]>();
  for (const word of joinedFlags(argv)) {
    const [, name = '', value = name === '' ? word : 'true'] = /^--([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
    flags.set(name, [...(flags.get(name) ?? []), value]);
  }
  return flags;
}

/** Returns the component's command exactly as its process gets it. */
export function manifestWords(text: string): readonly string[] {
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
export const manifestMounts = memoize((text): readonly ManifestMount[] => {
  const { spec } = parse(text) as PodManifest;
  return (ownContainer(text)?.volumeMounts ?? []).flatMap(({ name, mountPath, readOnly }) => {
    const hostPath = spec?.volumes?.find((volume) => volume.name === name)?.hostPath?.path;
    return typeof hostPath === 'string' && typeof mountPath === 'string'
      ? [{ hostPath, mountPath, readOnly: readOnly === true }]
      : [];
  });
});

/** Returns where a path inside the component's container is on the machine; null if no hostPath volume has it. */
export function hostPathIn(text: string, path: string): string | null {
  const mounts = ownContainer(text) === undefined ? [] : manifestMounts(text);
  const holds = ({ mountPath }: ManifestMount): boolean => `${path}/`.startsWith(posix.join(mountPath, '/'));
  const [mount] = mounts.filter(holds).toSorted((a, b) => b.mountPath.length - a.mountPath.length);
  return mount === undefined ? null : posix.join(mount.hostPath, posix.relative(mount.mountPath, path));
}

/** Returns the container that has the pod's own name. It need not be the first one, because a patch may add containers before it. */
const ownContainer = memoize((text): Container | undefined => {
  try {
    const pod = parse(text) as PodManifest | null;
    const containers = pod?.spec?.containers ?? [];
    return containers.find(({ name }) => name === pod?.metadata?.name) ?? containers[0];
  } catch {
    return undefined;
  }
});
