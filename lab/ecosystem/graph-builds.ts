import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { defaultImages, newFlannel } from '../../src/model/components.ts';
import { run } from '../bundle/command.ts';
import { go } from '../bundle/go.ts';
import { graphDigest, graphDirectory, requirementsOf } from '../bundle/go-graph.ts';
import { moduleDirectory } from '../bundle/go-program.ts';
import { cacheDir } from '../bundle/index.ts';
import { cachedProgram } from '../bundle/program-cache.ts';

// These programs are built from a copy of their source, with the versions of the shared graph, so that Go does not compile client-go again. As requirements
// of that graph, their modules would raise its versions.

interface Source {
  readonly module: string;
  /** Its tag is the module's version. */
  readonly image: string;
  readonly package: string;
  /** The modules that it needs beyond the graph. They get the versions of its own go.mod. */
  readonly needs: readonly string[];
  /** A file, and a pattern for what is cut out of it. */
  readonly without: readonly [file: string, pattern: string];
}

const sources = {
  flanneld: {
    module: 'github.com/flannel-io/flannel',
    image: newFlannel.image,
    package: '.',
    needs: ['github.com/avast/retry-go/v5', 'github.com/google/renameio/v2'],
    // The first back end needs a C compiler, and the second a cloud's libraries.
    without: ['main.go', String.raw`^\t_ ".*/backend/(?:udp|tencentvpc)"\n`],
  },
  'kube-router': {
    module: 'github.com/cloudnativelabs/kube-router/v2',
    image: defaultImages['kube-router'],
    package: './cmd/kube-router',
    needs: ['github.com/goccy/go-yaml', 'github.com/hashicorp/go-version', 'github.com/pandatix/go-abnf'],
    // The imports and calls of the router and the service proxy. They would bring BGP and a cloud's libraries, which are most of the build.
    without: [
      'pkg/cmd/kube-router.go',
      String.raw`^\t".*/controllers/(?:proxy|routing)"\n|^\tif kr\.Config\.Run(?:Router|ServiceProxy) \{\n[\s\S]*?^\t\}\n|^\tn[sr]c[ .].*\n`,
    ],
  },
} as const satisfies Record<string, Source>;

/** Builds a program or finds it in the cache, and returns its path. */
export async function ensureInGraph(name: keyof typeof sources): Promise<string> {
  const source = sources[name];
  const key = { source, graph: graphDigest() };
  const made = await cachedProgram(join(cacheDir(), 'ecosystem'), name, key, (workDir, output) => {
    process.stdout.write(`${source.image}: building\n`);
    return build(source, workDir, output);
  });
  return made.path;
}

async function build(source: Source, cwd: string, output: string): Promise<string> {
  const { module, needs, without } = source;
  const version = source.image.replace(/.*:/, '');
  await run(['cp', '-rT', '--no-preserve=mode', await moduleDirectory(module, version), cwd]);
  const theirs = requirementsOf(await readFile(join(cwd, 'go.mod'), 'utf8'));
  await cp(graphDirectory, cwd, { recursive: true });
  const file = join(cwd, without[0]);
  await writeFile(file, (await readFile(file, 'utf8')).replace(new RegExp(without[1], 'gm'), ''));
  const required = needs.map((path) => `-require=${path}@${theirs.get(path)}`);
  await go(['mod', 'edit', `-module=${module}`, `-droprequire=${module}`, '-go=1.27.0', ...required], { cwd });
  const flags = `-s -w -X ${module}/pkg/version.Version=${version}`;
  await go(['build', '-ldflags', flags, '-o', output, source.package], { cwd });
  return version;
}
