import { ETCD_SERVICE } from '../desired/installers.ts';
import { mayBalance, mayBeNode } from '../desired/managed.ts';
import { metricsOn } from '../desired/metrics.ts';
import { ownTimer } from '../desired/own-timers.ts';
import { BACKUP_SERVICE, BACKUP_TIMER, LOCAL_HAPROXY } from '../desired/units.ts';
import { dutiesOf } from '../desired/upkeep.ts';
import type { Answer } from '../ports/answer.ts';
import { units } from '../ports/commands/services.ts';
import { defineProbe, keyValues, only } from './probe.ts';
import type { UnitFacts } from './types.ts';

export const watchedUnits = ['kubelet.service', 'containerd.service'] as const;
/** The units of keelson's load balancer. */
const balancerUnits = ['haproxy.service', 'keepalived.service'] as const;

/** A service is in a crash loop if systemd has restarted it this often, and its last start is this recent. */
const CRASH_LOOP = { restarts: 3, seconds: 5 };

export const unitsProbe = defineProbe<ReadonlyMap<string, UnitFacts>>({
  commands: (desired, on) => [
    units([
      ...watchedUnits,
      ...(desired.cluster.adoptedAt === undefined ? [] : [ETCD_SERVICE]),
      ...(mayBalance(desired, on) ? balancerUnits : []),
      ...(mayBeNode(desired, on) ? [LOCAL_HAPROXY] : []),
      ...(desired.config.spec.backup === undefined ? [] : [BACKUP_TIMER, BACKUP_SERVICE]),
      ...dutiesOf(desired, on).map((name) => ownTimer(name).timer),
      ...metricsOn(desired, on).map(({ socket }) => socket),
    ]),
  ],
  parse: (results) => unitsIn(only(results)),
});

export function unitsIn(answer: Answer): ReadonlyMap<string, UnitFacts> {
  const found = new Map<string, UnitFacts>();
  const dropIns: [unit: string, rest: string][] = [];
  const argvOf = new Map<string, string[]>();
  const formerOf = new Map<string, string>();
  const workers: [pid: string, ticks: string][] = [];
  let [bootedAt, uptime] = [0, 0];
  for (const block of answer.stdout.split(/\n\s*\n/)) {
    const values = keyValues(block);
    const first = (key: string): string => values.get(key)?.[0] ?? '';
    if (first('clock') !== '') {
      uptime = Number(first('uptime'));
      bootedAt = Number(first('clock')) - uptime;
    }
    dropIns.push(...(values.get('dropIn') ?? []).map(divided));
    for (const line of values.get('argv') ?? []) {
      const [pid, base64] = divided(line);
      argvOf.set(pid, decoded(base64));
    }
    for (const line of values.get('former') ?? []) formerOf.set(...divided(line));
    workers.push(...(values.get('worker') ?? []).map(divided));
    if (first('Id') === '') continue;
    const started = Number(first('ExecMainStartTimestampMonotonic')) / 1e6;
    const generation = generationOf(first, workers);
    const runs = Number(first('MainPID')) > 0;
    const former = formerOf.get(first('MainPID')) ?? '';
    const crashLoops = Number(first('NRestarts')) >= CRASH_LOOP.restarts && uptime - started < CRASH_LOOP.seconds;
    found.set(first('Id'), {
      loaded: first('LoadState') === 'loaded',
      ...(first('LoadState') === 'masked' && { masked: true }),
      active: first('ActiveState'),
      sub: first('SubState'),
      enabled: first('UnitFileState') === 'enabled',
      needsReload: first('NeedDaemonReload') === 'yes',
      mainPid: Number(first('MainPID')) || 0,
      execStart: first('ExecStart'),
      execStartFrom: settersOf(dropIns.filter(([unit]) => unit === first('Id')).map(([, rest]) => divided(rest))),
      argv: argvOf.get(first('MainPID')) ?? [],
      ...(former === '' ? {} : { former }),
      ...(crashLoops ? { crashLoops } : {}),
      ...(first('Job') === '' ? {} : { hasJob: true }),
      generation,
      startedAt: runs ? bootedAt + started : 0,
      settledAt: runs && first('ActiveState') === 'active' && generation > 0 ? bootedAt + generation : 0,
    });
  }
  return found;
}

/**
 * Returns when a unit last loaded its configuration, in seconds since boot; 0 after a failed reload. systemd treats a haproxy reload as successful once the
 * signal is sent. Only a new worker process shows that haproxy has loaded the file.
 */
function generationOf(property: (key: string) => string, workers: readonly (readonly [string, string])[]): number {
  if (!['', 'success'].includes(property('ReloadResult'))) return 0;
  const starts = workers.flatMap(([parent, ticks]) => (parent === property('MainPID') ? [Number(ticks) / 100] : []));
  return starts.length > 0 ? Math.max(...starts) : Number(property('StateChangeTimestampMonotonic')) / 1e6;
}

function divided(line: string): [string, string] {
  const at = line.indexOf('|');
  return [line.slice(0, at), line.slice(at + 1)];
}

function decoded(base64: string): string[] {
  return atob(base64)
    .split('\0')
    .filter((arg) => arg !== '');
}

/**
 * Returns the drop-ins that set ExecStart, in systemd's order: sorted by file name, regardless of the directory. If several drop-ins have the same name, systemd
 * uses only the one in the directory with the highest precedence. So a link to /dev/null disables the others. `files` must be sorted by precedence, lowest first.
 */
function settersOf(files: readonly (readonly [sets: string, path: string])[]): string[] {
  const byName = new Map(files.map((file) => [file[1].slice(file[1].lastIndexOf('/') + 1), file]));
  return [...byName]
    .filter(([, [sets]]) => sets === '1')
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, [, path]]) => path);
}
