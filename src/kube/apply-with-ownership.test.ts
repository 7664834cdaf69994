import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { KUBERNETES } from '../model/ids.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { FieldOwner } from '../model/managed-fields.ts';
import type { KubeApplied, KubePatched } from '../ports/kube-api.ts';
import { mergePatched } from '../testing/sim/merge-patch.ts';
import { applyWhole, previewWhole } from './apply-with-ownership.ts';

/**
 * Recorded from Kubernetes' own field manager (client-go 0.36): kubectl has made a StatefulSet, and keelson has applied it. `preview` is what the server makes of a
 * smaller one, and `result` what it makes after keelson has taken the fields over as client-go does.
 */
const recorded = JSON.parse(readFileSync(join(import.meta.dirname, '__golden__/kubectl-then-keelson.json'), 'utf8'));
const { preview, result } = recorded as Record<'preview' | 'result', KubeObject>;
const resourceVersion = 'now';
const live: KubeObject = { ...recorded.live, metadata: { ...recorded.live.metadata, resourceVersion } };
const call = { on: KUBERNETES, signal: new AbortController().signal };
const get = async () => ({ is: 'ok' as const, object: live });

it('shows beforehand that what kubectl has set goes as well', async () => {
  const patch = async (_ref: unknown, change: unknown): Promise<KubePatched> => {
    return { is: 'ok', object: mergePatched(live, change) as KubeObject };
  };
  const made: KubeApplied = { is: 'ok', object: preview, made: false };
  const shown = await previewWhole({ get, patch }, call, live, made);
  expect(preview.spec).not.toEqual(result.spec);
  expect(shown).toMatchObject({ is: 'ok', object: { spec: result.spec } });
  expect(shown.is === 'ok' && shown.object.spec).toEqual(result.spec);
});

it('takes the fields of kubectl over, and leaves its labels and annotations to it', async () => {
  let owners: readonly FieldOwner[] = [];
  const patch = async (_ref: unknown, change: Readonly<Record<string, unknown>>): Promise<KubePatched> => {
    const { managedFields, resourceVersion: seen } = change.metadata as KubeObject['metadata'];
    expect(seen).toBe(resourceVersion);
    owners = managedFields as readonly FieldOwner[];
    return { is: 'ok', object: { ...live, metadata: { ...live.metadata, resourceVersion: 'next' } } };
  };
  const wanted = { ...preview, metadata: { name: 'etcd', namespace: 'default', resourceVersion } };
  const sent: KubeObject[] = [];
  await applyWhole({ get, patch, manager: 'keelson' }, call, wanted, async (object) => {
    sent.push(object);
    return { is: 'ok', object, made: false };
  });
  expect(owners.map(({ manager, fieldsV1 = {} }) => [manager, Object.keys(fieldsV1).sort()])).toEqual([
    ['keelson', ['f:metadata', 'f:spec']],
    ['kubectl-client-side-apply', ['f:metadata']],
  ]);
  expect(sent.map(({ metadata }) => metadata.resourceVersion)).toEqual(['next']);
});
