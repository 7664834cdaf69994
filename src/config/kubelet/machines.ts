import type { Fields } from '../../model/fields.ts';
import type { PatchFile } from '../fields/kubeadm-patches.ts';
import { ownKubeletFields } from '../node-layers.ts';
import type { ClusterConfig } from '../schema.ts';

/** The patches of each machine, by its name. */
export type PatchesByHost = Readonly<Record<string, readonly PatchFile[]>>;

/**
 * Calls `find` for each machine's kubelet, and returns each distinct result once, as `found`. The accompanying `on` names the machines with that result, such
 * as ` (on etcd-0 and 2 more)`. It is empty if all machines have the result.
 * Machines of an external etcd run a kubelet too, but get no patches. So `spec.kubelet` must be valid for them without any patch.
 */
export function ofEachKubelet<T>(
  config: ClusterConfig,
  patches: PatchesByHost,
  find: (patches: readonly PatchFile[], own: Fields, host: string) => readonly T[],
): readonly { found: T; on: string }[] {
  const names = config.spec.hosts.filter(({ roles }) => !roles.includes('load-balancer')).map(({ name }) => name);
  const own = (name: string) =>
    (Object.hasOwn(patches, name) ? (patches[name] ?? []) : []).filter((file) =>
      file.name.startsWith('kubeletconfiguration'),
    );
  const keyOf = (name: string): string => {
    const { group, kubelet, roles } = config.spec.hosts.find((host) => host.name === name) ?? {};
    return JSON.stringify([own(name), roles, group, kubelet === undefined ? '' : name]);
  };
  const answers = [...Map.groupBy(names, keyOf).values()].flatMap((hosts) => {
    const [first = ''] = hosts;
    return find(own(first), ownKubeletFields(config, first), first).map((found) => ({ found, hosts }));
  });
  return [...Map.groupBy(answers, ({ found }) => JSON.stringify(found)).values()].flatMap((same) => {
    const hosts = same.flatMap((one) => one.hosts);
    const more = hosts.length > 1 ? ` and ${hosts.length - 1} more` : '';
    const on = hosts.length === names.length ? '' : ` (on ${hosts[0]}${more})`;
    return same.slice(0, 1).map(({ found }) => ({ found, on }));
  });
}
