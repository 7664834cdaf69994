import type { HostId } from '../../../model/ids.ts';
import type {
  ApiServerReport,
  KubernetesReport,
  LeaseReport,
  NodeReport,
  WorkloadReport,
} from '../../../operations/report-types.ts';
import type { Style } from './style.ts';
import { table } from './table.ts';
import { escapeControls, joinAllWords, pluralize, wrap } from './text.ts';

/**
 * Returns the lines about API servers, nodes, and the active controller manager and scheduler. `joining` lists machines that no apply has added yet. `isTold`
 * says whether a finding reports the problem of a machine.
 */
export function kubernetesLines(
  report: KubernetesReport,
  joining: readonly HostId[],
  isTold: (name: string) => boolean,
  { style, verbose, columns }: { style: Style; verbose: boolean; columns: number },
): string[] {
  const { endpoint, made, asked, nodes, leases, workloads } = report;
  const room = columns - 2;
  const head = `${style.bold('Kubernetes')} endpoint ${endpoint}${holderText(report, style)}`;
  if (made === false) return [head, '  not made yet', ''];
  const servers = report.servers.filter(({ host }) => !joining.includes(host));
  const joined = nodes.filter(({ host }) => host === null || !joining.includes(host));
  const why = servers.every(({ ready }) => ready === false) ? 'No API server is ready' : 'The API could not be asked';
  return [
    head,
    ...(asked
      ? []
      : wrap(`${why}, so the nodes are shown as cluster.yaml lists them.`, columns, '  ').map(style.yellow)),
    ...serverLines(servers, style, verbose, room).map((line) => `  ${line}`),
    ...servers.filter(({ host }) => !isTold(host)).flatMap((server) => serverProblem(server, style, columns)),
    ...nodeTable(joined, style, verbose, room).map((line) => `  ${line}`),
    ...joined.filter(({ name }) => !isTold(name)).flatMap((node) => nodeProblem(node, style, columns)),
    ...(leases.length === 0 ? [] : wrap(leases.map((lease) => leaseText(lease, style)).join(', '), columns, '  ')),
    ...workloadLines(workloads, style, room).map((line) => `  ${line}`),
    '',
  ];
}

function serverLines(servers: readonly ApiServerReport[], style: Style, verbose: boolean, room: number): string[] {
  if (servers.length === 0) return [];
  if (verbose || !servers.every(({ ready }) => ready === true)) return serverTable(servers, style, room);
  return wrap(`${pluralize(servers.length, 'API server')} ready: ${versionsOf(servers)}`, room);
}

/** Lists the distinct versions of the API servers: `v1.36.3`, or `v1.36.3 and v1.35.1` during an upgrade. */
function versionsOf(servers: readonly ApiServerReport[]): string {
  return joinAllWords([...new Set(servers.map(({ version }) => version ?? '-'))]);
}

export function holderText({ reached }: KubernetesReport, style: Style): string {
  if (reached === null || reached.virtualIp === null) return '';
  const { holders, allAsked } = reached;
  if (holders.length === 1) return `, on ${holders[0]}`;
  if (holders.length > 1) return `, ${style.red(`on ${holders.join(' and ')}`)}`;
  return allAsked ? `, ${style.red('on no machine')}` : '';
}

function serverTable(servers: readonly ApiServerReport[], style: Style, room: number): string[] {
  return table<ApiServerReport>(
    [
      { head: 'API SERVER', cell: (s) => s.host },
      { head: 'ADDRESS', cell: (s) => s.address },
      { head: 'READY', cell: (s) => readyText(s.ready, style) },
      { head: 'VERSION', cell: (s) => s.version ?? '-' },
    ],
    servers,
    style,
    room,
  );
}

function nodeTable(nodes: readonly NodeReport[], style: Style, verbose: boolean, room: number): string[] {
  return table<NodeReport>(
    [
      { head: 'NODE', cell: (n) => escapeControls(n.name) },
      ...(nodes.some((n) => n.host === null || n.host !== n.name)
        ? [{ head: 'HOST', cell: (n: NodeReport) => n.host ?? style.red('not configured') }]
        : []),
      { head: 'ROLE', cell: (n) => n.role },
      { head: 'READY', cell: (n) => readyText(n.ready, style) },
      { head: 'KUBELET', cell: (n) => escapeControls(n.kubeletVersion ?? '-') },
      { head: 'SCHEDULING', cell: (n) => (n.unschedulable ? style.yellow('cordoned') : taintText(n, verbose)) },
    ],
    nodes,
    style,
    room,
  );
}

function taintText({ ready, taints }: NodeReport, verbose: boolean): string {
  if (ready === null) return '-';
  if (taints.length === 0) return 'any pod';
  if (!verbose) return pluralize(taints.length, 'taint');
  return escapeControls(taints.map((t) => `${t.key}${t.value === '' ? '' : `=${t.value}`} ${t.effect}`).join(', '));
}

export function readyText(ready: boolean | null, style: Style): string {
  if (ready === null) return style.yellow('not known');
  return ready ? style.green('yes') : style.red('no');
}

function serverProblem({ host, ready, failing, problem }: ApiServerReport, style: Style, columns: number): string[] {
  if (ready === true) return [];
  const failed = failing.length === 0 ? [] : [`${failing.join(', ')} failed`];
  return problemLines(host, problem ?? failed[0] ?? 'it does not say why', ready, style, columns);
}

function nodeProblem({ name, ready, problem }: NodeReport, style: Style, columns: number): string[] {
  return ready === true || problem === null ? [] : problemLines(name, problem, ready, style, columns);
}

function problemLines(what: string, problem: string, ready: boolean | null, style: Style, columns: number): string[] {
  const mark = ready === null ? style.yellow('!') : style.red('✖');
  const [first = '', ...rest] = wrap(`${escapeControls(what)}: ${escapeControls(problem)}`, columns - 4);
  return [`  ${mark} ${first}`, ...rest.map((line) => `    ${line}`)];
}

/** Formats the holder of a leader election lease, for example `kube-scheduler: cp-0`. */
export function leaseText({ name, holder, held }: LeaseReport, style: Style): string {
  const where = escapeControls(holder ?? '').replace(/_[^_]*$/, '');
  if (held) return `${name}: ${where}`;
  return `${name}: ${style.red(holder === null ? 'nobody' : `nobody, last ${where}`)}`;
}

/** Formats the number of ready pods of each workload, for example `pods ready: kube-proxy 4 of 4, coredns 2 of 2`. */
function workloadLines(workloads: readonly WorkloadReport[], style: Style, room: number): string[] {
  if (workloads.length === 0) return [];
  const each = workloads.map(({ name, ready, wanted }) => {
    const text = `${escapeControls(name)} ${ready} of ${wanted}`;
    return ready < wanted ? style.yellow(text) : text;
  });
  return wrap(`pods ready: ${each.join(', ')}`, room);
}
