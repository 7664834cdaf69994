import type { HostId } from './ids.ts';
import { commandText } from './shell-word.ts';
import { joinWords } from './text.ts';

/** A move is one thing that a user does: a keelson command, an edit of cluster.yaml, or an action on a machine. `called` stands for the machine in the text, and `others` get the same treatment. */
export type Move =
  | { is: 'run'; args: readonly string[] }
  /** `flags` are added to the command that has failed, or to the last restore. */
  | { is: 'run-again' | 'restore-again'; flags?: readonly string[] }
  | { is: 'remove-host'; host: HostId; called: string; others?: readonly HostId[] }
  | { is: 'put-host-back'; host: HostId; others?: readonly HostId[] }
  /** The machines are listed again only until the command after this move has succeeded. */
  | { is: 'list-for-now'; hosts: readonly HostId[] }
  | { is: 'add-member' }
  | { is: 'get-newest-file' }
  | { is: 'revert'; field: string; to?: string }
  | { is: 'kubectl'; args: readonly string[] }
  | { is: 'bring-back'; host: HostId; called: string }
  | { is: 'bring-all-back'; hosts: readonly HostId[] }
  | { is: 'replace-machine'; host: HostId }
  | { is: 'switch-off'; host: HostId; others?: readonly HostId[] }
  | { is: 'mount'; host: HostId; path: string }
  | { is: 'make-writable'; host: HostId }
  | { is: 'install-keelson'; version: string }
  | { is: 'copy-present-bundle'; to: string }
  | { is: 'shell'; host: HostId; command: string };

/** A condition is something that keelson cannot see, but a user can find out. */
export type Condition =
  | { is: 'permanently-lost'; host: HostId; others?: readonly HostId[] }
  | { is: 'reinstalled'; host: HostId }
  | { is: 'has-left'; host: HostId }
  | { is: 'disk-lost'; host: HostId };

/** A remedy is one way out: these moves in order, provided that the condition holds. */
export interface Remedy {
  readonly if?: Condition;
  readonly moves: readonly Move[];
}

/** The key is a symbol, so that a spread keeps the remedies, and JSON and digests leave them out. */
const REMEDIES = Symbol('remedies');

/** The next action for the user. Findings and errors have this shape. It may carry remedies, which {@link remediesOf} returns. */
export interface Advice {
  action: string;
}

function withRemedies(action: string, remedies: readonly Remedy[]): Advice {
  return { action, ...(remedies.length === 0 ? {} : { [REMEDIES]: remedies }) };
}

export const run = (...args: readonly string[]): Move => ({ is: 'run', args });
export const runAgain: Move = { is: 'run-again' };
export const runAgainWith = (flags: readonly string[]): Move => ({ is: 'run-again', flags });
export const restoreAgain = (flags: readonly string[]): Move => ({ is: 'restore-again', flags });
const andOthers = (others: readonly HostId[]) => (others.length === 0 ? {} : { others });
export const removeHost = (host: HostId, called: string = host, others: readonly HostId[] = []): Move => ({
  is: 'remove-host',
  host,
  called,
  ...andOthers(others),
});
export const putHostBack = (host: HostId, others: readonly HostId[] = []): Move => ({
  is: 'put-host-back',
  host,
  ...andOthers(others),
});
export const listForNow = (hosts: readonly HostId[]): Move => ({ is: 'list-for-now', hosts });
export const addMember: Move = { is: 'add-member' };
export const getNewestFile: Move = { is: 'get-newest-file' };
export const revert = (field: string, to?: string): Move => ({ is: 'revert', field, ...(to && { to }) });
export const kubectl = (...args: readonly string[]): Move => ({ is: 'kubectl', args });
export const replaceMachine = (host: HostId): Move => ({ is: 'replace-machine', host });
export const bringBack = (host: HostId, called: string = host): Move => ({ is: 'bring-back', host, called });
export const bringAllBack = (hosts: readonly HostId[]): Move => ({ is: 'bring-all-back', hosts });
export const switchOff = (host: HostId, others: readonly HostId[] = []): Move => ({
  is: 'switch-off',
  host,
  ...andOthers(others),
});
export const mount = (host: HostId, path: string): Move => ({ is: 'mount', host, path });
export const makeWritable = (host: HostId): Move => ({ is: 'make-writable', host });
export const installKeelson = (version: string): Move => ({ is: 'install-keelson', version });
export const copyPresentBundle = (to: string): Move => ({ is: 'copy-present-bundle', to });
export const runOn = (host: HostId, command: string): Move => ({ is: 'shell', host, command });

export const ifLost = (host: HostId): Condition => ({ is: 'permanently-lost', host });
export const ifAllLost = ([host, ...others]: readonly HostId[]): Condition => ({
  is: 'permanently-lost',
  host: host as HostId,
  ...andOthers(others),
});
export const ifReinstalled = (host: HostId): Condition => ({ is: 'reinstalled', host });
export const ifLeft = (host: HostId): Condition => ({ is: 'has-left', host });
export const ifDiskLost = (host: HostId): Condition => ({ is: 'disk-lost', host });

const namesOf = ({ host, others = [] }: { host: HostId; others?: readonly HostId[] }): string =>
  joinWords([host, ...others]);
const withFlags = (flags: readonly string[] = []): string =>
  flags.length === 0 ? '' : ` with ${commandText(...flags)}`;

export function wordsFor(part: Move | Condition): string {
  switch (part.is) {
    case 'run':
      return `run ${commandText('keelson', ...part.args)}`;
    case 'run-again':
      return `run the same command again${withFlags(part.flags)}`;
    case 'restore-again':
      return `run the same keelson restore again${withFlags(part.flags)}`;
    case 'remove-host':
      return `remove ${part.called} from cluster.yaml`;
    case 'put-host-back':
      return `put ${namesOf(part)} back into cluster.yaml`;
    case 'list-for-now':
      return `put ${part.hosts.join(', ')} back into cluster.yaml`;
    case 'add-member':
      return 'add a machine for a third member to cluster.yaml';
    case 'get-newest-file':
      return 'get the newest cluster.yaml with its files';
    case 'revert':
      return part.to === undefined
        ? `restore the old ${part.field} in cluster.yaml`
        : `write ${part.to} into spec.${part.field}`;
    case 'kubectl':
      return `run ${commandText('kubectl', ...part.args)}`;
    case 'replace-machine':
      return `put another machine in the place of ${part.host}`;
    case 'bring-back':
      return `bring ${part.called} back`;
    case 'bring-all-back':
      return `bring back ${joinWords(part.hosts)}`;
    case 'switch-off':
      return `switch ${namesOf(part)} off`;
    case 'mount':
      return `mount ${part.path} on ${part.host}`;
    case 'make-writable':
      return 'mount it writable';
    case 'install-keelson':
      return `install keelson ${part.version} or newer`;
    case 'copy-present-bundle':
      return `copy the bundle of the cluster’s current Kubernetes version to ${part.to}`;
    case 'shell':
      return `run ${part.command} on ${part.host}`;
    case 'permanently-lost':
      return `if ${namesOf(part)} ${part.others === undefined ? 'is' : 'are'} permanently lost`;
    case 'reinstalled':
      return `if ${part.host} was reinstalled or replaced`;
    case 'has-left':
      return `if ${part.host} has left the cluster`;
    case 'disk-lost':
      return `if the disk of ${part.host} is lost`;
  }
}

function isCondition(part: Move | Condition): part is Condition {
  return ['permanently-lost', 'reinstalled', 'has-left', 'disk-lost'].includes(part.is);
}

/**
 * Writes advice from data: advise`${ifLost(host)}, ${removeHost(host)}, and ${run('apply')}.` Each condition begins a remedy, and the moves after it belong to
 * that remedy. Nested advice brings its own remedies. Users take the first remedy that applies, so the one that loses least comes first.
 */
export function advise(
  literals: TemplateStringsArray,
  ...parts: readonly (Move | Condition | Advice | string)[]
): Advice {
  let action = literals[0] ?? '';
  const remedies: Remedy[] = [];
  let open: Move[] | null = null;
  for (const [n, part] of parts.entries()) {
    if (typeof part === 'string') action += part;
    else if ('action' in part) {
      action += part.action;
      remedies.push(...remediesOf(part));
      open = null;
    } else {
      const words = wordsFor(part);
      action += /(?:^|\.)\s*$/.test(action) ? capitalised(words) : words;
      if (open === null || isCondition(part)) {
        open = [];
        remedies.push(isCondition(part) ? { if: part, moves: open } : { moves: open });
      }
      if (!isCondition(part)) open.push(part);
    }
    action += literals[n + 1] ?? '';
  }
  return withRemedies(action, remedies);
}

/** Returns the remedies that the text names. Code that replaces the text of a finding thus drops the remedies of the old text. */
export function remediesOf(advice: Advice & { [REMEDIES]?: readonly Remedy[] }): readonly Remedy[] {
  const { action, [REMEDIES]: remedies = [] } = advice;
  const isNamed = (part: Move | Condition): boolean => action.includes(wordsFor(part).slice(1));
  return remedies.filter((one) => (one.if === undefined || isNamed(one.if)) && one.moves.every(isNamed));
}

/** Returns only the advice of a finding, an error or a fact, to hand it on. */
export function adviceOf(from: Advice): Advice {
  return withRemedies(from.action, remediesOf(from));
}

/** Returns the advice with `move` in the place of a repetition of the command, for a command that must not be repeated. */
export function insteadOfAgain(advice: Advice, move: Move): Advice {
  const [again, words] = [wordsFor(runAgain), wordsFor(move)];
  return withRemedies(
    advice.action.replaceAll(again, words).replaceAll(capitalised(again), capitalised(words)),
    remediesOf(advice).map((one) => ({ ...one, moves: one.moves.map((own) => (own.is === 'run-again' ? move : own)) })),
  );
}

function capitalised(words: string): string {
  return words.charAt(0).toUpperCase() + words.slice(1);
}
