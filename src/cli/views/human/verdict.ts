import { compareVersions } from '../../../model/version.ts';
import type { StatusReport } from '../../../operations/report-types.ts';
import type { Style } from './style.ts';
import { count, list, moment, width, wrap } from './text.ts';

/** The maximum number of machines that are listed by name. For more machines, only their count is shown. */
const MOST_NAMES = 3;

/** Returns the first lines of a status: whether the cluster works, how many failures it tolerates, and the next action. */
export function verdictLines(report: StatusReport, style: Style, columns: number): readonly string[] {
  const verdict = `${style.bold(`Cluster ${report.cluster}`)}: ${verdictText(report, style)}`;
  const about = `Kubernetes ${versionText(report)}, ${moment(report.at)}`;
  const line = `${verdict}   ${style.dim(about)}`;
  const head = width(line) <= columns ? [line] : [...wrap(verdict, columns), ...wrap(about, columns).map(style.dim)];
  return [...head, ...nextLines(report, columns)];
}

/** Returns the Kubernetes version in cluster.yaml. If API servers or kubelets run other versions, the running versions are listed first. */
export function versionText({ kubernetesVersion: wanted, kubernetes }: StatusReport): string {
  const { servers = [], nodes = [] } = kubernetes ?? {};
  const all = [...servers.map(({ version }) => version), ...nodes.map(({ kubeletVersion }) => kubeletVersion)];
  const running = [...new Set(all.filter((version) => version !== null))].toSorted(compareVersions);
  return running.every((version) => version === wanted) ? wanted : `${list(running)} (cluster.yaml: ${wanted})`;
}

/** Returns the advice of the most serious finding. Findings of severity `info` are ignored, unless they concern a machine that has not joined yet. */
export function nextLines({ findings, notJoined }: StatusReport, columns: number): readonly string[] {
  const waits = (host: string | undefined): boolean => notJoined.some((name) => name === host);
  const first =
    findings.find(isOldVault) ??
    findings.find(({ severity }) => severity !== 'info') ??
    findings.find(({ host }) => waits(host));
  if (first === undefined) return [];
  const { host, action } = first;
  const whom = host === undefined || action.includes(host) ? '' : ` for ${host}`;
  return wrap(`next${whom}: ${action}`, columns, '  ');
}

function isOldVault({ code }: { code: string }): boolean {
  return code === 'safety.vault-old';
}

/** Matches the codes of findings that say that a state could not be read. These findings do not prove that the cluster is unhealthy. */
const OUT_OF_SIGHT =
  /^(?:host\.(?!key-changed)|check\.unknown$|status\.(?:out-of-reach|member-unknown-health|api-server-unknown)$|vault\.)/;

export function verdictText(report: StatusReport, style: Style): string {
  const { healthy, etcd, kubernetes, findings } = report;
  const { held, voters, healthy: well, tolerates } = etcd.quorum;
  if (healthy) return `${style.green('healthy')}; it ${toleratesText(toleratedBy(report))}${joiningText(report)}`;
  const errors = findings.some((f) => f.severity === 'error');
  if (etcd.phase === 'new' && !errors) return style.yellow('not founded');
  if ((etcd.phase === 'founding' || etcd.phase === 'founded') && !errors) return style.yellow('bootstrap not finished');
  if (kubernetes?.made === false && !errors) return style.yellow('Kubernetes not made yet');
  // The machines refuse keelson's keys if this copy of the vault is outdated. A healthy cluster then only seems to be down.
  if (held !== true && findings.some(isOldVault)) return style.yellow('not known: the vault is an old copy');
  if (held === false && etcd.phase === 'handed-over') return style.red('down: etcd has no quorum, and takes no writes');
  if (held === true && well < voters) {
    const next = tolerates === 0 ? 'one more failure stops it' : `it tolerates ${count(tolerates, 'more failure')}`;
    return style.yellow(`degraded: etcd works with ${well} of ${count(voters, 'member')}; ${next}`);
  }
  const ill =
    etcd.members.some((m) => m.health === 'ill') ||
    findings.some((f) => f.severity === 'error' && !OUT_OF_SIGHT.test(f.code));
  const state = ill || !errors ? style.red('not healthy') : style.yellow('not known to be healthy');
  // If etcd has a quorum, the verdict says so, because the problem may be outside etcd.
  return held === true ? `${state}; etcd works, and ${toleratesText(tolerates)}` : state;
}

/** Returns how many machines may fail before etcd, or the last API server, stops. */
function toleratedBy({ etcd, kubernetes }: StatusReport): number {
  const servers = kubernetes?.servers.filter(({ ready }) => ready === true).length ?? Number.POSITIVE_INFINITY;
  return Math.max(0, Math.min(etcd.quorum.tolerates, servers - 1));
}

function toleratesText(failures: number): string {
  return failures === 0 ? 'tolerates no failure' : `tolerates ${count(failures, 'failure')}`;
}

function joiningText({ notJoined }: StatusReport): string {
  if (notJoined.length === 0) return '';
  const who = notJoined.length > MOST_NAMES ? `${notJoined.length} machines` : list(notJoined);
  return `; ${who} ${notJoined.length === 1 ? 'has' : 'have'} not joined yet`;
}
