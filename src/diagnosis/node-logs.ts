import { plainText } from '../model/text.ts';

/** The logs of a machine's control plane and kubelet, as the command `node-words` reads them. */
export interface NodeLogs {
  /** Components that run. */
  running: ReadonlySet<string>;
  /** The containers of each component, newest first. Each entry has the container's restart count and its last log lines. */
  logs: ReadonlyMap<string, readonly ContainerLog[]>;
  /** The seconds since each component's newest container last wrote to its log. */
  silentFor: ReadonlyMap<string, number>;
  /** The seconds since each component's newest container first wrote to its log. */
  ageOf: ReadonlyMap<string, number>;
  /** How long a write to etcd's disk has taken, such as `1.7s`, if etcd has warned of that in the last minutes. */
  slowSync?: string;
  /** The state of the kubelet's systemd unit, for example `active` or `activating`. */
  kubelet: string;
  /** The kubelet's log lines about containers and images, the oldest first. */
  pods: readonly string[];
  /** The kubelet's error messages that are not about containers or images. */
  complaints: readonly string[];
  /** The kubelet's messages about manifests that it cannot read. */
  manifests: readonly string[];
}

interface ContainerLog {
  instance: number;
  lines: readonly string[];
}

export function nodeLogsIn(stdout: string): NodeLogs {
  const running = new Set<string>();
  const logs = new Map<string, { instance: number; lines: string[] }[]>();
  const silentFor = new Map<string, number>();
  const pods: string[] = [];
  const complaints: string[] = [];
  const manifests: string[] = [];
  const firstLines = new Map<string, string>();
  const slow: string[] = [];
  let [kubelet, now] = ['', Number.NaN];
  for (const line of plainText(stdout, Number.POSITIVE_INFINITY).split('\n')) {
    const { kind, rest } = cut(line);
    if (kind === 'runs') running.add(rest);
    if (kind === 'kubelet-is') kubelet = rest;
    if (kind === 'now') now = Number(rest);
    if (kind === 'slow') slow.push(rest);
    if (kind === 'pods') pods.push(rest);
    if (kind === 'kubelet') complaints.push(rest);
    if (kind === 'manifest') manifests.push(rest);
    const component = cut(rest);
    if (kind === 'silent' && !silentFor.has(component.kind)) silentFor.set(component.kind, Number(component.rest));
    if (kind !== 'log') continue;
    const { kind: instance, rest: text } = cut(component.rest);
    if (!firstLines.has(component.kind)) firstLines.set(component.kind, text);
    const own = logs.get(component.kind) ?? [];
    logs.set(component.kind, own);
    const last = own.at(-1);
    const log = last?.instance === Number(instance) ? last : { instance: Number(instance), lines: [] };
    if (log !== last) own.push(log);
    log.lines.push(withoutStamp(text));
  }
  const secondsSince = (line: string): number => now - Date.parse(line.split(' ', 1).join()) / 1000;
  const ageOf = new Map([...firstLines].map(([component, line]) => [component, secondsSince(line) || 0]));
  const took = /"took":"(\d+(?:\.\d)?)\d*(\w*)/.exec(slow.find((line) => secondsSince(line) < RECENT_S) ?? '');
  const slowSync = took === null ? {} : { slowSync: took.slice(1).join('') };
  return { running, logs, silentFor, ageOf, ...slowSync, kubelet, pods, complaints, manifests };
}

const RECENT_S = 180;

function cut(text: string): { kind: string; rest: string } {
  const at = text.indexOf('|');
  return at < 0 ? { kind: text, rest: '' } : { kind: text.slice(0, at), rest: text.slice(at + 1) };
}

/** Removes the prefix that the container runtime writes before each log line: time, stream and tag. */
function withoutStamp(line: string): string {
  return /^\S+ (?:stdout|stderr) [FP] (.*)$/.exec(line)?.[1] ?? line;
}

/** Returns the log lines that the diagnosis has used, for the journal and `-v`. */
export function nodeLogsText({ logs, kubelet, pods, complaints }: NodeLogs): string {
  const parts = [...logs].flatMap(([component, containers]) =>
    containers.map(({ instance, lines }) => [`--- ${component}, container ${instance}`, ...lines.slice(-12)]),
  );
  if (pods.length > 0) parts.push(['--- the kubelet, of containers', ...pods.slice(-6)]);
  if (complaints.length > 0 || kubelet !== 'active')
    parts.push([`--- the kubelet (${kubelet === '' ? 'unknown' : kubelet})`, ...complaints.slice(-6)]);
  return parts.flat().join('\n');
}
