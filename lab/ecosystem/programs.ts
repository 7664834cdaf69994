import { join } from 'node:path';
import { graphOf } from '../bundle/go-graph.ts';
import { buildGoProgram, type GoBuild, moduleDirectory, type PinnedModule } from '../bundle/go-program.ts';
import { cacheDir, ownArchitecture } from '../bundle/index.ts';
import { cachedProgram } from '../bundle/program-cache.ts';

// Tests run these programs beside Kubernetes. Each is built from its Go module when a test first needs it.

export const modules = {
  helm: {
    path: 'helm.sh/helm/v4',
    version: 'v4.3.3',
    versionVariables: ['helm.sh/helm/v4/internal/version.version'],
  },
  cilium: {
    path: 'github.com/cilium/cilium',
    version: 'v1.20.5',
    versionVariables: ['github.com/cilium/cilium/pkg/version.ciliumVersion'],
  },
  // The last release whose programs are part of the published module.
  'cert-manager': {
    path: 'github.com/cert-manager/cert-manager',
    version: 'v1.11.5',
    versionVariables: ['github.com/cert-manager/cert-manager/pkg/util.AppVersion'],
  },
  metallb: { path: 'go.universe.tf/metallb', version: 'v0.16.2', versionVariables: [] },
  'local-path': { path: 'github.com/rancher/local-path-provisioner', version: 'v0.0.37', versionVariables: [] },
  'node-problem-detector': { path: 'k8s.io/node-problem-detector', version: 'v1.34.0', versionVariables: [] },
  'gateway-api': { path: 'sigs.k8s.io/gateway-api', version: 'v1.6.3', versionVariables: [] },
  // Calico's tags are no versions of its module, so this is the newest commit that Go finds. Tests take only its chart, which is older than that of `init`.
  calico: {
    path: 'github.com/projectcalico/calico',
    version: 'v1.11.0-cni-plugin.0.20250813170300-a0db560f0520',
    versionVariables: [],
  },
  // The operator of the Calico that `init` writes. Tests take only its CRDs.
  'tigera-operator': { path: 'github.com/tigera/operator', version: 'v1.44.1', versionVariables: [] },
} as const satisfies Record<string, PinnedModule>;

type ModuleName = keyof typeof modules;

const programs = {
  helm: ['helm', '/cmd/helm'],
  'cilium-agent': ['cilium', '/daemon'],
  'cilium-dbg': ['cilium', '/cilium-dbg'],
  'cilium-cni': ['cilium', '/plugins/cilium-cni'],
  'cilium-health-responder': ['cilium', '/cilium-health/responder'],
  'cilium-mount': ['cilium', '/tools/mount'],
  'cilium-sysctlfix': ['cilium', '/tools/sysctlfix'],
  'cilium-operator-generic': ['cilium', '/operator', 'ipam_provider_operator'],
  'cert-manager': ['cert-manager', '/cmd/controller'],
  controller: ['metallb', '/controller'],
  speaker: ['metallb', '/speaker'],
  'local-path-provisioner': ['local-path', ''],
  // These two parts would bring the clouds' libraries.
  'node-problem-detector': [
    'node-problem-detector',
    '/cmd/nodeproblemdetector',
    'disable_stackdriver_exporter,disable_system_stats_monitor',
  ],
} as const satisfies Record<string, Row>;

type Row = readonly [module: ModuleName, directory: string, tags?: string];
export type ProgramName = keyof typeof programs;

/** Builds a program or finds it in the cache, and returns its path. */
export async function ensureProgram(name: ProgramName): Promise<string> {
  const [moduleName, directory, tags]: Row = programs[name];
  const module = modules[moduleName];
  const build: GoBuild = {
    module,
    package: `${module.path}${directory}`,
    architecture: ownArchitecture(),
    ...(tags === undefined ? {} : { tags }),
  };
  const { path } = await cachedProgram(
    join(cacheDir(), 'ecosystem'),
    name,
    { build, graph: graphOf(module) },
    async (workDir, output) => {
      process.stdout.write(`${name} ${module.version}: building\n`);
      await buildGoProgram(build, workDir, output);
      return module.version;
    },
  );
  return path;
}

/** Returns the path of a file or a directory in a module's source, such as its chart. */
export async function sourceOf(name: ModuleName, path: string): Promise<string> {
  return join(await moduleDirectory(modules[name].path, modules[name].version), path);
}
