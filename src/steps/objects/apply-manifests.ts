import type { KubeManifest } from '../../config/fields/kube-manifests.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { DefinitionShape } from '../../model/kube-shapes.ts';
import type { Clock } from '../../ports/clock.ts';
import type { KubeApi, KubeApplied, KubeCall } from '../../ports/kube-api.ts';

export type ManifestsApplied =
  | { is: 'ok'; objects: readonly KubeObject[]; made: number }
  /** The API server has rejected this manifest. The earlier manifests were applied. To continue, apply the whole list again. */
  | { is: 'not-applied'; manifest: KubeManifest; answer: Exclude<KubeApplied, { is: 'ok' }> }
  /** The server does not yet serve a kind that the manifests define. */
  | { is: 'late'; manifest: KubeManifest; state: string };

export interface ApplyOptions {
  clock: Clock;
  /** How long to wait until the server serves all kinds that the manifests define, from the last definition on. */
  establishMs: number;
  /** Whether to take over fields that other managers own. */
  force?: boolean;
  /** Called when the server rejects a manifest. `again` sends it once more. The callback's result replaces `answer`. */
  retry?: (
    answer: KubeApplied,
    again: () => Promise<KubeApplied>,
    applied: readonly KubeObject[],
  ) => Promise<KubeApplied>;
}

const POLL_MS = 250;

/**
 * Applies objects in dependency order: first namespaces, then CustomResourceDefinitions, then all other objects in the order of the file. Before the last
 * group, it waits until the API server serves the new kinds. Rejects when a call to `api` rejects.
 */
export async function applyManifests(
  api: Pick<KubeApi, 'apply' | 'get'>,
  call: KubeCall,
  manifests: readonly KubeManifest[],
  { clock, establishMs, force = false, retry }: ApplyOptions,
): Promise<ManifestsApplied> {
  let end = 0;
  const definitions = manifests.filter(({ object }) => rankOf(object) === DEFINITION);
  const objects: KubeObject[] = [];
  let made = 0;
  let established = definitions.length === 0;

  for (const manifest of inApplyOrder(manifests)) {
    const { object } = manifest;
    if (!established && rankOf(object) > DEFINITION) {
      end = clock.monotonicMs() + establishMs;
      for (const definition of definitions) {
        const state = await untilEstablished(definition);
        if (state !== null) return { is: 'late', manifest: definition, state };
      }
      established = true;
    }
    let answer = await api.apply(call, object, { force });
    // The API server may not serve a kind until a moment after its CustomResourceDefinition is established, so the apply is retried.
    while (answer.is === 'unknown-kind' && definitions.some((known) => defines(known.object, object))) {
      if (clock.monotonicMs() >= end) return { is: 'late', manifest, state: answer.message };
      await clock.sleep(POLL_MS, call.signal);
      answer = await api.apply(call, object, { force });
    }
    if (answer.is !== 'ok' && retry !== undefined)
      answer = await retry(answer, () => api.apply(call, object, { force }), objects);
    if (answer.is !== 'ok') return { is: 'not-applied', manifest, answer };
    objects.push(answer.object);
    if (answer.made) made += 1;
  }
  return { is: 'ok', objects, made };

  /** Waits until a CustomResourceDefinition is established. Returns null on success, or the definition's state after a timeout. */
  async function untilEstablished({ object }: KubeManifest): Promise<string | null> {
    for (;;) {
      const { apiVersion, kind, metadata } = object;
      const got = await api.get(call, { apiVersion, kind, name: metadata.name });
      const state = got.is === 'ok' ? notEstablished(got.object) : `the server answers: ${got.is}`;
      if (state === null || clock.monotonicMs() >= end) return state;
      await clock.sleep(POLL_MS, call.signal);
    }
  }
}

const DEFINITION = 1;

function rankOf({ apiVersion, kind }: KubeObject): number {
  if (apiVersion === 'v1' && kind === 'Namespace') return 0;
  return apiVersion.startsWith('apiextensions.k8s.io/') && kind === 'CustomResourceDefinition' ? DEFINITION : 2;
}

function inApplyOrder(manifests: readonly KubeManifest[]): KubeManifest[] {
  return manifests.toSorted((a, b) => rankOf(a.object) - rankOf(b.object));
}

function defines(definition: KubeObject, { apiVersion, kind }: KubeObject): boolean {
  const { spec } = definition as DefinitionShape;
  return spec?.names?.kind === kind && typeof spec.group === 'string' && apiVersion.startsWith(`${spec.group}/`);
}

function notEstablished(definition: KubeObject): string | null {
  const conditions = (definition as DefinitionShape).status?.conditions ?? [];
  if (conditions.some(({ type, status }) => type === 'Established' && status === 'True')) return null;
  // `NamesAccepted` is false when two definitions use the same name. This conflict does not resolve itself, so the server's message, which contains the name,
  // is returned.
  const refused = conditions.find(({ type, status }) => type === 'NamesAccepted' && status === 'False');
  return typeof refused?.message === 'string' ? refused.message : 'not established yet';
}
