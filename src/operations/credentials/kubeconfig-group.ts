import type { ClusterConfig } from '../../config/schema.ts';
import { nodesOf } from '../../desired/nodes.ts';
import type { Ports } from '../../engine/types.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { grantsIn } from '../../model/rbac.ts';
import type { KubeCall } from '../../ports/kube-api.ts';
import type { ClusterIdentity } from '../../ports/vault.ts';
import {
  currentGroup,
  groupPrefix,
  isKubeconfigGroup,
  KUBECONFIG_BINDING,
  kubeconfigBinding,
} from '../../render/kubeconfig-binding.ts';

export interface GroupSources extends Pick<Ports, 'kube' | 'random'> {
  config: ClusterConfig;
  identity: Pick<ClusterIdentity, 'etcd' | 'seed'>;
  /** Logs in to a machine. A request would do that too, but its timeout leaves no time for typing a password. */
  connect: (host: HostId, signal: AbortSignal) => Promise<unknown>;
}

/** Each further attempt follows a change by somebody else, or keelson's own deletion of the binding. */
const ATTEMPTS = 4;

/**
 * Returns the group for an administrator's certificate, and binds a new one if the cluster has none. With `revoke` it always binds a new one, which revokes all
 * earlier certificates. Only the cluster knows the group, so an old copy of the vault cannot bring a revoked one back.
 */
export async function administratorsGroup(
  sources: GroupSources,
  revoke: boolean,
  signal: AbortSignal,
): Promise<string> {
  const { identity, kube, random } = sources;
  const clusterId = identity.etcd.clusterId ?? null;
  const isRestoring = identity.etcd.restoredOn !== undefined || identity.seed !== undefined;
  for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
    const { call, binding } = await readBinding(sources, signal);
    if (binding === null) {
      const group = `${groupPrefix(clusterId)}${random.hex(8)}`;
      const made = await kube.create(call, kubeconfigBinding(group));
      if (made.is === 'ok') return group;
      if (made.is !== 'exists') throw unbound(`${call.on} refuses to create it: ${made.message}`);
      continue;
    }
    const group = currentGroup(binding, clusterId);
    if (!revoke && group !== undefined) return group;
    if (!revoke && !isRestoring && grantsIn(binding).some(({ subject }) => isKubeconfigGroup(subject.name)))
      throw unbound(
        'the vault and this binding disagree about the last restore',
        'If the vault is an old copy, update it. Otherwise run keelson apply, and then this command again.',
      );
    const { uid } = binding.metadata;
    const removed = await kube.remove(call, KUBECONFIG_BINDING, uid === undefined ? {} : { uid });
    if (removed.is === 'refused') throw unbound(`${call.on} refuses to delete it: ${removed.message}`);
  }
  throw unbound('somebody else keeps changing it, or a finalizer holds it');
}

/** Asks all API servers at once, because some may be down, and returns the first answer. */
async function readBinding(
  { config, kube, connect }: GroupSources,
  signal: AbortSignal,
): Promise<{ call: KubeCall; binding: KubeObject | null }> {
  const answered = new AbortController();
  const needed = AbortSignal.any([signal, answered.signal]);
  const asked = nodesOf(config)
    .filter(({ role }) => role === 'control-plane')
    .map(async ({ host: on }) => {
      await connect(on, needed);
      const got = await kube.get({ on, signal: needed }, KUBECONFIG_BINDING);
      if (got.is !== 'ok' && got.is !== 'absent') throw new KeelsonError('kube.refused', `${on}: ${got.message}`);
      return { call: { on, signal }, binding: got.is === 'ok' ? got.object : null };
    });
  try {
    return await Promise.any(asked);
  } catch (error) {
    signal.throwIfAborted();
    throw unbound(`no API server answers (${asKeelsonError((error as AggregateError).errors[0]).message})`);
  } finally {
    answered.abort();
  }
}

function unbound(why: string, action?: string): KeelsonError {
  const message = `an administrator’s kubeconfig needs the ClusterRoleBinding ${KUBECONFIG_BINDING.name}, but ${why}`;
  return new KeelsonError('kubeconfig.unbound', message, action === undefined ? {} : { action });
}
