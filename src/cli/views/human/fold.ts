import type { Finding } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';

/** Matches each word that may be the name of a machine. */
export const NAME = /[\w-]+/g;

/** A finding, and the other machines that have the same finding. */
export interface Folded {
  finding: Finding;
  others: readonly HostId[];
}

/** Findings that share their advice. The advice is that of the first one. */
export type Advised = readonly [Folded, ...Folded[]];

/** Merges findings that differ only in the machine's name and SSH login. JSON and YAML output keeps all findings separate. */
export function fold(findings: readonly Finding[]): Folded[] {
  const adviceKey = adviceKeys(findings);
  const keyOf = (one: Finding): string =>
    JSON.stringify([one.code, one.host !== undefined, of(one.message, one.host), adviceKey(one)]);
  return [...Map.groupBy(findings, keyOf).values()].flatMap((same) => {
    const [finding, ...more] = same;
    if (finding === undefined) return [];
    const hosts = more.map((f) => f.host).filter((host) => host !== undefined);
    return [{ finding, others: [...new Set(hosts)].filter((host) => host !== finding.host) }];
  });
}

/** Merges findings, and groups those that have the same advice, so that a report prints it once. */
export function byAdvice(findings: readonly Finding[]): Advised[] {
  const adviceKey = adviceKeys(findings);
  // The advice for one lost machine may name the other lost ones, each time in another order.
  const lost = new Set<string | undefined>(findings.filter(isLost).map(({ host }) => host));
  const groups = Map.groupBy(fold(findings), ({ finding }) =>
    isLost(finding) ? adviceKey(finding).replace(NAME, (word) => (lost.has(word) ? '\0' : word)) : adviceKey(finding),
  );
  return [...groups.values()].flatMap(([first, ...more]) => (first === undefined ? [] : [[first, ...more] as const]));
}

function isLost({ code }: Finding): boolean {
  return code === 'host.unreachable';
}

/** Returns a function whose result is equal for advice that has the same words, or differs only in the finding's machine. */
function adviceKeys(findings: readonly Finding[]): (one: Finding) => string {
  const byAction = Map.groupBy(findings, ({ action }) => action);
  return ({ code, severity, host, action }) => {
    // Advice for several machines names them all, so no name in it stands for the finding's own machine.
    const isShared = byAction.get(action)?.some((other) => other.code === code && other.host !== host);
    return `${severity} ${isShared ? action : of(action, host)}`;
  };
}

function of(text: string, host: HostId | undefined): string {
  if (host === undefined) return text;
  // Host names consist of letters, digits and hyphens. The lookarounds ensure that `etcd-1` does not match inside `etcd-10`.
  const name = new RegExp(`(?<![\\w-])${host}(?![\\w-])(?: \\([^() ]+@([^() ]+)\\))?`, 'g');
  const places = [...text.matchAll(name)].flatMap((match) => match[1] ?? []);
  // ssh's message repeats the login's address: `Connection to 10.77.0.10 port 22 timed out`.
  const addresses = places.map((place) => place.replace(/:\d+$/, '').replace(/^\[|\]$/g, ''));
  return addresses.reduce(
    (told, address) => told.replaceAll(` ${address} port `, ' \0 port '),
    text.replace(name, '\0'),
  );
}
