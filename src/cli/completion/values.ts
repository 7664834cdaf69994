import { readdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { parse } from 'yaml';
import { resolvePath } from '../../operations/open/paths.ts';
import type { Candidate, Values } from './complete.ts';

// cluster.yaml may be incomplete while the user types a command. Problems in the file only reduce the number of candidates, and never cause an error.

export const fileValues: Values = {
  hosts: async (file) => {
    const { hosts } = await read(here(file));
    return hosts;
  },
  runs: async (given, vault) => {
    const file = here(given);
    const { name } = await read(file);
    if (vault === undefined && name === null) return [];
    const folder = join(vault === undefined ? join(dirname(file), '.keelson', name ?? '') : here(vault), 'runs');
    const files = await readdir(folder).catch(() => []);
    const ids = files.filter((f) => f.endsWith('.jsonl')).map((f) => f.slice(0, -'.jsonl'.length));
    return [
      { value: 'last', description: 'the newest run' },
      ...ids
        .sort()
        .reverse()
        .map((value) => ({ value, description: '' })),
    ];
  },
};

/** Resolves a path and expands `~`, because the shell does not expand it during completion. */
function here(path: string): string {
  return resolvePath(path, process.cwd());
}

async function read(file: string): Promise<{ name: string | null; hosts: readonly Candidate[] }> {
  try {
    const root = parse(await readFile(file, 'utf8'), { maxAliasCount: 0 });
    const name: unknown = root?.metadata?.name;
    const listed: unknown = root?.spec?.hosts;
    const hosts = root?.spec?.hosts?.file === undefined ? listed : await hostsOfFile(file).catch(() => []);
    return {
      name: typeof name === 'string' ? name : null,
      hosts: Array.isArray(hosts) ? hosts.flatMap(candidate) : [],
    };
  } catch {
    return { name: null, hosts: [] };
  }
}

async function hostsOfFile(file: string): Promise<unknown> {
  const { readConfig } = await import('../../operations/open/context.ts');
  return (await readConfig({ file }, true)).config.spec.hosts;
}

function candidate(host: unknown): Candidate[] {
  const { name, address } = (host ?? {}) as { name?: unknown; address?: unknown };
  if (typeof name !== 'string' || !/^[a-z0-9.-]+$/.test(name)) return [];
  return [{ value: name, description: typeof address === 'string' ? address : '' }];
}
