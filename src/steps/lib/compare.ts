import { paths } from '../../desired/paths.ts';
import type { FilesFact, View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { hasMark } from '../../model/mark.ts';
import { Secret } from '../../model/secret.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { lossOf } from '../../state/etcd/lost-member.ts';
import { isToJoin } from '../../state/etcd/new-member.ts';
import { diffLines } from './diff.ts';
import { type Change, type Risk, type StepVerdict, WRITES } from './types.ts';

export function verdictFor(changes: readonly Change[], risk?: Risk): StepVerdict {
  if (changes.length === 0) return { is: 'satisfied' };
  return { is: 'needed', changes, ...(risk === undefined ? {} : { risk }) };
}

const RANK: Readonly<Record<Risk, number>> = { safe: 0, disruptive: 1, destructive: 2 };
export function isRiskier(risk: Risk, than: Risk): boolean {
  return RANK[risk] > RANK[than];
}

/**
 * Returns the risk of restarting a service that an etcd member needs: normally `disruptive`. The restart is `safe` before the bootstrap, when etcd has no
 * clients to disturb. It is also `safe` on a machine without a member, because the quorum is not affected.
 */
export function restartRisk(view: View, on: HostId): Risk {
  const { cluster, hosts } = view.desired;
  const isAtStake = hosts.has(on) && !isToJoin(view, on) && lossOf(view, on) !== 'data';
  return isBootstrapped(cluster.phase) && isAtStake ? 'disruptive' : 'safe';
}

/** Returns the changes that make a text file match `spec`. */
export function fileChanges(files: FilesFact, spec: FileSpec): Change[] {
  return differences(files, spec).map((change) => ({ ...change, [WRITES]: spec.path }));
}

/** Does the same without diffs, for a certificate or public key. `content` is null while the vault has yet to get it. */
export function pemChanges(files: FilesFact, path: string, content: string | null, mode: string): Change[] {
  if (content === null) return [writing(path, `create ${path} (${mode})`)];
  return differences(files, { path, content, mode }).map(({ summary }) => writing(path, summary));
}

/** Returns a change that writes a file, so that its path is checked before the plan runs. */
export function writing(path: string, summary: string): Change {
  return { summary, [WRITES]: path };
}

function differences(files: FilesFact, spec: FileSpec): Change[] {
  const fact = files.at.get(spec.path);
  const text = spec.content instanceof Secret ? undefined : spec.content;
  if (fact === undefined || fact.is === 'absent') {
    return [
      { summary: `create ${spec.path} (${spec.mode})`, ...(text === undefined ? {} : { diff: diffLines('', text) }) },
    ];
  }
  if (fact.is !== 'file') return [{ summary: `${spec.path} is a ${fact.is} and must be a file` }];
  const changes: Change[] = [];
  if (text !== undefined && files.text.get(spec.path) !== text) {
    const old = files.text.get(spec.path) ?? '';
    // The owner's drop-in may contain a proxy's password, even in a comment.
    const isPrivate = spec.path === paths.kubeadmDropIn && !hasMark(old);
    changes.push({ summary: `change ${spec.path}`, diff: diffLines(isPrivate ? '' : old, text) });
  }
  return [...changes, ...attributeChanges(files, spec.path, spec.mode)];
}

/** Returns the changes that give an existing path this mode, and root as its owner. The content is not compared. */
export function attributeChanges(files: FilesFact, path: string, mode: string): Change[] {
  const fact = files.at.get(path);
  if (fact === undefined || fact.is === 'absent') return [];
  const changes: Change[] = [];
  if (fact.mode !== mode) changes.push({ summary: `mode of ${path} ${fact.mode} -> ${mode}` });
  if (fact.owner !== 'root' || fact.group !== 'root')
    changes.push({ summary: `owner of ${path} ${fact.owner}:${fact.group} -> root:root` });
  return changes;
}

/** Returns the changes that create a directory, or correct its mode and owner. */
export function folderChanges(files: FilesFact, path: string, mode: string): Change[] {
  const fact = files.at.get(path);
  if (fact === undefined || fact.is === 'absent') return [{ summary: `create directory ${path} (${mode})` }];
  // A link has no mode of its own, and its target is the user's.
  return fact.is === 'symlink' ? [] : attributeChanges(files, path, mode);
}
