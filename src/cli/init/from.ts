import { KeelsonError } from '../../model/errors.ts';
import type { Imported } from '../../operations/init-from.ts';
import type { Session } from '../session.ts';
import { escapeControls, pluralize, wrap } from '../views/human/text.ts';
import { checkBundle, checkVirtualIp, entrance, type Given, hostsOf, source, word } from './given.ts';

/** Converts another tool's file, given with `--from`, into a cluster.yaml. Asks no questions: the flags supply what the file lacks. */
export async function imported(file: string, given: Given, flannelImage?: string): Promise<Imported> {
  const other =
    given.kind === 'EtcdCluster' ? 'kind EtcdCluster' : ['full', 'topology'].find((name) => given[name] !== undefined);
  if (other !== undefined)
    throw new KeelsonError('usage', `--from does not go with --${other}`, { action: 'Leave one of the two out.' });
  const [hosts, bundle, virtualIp] = [hostsOf(given), word(given.bundle), word(given.virtualIp)];
  const software = source(given.source) ?? (bundle === undefined ? undefined : 'bundle');
  checkBundle(software ?? 'packages', bundle);
  checkVirtualIp(hosts, virtualIp);
  const { importCluster } = await import('../../operations/init-from.ts');
  const { ownName, withLogins } = await import('../../operations/init-machines.ts');
  const machines = await withLogins(hosts, word(given.user));
  return importCluster(file, {
    name: word(given.name),
    kubernetesVersion: word(given.kubernetesVersion),
    user: word(given.user),
    source: software,
    bundle,
    podNetwork: word(given.podNetwork),
    flannelImage,
    hosts: machines.map((machine) => ({ ...machine, name: ownName(machine, machines) })),
    ...entrance(virtualIp, word(given.endpoint)),
  });
}

type Left = Imported['notCarriedOver'];

/** The lines that the report may have without `-v`. With the closing lines of `init`, it fits on a screen of 24. */
const LINES = 19;

/** Lists the settings that were not imported, grouped by reason. Lost protection comes first, and is always complete. Without `-v`, the rest is cut short. */
export function importLines(
  { notCarriedOver, notes }: Imported,
  { out, columns: width, options: { verbose } }: Session,
): string[] {
  // The width is unlimited without a terminal, and a hundred names would count as one line.
  const columns = verbose ? width : Math.min(width, 100);
  const linesOf = (settings: Left): string[] =>
    [...Map.groupBy(settings, ({ reason }) => reason)].flatMap(([reason, same]) => {
      const names = same.map(({ setting }) => setting).join(', ');
      if (!verbose)
        return wrap(escapeControls(`${names}: ${reason}`), columns, '    ').map((line, n) =>
          n === 0 ? line.slice(2) : line,
        );
      return [
        ...wrap(escapeControls(`${same.length === 1 ? 'This' : 'Each of these'} ${reason}:`), columns, '  '),
        ...same.map(
          ({ file, line, setting }) => `    ${escapeControls(`${file}${line === 0 ? '' : `:${line}`}: ${setting}`)}`,
        ),
      ];
    });
  const lost = notCarriedOver.filter(({ effect }) => effect === 'protection');
  const others = notCarriedOver.slice(lost.length);
  const head =
    lost.length === 0 ? [] : [out.bold(`Lost protection: ${pluralize(lost.length, 'setting')}`), ...linesOf(lost)];
  const tail = notes.flatMap((note) => wrap(note, columns));
  const fits = (n: number) =>
    others[n]?.effect !== 'none' && head.length + linesOf(others.slice(0, n + 1)).length + tail.length + 2 <= LINES;
  let shown = verbose ? others.length : 0;
  while (shown < others.length && fits(shown)) shown++;
  return [
    ...head,
    ...(others.length === 0 ? [] : [out.bold(`Not carried over: ${pluralize(others.length, 'setting')}`)]),
    ...linesOf(others.slice(0, shown)),
    ...(verbose || notCarriedOver.length === 0
      ? []
      : [
          `  ${shown < others.length ? `${others.length - shown} are not shown. ` : ''}Add -v --force to list all, with file and line.`,
        ]),
    ...tail,
    '',
  ];
}
