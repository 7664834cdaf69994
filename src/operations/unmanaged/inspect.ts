import { type Inspection, inspectionOf } from '../../checks/inspect/index.ts';
import type { InspectInput } from '../../checks/inspect/types.ts';
import { gatherInspection } from '../../facts/inspection.ts';
import type { Unread } from '../../facts/upgrade/unread.ts';
import { asKeelsonError } from '../../model/errors.ts';
import { pathWord, word } from '../../model/shell-word.ts';
import { sanitizedLine } from '../../model/text.ts';
import type { Clock } from '../../ports/clock.ts';
import { readAsManaged, readStatusInput, readView } from './as-managed.ts';
import { type Login, openReach } from './reach.ts';
import { type Reach, type Surveyed, surveyCluster } from './survey.ts';

export type { InspectedCertificate } from '../../checks/inspect/certificates.ts';
export type { DroppedSetting } from '../../checks/inspect/dropped.ts';
export type { InspectedMachine, Inspection } from '../../checks/inspect/index.ts';
export type { InspectedFinding, Topic } from '../../checks/inspect/types.ts';

/**
 * Reports on a kubeadm cluster of any version, without cluster.yaml and without a vault. It changes nothing. Rejects only if none of `login.hosts` answers as a
 * control plane.
 * `during` lets the caller show progress. It receives `whom`, which lists the machines that have not answered yet, and `work`, the promise of the report.
 */
export async function inspect(
  login: Login,
  signal: AbortSignal,
  during: (whom: () => readonly string[], work: Promise<Inspection>) => Promise<Inspection> = (_whom, work) => work,
): Promise<Inspection> {
  const reach = await openReach(login);
  try {
    return await during(reach.asked, inspectThrough(reach, login, signal));
  } finally {
    await reach[Symbol.asyncDispose]();
  }
}

export async function inspectThrough(
  reach: Reach,
  { hosts, identityFile, proxyJump }: Pick<Login, 'hosts' | 'identityFile' | 'proxyJump'>,
  signal: AbortSignal,
): Promise<Inspection> {
  const flags = [
    ...(identityFile === undefined ? [] : ['--ssh-key', pathWord(identityFile)]),
    ...(proxyJump === undefined ? [] : ['--jump', word(proxyJump)]),
  ];
  const surveyed = await surveyCluster(reach, signal);
  const facts = await readInspection(surveyed, reach.clock, signal);
  return inspectionOf({ ...facts, login: { hosts: hosts.map(word), flags } });
}

/** Reads all that the checks need besides the survey. */
export async function readInspection(
  surveyed: Surveyed,
  clock: Clock,
  signal: AbortSignal,
): Promise<Omit<InspectInput, 'login'>> {
  // These reads may fail on a cluster that is set up in an unexpected way. The user still gets the rest of the report.
  const unread = (error: unknown): Unread => {
    signal.throwIfAborted();
    return { unread: sanitizedLine(asKeelsonError(error).message.split('\n')[0] ?? '') };
  };
  const [facts, view] = await Promise.all([
    gatherInspection(surveyed.survey, surveyed, signal),
    readView(surveyed, clock, signal).catch(unread),
  ]);
  const [managed, status] = await Promise.all([
    'unread' in view ? view : readAsManaged(surveyed, view, clock, signal).catch(unread),
    'unread' in view ? view : readStatusInput(surveyed, view, clock, signal).catch(unread),
  ]);
  return { survey: surveyed.survey, ...facts, managed, status };
}
