import type { KubeObject } from '../../model/kube-object.ts';
import type { ServiceShape } from '../../model/kube-shapes.ts';
import type { LabelSelector } from '../../model/label-selector.ts';
import type { KubeApi, KubeCall } from '../../ports/kube-api.ts';
import { listAll } from '../../ports/kube-list.ts';
import type { PodWebhook } from './types.ts';
import { type Unread, unread } from './unread.ts';

/** Returns the admission webhooks that run in the cluster and block requests while they are down: by default, the creation of pods. */
export async function readWebhooks(
  kube: KubeApi,
  call: KubeCall,
  isAsked = isAskedForPods,
): Promise<readonly PodWebhook[] | Unread> {
  const apiVersion = 'admissionregistration.k8s.io/v1';
  const [validating, mutating] = await Promise.all([
    listAll(kube, call, { apiVersion, kind: 'ValidatingWebhookConfiguration' }),
    listAll(kube, call, { apiVersion, kind: 'MutatingWebhookConfiguration' }),
  ]);
  if (validating.is !== 'ok') return unread(call, 'the validating webhooks', validating);
  if (mutating.is !== 'ok') return unread(call, 'the mutating webhooks', mutating);
  const found: PodWebhook[] = [];
  for (const object of [...validating.objects, ...mutating.objects]) {
    for (const hook of (object as HooksShape).webhooks ?? []) {
      const ref = hook.clientConfig?.service;
      if (ref === undefined || hook.failurePolicy === 'Ignore' || !isAsked(hook)) continue;
      const service = { namespace: ref.namespace, name: ref.name };
      const got = await kube.get(call, { apiVersion: 'v1', kind: 'Service', ...service });
      if (got.is === 'refused') return unread(call, `the Service ${ref.namespace}/${ref.name}`, got);
      const selector = got.is === 'ok' ? (got.object as ServiceShape).spec?.selector : null;
      // A Service without a selector is skipped, because keelson cannot tell where its backends run.
      if (selector === undefined) continue;
      found.push({
        from: `${object.kind} ${object.metadata.name}`,
        name: hook.name,
        namespaceSelector: hook.namespaceSelector ?? {},
        objectSelector: hook.objectSelector ?? {},
        hasConditions: (hook.matchConditions ?? []).length > 0,
        service: { ...service, selector },
      });
    }
  }
  return found;
}

type HooksShape = KubeObject & { webhooks?: readonly Hook[] };

export interface Hook {
  name: string;
  /** The webhook's `failurePolicy`. The default is `Fail`. */
  failurePolicy?: string;
  clientConfig?: { service?: { namespace: string; name: string } };
  rules?: readonly (Partial<Record<'apiGroups' | 'resources' | 'operations', readonly string[]>> & {
    scope?: string;
  })[];
  namespaceSelector?: LabelSelector;
  objectSelector?: LabelSelector;
  matchConditions?: readonly unknown[];
}

function isAskedForPods({ rules = [] }: Hook): boolean {
  const has = (names: readonly string[] | undefined, ...wanted: readonly string[]): boolean =>
    names?.some((name) => wanted.includes(name)) === true;
  return rules.some(
    ({ apiGroups, resources, operations }) =>
      has(apiGroups, '', '*') && has(resources, 'pods', '*', '*/*') && has(operations, 'CREATE', '*'),
  );
}
