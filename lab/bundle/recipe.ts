import { etcdImageOf, stopOnTheWayTo } from '../../src/desired/etcd-versions.ts';

/**
 * The recipe of a bundle, as tables, and the tables of the bundle for etcd machines. `cluster-recipe.ts` adds what a whole cluster needs. Each further program
 * is one row of the programs, each further image one row of the images.
 */

/** The source of a module's version: pinned here, the bundle's own version, or the tag that kubeadm gives an image. */
type VersionSource = `v${string}` | 'kubernetes' | { readonly imageTag: string };

export interface GoModule {
  readonly path: string;
  readonly version: VersionSource;
  /** Set for Kubernetes: its module replaces others by folders of its own repository, which the published module does not have. */
  readonly staging?: true;
  /** Variables that the linker sets to the module's version. */
  readonly versionVariables: readonly string[];
}

export interface GoProgram {
  readonly name: string;
  /** The name of a module in the same recipe. */
  readonly module: string;
  readonly package: string;
  /** The source of a main package of our own, which imports parts of the module. `package` is then `.`. */
  readonly main?: string;
  /** Builds the module's own main.go without these plug-ins. `package` is then `.`. */
  readonly without?: readonly string[];
  /** Absolute path on a host; without it the program is only for an image. */
  readonly install?: string;
}

const goModules = {
  kubernetes: { path: 'k8s.io/kubernetes', version: 'kubernetes', staging: true, versionVariables: [] },
  containerd: {
    path: 'github.com/containerd/containerd/v2',
    version: 'v2.4.2',
    versionVariables: ['github.com/containerd/containerd/v2/version.Version'],
  },
  'cni-plugins': {
    path: 'github.com/containernetworking/plugins',
    version: 'v1.9.1',
    versionVariables: ['github.com/containernetworking/plugins/pkg/utils/buildversion.BuildVersion'],
  },
  'etcd-server': { path: 'go.etcd.io/etcd/server/v3', version: { imageTag: 'etcd' }, versionVariables: [] },
  etcdctl: { path: 'go.etcd.io/etcd/etcdctl/v3', version: { imageTag: 'etcd' }, versionVariables: [] },
  etcdutl: { path: 'go.etcd.io/etcd/etcdutl/v3', version: { imageTag: 'etcd' }, versionVariables: [] },
} as const satisfies Record<string, GoModule>;

const containerdCommands = 'github.com/containerd/containerd/v2/cmd';
const cniPlugins = 'github.com/containernetworking/plugins/plugins';

/** The programs in the order of their builds, the slowest first. */
const goPrograms: readonly GoProgram[] = [
  program('kubeadm', 'kubernetes', 'k8s.io/kubernetes/cmd/kubeadm', '/usr/local/bin'),
  program('kubelet', 'kubernetes', 'k8s.io/kubernetes/cmd/kubelet', '/usr/local/bin'),
  program('containerd', 'containerd', `${containerdCommands}/containerd`, '/usr/local/bin'),
  program('containerd-shim-runc-v2', 'containerd', `${containerdCommands}/containerd-shim-runc-v2`, '/usr/local/bin'),
  program('ctr', 'containerd', `${containerdCommands}/ctr`, '/usr/local/bin'),
  program('loopback', 'cni-plugins', `${cniPlugins}/main/loopback`, '/opt/cni/bin'),
  program('bridge', 'cni-plugins', `${cniPlugins}/main/bridge`, '/opt/cni/bin'),
  program('host-local', 'cni-plugins', `${cniPlugins}/ipam/host-local`, '/opt/cni/bin'),
  program('portmap', 'cni-plugins', `${cniPlugins}/meta/portmap`, '/opt/cni/bin'),
  program('etcd', 'etcd-server', 'go.etcd.io/etcd/server/v3'),
  program('etcdctl', 'etcdctl', 'go.etcd.io/etcd/etcdctl/v3'),
  program('etcdutl', 'etcdutl', 'go.etcd.io/etcd/etcdutl/v3'),
];

/**
 * Programs taken from the machines' base file system as they are. runc needs libc and libseccomp2 of the host; systemd depends on both,
 * so every Debian with systemd has them.
 */
const debianPrograms: readonly DebianProgram[] = [
  { name: 'runc', package: 'runc', file: 'usr/sbin/runc', install: '/usr/local/sbin/runc' },
];

export interface DebianProgram {
  readonly name: string;
  readonly package: string;
  /** The program's path in the package. */
  readonly file: string;
  readonly install: string;
}

/** What the lab can put into an image. `imageContent` takes from it what upstream's image has. */
export interface ImageRecipe {
  /** The last part of the image's name in `kubeadm config images list`, unless the whole name is given. */
  readonly name: string;
  /** The whole name of an image that kubeadm does not know. */
  readonly reference?: string;
  /** File names in the image, and the recipe's program for each. `pause` is this project's own program. */
  readonly programs: Readonly<Record<string, string>>;
  /** File names in the image, and the shell commands that stand in for each. */
  readonly scripts?: Readonly<Record<string, string>>;
  /** The entry point of an image that has no upstream. */
  readonly ownEntrypoint?: readonly string[];
  /** Runs as root, although upstream's image does not. */
  readonly asRoot?: true;
  /** The empty directories and small files that a program expects of a system. */
  readonly system?: true;
  /** Files from the lab's base file system, which come with all their libraries. */
  readonly base?: BaseFiles;
}

export interface BaseFiles {
  /** Absolute paths in the image. */
  readonly programs: readonly string[];
  /** The path in the base file system, for each program that has another one there. */
  readonly from?: Readonly<Record<string, string>>;
  /** Programs of which the image gets only the libraries. */
  readonly librariesOf?: readonly string[];
  /** Directories of plug-ins below the directory of the libraries: programs load these when they need them. */
  readonly plugins: readonly string[];
  /** Symbolic links: the absolute path of each, and its target. */
  readonly links: Readonly<Record<string, string>>;
}

const images: readonly ImageRecipe[] = [
  { name: 'pause', programs: { pause: 'pause' } },
  {
    name: 'etcd',
    programs: { etcd: 'etcd', etcdctl: 'etcdctl', etcdutl: 'etcdutl' },
    system: true,
  },
];

export interface Recipe {
  readonly goModules: Readonly<Record<string, GoModule>>;
  /** Built in this order. */
  readonly goPrograms: readonly GoProgram[];
  readonly debianPrograms: readonly DebianProgram[];
  readonly images: readonly ImageRecipe[];
}

/** The recipe for etcd machines. Its tables are part of the bundle's digest. */
export const etcdRecipe = { goModules, goPrograms, debianPrograms, images } satisfies Recipe;

/**
 * The releases that stand in for etcd versions that kubeadm or keelson names but whose Go modules cannot all be had. The manifest of the bundle names the version
 * that is really inside.
 */
const etcdStandIns: Readonly<Record<string, string>> = {
  '3.5.15': '3.5.35',
  '3.5.16': '3.5.35',
  '3.5.21': '3.5.35',
  '3.5.24': '3.5.35',
  '3.5.32': '3.5.35',
  '3.6.6': '3.6.5',
  '3.6.7': '3.6.5',
};

/** Adds the image of the patch version that etcd needs in an upgrade to this version of Kubernetes, as `keelson bundle create` does. */
export function withEtcdStop(recipe: Recipe, kubernetesVersion: string): Recipe {
  const stop = stopOnTheWayTo(kubernetesVersion);
  if (stop === null) return recipe;
  const rows = goPrograms.filter(({ name }) => name.startsWith('etcd'));
  const ofStop = (name: string): string => `${name}-stop`;
  const modules = rows.map((row): [string, GoModule] => [
    ofStop(row.module),
    { path: row.package, version: `v${etcdStandIns[stop] ?? stop}`, versionVariables: [] },
  ]);
  const image: ImageRecipe = {
    name: ofStop('etcd'),
    reference: etcdImageOf('registry.k8s.io/etcd', stop),
    programs: Object.fromEntries(rows.map(({ name }) => [name, ofStop(name)])),
    system: true,
  };
  return {
    ...recipe,
    goModules: { ...recipe.goModules, ...Object.fromEntries(modules) },
    goPrograms: [
      ...recipe.goPrograms,
      ...rows.map((row) => program(ofStop(row.name), ofStop(row.module), row.package)),
    ],
    images: [...recipe.images, image],
  };
}

/** Full image names with their tags by the last part of the name: `etcd` is `registry.k8s.io/etcd:3.6.8-0`. */
export type ImageReferences = ReadonlyMap<string, string>;

/** Reads what `kubeadm config images list` prints. */
export function parseImageList(text: string): ImageReferences {
  const references = new Map<string, string>();
  for (const line of text.split('\n')) {
    const name = /^\S+\/([^/:\s]+):[^/:\s]+$/.exec(line.trim())?.[1];
    if (name !== undefined) {
      references.set(name, line.trim());
    }
  }
  return references;
}

/** Returns the full name of an image. The bundle's kubeadm must know the image, unless the recipe gives the name. */
export function imageReference(references: ImageReferences, name: string, given?: string): string {
  const reference = given ?? references.get(name);
  if (reference === undefined) {
    throw new Error(`kubeadm names no image "${name}"`);
  }
  return reference;
}

/** Returns the version that an image tag stands for: `registry.k8s.io/etcd:3.6.8-0` is 3.6.8. */
export function versionOfReference(reference: string): string {
  const version = /:v?(\d+(?:\.\d+)+)(?:-\d+)?$/.exec(reference)?.[1];
  if (version === undefined) {
    throw new Error(`the image ${reference} has no version as its tag`);
  }
  return version;
}

/** Returns the version of an image's Go modules, as a module version. */
export function moduleVersionOfReference(reference: string): string {
  const version = versionOfReference(reference);
  return `v${etcdStandIns[version] ?? version}`;
}

export function program(name: string, module: string, goPackage: string, folder?: string): GoProgram {
  return { name, module, package: goPackage, ...(folder === undefined ? {} : { install: `${folder}/${name}` }) };
}

export function moduleOf(recipe: Recipe, row: GoProgram): GoModule {
  const module = recipe.goModules[row.module];
  if (module === undefined) {
    throw new Error(`no row of the bundle's recipe is the module "${row.module}" of ${row.name}`);
  }
  return module;
}
