import { compareVersions } from '../../../model/version.ts';
import type { MemberReport, StatusReport } from '../../../operations/report-types.ts';
import { codesOf, detailLines, likewise, problemLines } from './finding.ts';
import { type Advised, byAdvice, type Folded } from './fold.ts';
import { plainStyle, type Style } from './style.ts';
import { joinAllWords, moment, pluralize, width, wrap } from './text.ts';

/** The maximum number of machines that are listed by name. For more machines, only their count is shown. */
const MOST_NAMES = 3;

/**
 * Returns the first lines of a status: whether the cluster works, the worst cause, its effects, and the next action. They have the cause's code too, unless
 * the list of findings repeats the cause.
 */
export function verdictLines(
  report: StatusReport,
  style: Style,
  columns: number,
  isListed: boolean,
): readonly string[] {
  const name = style.bold(`Cluster ${report.cluster}`);
  const about = `Kubernetes ${versionText(report)}, ${moment(report.at)}`;
  const state = stateText(report, style);
  const headline = headlineOf(report);
  const codes = isListed || headline === undefined ? [] : codesOf(headline);
  const footer = (parts: readonly string[]): string[] =>
    parts.length === 0 ? [] : wrap(parts.join('; '), columns, '  ').map(style.dim);
  if (state !== null && headline !== undefined)
    return [
      ...wrap(`${name} is ${verdictText(report, style)}`, columns),
      ...nextLines(report, columns, style),
      ...footer([about, ...codes]),
    ];
  const verdict = `${name}: ${verdictText(report, style)}`;
  const line = `${verdict}   ${style.dim(about)}`;
  const head = width(line) <= columns ? [line] : [...wrap(verdict, columns), ...wrap(about, columns).map(style.dim)];
  return [...head, ...nextLines(report, columns, style), ...footer(codes)];
}

/** Returns the Kubernetes version in cluster.yaml. If API servers or kubelets run other versions, the running versions are listed first. */
export function versionText({ kubernetesVersion: wanted, kubernetes, findings }: StatusReport): string {
  const { servers = [], nodes = [] } = kubernetes ?? {};
  const all = [...servers.map(({ version }) => version), ...nodes.map(({ kubeletVersion }) => kubeletVersion)];
  const running = [...new Set(all.filter((version) => version !== null))].toSorted(compareVersions);
  const isTrial = findings.some(({ code }) => code === 'status.trial');
  if (isTrial && running.length === 2 && running[0] === wanted) return `${wanted}, with a trial of ${running[1]}`;
  return running.every((version) => version === wanted) ? wanted : `${joinAllWords(running)} (cluster.yaml: ${wanted})`;
}

/** Returns the findings that follow from no other one, the worst first. */
export function causesOf({ findings }: StatusReport): Advised[] {
  return byAdvice(findings.filter(({ cause }) => cause === undefined));
}

/** Returns the worst cause, and those that share its advice. Findings of severity `info` are ignored, unless they concern a machine that has not joined yet. */
export function headlineOf(report: StatusReport, causes = causesOf(report)): Advised | undefined {
  return (
    causes.find(([{ finding }]) => finding.severity !== 'info') ??
    causes.find(([{ finding }]) => report.notJoined.some((name) => name === finding.host))
  );
}

function messageOf({ finding: { host, message }, others }: Folded): string {
  const where = host === undefined || message.includes(host) ? '' : `${host}: `;
  return `${where}${message}${others.length === 0 ? '' : `; the same on ${joinAllWords(others)}`}`;
}

/** Returns the lines below the verdict. They have the worst finding, unless the verdict has named it, then its effects and the next action. */
export function nextLines(report: StatusReport, columns: number, style = plainStyle): readonly string[] {
  const headline = headlineOf(report);
  if (headline === undefined) return [];
  const [first, ...more] = headline;
  const { host, action, effects, severity } = first.finding;
  const isAlone = first.others.length + more.length === 0;
  const whom = host !== undefined && isAlone && !action.includes(host) ? ` for ${host}` : likewise(headline);
  const isNamed = stateText(report, plainStyle) !== null;
  const lines = (text: string): string[] => (text === '' ? [] : wrap(text, columns, '  '));
  return [
    ...(isNamed || severity === 'info' ? [] : lines(messageOf(first))),
    ...detailLines(first.finding, columns),
    ...more.flatMap((one) => problemLines(one, style, columns)),
    ...(isNamed ? lines([effects === undefined ? '' : `so ${effects}.`, remarkOf(report)].join(' ').trim()) : []),
    ...lines(`next${whom}: ${action}`),
  ];
}

/** Says what still works. */
function remarkOf(report: StatusReport): string {
  const { held, voters, healthy, tolerates } = report.etcd.quorum;
  if (isLockedOut(report)) return '';
  if (isDown(report)) return report.kubernetes === undefined ? '' : 'Pods that run keep running.';
  if (held !== true || healthy === voters || healthy === 0) return '';
  const next = tolerates === 0 ? 'one more failure stops it' : `it tolerates ${pluralize(tolerates, 'more failure')}`;
  return `etcd works with ${healthy} of ${pluralize(voters, 'member')}; ${next}.`;
}

export function isDown({ etcd, findings }: StatusReport): boolean {
  const { held } = etcd.quorum;
  // Members that keelson cannot reach may have a quorum, but hardly while one that it reaches has no leader.
  const isStopped = etcd.phase === 'handed-over' && (held === false || (held === null && etcd.members.some(isWaiting)));
  return isStopped || findings.some(({ code }) => code === 'status.no-api-server' || code === 'status.alarm-nospace');
}

function isWaiting({ health, version }: MemberReport): boolean {
  return health === 'ill' && version !== null;
}

/** Matches the codes of findings that say that this computer lacks the cluster's present keys. */
const NO_KEYS = /^(?:safety\.vault-old|vault\.(?:diverged|identity-.*))$/;

/** Whether keelson lacks the keys to ask the cluster. A healthy cluster then only seems to be down. */
export function isLockedOut(report: StatusReport): boolean {
  return report.findings.some(({ code }) => NO_KEYS.test(code)) && (report.etcd.quorum.held !== true || isDown(report));
}

/** Matches the codes of findings that say that a state could not be read. These findings do not prove that the cluster is unhealthy. */
const OUT_OF_SIGHT =
  /^(?:host\.(?!key-changed)|check\.unknown$|status\.(?:out-of-reach|member-unknown-health|api-server-unknown)$|vault\.)/;

export function verdictText(report: StatusReport, style: Style): string {
  const { healthy, etcd } = report;
  if (healthy) return `${style.green('healthy')}; it ${toleratesText(toleratedBy(report))}${joiningText(report)}`;
  const [state, first] = [stateText(report, style), headlineOf(report)?.[0]];
  if (state !== null) return first === undefined ? state : `${state}: ${messageOf(first)}`;
  if (etcd.phase === 'new') return style.yellow('not founded');
  return style.yellow(etcd.phase === 'handed-over' ? 'Kubernetes not made yet' : 'bootstrap not finished');
}

/** Returns the state of a cluster that has failed; null if it is healthy, or still being made. */
function stateText(report: StatusReport, style: Style): string | null {
  const { healthy, etcd, kubernetes, findings } = report;
  const { held, voters, healthy: well } = etcd.quorum;
  const errors = findings.filter((f) => f.severity === 'error');
  const isNew = etcd.phase !== null && (etcd.phase !== 'handed-over' || kubernetes?.made === false);
  if (healthy || (isNew && errors.length === 0)) return null;
  const unknown = style.yellow('not known to be healthy');
  if (isLockedOut(report)) return unknown;
  if (isDown(report)) return style.red('down');
  if (held === true && well < voters) return style.yellow('degraded');
  const ill = etcd.members.some((m) => m.health === 'ill') || errors.some((f) => !OUT_OF_SIGHT.test(f.code));
  return ill || errors.length === 0 ? style.red('not healthy') : unknown;
}

/** Returns how many machines may fail before etcd, or the last API server, stops. */
function toleratedBy({ etcd, kubernetes }: StatusReport): number {
  const servers = kubernetes?.servers.filter(({ ready }) => ready === true).length ?? Number.POSITIVE_INFINITY;
  return Math.max(0, Math.min(etcd.quorum.tolerates, servers - 1));
}

function toleratesText(failures: number): string {
  return failures === 0 ? 'tolerates no failure' : `tolerates ${pluralize(failures, 'failure')}`;
}

function joiningText({ notJoined }: StatusReport): string {
  if (notJoined.length === 0) return '';
  const who = notJoined.length > MOST_NAMES ? `${notJoined.length} machines` : joinAllWords(notJoined);
  return `; ${who} ${notJoined.length === 1 ? 'has' : 'have'} not joined yet`;
}
