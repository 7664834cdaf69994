import type { HostId } from '../model/ids.ts';
import { rememberedByIdentity } from '../model/memoize.ts';

type Listed<Role> = readonly { id: HostId; role: Role }[];

const rolesOf = rememberedByIdentity(
  (machines: Listed<unknown>) => new Map(machines.map(({ id, role }) => [id, role])),
);

/** Returns the role of a machine; undefined if the list lacks it. Each reading of a machine asks, so the list has an index. */
export function roleOf<Role>(machines: Listed<Role>, on: HostId): Role | undefined {
  return rolesOf(machines).get(on) as Role | undefined;
}
