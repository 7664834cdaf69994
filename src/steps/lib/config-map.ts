import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { KubeRef } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';

/**
 * Changes the value of one key in one of kubeadm's ConfigMaps, by default in kube-system. `change` receives the current text, and returns the new text with optional
 * annotations. The update fails if somebody else has changed the ConfigMap since it was read.
 */
export async function changeConfigMap(
  ctx: StepContext,
  through: HostId,
  { name, key, namespace = 'kube-system' }: { name: string; key: string; namespace?: string },
  change: (text: string) => { text: string; annotations?: Readonly<Record<string, string>> },
): Promise<void> {
  const ref: KubeRef = { apiVersion: 'v1', kind: 'ConfigMap', namespace, name };
  const call = { on: through, signal: ctx.signal };
  const got = await ctx.kube.get(call, ref);
  if (got.is !== 'ok') throw notChanged(through, ref, got.is === 'absent' ? 'it is not there' : got.message);
  const text = (got.object.data as Readonly<Record<string, string>> | undefined)?.[key];
  if (text === undefined) throw notChanged(through, ref, `it has no ${key}`);
  const changed = change(text);
  const { resourceVersion } = got.object.metadata;
  const { annotations } = changed;
  const patched = await ctx.kube.mergePatch(call, ref, {
    metadata: { resourceVersion, ...(annotations === undefined ? {} : { annotations }) },
    data: { [key]: changed.text },
  });
  if (patched.is !== 'ok') throw notChanged(through, ref, patched.is === 'absent' ? 'it is gone' : patched.message);
}

function notChanged(on: HostId, { namespace, name }: KubeRef, why: string): KeelsonError {
  return new KeelsonError(
    'kube.refused',
    `the API server of ${on} refused to change ConfigMap ${namespace}/${name}: ${why}`,
    { host: on },
  );
}
