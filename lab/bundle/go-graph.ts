import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { shortDigest } from './program-cache.ts';

// Go compiles a package again for each version of any of its dependencies. So the programs of the demo and of CI share one module graph, and client-go or gRPC
// is compiled once. `npm run go-graph` writes the graph. Other programs, and other versions of these, are built with the dependencies of their own releases.

export const graphDirectory = join(import.meta.dirname, 'graph');

/** Returns the versions that a go.mod requires, by the paths of the modules. */
export function requirementsOf(goMod: string): Map<string, string> {
  const blocks = goMod.match(/^require (?:\([^)]*\)|.*)/gm)?.join('\n') ?? '';
  return new Map([...blocks.matchAll(/(\S+) (v\d\S+)/g)].map(([, path = '', version = '']) => [path, version]));
}

/** Returns the digest of the shared graph if it has this version of the module, and otherwise null. */
export function graphOf({ path, version }: { readonly path: string; readonly version: string }): string | null {
  const goMod = readFileSync(join(graphDirectory, 'go.mod'), 'utf8');
  return requirementsOf(goMod).get(path) === version ? graphDigest() : null;
}

export function graphDigest(): string {
  return shortDigest(readFileSync(join(graphDirectory, 'go.mod'), 'utf8'));
}
