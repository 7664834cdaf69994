import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';

/** The load per CPU at which etcd and API servers no longer answer in time. */
const TOO_MANY = 4;

/** Returns a suffix for an error message that names the most overloaded machine; empty when no machine is overloaded. If `host` is given, only that machine counts. */
export function becauseOfLoad({ facts }: View, host?: HostId): string {
  const busy = [...facts.hosts].flatMap(([id, { machine }]) => {
    const { load = 0, cpus = 0 } = machine.is === 'known' ? machine.value : {};
    return (host === undefined || id === host) && cpus > 0 && load >= TOO_MANY * cpus ? [{ id, load, cpus }] : [];
  });
  const [most] = busy.toSorted((a, b) => b.load / b.cpus - a.load / a.cpus);
  if (most === undefined) return '';
  return `; the machine ${most.id} is overloaded (load ${Math.round(most.load)} on ${most.cpus} ${most.cpus === 1 ? 'core' : 'cores'})`;
}

/** Whether etcd or the API did not answer in time, and the only known reason is an overloaded machine. */
export function isSilentForLoad(view: View): boolean {
  if (becauseOfLoad(view) === '') return false;
  const { etcd, kube } = view.facts;
  const members = etcd.is === 'known' ? [...etcd.value.endpoints.values()] : [];
  const late = members.some(({ status }) => status.is === 'failed' && status.reason === 'timeout');
  return late || (kube.is === 'known' && kube.value.servers.size > 0 && kube.value.cluster === null);
}
