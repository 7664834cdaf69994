/** What the modules of one area may use. Every module has to belong to a listed area. */
export interface Area {
  /** Folders, or single files. An area may always import itself. */
  readonly imports: readonly string[];
  /** npm packages, by name. */
  readonly packages: readonly string[] | 'any';
  /** The allowed names of each Node module. */
  readonly builtins: Readonly<Record<string, readonly string[]>> | 'any';
  /** Forbids clock, randomness, process and network, which come through ports. A list names exceptions. */
  readonly pure: boolean | readonly string[];
}

/** A module, or some names of it, that only a part of those modules may import that may import its directory. */
export interface Fence {
  readonly file: string;
  /** By default all names of the module. */
  readonly names?: readonly string[];
  readonly only: readonly string[];
}

export interface Law {
  /** The areas by folder or file. A module belongs to the longest one that holds it. */
  readonly areas: Readonly<Record<string, Area>>;
  readonly fences: readonly Fence[];
  /** The modules that may call `Secret.valueOf`. All others have to use `reveal`, which has a fence. */
  readonly revealers: readonly string[];
  /** The area of each `*.test.ts` below `src`, in whichever folder it is. */
  readonly tests: Area;
}

/**
 * The directories of the pipeline: each may import those before it. `desired` says what must be true. That follows from the configuration and from what the vault,
 * a port, knows; part of it is rendered text.
 */
const core = [
  'model',
  'config',
  'render',
  'ports',
  'desired',
  'facts',
  'state',
  'diagnosis',
  'steps',
  'plan',
  'engine',
].map((name) => `src/${name}`);
/** The etcd of pods goes through the same floors in a directory of its own. No floor of the core but the engine may import it. */
const pods = ['render', 'facts', 'state', 'steps', 'plan'].map((name) => `src/etcd-cluster/${name}`);
const adapters = ['host', 'pki', 'etcd', 'kube', 'vault'].map((name) => `src/${name}`);

const purePackages: Readonly<Record<string, readonly string[]>> = {
  'src/config': ['smol-toml', 'yaml', 'zod'],
  'src/desired': ['zod'],
  'src/render': ['smol-toml', 'yaml'],
  'src/facts': ['p-limit', 'yaml', 'zod'],
  'src/state': ['yaml'],
  'src/steps': ['p-limit', 'yaml', 'zod'],
};

// The results of these functions depend on their arguments alone.
const pureBuiltins = {
  'node:crypto': ['createDecipheriv', 'createHash', 'createHmac', 'createPublicKey', 'X509Certificate'],
  'node:net': ['isIP', 'isIPv4', 'isIPv6'],
  'node:path': ['posix'],
  'node:util': ['isDeepStrictEqual', 'stripVTControlCharacters'],
  'node:zlib': ['gunzipSync'],
};

function pureArea(imports: readonly string[], packages: readonly string[]): Area {
  return { imports, packages, builtins: pureBuiltins, pure: true };
}

function edge(imports: readonly string[], packages: readonly string[] | 'any' = []): Area {
  return { imports, packages, builtins: 'any', pure: false };
}

export const law: Law = {
  areas: {
    ...Object.fromEntries(
      core.map((folder, index) => [folder, pureArea(core.slice(0, index), purePackages[folder] ?? [])]),
    ),
    ...Object.fromEntries(
      pods.map((folder, index) => {
        const floor = folder.replace('src/etcd-cluster', 'src');
        return [
          folder,
          pureArea([...core.slice(0, core.indexOf(floor) + 1), ...pods.slice(0, index)], purePackages[floor] ?? []),
        ];
      }),
    ),
    'src/engine': pureArea([...core.slice(0, -1), ...pods], []),
    'src/model/keelson-version.ts': pureArea(['src/model', 'package.json'], []),
    // The one part of the core that reads files: scripts for machines, which are constants as if they stood in the module. The build writes them there.
    'src/model/shell-file.ts': { ...pureArea([], []), builtins: { 'node:fs': ['readFileSync'] } },
    // The operator's computer: files, which keep their owner, and processes.
    'src/files': edge(['src/model']),
    'src/host': edge(['src/model', 'src/ports', 'src/files', 'src/net'], ['p-limit']),
    'src/pki': edge(['src/model', 'src/ports', 'src/files', 'src/desired/certificates.ts']),
    // The common part of all requests to servers: TLS over a stream or its socket, and a deadline.
    'src/net': edge(['src/model']),
    'src/etcd': edge(['src/model', 'src/ports', 'src/net'], ['@bufbuild/protobuf']),
    'src/kube': edge(['src/model', 'src/ports', 'src/net', 'src/files'], ['yaml']),
    'src/vault': edge(
      ['src/model', 'src/ports', 'src/files', 'src/desired/certificates.ts'],
      ['age-encryption', 'zod'],
    ),
    // Judges from facts what is wrong with machines and members, for people. No module that plans or runs may import it, and it asks no
    // step: what both judge is in src/state.
    'src/checks': pureArea(
      [...core.slice(0, core.indexOf('src/steps')), 'src/adoption', 'src/plan/types.ts', 'src/plan/drift.ts'],
      [],
    ),
    // Describes a cluster that others have made as a cluster.yaml, and says what stands in the way.
    'src/adoption': pureArea(core.slice(0, core.indexOf('src/steps')), ['yaml']),
    'src/operations': edge(
      [...core, ...pods, 'src/checks', 'src/adoption', 'src/files', ...adapters],
      ['p-limit', 'yaml', 'zod'],
    ),
    // The command line may import the types of plans, but not the code that makes them.
    'src/cli': edge(['src/model', 'src/operations', 'src/plan/types.ts'], ['@clack/prompts', 'commander', 'yaml']),
    // The manual clock lets the event loop turn, to see whether everything is idle.
    'src/testing': { ...pureArea([...core, ...pods], ['yaml']), pure: ['setImmediate'] },
    // These fakes hold real certificates, because the checks read them.
    'src/testing/views': pureArea([...core, 'src/testing', 'src/pki'], ['yaml']),
    'src/bin.ts': edge(['src/cli', 'src/model']),
    // Other modules import it for the version alone.
    'package.json': edge([]),
    'src/index.ts': edge([...core, 'src/operations']),
    lab: edge(['src'], 'any'),
    test: edge(['src', 'lab', 'tools'], 'any'),
    bench: edge(['src', 'lab', 'test', 'tools'], 'any'),
    tools: edge(['src', 'lab', 'test', 'package.json'], 'any'),
    'vitest.config.ts': edge(['tools'], 'any'),
  },
  fences: [
    // Only the adapters, where secrets leave the program, and the fakes may make a secret readable.
    { file: 'src/model/reveal.ts', only: [...adapters, 'src/testing'] },
    // Only the builders make commands, and each command has its handler in the simulation.
    { file: 'src/ports/command.ts', names: ['readCommand', 'writeCommand', 'script'], only: ['src/ports/commands'] },
    {
      file: 'src/ports/commands',
      only: [...core.slice(core.indexOf('src/ports')), ...pods, 'src/host', 'src/operations'],
    },
  ],
  revealers: ['src/model/reveal.ts', 'src/testing'],
  // A test may import everything in src, and the lab, since an end-to-end test needs machines.
  tests: edge(['src', 'lab', 'test'], 'any'),
};
