import { mayBalance } from '../desired/managed.ts';
import { paths } from '../desired/paths.ts';
import { balancerUse } from '../ports/commands/preflight/balancer-use.ts';
import { defineProbe, keyValues, only } from './probe.ts';
import type { BalancerUse } from './types.ts';

const CONFIGS: ReadonlyMap<string, string> = new Map([
  ['haproxy', paths.haproxyConfig],
  ['keepalived', paths.keepalivedConfig],
]);

/** Reads how the machine uses its own haproxy and keepalived. A program has no entry when neither the program nor its configuration file exists. */
export const balancerUseProbe = defineProbe<ReadonlyMap<string, BalancerUse>>({
  commands: (desired, on) =>
    mayBalance(desired, on) ? [balancerUse([...CONFIGS].map(([program, path]) => `${program}=${path}`))] : [],
  parse: (results) => {
    if (results.length === 0) return new Map();
    const { stdout } = only(results);
    return new Map(
      stdout
        .split(/\n(?=program=)/)
        .filter((block) => block.trim() !== '')
        .map((block) => useIn(keyValues(block))),
    );
  },
});

type Told = ReadonlyMap<string, readonly string[]>;

function useIn(told: Told): [string, BalancerUse] {
  const program = told.get('program')?.[0] ?? '';
  const lines = [told.get('argv') ?? [], startingArgv(told)].filter((argv) => argv.length > 0);
  const besides = lines.flatMap((argv) => readBy(program, argv, told));
  const link = told.get('link')?.[0] ?? null;
  return [program, { link, packaged: told.has('packaged'), besides: [...new Set(besides)].sort() }];
}

/**
 * Returns the arguments with which systemd will start the program, from the unit's command line. `$NAME` expands to one argument for each word of the
 * variable's value, while `${NAME}` is replaced within a single argument.
 */
function startingArgv(told: Told): readonly string[] {
  const line = /argv\[\]=(.*?) ; /.exec(told.get('ExecStart')?.[0] ?? '')?.[1] ?? '';
  // Variables from environment files come last, because they override the unit's own.
  const assignments = [...wordsOf(told.get('Environment')?.join(' ') ?? ''), ...(told.get('set') ?? []).map(unquoted)];
  const values = new Map(assignments.map((one) => [one.slice(0, one.indexOf('=')), one.slice(one.indexOf('=') + 1)]));
  return line.split(' ').flatMap((word) => {
    const whole = /^\$(\w+)$/.exec(word)?.[1];
    if (whole !== undefined) return wordsOf(values.get(whole) ?? '');
    return [word.replace(/\$\{(\w+)\}/g, (_all, name: string) => values.get(name) ?? '')];
  });
}

/** Removes the quotes around the value of an assignment, as an environment file may have them: `A="b c"`. */
function unquoted(assignment: string): string {
  const at = assignment.indexOf('=') + 1;
  return `${assignment.slice(0, at).trim()}${assignment
    .slice(at)
    .trim()
    .replace(/^(["'])(.*)\1$/, '$2')}`;
}

function wordsOf(text: string): string[] {
  return [...text.matchAll(/(?:"[^"]*"|'[^']*'|[^\s"'])+/g)].map(([word]) => word.replace(/["']/g, ''));
}

/**
 * Returns the configuration files that the program reads besides its default one. Files without settings are left out. A file whose content keelson has not
 * seen is included.
 */
function readBy(program: string, argv: readonly string[], told: Told): readonly string[] {
  const [path = ''] = argv;
  // If the command is not the program itself, it starts a container or a script. keelson cannot know which files are read in that case, so it returns the
  // command's path instead.
  if (!path.slice(path.lastIndexOf('/') + 1).startsWith(program)) return [path];
  const usual = CONFIGS.get(program);
  return configsIn(program, argv).flatMap((config) => {
    if (config === usual) return [];
    const says = (told.get('says') ?? []).filter((line) => line.startsWith(`${config}|`));
    const files = says.map((line) => line.slice(config.length + 1)).filter((file) => file !== usual);
    if (files.length > 0) return files;
    return (told.get('seen') ?? []).includes(config) ? [] : [config];
  });
}

function configsIn(program: string, argv: readonly string[]): readonly string[] {
  const found: string[] = [];
  for (const [n, word] of argv.entries()) {
    if (word === '-f' || word === '--use-file') found.push(argv[n + 1] ?? '');
    else if (program === 'haproxy' && word === '--') return [...found, ...argv.slice(n + 1)];
    else if (program === 'keepalived') found.push(...(/^(?:--use-file=|-[a-zA-Z]*f)(.+)$/.exec(word)?.slice(1) ?? []));
  }
  return found;
}
