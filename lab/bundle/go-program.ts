import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import pLimit from 'p-limit';
import { withoutCandidate } from '../../src/model/version.ts';
import { go } from './go.ts';
import { graphDirectory, graphOf } from './go-graph.ts';
import type { GoModule, GoProgram } from './recipe.ts';

/** A Go module at a known version. */
export interface PinnedModule extends Pick<GoModule, 'path' | 'staging' | 'versionVariables'> {
  readonly version: string;
}

/** Everything that decides the result of a Go build, apart from the Go release and the shared graph. */
export interface GoBuild extends Pick<GoProgram, 'package' | 'main' | 'without'> {
  readonly module: PinnedModule;
  readonly architecture: string;
  /** Builds the package's tests, instead of its program. */
  readonly tests?: true;
  readonly tags?: string;
}

/** Linker flags that leave out the symbol tables, which makes a program a third smaller. */
const smallBinary = '-s -w';

/** Builds one program of a published module, statically linked, to `output`, in an empty work folder. */
export async function buildGoProgram(build: GoBuild, workDir: string, output: string): Promise<void> {
  const { module, architecture, tests = false, tags = '' } = build;
  const { goMod, time } = await moduleInfo(module);
  const graph = graphOf(module) === null ? 'own' : 'shared';
  if (graph === 'own') await writeFile(join(workDir, 'go.mod'), renderGoMod(module, goMod));
  else await cp(graphDirectory, workDir, { recursive: true });
  await writeMain(build, workDir);
  await goBuild({
    graph,
    workDir,
    output,
    architecture,
    target: build.package,
    flags: linkerFlags(module, time),
    tests,
    tags,
  });
}

/** Writes the package `.` of a program that has one. */
export async function writeMain({ module, main, without }: Omit<GoBuild, 'architecture'>, workDir: string) {
  if (main !== undefined) await writeFile(join(workDir, 'main.go'), main);
  if (without === undefined) return;
  const theirs = await readFile(join(await moduleDirectory(module.path, module.version), 'main.go'), 'utf8');
  const kept = theirs.split('\n').filter((line) => !without.some((one) => line.endsWith(`_ "${module.path}/${one}"`)));
  await writeFile(join(workDir, 'main.go'), kept.join('\n'));
}

/** Builds a single source file that needs the standard library alone. */
export async function buildGoFile(
  source: string,
  variables: Readonly<Record<string, string>>,
  architecture: string,
  workDir: string,
  output: string,
): Promise<void> {
  await cp(graphDirectory, workDir, { recursive: true });
  await writeFile(join(workDir, 'main.go'), await readFile(source));
  await goBuild({ graph: 'shared', workDir, output, architecture, target: '.', flags: setVariables(variables) });
}

/**
 * Returns the go.mod of a module whose only requirement is the wanted one, so that the build list is exactly that of the release. `theirs` is the go.mod of the
 * wanted module: it gives the `go` line and, for Kubernetes, the list of staging modules.
 */
export function renderGoMod(module: PinnedModule, theirs: string): string {
  const goLine = /^go \S+$/m.exec(theirs)?.[0] ?? 'go 1.21';
  const lines = ['module bundle', '', goLine, '', `require ${module.path} ${module.version}`];
  if (module.staging) {
    const stagingVersion = module.version.replace(/^v1\./, 'v0.');
    const staged = [...theirs.matchAll(/^(?:replace)?\s*(\S+) => \.\/staging\/src\/\S+$/gm)].map((match) => match[1]);
    if (staged.length === 0) {
      throw new Error(`the go.mod of ${module.path} ${module.version} names no staging module`);
    }
    lines.push('', ...staged.map((path) => `replace ${path} => ${path} ${stagingVersion}`));
  }
  return `${lines.join('\n')}\n`;
}

/** Returns the linker flags that set versions. Without them kubeadm calls itself v0.0.0, and its own version checks fail. */
export function linkerFlags(module: PinnedModule, releaseTime: string): string {
  const variables: Record<string, string> = {};
  for (const name of module.versionVariables) {
    variables[name] = module.version;
  }
  if (module.staging) {
    const [major = '', minor = ''] = module.version.slice(1).split('.');
    const stamp = {
      // A release candidate stands in for its release, because cluster.yaml can name no candidate.
      gitVersion: withoutCandidate(module.version),
      gitMajor: major,
      gitMinor: minor,
      gitTreeState: 'clean',
      gitCommit: 'go-module',
      buildDate: releaseTime,
    };
    for (const holder of ['k8s.io/component-base/version', 'k8s.io/client-go/pkg/version']) {
      for (const [name, value] of Object.entries(stamp)) {
        variables[`${holder}.${name}`] = value;
      }
    }
  }
  return setVariables(variables);
}

function setVariables(variables: Readonly<Record<string, string>>): string {
  return Object.entries(variables)
    .map(([name, value]) => `-X ${name}=${value}`)
    .join(' ');
}

/** Downloads a module, and returns the directory of its source. */
export async function moduleDirectory(path: string, version: string): Promise<string> {
  const text = await go(['mod', 'download', '-json', `${path}@${version}`]);
  return (JSON.parse(text) as { Dir: string }).Dir;
}

/** Returns the text of a module's go.mod, and the time of its release. */
export async function moduleInfo({ path, version }: PinnedModule): Promise<{ goMod: string; time: string }> {
  const text = await go(['mod', 'download', '-json', `${path}@${version}`]);
  const { GoMod, Info } = JSON.parse(text) as { GoMod: string; Info: string };
  const { Time } = JSON.parse(await readFile(Info, 'utf8')) as { Time: string };
  return { goMod: await readFile(GoMod, 'utf8'), time: Time };
}

interface BuildCall {
  readonly graph: keyof typeof compiling;
  readonly workDir: string;
  readonly output: string;
  readonly architecture: string;
  readonly target: string;
  readonly flags: string;
  readonly tests?: boolean;
  readonly tags?: string;
}

/** Two builds of one graph would both compile the packages that they share. Downloads and links, which leave CPUs idle, run beside the compiler. */
const compiling = { shared: pLimit(1), own: pLimit(1) };

async function goBuild(call: BuildCall): Promise<void> {
  const options = { cwd: call.workDir, env: { GOARCH: call.architecture } };
  const tags = call.tags ? ['-tags', call.tags] : [];
  // A download mostly waits, and Go runs as many as it has processors.
  await go(['list', '-deps', ...tags, call.target], { ...options, env: { ...options.env, GOMAXPROCS: '16' } });
  await compiling[call.graph](() => go(['list', '-export', ...tags, call.target], options));
  const verb = call.tests === true ? ['test', '-c', '-vet=off'] : ['build'];
  await go(
    [...verb, ...tags, '-ldflags', `${smallBinary} ${call.flags}`.trim(), '-o', call.output, call.target],
    options,
  );
}
