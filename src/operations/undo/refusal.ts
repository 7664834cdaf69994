import { type Advice, advise, getNewestFile, run, runAgain } from '../../model/advice.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { moment, sanitizedLine, shortened } from '../../model/text.ts';
import type { Intent, PlanResult } from '../../plan/types.ts';
import type { Vault } from '../../ports/vault.ts';
import { masked } from '../reports/field-changes.ts';
import type { Subject } from '../run/run.ts';
import type { Meant } from './checkout.ts';
import { asFields, fieldsOf, sourceOf } from './fields.ts';
import { gitEvidence } from './git-evidence.ts';
import { type Lacking, lackingIn, markOf } from './lacking.ts';

export type Configured = Pick<Subject, 'config' | 'checkout' | 'meant'>;

/** The plans that bring the settings of cluster.yaml to the cluster, or belong to a restore. */
const GUARDED: ReadonlySet<Intent['kind']> = new Set([
  'apply',
  'rotate',
  'revoke',
  'restore',
  'survivors',
  'put-back',
  'discard-old',
]);

/** Refuses a plan if cluster.yaml lacks a change that was applied elsewhere. This refusal comes first, because an old file often causes the others. */
export async function unlessUndoing(
  result: PlanResult,
  subject: Configured,
  vault: Vault,
  { kind }: Intent,
): Promise<PlanResult> {
  const found = GUARDED.has(kind)
    ? await undoneBy(subject, vault, kind === 'apply' ? ['apply'] : undefined)
    : kind === 'reboot'
      ? await missedByReboot(subject, vault)
      : [];
  if (found.length === 0) return result;
  if (!result.ok) return { ...result, refusals: [...found, ...result.refusals] };
  return { ok: false, refusals: found, warnings: [], wanted: result.plan.steps };
}

/** A reboot undoes nothing. But it takes the machines from cluster.yaml, and waits for the load balancer that the file names. */
async function missedByReboot(subject: Configured, vault: Vault): Promise<readonly Finding[]> {
  const matters = ({ path }: Lacking): boolean => /^spec\.(?:hosts|controlPlane\.loadBalancer)\b/.test(path.join('.'));
  const message = 'cluster.yaml lacks changes that were applied to the machines';
  const advice = advise`${getNewestFile}, and ${runAgain}.`;
  return (await undoneBy(subject, vault, undefined, matters)).map((one) => ({ ...one, message, ...advice }));
}

/** Returns a refusal if the configuration would undo changes that this checkout may not know. `command` serves the advice if the subject has no invocation. */
export async function undoneBy(
  { config, checkout, meant = {} }: Configured,
  vault: Pick<Vault, 'applies'>,
  command?: readonly string[],
  matters: (lacking: Lacking) => boolean = () => true,
): Promise<readonly Finding[]> {
  const { fields, log, appliedHere } = await vault.applies();
  const [recorded, newest] = [asFields(fields), log.at(-1)];
  if (recorded === undefined || newest === undefined) return [];
  const here = fieldsOf(config, checkout, recorded);
  const known = log.find((entry) => markOf(entry) === appliedHere)?.number ?? 0;
  // A number that the log has not reached would cover changes that nobody has seen.
  const reverted = meant.revert !== undefined && meant.revert <= newest.number ? meant.revert : 0;
  const leaving = new Set(meant.remove?.map((name) => `spec.hosts.[${name}]`));
  const git = checkout && gitEvidence(checkout);
  const isMeant = async ({ path, after, by, former }: Lacking): Promise<boolean> => {
    if (by.number <= reverted || (after === undefined && leaving.has(path.join('.')))) return true;
    if (by.git === undefined || checkout === undefined || git === undefined)
      return by.git === undefined && by.number <= known;
    if (by.number <= known && (await git.has(by.git.commit))) return true;
    return git.shows(sourceOf(path, checkout), by.git, former?.git);
  };
  const lacking: Lacking[] = [];
  for (const one of lackingIn(here, recorded, log).filter(matters)) if (!(await isMeant(one))) lacking.push(one);
  const [first] = lacking;
  if (first === undefined) return [];
  const message = 'cluster.yaml lacks changes that were applied to the cluster, and would undo them';
  const advice = adviceFor(first.by.number, meant, command);
  const shallow = first.by.git !== undefined && (await git?.isShallow()) === true ? [SHALLOW] : [];
  return [{ ...finding('safety.file-old', 'error', message, advice), details: [...linesOf(lacking), ...shallow] }];
}

/** Returns that refusal, if the plan has it. */
export function oldFileIn(result: PlanResult): Finding | undefined {
  return result.ok ? undefined : result.refusals.find(({ code }) => code === 'safety.file-old');
}

const SHALLOW = 'This clone is shallow, so git cannot show that its file is newer. Run git fetch --unshallow.';

const MOST_LINES = 10;

function linesOf(lacking: readonly Lacking[]): readonly string[] {
  const shown = lacking.slice(0, lacking.length > MOST_LINES ? MOST_LINES - 1 : MOST_LINES);
  return [
    ...shown.map(lineOf),
    ...(shown.length < lacking.length ? [`and ${lacking.length - shown.length} more`] : []),
  ];
}

function lineOf(lacking: Lacking): string {
  const { who, at, number } = lacking.by;
  return `${sanitizedLine(valuesOf(lacking))} (change ${number}, by ${sanitizedLine(who)} at ${sanitizedLine(moment(at))})`;
}

function valuesOf(lacking: Lacking): string {
  const { path, before, after } = masked(lacking);
  const [section, ...parts] = path;
  const field = section === 'files' ? `the file ${parts[0]}` : parts.join('.').replaceAll('.[', '[');
  const [here, there] = [after, before].map((value) => (value === undefined ? undefined : textOf(value)));
  const isWhole = section === 'files' || (field.endsWith(']') && typeof (before ?? after) === 'object');
  const element = field.endsWith('[]') ? `${field.slice(0, -2)}: ${here ?? there}` : isWhole ? field : undefined;
  if (element === undefined) return `${field}: ${here ?? 'not set'} here, ${there ?? 'not set'} in the cluster`;
  if (here === undefined) return `${element} is in the cluster, but not here`;
  return there === undefined ? `${element} is here, but no longer in the cluster` : `${element} has a former text here`;
}

function textOf(value: unknown): string {
  return shortened(typeof value === 'string' ? value : JSON.stringify(value), 70);
}

function adviceFor(number: number, { invocation }: Meant, command?: readonly string[]): Advice {
  const args = (invocation ?? command)?.filter((arg, n, all) => !/^--revert\b/.test(arg) && all[n - 1] !== '--revert');
  if (args === undefined)
    return advise`${getNewestFile}. If the rollback is meant, repeat the command with --revert ${String(number)}.`;
  return advise`${getNewestFile}. ${advise`If the rollback is meant, ${run(...args, '--revert', String(number))}`}`;
}
