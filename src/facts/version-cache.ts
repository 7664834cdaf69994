import * as z from 'zod';
import { staticPodComponents } from '../desired/components.ts';
import { parseJson } from '../model/fields.ts';
import { type HostId, hostId } from '../model/ids.ts';
import { hasSecrets } from '../model/redact.ts';
import type { Cache } from '../ports/cache.ts';
import { embeddedPatches } from '../render/patches.ts';
import type { ComponentsFact, HostFacts, ManifestFact, ToolFact } from './types.ts';

/**
 * The cached output of one machine's programs: their versions, and the manifests that kubeadm generates. Without the cache, each result would need a program
 * start, which costs 60 ms of CPU time.
 *
 * Each result has a stamp, which identifies the program's file by device, inode, size, and change time in nanoseconds. The machine returns the current stamp
 * each time, and a cached result is used only while the stamp is unchanged.
 */
export interface Remembered {
  tools: ReadonlyMap<string, ToolFact>;
  manifests: readonly MadeManifest[];
  components: readonly MadeComponents[];
}
export type MadeManifest = Extract<ManifestFact, { is: 'made' }>;
export type MadeComponents = Extract<ComponentsFact, { is: 'made' }>;

export const nothingRemembered: Remembered = { tools: new Map(), manifests: [], components: [] };

export function rememberedOf({ tools, manifests, components }: HostFacts): Remembered {
  const made = manifests.is === 'known' ? [manifests.value.running, manifests.value.founding] : [];
  return {
    // Whether a package is on hold (`held`) is not cached, because the machine reports it each time.
    tools: new Map(
      tools.is !== 'known'
        ? []
        : [...tools.value].map(([name, { path, version, stamp }]) => [name, { path, version, stamp }]),
    ),
    manifests: made.filter((m) => m.is === 'made').filter((m) => m.by === 'host'),
    components: components.is === 'known' && components.value?.is === 'made' ? [components.value] : [],
  };
}

const VERSION = 2;
const stamp = z.string().min(1);
const schema = z.strictObject({
  version: z.literal(VERSION),
  hosts: z.record(
    z.string(),
    z.strictObject({
      tools: z.record(z.string(), z.strictObject({ path: z.string(), version: z.string(), stamp })),
      manifests: z.array(
        z.strictObject({ is: z.literal('made'), text: z.string(), by: z.literal('host'), config: z.string(), stamp }),
      ),
      components: z.array(
        z.strictObject({
          is: z.literal('made'),
          texts: z.record(z.enum(staticPodComponents), z.string()),
          config: z.string(),
          stamp,
        }),
      ),
    }),
  ),
});

/** Reads the results that earlier runs have stored; empty when the text is damaged, or written by another version. */
export async function recall(cache: Cache): Promise<ReadonlyMap<HostId, Remembered>> {
  const parsed = schema.safeParse(parseJson((await cache.read()) ?? ''));
  if (!parsed.success) return new Map();
  return new Map(
    Object.entries(parsed.data.hosts).map(([name, { tools, ...made }]) => [
      hostId(name),
      { tools: new Map(Object.entries(tools)), ...storable(made) },
    ]),
  );
}

/** Leaves out the manifests that hold a secret, because the cache is not encrypted. kubeadm generates those again for each command. */
function storable({ manifests, components: made }: Omit<Remembered, 'tools'>): Omit<Remembered, 'tools'> {
  return {
    manifests: manifests.filter(({ config, text }) => ![config, ...embeddedPatches(config), text].some(hasSecrets)),
    components: made.filter(
      ({ config, texts }) => ![config, ...embeddedPatches(config), ...Object.values(texts)].some(hasSecrets),
    ),
  };
}

/** Whether `a` and `b` would give the same cache text. Comparing them is cheaper than creating the text, which is long. */
export function isSame(a: ReadonlyMap<HostId, Remembered>, b: ReadonlyMap<HostId, Remembered>): boolean {
  return a.size === b.size && [...a].every(([id, one]) => isSameOf(one, b.get(id)));
}

function isSameOf({ tools, manifests, components: made }: Remembered, other: Remembered | undefined): boolean {
  if (other === undefined || tools.size !== other.tools.size || manifests.length !== other.manifests.length)
    return false;
  if (made.length !== other.components.length) return false;
  const isSameTool = ([name, { path, version, stamp: own }]: readonly [string, ToolFact]): boolean => {
    const tool = other.tools.get(name);
    return tool?.path === path && tool.version === version && tool.stamp === own;
  };
  return (
    [...tools].every(isSameTool) &&
    manifests.every(({ text, config, stamp: own }, n) => {
      const manifest = other.manifests[n];
      return manifest?.stamp === own && manifest.config === config && manifest.text === text;
    }) &&
    made.every(({ texts, config, stamp: own }, n) => {
      const one = other.components[n];
      if (one?.stamp !== own || one.config !== config) return false;
      return staticPodComponents.every((name) => one.texts[name] === texts[name]);
    })
  );
}

/** Returns the text that {@link recall} reads. */
export function memoryText(hosts: ReadonlyMap<HostId, Remembered>): string {
  const kept = [...hosts].map(([id, { tools, ...made }]) => [
    id,
    { tools: Object.fromEntries(tools), ...storable(made) },
  ]);
  return JSON.stringify({ version: VERSION, hosts: Object.fromEntries(kept) });
}
