import type { InventoryHost } from '../ports/vault.ts';

/**
 * Returns the text of a known_hosts file without the entries for these addresses. Both `10.0.0.1` and `[10.0.0.1]:2222` (a port other than 22) match. Lines
 * that also name other hosts are kept, and so are those of certificate authorities.
 */
export function withoutHosts(text: string, addresses: readonly string[]): string {
  return text
    .split('\n')
    .filter((line) => {
      const [names = ''] = line.trim().split(/\s+/);
      return (
        names === '' || /^[#@|]/.test(names) || !names.split(',').every((name) => addresses.includes(hostOf(name)))
      );
    })
    .join('\n');
}

function hostOf(name: string): string {
  return /^\[(.+)\]:\d+$/.exec(name)?.[1] ?? name;
}

/** Returns the text of a known_hosts file in which each machine that has moved has its key at its new address too, unless that address has a key. */
export function withMovedKeys(text: string, before: readonly InventoryHost[], now: readonly InventoryHost[]): string {
  const known = new Map(before.map((host) => [host.name, host]));
  const entries = text.split('\n').flatMap((line) => {
    const [names = '', ...key] = line.trim().split(/\s+/);
    return names.split(',').map((name) => ({ name, key: key.join(' ') }));
  });
  const added = now.flatMap((host) => {
    const old = known.get(host.name);
    if (old?.machineId !== host.machineId) return [];
    const [from, to] = [old.ssh?.address ?? old.address, host.ssh?.address ?? host.address];
    if (from === to || entries.some(({ name }) => hostOf(name) === to)) return [];
    return entries.flatMap(({ name, key }) => (hostOf(name) === from ? `${name.replace(from, to)} ${key}\n` : []));
  });
  return added.length === 0 ? text : `${text.trimEnd()}\n${added.join('')}`;
}
