import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { type BuildOptions, build, type Metafile, type OutputFile } from 'esbuild';
import { refuseReadingShell, shellFiles } from './shell-files.ts';

/** Defines `require`: bundled CommonJS packages call it for Node's own modules, and an ES module has none. */
const banner = "import{createRequire as $cr}from'node:module';const require=$cr(import.meta.url);";

/** The time for which parts of earlier builds stay, because a running keelson may still load them. */
const KEPT_MS = 24 * 60 * 60 * 1000;

/**
 * Bundles the program and the library with all packages into `dist`. A keelson that runs from an earlier build is not harmed: parts are named after their
 * content and stay for a day, and the files that refer to them are put in place last.
 */
export async function bundle(root: string): Promise<Metafile> {
  const dist = join(root, 'dist');
  const [program, library] = await Promise.all([bundleProgram(root), bundleLibrary(root)]);
  const outputFiles = [...program.outputFiles, ...library.outputFiles];
  const metafile = {
    inputs: { ...program.metafile.inputs, ...library.metafile.inputs },
    outputs: { ...program.metafile.outputs, ...library.metafile.outputs },
  };
  refuseLostNames(metafile);
  refuseReadingShell(metafile);
  const chunks = outputFiles.filter(({ path }) => isChunk(dist, path));
  const entries = outputFiles.filter(({ path }) => !isChunk(dist, path));
  for (const { path, contents } of [...chunks, ...entries]) place(path, contents);
  removeOld(join(dist, 'chunks'), new Set(chunks.map(({ path }) => path)));
  return metafile;
}

interface Built {
  outputFiles: readonly Pick<OutputFile, 'path' | 'contents'>[];
  metafile: Metafile;
}

function buildIn(root: string, options: BuildOptions): Promise<Built> {
  return build({
    ...options,
    absWorkingDir: root,
    bundle: true,
    platform: 'node',
    target: 'node26',
    legalComments: 'none',
    logLevel: 'warning',
    metafile: true,
    plugins: [shellFiles],
    write: false,
  });
}

/** Bundles the program as one function, which start.ts calls. A module behind `import()` still runs only when it is needed. */
async function bundleProgram(root: string): Promise<Built> {
  const { outputFiles, metafile } = await buildIn(root, {
    entryPoints: ['src/bin.ts'],
    outdir: 'dist',
    entryNames: 'chunks/program-[hash]',
    format: 'cjs',
    supported: { 'dynamic-import': false },
    define: { 'import.meta.url': '$url' },
    banner: { js: "(function (require, $url) {'use strict';" },
    footer: { js: '})' },
  });
  const [program] = outputFiles;
  if (program === undefined) throw new Error('esbuild has written no program');
  const path = JSON.stringify(relative(join(root, 'dist'), program.path));
  const starter = await buildIn(root, {
    stdin: { contents: `import { start } from './start.ts'; start(${path});`, resolveDir: import.meta.dirname },
    outfile: 'dist/bin.js',
    format: 'esm',
  });
  return {
    outputFiles: [{ path: program.path, contents: asAscii(program.contents) }, ...starter.outputFiles],
    metafile,
  };
}

/** Escapes the characters that esbuild leaves in regular expressions and tagged templates. ASCII needs no decoding, and half of the memory. */
function asAscii(code: Uint8Array): Uint8Array {
  const text = Buffer.from(code).toString('utf8');
  const raw = /String\.raw`[^`]*[\u0080-\uffff]/.exec(text);
  if (raw !== null) throw new Error(`The built program would have an escape at the end of ${raw[0]}`);
  return Buffer.from(
    text.replace(/[\u0080-\uffff]/g, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`),
  );
}

function bundleLibrary(root: string): Promise<Built> {
  return buildIn(root, {
    entryPoints: existsSync(join(root, 'src/index.ts')) ? { 'lib/index': 'src/index.ts' } : {},
    outdir: 'dist',
    chunkNames: 'chunks/[name]-[hash]',
    splitting: true,
    format: 'esm',
    banner: { js: banner },
  });
}

/**
 * Throws when a source loads a CommonJS package with `import()`. Node gives such a module the names of its exports, and the bundle only a default, so that the
 * built program alone would fail.
 */
export function refuseLostNames({ inputs }: Pick<Metafile, 'inputs'>): void {
  const found = Object.entries(inputs).flatMap(([file, { imports }]) =>
    imports
      .filter(({ kind, path }) => kind === 'dynamic-import' && inputs[path]?.format === 'cjs')
      .map(({ original, path }) => `${file} loads ${original ?? path} with import()`),
  );
  if (found.length > 0)
    throw new Error(`${found.join('\n')}\nThe package is CommonJS: import it statically, in a module of its own.`);
}

function isChunk(dist: string, path: string): boolean {
  return relative(dist, path).startsWith('chunks');
}

function place(path: string, contents: Uint8Array): void {
  mkdirSync(dirname(path), { recursive: true });
  const unfinished = `${path}.${process.pid}`;
  writeFileSync(unfinished, contents);
  renameSync(unfinished, path);
}

function removeOld(folder: string, current: ReadonlySet<string>): void {
  if (!existsSync(folder)) return;
  for (const name of readdirSync(folder)) {
    const path = join(folder, name);
    if (!current.has(path) && Date.now() - statSync(path).mtimeMs > KEPT_MS) rmSync(path, { force: true });
  }
}
