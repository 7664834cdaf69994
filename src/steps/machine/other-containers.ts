import { paths, socketPath } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import { runRead } from '../../ports/answer.ts';
import { otherContainers } from '../../ports/commands/reset/reset.ts';
import type { ReadHost } from '../../ports/host.ts';
import { remainsOf } from '../../state/nodes/reset-inventory.ts';

/**
 * Returns an error when a reset would stop containers that do not belong to the cluster, because removing keelson's containerd stops all containers on the
 * machine. Returns null when there are no such containers.
 */
export async function othersContainers(host: ReadHost, view: View, signal: AbortSignal): Promise<KeelsonError | null> {
  const { containerd, node } = remainsOf(view, host.id);
  if (containerd === null) return null;
  const socket = socketPath(view.desired.criSocket);
  const pods = node === null ? 'etcd' : 'all';
  const { exitCode, stdout } = await runRead(
    host,
    otherContainers(socket, pods, paths.containerdState, paths.containerdSeen),
    signal,
  );
  if (exitCode !== 0)
    return new KeelsonError(
      'reset.foreign-containers',
      `keelson cannot tell whose containers and images are in ${paths.containerdState} on ${host.id}: containerd does not answer`,
      {
        host: host.id,
        action: `Start it (systemctl start containerd on ${host.id}), or move ${paths.containerdState} away; then run the same command again.`,
      },
    );
  const others = stdout.split('\n').filter((line) => line !== '');
  if (others.length === 0) return null;
  const message = `keelson’s containerd on ${host.id} holds data that is not the cluster’s: ${others.slice(0, 5).join(', ')}`;
  return new KeelsonError('reset.foreign-containers', message, { host: host.id });
}
