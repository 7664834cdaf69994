import { MARK } from '../model/mark.ts';
import { quote } from '../model/shell-word.ts';

/** The settings of the scheduled job that maintains etcd's database and renews certificates on a machine. They are written as shell variables. */
export interface UpkeepSettings {
  /** Path of containerd's socket. */
  socket: string;
  /** The name of this machine's etcd member; empty when it has none. */
  member: string;
  /** The maximum duration of the maintenance, in seconds. */
  lasts: number;
  /** A certificate is renewed this many seconds before it expires. */
  before: number;
  /**
   * Certificates whose replacements are already on the machine. `at` is the time from which the replacement is to be used, in seconds since 1970. `base` is the
   * certificate's path without its extension.
   */
  next: readonly { at: number; base: string }[];
}

export function upkeepSettings({ socket, member, lasts, before, next }: UpkeepSettings): string {
  return `${MARK}
socket=${quote(socket)}
member=${quote(member)}
lasts=${lasts} before=${before}
next=${quote(next.map(({ at, base }) => `${at}:${base}`).join(' '))}
`;
}
