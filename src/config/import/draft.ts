import type { Role } from '../schema.ts';
import type { Path } from '../yaml/path.ts';
import { isEmpty, isOff, isProtection, isSecret, isTemplate, placeOf, type Setting } from './setting.ts';

/** In a path, this stands for a new item at the end of a list. */
export const NEXT = -1;

/** Paths that begin with this lead into the values of the pod network's chart instead of cluster.yaml. */
export const CHART_VALUES: Path = ['values'];

/** A value that is proposed for cluster.yaml. It stays only if keelson's own validation accepts it. */
export interface Proposal {
  /** The path from the root of cluster.yaml. */
  path: Path;
  value: unknown;
  /** The origin of the value: a setting in the imported file, or a command-line flag such as `--user`. Absent if keelson chose the value itself. */
  from?: Setting | string | undefined;
  /** The value to use if keelson refuses this one. */
  otherwise?: unknown;
  /** Set if the value is one item of a flag's list, such as a feature gate. The items share one entry of `extraArgs`, but are refused one by one. */
  item?: string;
}

/** An imported setting that cluster.yaml omits or has with another value, and the reason. */
interface Left {
  setting: Setting;
  reason: string;
  effect: Effect;
}

/** The effect of a setting that is left out: the new cluster lacks a protection, differs in another way, or does not differ. */
export type Effect = 'protection' | 'difference' | 'none';

const SECRET = 'may be a secret, which keelson neither copies nor shows';
export const NO_FIELD = 'has no counterpart that init knows; keelson explain spec lists all fields';
export const TEMPLATE = 'is a template or a variable that keelson cannot evaluate';

/**
 * Collects the values for cluster.yaml that an importer finds in another tool's files. Also records which of that tool's settings were not imported, and why.
 */
export class Draft {
  proposals: Proposal[] = [];
  readonly left: Left[] = [];
  /** The notes tell the user what else to know, besides the settings that were not carried over. */
  readonly notes = new Set<string>();
  readonly hosts: { role: Role; from: Setting | string }[] = [];
  /** The value of the `--user` flag. It becomes the SSH user of every machine. */
  user: string | undefined;
  /** The value of the `--pod-network` flag. */
  podNetwork: string | undefined;
  /** The name of the new cluster's pod network, such as `calico`. */
  network: string | undefined;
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
      const objected = objection(from, proposal, first);
      this.use(from);
      if (objected !== null) {
        this.leave(from, ...objected);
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

  /** Lets a control plane run ordinary pods too. */
  alsoWorker(host: Path): void {
    Object.assign(this.proposalAt([...host, 'roles']) ?? {}, { value: ['control-plane', 'worker'] });
  }

  /** Moves the values of these fields that all nodes have from their entries to `spec`. */
  share(fields: readonly string[]): void {
    const nodes = this.hosts.filter(({ role }) => role !== 'etcd').length;
    const own = this.proposals.filter(({ path }) => path[1] === 'hosts' && fields.includes(String(path[3])));
    const groups = Map.groupBy(own, ({ path, value }) => JSON.stringify([path.slice(3), value]));
    const shared = [...groups.values()].filter((same) => same.length === nodes);
    const moved = new Set(shared.flat());
    this.proposals = this.proposals.filter((one) => !moved.has(one));
    for (const [first] of shared) if (first) this.propose({ ...first, path: ['spec', ...first.path.slice(3)] });
  }

  /** Marks settings of the imported file as handled. Such a setting has been converted, or needs no field in cluster.yaml (like `apiVersion` and `kind`). */
  use(...settings: readonly (Setting | undefined)[]): void {
    for (const setting of settings) if (setting !== undefined) this.#used.add(placeOf(setting));
  }

  leave(setting: Setting, reason: string, effect: Effect = 'difference'): void {
    this.use(setting);
    this.left.push({ setting, reason, effect });
  }

  /** Records every unused part of `setting` as not imported. A completely unused section gets one entry, rather than one for each of its fields. */
  leaveRest(setting: Setting, reason = NO_FIELD, effect?: Effect): void {
    if (this.#used.has(placeOf(setting))) return;
    if (setting.path.length === 0 || this.#isTouched(setting)) {
      for (const part of setting.parts) this.leaveRest(part, reason, effect);
    } else if (isEmpty(setting)) this.leave(setting, 'is empty', 'none');
    else if (reason === NO_FIELD && isOff(setting))
      this.leave(setting, 'is switched off, and has no counterpart that init knows');
    else this.leave(setting, isSecret(setting) ? SECRET : reason, effect ?? effectOf(setting));
  }

  #isTouched(setting: Setting): boolean {
    return this.#used.has(placeOf(setting)) || setting.parts.some((part) => this.#isTouched(part));
  }
}

export function effectOf(setting: Setting): Effect {
  return isProtection(setting) ? 'protection' : 'difference';
}

/** Returns why a proposed value is rejected before validation; null if there is no reason. `first` is an earlier proposal for the same field. */
function objection(
  from: Setting,
  { path, value }: Proposal,
  first: Proposal | undefined,
): [reason: string, effect: Effect] | null {
  const text = JSON.stringify(value);
  if (holdsSecret(from, path)) return [SECRET, effectOf(from)];
  if (isTemplate(text)) return [TEMPLATE, effectOf(from)];
  if (first === undefined || JSON.stringify(first.value) === text) return null;
  const by = typeof first.from === 'object' ? placeOf(first.from) : (first.from ?? 'another setting');
  return [`is overridden by ${by}`, 'difference'];
}

function holdsSecret(setting: Setting, names: Path): boolean {
  return isSecret(setting, names) || setting.parts.some((part) => holdsSecret(part, names));
}
