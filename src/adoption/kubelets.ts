import { clusterWideKubeletFields, reservedKubeletFields } from '../config/fields/reserved-fields.ts';
import { KUBEADM_GIVES } from '../desired/kubelet.ts';
import type { Seen } from '../facts/survey/cluster.ts';
import { type Fields, isMap } from '../model/fields.ts';
import type { HostId } from '../model/ids.ts';
import { parsedFields, sameValue } from '../render/fields.ts';

const OF_THE_MACHINE = ['resolvConf'];

/**
 * Returns the kubelet settings that the cluster's owner has chosen. `common` has the settings for all nodes, and `own` has the rest for each node.
 * `shared` is the text of the ConfigMap kubelet-config. A value from there goes into `common` even if some nodes override it, because new nodes must get that
 * value.
 * Fields that cluster.yaml cannot set are left out. They stay in the nodes' files, because keelson changes those files only field by field.
 */
export function kubeletSettingsOf(
  machines: readonly Seen[],
  shared: string,
): { common: Fields; own: ReadonlyMap<HostId, Fields> } {
  const chosen = machines.flatMap(({ id, role, seen }): [HostId, [string, unknown][]][] =>
    role === 'etcd' ? [] : [[id, Object.entries(chosenIn(seen.kubeletConfig?.text ?? ''))]],
  );
  const has = (fields: readonly [string, unknown][], [name, value]: [string, unknown]): boolean =>
    fields.some((field) => field[0] === name && sameValue(field[1], value));
  const everywhere = (chosen[0]?.[1] ?? []).filter((field) => chosen.every(([, fields]) => has(fields, field)));
  // Finds the ConfigMap's fields that every node also sets itself. These go into `common`, unless their value is a map. A node's own map is merged with the
  // common map, so the node could gain entries that it does not have now.
  const replaced = Object.entries(chosenIn(shared)).filter(
    ([name, value]) =>
      !isMap(value) &&
      !clusterWideKubeletFields.includes(name) &&
      chosen.every(([, fields]) => fields.some((field) => field[0] === name)),
  );
  const common = [...new Map([...replaced, ...everywhere])];
  const isOwn = (field: [string, unknown]): boolean =>
    !has(common, field) && !clusterWideKubeletFields.includes(field[0]);
  return {
    common: Object.fromEntries(common),
    own: new Map(chosen.map(([id, fields]) => [id, Object.fromEntries(fields.filter(isOwn))])),
  };
}

function chosenIn(text: string): Fields {
  const fields = Object.entries(withoutEmpty(parsedFields(text) ?? {})).filter(
    ([name, value]) =>
      !reservedKubeletFields.has(name) && !OF_THE_MACHINE.includes(name) && KUBEADM_GIVES[name] !== value,
  );
  // `clusterDNS` is left out if it looks like kubeadm's default, the tenth address of the Service subnet (ending in `.10` or `:a`). An address in
  // 169.254.0.0/16 is kept: it belongs to a node-local DNS cache, and often ends in `.10` too.
  return Object.fromEntries(
    fields.filter(([name, value]) => name !== 'clusterDNS' || !/^(?!169\.254\.)[^,]*(?:\.10|:a)$/.test(String(value))),
  );
}

/** Removes the zero values that kubeadm writes for fields that nobody has set. */
function withoutEmpty(fields: Fields, parent = ''): Fields {
  const entries = Object.entries(fields).flatMap(([name, value]) => {
    const isLogging = name === 'logging' || parent === 'logging';
    const inner = isMap(value) ? withoutEmpty(value, isLogging ? 'logging' : name) : value;
    const isEmpty = inner === null || inner === '0s' || (isMap(inner) && Object.keys(inner).length === 0);
    return isEmpty || (isLogging && [0, '0'].includes(inner as 0)) ? [] : [[name, inner] as const];
  });
  return Object.fromEntries(entries);
}
