import { keyWords } from '../desired/key-rotation.ts';
import type { RunSignals } from '../engine/types.ts';
import { setRotationEnded } from '../etcd-cluster/steps/rotation.ts';
import { adviceOf } from '../model/advice.ts';
import { KeelsonError } from '../model/errors.ts';
import { type Finding, holdsSteps } from '../model/finding.ts';
import { joinWords } from '../model/text.ts';
import type { IntentOf, Plan } from '../plan/types.ts';
import { clusterKeyNames } from '../ports/vault.ts';
import { encryptionRotated } from '../steps/encryption/encryption-moved.ts';
import { keysEnded } from '../steps/rotation/keys-ended.ts';
import { rotationEnded } from '../steps/rotation/rotation-ended.ts';
import type { Asks } from './apply.ts';
import type { PlanReport } from './reports/plan-report.ts';
import type { RunReport } from './reports/run-report.ts';
import { type Command, type Previewing, previewCommand, refuseLeftOut, runCommand } from './run/command.ts';
import { planOf, refused } from './run/run.ts';
import type { Tells } from './run/run-and-report.ts';
import type { Target } from './target.ts';

/** The keys that a rotation can replace. `all` stands for each of them that the cluster has. */
export type RotatedName = 'etcd-ca' | (typeof keyWords)[keyof typeof keyWords] | 'encryption-key' | 'all';

export interface RotateRequest extends Pick<Asks, 'confirm'>, Tells {
  /**
   * The keys to rotate; by default etcd's CA. etcd's CA is rotated first, then all the Kubernetes keys in one shared rotation, and the encryption key last.
   */
  names?: readonly RotatedName[];
  /** Whether to undo the rotation that is in progress, and return to the previous keys. */
  undo?: boolean;
  /** Whether somebody else may have the current keys. If so, the rotation never pauses, and the old Kubernetes CA does not cross-sign the new one. */
  stolen?: boolean;
  /**
   * True if `confirm` agrees automatically, as with `--yes`. The rotation then pauses before a pass that would lock out clients that keelson does not manage.
   * Repeating the request runs that pass.
   */
  unasked?: boolean;
  /** Whether clients trust the new Kubernetes CA. With `unasked`, the second pass needs this if the old CA cannot cross-sign the new one. */
  clientsReady?: boolean;
  signals?: RunSignals;
}

type Rotate = IntentOf<'rotate'>;

const WAITS_FOR_OTHERS = 'The rotation is paused, because keelson does not know etcd’s other clients.';
const WHEN_READY = 'When the clients are ready, run the same command with --clients-ready.';
const BACK_UP_NOW = '\nThe keys have changed. Run keelson backup create, so that a backup has the new ones.';
const FOR_OTHERS: Readonly<Record<Target['kind'], string>> = {
  cluster: 'Give them the files of keelson certificates client, and restart them. Then run the same command again.',
  etcd: 'Give them the files that the plan names, then run the same command again.',
};

/**
 * Replaces CAs and keys in several passes. Each pass has its own plan, which must be confirmed. Returns the report of the last run, or null if a pass was not
 * confirmed. An unfinished rotation can stay paused for days. The same request resumes it.
 */
export async function rotate(target: Target, request: RotateRequest): Promise<RunReport | null> {
  const intents = await intentsOf(target, request);
  await refuseLaterCas(target, intents, request);
  let report: RunReport | null = null;
  let waiting: readonly Finding[] = [];
  for (const [n, intent] of intents.entries()) {
    const { command, state } = passesOf(target, intent, request);
    try {
      report = await runCommand(target, command, request);
    } finally {
      // The user needs these messages even if the pod test has failed.
      const later = intents.slice(n + 1);
      if (state.pause !== undefined) request.note?.(state.pause);
      else if (state.isOver && later[0] !== undefined) request.note?.(nextFollows(later[0], later));
      else if (state.isOver && target.kind === 'cluster') request.note?.(BACK_UP_NOW);
    }
    waiting = state.waiting ?? [];
    if (!state.isOver) break;
  }
  refuseLeftOut(waiting);
  return report;
}

/** Refuses an unusable CA for Kubernetes before etcd's CA changes. After a theft, no rotation waits for another. */
async function refuseLaterCas(target: Target, [, next]: readonly Rotate[], request: RotateRequest): Promise<void> {
  if (target.namesCas !== true || next?.keys === undefined || next.stolen === true) return;
  const { result } = await previewCommand(target, next, request);
  const found = result.ok
    ? []
    : result.refusals.filter(({ code }) => ['pki.ca-unusable', 'rotate.own-ca'].includes(code));
  if (found.length > 0) throw refused(found);
}

function nextFollows(intent: Rotate, later: readonly Rotate[]): string {
  const own = intent.encryption === true ? [] : (intent.keys?.map((name) => keyWords[name]) ?? ['etcd-ca']);
  const words = [...own, ...(later.some(({ encryption }) => encryption === true) ? ['encryption-key'] : [])];
  const command = ['keelson rotate', ...words, ...(intent.stolen === true ? ['--stolen'] : [])].join(' ');
  return `\nThat rotation has ended, and the next one follows. To begin it later, run ${command}.`;
}

/** Returns the command that runs the passes of one rotation. Afterwards, `state` says whether the rotation is over, or why it pauses. */
function passesOf(target: Target, intent: Rotate, { unasked, clientsReady }: RotateRequest) {
  const isCareful = unasked === true && intent.stolen !== true;
  const pauses = isCareful && target.servesOthers === true;
  const state: { isOver: boolean; pause?: string; waiting?: readonly Finding[] } = { isOver: false };
  let hasRun = false;
  const command: Command = {
    name: 'rotate',
    plan: async (asked) => {
      const planned = await target.plan(intent, asked);
      // The retry of a command that was killed before its pause looks like a continuation, so repeating the command is not enough.
      if (isCareful && !hasRun && clientsReady !== true && cutsClientsOff(planned.report))
        throw new KeelsonError('usage', 'the second pass locks out all clients that trust only the old Kubernetes CA', {
          action: `Restart your pods that use the API, and give users new files from keelson kubeconfig. ${WHEN_READY}`,
        });
      return planned;
    },
    next: 'status',
    paused: 'The rotation is paused. Run the same command to continue it.',
    idle: ({ leftOut }) => {
      throw notProved(leftOut?.() ?? []);
    },
    stopsBefore: ({ report }) => {
      const behind = report.result.warnings.filter(({ code }) => code.startsWith('rotate.old-'));
      const last = isLast(planOf(report.result));
      if (isCareful && (last ? behind.length > 0 : cutsClientsOff(report))) state.pause = waitsFor(behind, last);
      return state.pause !== undefined;
    },
    more: (plan) => !isLast(plan) && !pauses,
    ran: ({ report }) => {
      hasRun = true;
      state.waiting = report.result.warnings.filter(holdsSteps);
      state.isOver = isLast(planOf(report.result));
      if (pauses && !state.isOver) state.pause = `${WAITS_FOR_OTHERS} ${FOR_OTHERS[target.kind]}`;
    },
  };
  return { command, state };
}

/** Returns the plan for the next pass (phase) of a key rotation. Changes nothing. */
export async function previewRotation(
  target: Target,
  request: Pick<RotateRequest, 'names' | 'undo' | 'stolen'> & Previewing,
): Promise<PlanReport> {
  const [intent] = await intentsOf(target, request);
  return previewCommand(target, intent, request);
}

/**
 * Returns the rotations that the request has still to run, in order. The encryption key comes last, because a thief with the old CAs could read the new key
 * from a control plane.
 */
async function intentsOf(
  target: Target,
  request: Pick<RotateRequest, 'names' | 'undo' | 'stolen' | 'note'>,
): Promise<readonly [Rotate, ...Rotate[]]> {
  const { names = [], undo, stolen, note } = request;
  const ofTheft = stolen === true ? await theftIntents(target, request) : null;
  if (ofTheft !== null) return ofTheft;
  const own: Rotate = {
    kind: 'rotate',
    encryption: true,
    ...(undo === true ? { undo } : {}),
    ...(stolen === true ? { stolen } : {}),
  };
  if (names.length > 0 && names.every((name) => name === 'encryption-key')) return [own];
  const present = names.includes('all') || names.includes('encryption-key') ? await target.encryption?.() : null;
  if (undo === true || !(present || names.includes('encryption-key'))) return signersOf(target, request);
  if (present?.rotation === undefined || (await target.rotation?.()))
    return [...(await signersOf(target, request)), own];
  note?.(
    'A rotation of the encryption key is in progress. This command continues it, and leaves the other keys as they are.',
  );
  return [own];
}

/**
 * Returns the rotations to run after a key theft: first the one in progress, then those for the stolen keys that are still in use. Returns null if the vault
 * has no key history.
 */
async function theftIntents(
  target: Target,
  { names = ['etcd-ca'], note }: Pick<RotateRequest, 'names' | 'note'>,
): Promise<readonly [Rotate, ...Rotate[]] | null> {
  const isAll = names.includes('all');
  const keys = clusterKeyNames.filter(
    (name) => names.includes(keyWords[name]) || (isAll && target.servesOthers !== true),
  );
  if (keys.length > 0 && target.servesOthers === true) return null;
  const encrypts = names.includes('encryption-key') || (isAll && Boolean(await target.encryption?.()));
  const work = await target.theft?.([
    ...(isAll || names.includes('etcd-ca') ? (['etcd-ca'] as const) : []),
    ...keys,
    ...(encrypts ? (['encryption-key'] as const) : []),
  ]);
  if (!work) return null;
  const running = await target.rotation?.();
  if (running && work.record.length > 0) note?.(THIEF_HAS_BOTH);
  if (work.record.length === 0) note?.(GOES_ON);
  const left = keys.filter((name) => work.replace.includes(name));
  const [first, ...later] = [
    ...(running ? [running] : []),
    ...(work.replace.includes('etcd-ca') ? [{}] : []),
    ...(left.length > 0 ? [{ keys: left }] : []),
    ...(work.replace.includes('encryption-key') ? [{ encryption: true as const }] : []),
  ].map((one): Rotate => ({ kind: 'rotate', ...one, stolen: true }));
  return first === undefined ? null : [work.record.length === 0 ? first : { ...first, theft: work.record }, ...later];
}

const GOES_ON =
  'This command continues the rotation after an earlier theft, and replaces no key twice. If keys were stolen again since, run it once more when it has ended.';
const THIEF_HAS_BOTH =
  'The thief may have the new keys of the rotation in progress, too. keelson finishes that rotation, and then begins a new one.';

/** Returns the requested rotations of the CAs and the service account key. With `undo`, returns only the rotation that is in progress. */
async function signersOf(
  target: Target,
  { names = ['etcd-ca'], undo, stolen, note }: Pick<RotateRequest, 'names' | 'undo' | 'stolen' | 'note'>,
): Promise<readonly [Rotate, ...Rotate[]]> {
  const isAll = names.includes('all');
  const etcd: Rotate = { kind: 'rotate', ...(undo === true ? { undo } : {}), ...(stolen === true ? { stolen } : {}) };
  const keys = clusterKeyNames.filter(
    (name) => names.includes(keyWords[name]) || (isAll && target.servesOthers !== true),
  );
  const ofKeys = { ...etcd, keys };
  // The user has asked to rotate Kubernetes keys, but a cluster without control planes has none. The planner will refuse `ofKeys`. The rotation of etcd's CA is
  // left out, so that the command fails before it replaces anything.
  if (keys.length > 0 && target.servesOthers === true) return [ofKeys];
  const asked: readonly [Rotate, ...Rotate[]] =
    keys.length === 0 ? [etcd] : isAll || names.includes('etcd-ca') ? [etcd, ofKeys] : [ofKeys];
  const running = (await target.rotation?.()) ?? null;
  if (stolen === true && running !== null && running.stolen !== true) {
    note?.(THIEF_HAS_BOTH);
    return [{ ...running, kind: 'rotate', stolen }, ...asked];
  }
  if (asked.length === 1) return asked;
  if (running?.keys === undefined) return undo === true ? [etcd] : asked;
  note?.('A rotation of Kubernetes’ keys is in progress. This command continues it, and leaves etcd’s CA as it is.');
  return [ofKeys];
}

function isLast({ intent, steps }: Plan): boolean {
  if (intent.kind === 'rotate' && intent.encryption === true)
    return steps.some(({ kind }) => kind === encryptionRotated.kind);
  return steps.some(({ kind }) => [rotationEnded.kind, keysEnded.kind, setRotationEnded.kind].includes(kind));
}

/** Whether the plan begins the second pass without a cross-signed CA. */
function cutsClientsOff({ result }: PlanReport): boolean {
  return result.ok && !isLast(result.plan) && result.warnings.some(({ code }) => code === 'rotate.old-kubeconfigs');
}

function waitsFor(behind: readonly Finding[], last: boolean): string {
  const lines = behind.map(({ message, action }) => `  ${message}. ${action}`);
  const pass = last ? 'last pass. Run the same command to continue it.' : `second pass. ${WHEN_READY}`;
  return ['', `The rotation is paused before its ${pass}`, ...lines].join('\n');
}

/** Returns the error for a rotation pass that could not be verified as complete. `away` has the findings about unreachable workers. */
function notProved(away: readonly Finding[]): KeelsonError {
  const hosts = away.flatMap(({ host }) => host ?? []);
  const first = away.find(({ host }) => host !== undefined);
  if (first !== undefined) {
    const message = `this pass of the rotation has not reached ${joinWords(hosts)}: ${first.message}`;
    return new KeelsonError('rotate.not-proved', message, adviceOf(first));
  }
  return new KeelsonError(
    'rotate.not-proved',
    'this pass of the rotation is not complete, but keelson finds nothing more that it can do',
    {
      action: 'Run keelson rotate --status: it lists what is missing.',
    },
  );
}
