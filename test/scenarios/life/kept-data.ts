import type { SimCluster } from '../../../src/testing/sim/cluster.ts';

/**
 * Runs a command, and checks the data of etcd that it has removed, in use or set aside: each acknowledged write in it must exist somewhere else. Only
 * `restore --discard-old` and `reset` may remove the last copy.
 */
export async function keepingData<T>(sim: SimCluster, command: () => Promise<T>): Promise<T> {
  // The disk of a machine that is permanently lost was lost before the command.
  const before = logsIn(sim).filter(({ host }) => !sim.destroyed.has(host));
  const result = await command();
  const after = new Set(logsIn(sim).map(({ log }) => log));
  for (const { host, log } of before) {
    const data = after.has(log) ? undefined : sim.etcd.dataOf(log);
    if (data !== undefined) sim.etcd.removed(host, data);
  }
  return result;
}

function logsIn({ machines }: SimCluster) {
  return [...machines.values()].flatMap(({ id, files }) =>
    [...files].flatMap(([path, { content }]) => (path.endsWith('/0.wal') ? [{ host: id, log: content }] : [])),
  );
}
