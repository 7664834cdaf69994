import type { Role } from '../schema.ts';
import type { Path } from '../yaml/path.ts';
import { isEmpty, isSecret, placeOf, type Setting } from './setting.ts';

/** In a path, this stands for a new item at the end of a list. */
export const NEXT = -1;

/** A value that is proposed for cluster.yaml. It stays only if keelson's own validation accepts it. */
export interface Proposal {
  /** The path from the root of cluster.yaml. */
  path: Path;
  value: unknown;
  /** The origin of the value: a setting in the imported file, or a command-line flag such as `--user`. Absent if keelson chose the value itself. */
  from?: Setting | string | undefined;
  /** The value to use if keelson refuses this one. */
  otherwise?: unknown;
}

/** An imported setting that cluster.yaml omits or has with another value, and the reason. */
interface Left {
  setting: Setting;
  reason: string;
}

const SECRET = 'may be a secret, which keelson neither copies nor shows';
const NO_FIELD = 'has no counterpart that init knows; keelson explain spec lists all fields';

/**
 * Collects the values for cluster.yaml that an importer finds in another tool's files. Also records which of that tool's settings were not imported, and why.
 */
export class Draft {
  readonly proposals: Proposal[] = [];
  readonly left: Left[] = [];
  /** The notes tell the user what else to know, besides the settings that were not carried over. */
  readonly notes = new Set<string>();
  readonly hosts: { role: Role; from: Setting | string }[] = [];
  /** The value of the `--user` flag. It becomes the SSH user of every machine. */
  user: string | undefined;
  readonly #byPath = new Map<string, Proposal>();
  readonly #used = new Set<string>();

  /**
   * Proposes a value for a field of cluster.yaml. The first proposal for a field wins, so values from command-line flags must be proposed before values from
   * files.
   */
  propose(proposal: Proposal): void {
    const { path, from } = proposal;
    const first = path.includes(NEXT) ? undefined : this.proposalAt(path);
    if (typeof from === 'object') {
      const reason = objection(from, proposal, first);
      this.use(from);
      if (reason !== null) {
        this.leave(from, reason);
        return;
      }
    }
    if (first !== undefined) return;
    this.proposals.push(proposal);
    this.#byPath.set(path.join('\n'), proposal);
  }

  proposalAt(path: Path): Proposal | undefined {
    return this.#byPath.get(path.join('\n'));
  }

  /** Adds a machine, and returns the path of its entry. */
  host(role: Role, from: Setting | string): Path {
    const path = ['spec', 'hosts', this.hosts.push({ role, from }) - 1];
    this.propose({ path: [...path, 'roles'], value: [role] });
    if (this.user !== undefined) this.propose({ path: [...path, 'ssh', 'user'], value: this.user, from: '--user' });
    return path;
  }

  /** Marks settings of the imported file as handled. Such a setting has been converted, or needs no field in cluster.yaml (like `apiVersion` and `kind`). */
  use(...settings: readonly (Setting | undefined)[]): void {
    for (const setting of settings) if (setting !== undefined) this.#used.add(placeOf(setting));
  }

  leave(setting: Setting, reason: string): void {
    this.use(setting);
    this.left.push({ setting, reason });
  }

  /** Records every unused part of `setting` as not imported. A completely unused section gets one entry, rather than one for each of its fields. */
  leaveRest(setting: Setting, reason = NO_FIELD): void {
    if (this.#used.has(placeOf(setting))) return;
    if (setting.path.length === 0 || this.#isTouched(setting)) {
      for (const part of setting.parts) this.leaveRest(part, reason);
    } else this.leave(setting, isEmpty(setting) ? 'is empty' : isSecret(setting) ? SECRET : reason);
  }

  #isTouched(setting: Setting): boolean {
    return this.#used.has(placeOf(setting)) || setting.parts.some((part) => this.#isTouched(part));
  }
}

/** Returns why a proposed value is rejected before validation; null if there is no reason. `first` is an earlier proposal for the same field. */
function objection(from: Setting, { path, value }: Proposal, first: Proposal | undefined): string | null {
  const text = JSON.stringify(value);
  if (holdsSecret(from, path)) return SECRET;
  if (/\{\{|\{%|\$\{/.test(text)) return 'is a template or a variable that keelson cannot evaluate';
  if (first === undefined || JSON.stringify(first.value) === text) return null;
  return `is overridden by ${typeof first.from === 'object' ? placeOf(first.from) : (first.from ?? 'another setting')}`;
}

function holdsSecret(setting: Setting, names: Path): boolean {
  return isSecret(setting, names) || setting.parts.some((part) => holdsSecret(part, names));
}
