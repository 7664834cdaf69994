import { isMap } from '../model/fields.ts';
import type { KubeKind } from '../model/kube-object.ts';
import type { KubeCall, KubeRefused, KubeUnknownKind } from '../ports/kube-api.ts';
import { jsonOf, refused } from './answers.ts';
import type { Answer, Ask } from './link.ts';
import { knownResource, type Resource, versionPath } from './resources.ts';

export type Resolved = { is: 'ok'; resource: Resource } | KubeUnknownKind | KubeRefused;

export interface Kinds {
  /** Returns the kind's path in the API. If the kind is not in keelson's built-in table (`knownResource`), asks the API server, and caches the answer. */
  readonly resolve: (call: KubeCall, kind: KubeKind) => Promise<Resolved>;
  /** Removes a kind from the cache when the server no longer serves it, because its CustomResourceDefinition was deleted. */
  readonly forget: (kind: KubeKind) => void;
}

const DISCOVERY_BYTES = 4 * 1024 * 1024;

/**
 * Returns a resolver of kinds. Its cache is shared by all control planes, because they serve the same kinds. `ask` rejects with the errors listed at `KubeApi`.
 */
export function createKinds(ask: (call: KubeCall, request: Ask) => Promise<Answer>): Kinds {
  const found = new Map<string, Resource>();

  return {
    resolve: async (call, kind) => {
      const known = knownResource(kind) ?? found.get(keyOf(kind));
      if (known !== undefined) return { is: 'ok', resource: known };
      const path = versionPath(kind.apiVersion);
      const answer = await ask(call, { method: 'GET', path, maxBytes: DISCOVERY_BYTES });
      if (answer.status === 404) return unknownKind(kind);
      if (answer.status !== 200) return refused(answer);
      for (const [name, resource] of served(answer)) found.set(keyOf({ ...kind, kind: name }), resource);
      const resource = found.get(keyOf(kind));
      return resource === undefined ? unknownKind(kind) : { is: 'ok', resource };
    },
    forget: (kind) => {
      found.delete(keyOf(kind));
    },
  };
}

function keyOf({ apiVersion, kind }: KubeKind): string {
  return `${apiVersion} ${kind}`;
}

export function unknownKind({ apiVersion, kind }: KubeKind): KubeUnknownKind {
  return { is: 'unknown-kind', message: `the API server does not serve ${kind} of ${apiVersion}` };
}

/** Returns each kind in an APIResourceList with its resource. The list also has subresources, such as `pods/log`, which are left out. */
function served(answer: Answer): [kind: string, resource: Resource][] {
  const list = jsonOf(answer.text)?.resources;
  if (!Array.isArray(list)) return [];
  return list.filter(isMap).flatMap(({ name, kind, namespaced }) => {
    if (typeof name !== 'string' || typeof kind !== 'string' || name.includes('/')) return [];
    return [[kind, { plural: name, namespaced: namespaced === true }]];
  });
}
