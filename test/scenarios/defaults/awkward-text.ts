import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { commands, globalOptions } from '../../../src/cli/commands.ts';
import type { CommandSpec } from '../../../src/cli/define.ts';
import { rng } from '../../../src/testing/sim/random.ts';

const PRINTABLE = [' ', '  ', "'", '"', '$(echo ran)', '`echo ran`', '$HOME', '\\', '*', ';', '#', '%s', 'é'];
const CONTROLS = ['\n  next: made up', '\t', '\u202e', '’'];

/** Returns a name with a leading dash, and with all that a shell would change. The seed decides the order. */
export function awkward(seed: number, withControls: boolean): string {
  const random = rng(seed);
  const pieces = [...PRINTABLE, ...(withControls ? CONTROLS : [])].map((piece) => ({ piece, at: random.next() }));
  const shuffled = pieces.toSorted((a, b) => a.at - b.at).map(({ piece }) => piece);
  return `-awkward${seed}${shuffled.join('')}z`;
}

/** An argument or flag that takes free text. */
export interface Input {
  /** Such as `plan --out` or `apply PLANFILE`. A flag of every command has no command. */
  name: string;
  command: string;
  flag?: string;
  isPath: boolean;
  /** The number of arguments that must come first. */
  after: number;
}

function inputsOf(command: string, spec: Pick<CommandSpec, 'arguments' | 'options' | 'commands'>): Input[] {
  const { arguments: operands = [], options = [] } = spec;
  const required = operands.filter(({ name }) => name.startsWith('<')).length;
  const own = [
    ...operands.map((one, after) => ({ ...one, term: one.name.replace(/\W/g, ''), after })),
    ...options.flatMap((one) => {
      const term = /(--[\w-]+) [<[]/.exec(one.flags)?.[1];
      return term === undefined ? [] : { ...one, term, after: required };
    }),
  ];
  return [
    ...own
      .filter(({ choices }) => choices === undefined)
      .map(({ term, values, after }) => ({
        name: `${command} ${term}`.trim(),
        command,
        ...(term.startsWith('-') && { flag: term }),
        isPath: values === 'files' || values === 'folders',
        after,
      })),
    ...(spec.commands ?? []).flatMap((child) => inputsOf(`${command} ${child.name}`.trim(), child)),
  ];
}

export const inputs = inputsOf('', { options: globalOptions, commands });

const COMMAND = new RegExp(`\\b(?:keelson (?:${commands.map(({ name }) => name).join('|')})|kubectl|chmod|export) .*`);

/** Returns the printed commands with awkward text, as sh splits them. Each reaches to the end of its line. */
export function commandsIn(said: string): string[][] {
  return said.split('\n').flatMap((line) => {
    const [command = ''] = COMMAND.exec(line) ?? [];
    if (!command.includes('-awkward')) return [];
    const printed = execFileSync('sh', ['-c', `printf '%s\\0' ${command}`], { encoding: 'utf8', stdio: 'pipe' });
    return [printed.split('\0').slice(0, -1)];
  });
}

/** Returns a function that lists the files below `top` that have been written or removed since now. */
export function watchFiles(top: string): () => string[] {
  const read = () =>
    new Map(
      readdirSync(top, { recursive: true, withFileTypes: true })
        .filter((entry) => entry.isFile())
        .map(({ parentPath, name }) => [join(parentPath, name), readFileSync(join(parentPath, name), 'base64')]),
    );
  const before = read();
  return () => {
    const after = read();
    return [...new Set([...before.keys(), ...after.keys()])].filter((path) => before.get(path) !== after.get(path));
  };
}
