import { parse } from 'yaml';
import { memoize } from '../../model/memoize.ts';
import type { SimMachine } from './machine.ts';

/** The time after which a newly started kubelet stops the pods that are outside its own pod cgroup. */
export const PODS_MOVE_MS = 2_000;

const rootOf = memoize((config) => {
  const { cgroupRoot = '/' } = (parse(config) ?? {}) as { cgroupRoot?: string };
  return cgroupRoot.replace(/\/$/, '');
});

/**
 * Returns the parent cgroup for the pods of a kubelet that starts now. Since containerd 2, the cgroup driver comes from containerd's configuration, not from
 * the kubelet's.
 */
export function podsIn(machine: SimMachine, kubeletConfig: string): string {
  const read = machine.units.get('containerd.service')?.readAtStart.get('/etc/containerd/config.toml');
  const toml = read ?? machine.files.get('/etc/containerd/config.toml')?.content ?? '';
  const driver = /^\s*SystemdCgroup\s*=\s*true\b/m.test(toml) ? '.slice' : '';
  return `${rootOf(kubeletConfig)}/kubepods${driver}`;
}
