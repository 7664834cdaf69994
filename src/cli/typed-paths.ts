import type { Argument, Command, Option } from 'commander';
import { valueKindOf } from './define.ts';
import type { Io } from './io.ts';
import { DEFAULT_FILE } from './next-command.ts';

type Options = Readonly<Record<string, unknown>>;

interface Typed {
  args: readonly unknown[];
  options: Options;
  /** Notes that tell the user how a path with `~` was interpreted. */
  notes: readonly string[];
}

/**
 * In these options, `~` is not expanded if the path exists in a directory that is literally named `~`. Earlier versions of keelson created such directories.
 */
const KEPT = ['file', 'vault', 'identity'];
/** The path in `--bundle` is not expanded, because it is written to cluster.yaml, where `~` is allowed. */
const AS_TYPED = 'bundle';

/** Returns the arguments and options, with a leading `~` in paths expanded to the home directory. */
export async function typedPaths(
  command: Command,
  args: readonly unknown[],
  typed: Options,
  env: Io['env'],
): Promise<Typed> {
  const given = withUsualFile(command, typed, env);
  const identity = given.identity ?? (env.KEELSON_IDENTITY_FILE || undefined);
  const options = identity === undefined ? given : { ...given, identity };
  const names = optionsOf(command)
    .filter((option) => isPath(option) && option.attributeName() !== AS_TYPED)
    .map((option) => option.attributeName());
  const isTyped = (value: unknown): value is string => typeof value === 'string' && value.startsWith('~');
  if (![...args, ...names.map((name) => options[name])].some(isTyped)) return { args, options: given, notes: [] };
  const { typedPath } = await import('../operations/open/typed-path.ts');
  const notes: string[] = [];
  const pathOf = (value: unknown, kept: boolean): unknown => {
    if (!isTyped(value)) return value;
    const { path, note } = typedPath(value, kept);
    if (note !== undefined) notes.push(note);
    return path;
  };
  const changed = names.filter((name) => isTyped(options[name]));
  return {
    args: args.map((value, n) => (isPath(command.registeredArguments[n]) ? pathOf(value, false) : value)),
    options: {
      ...given,
      ...Object.fromEntries(changed.map((name) => [name, pathOf(options[name], KEPT.includes(name))])),
    },
    notes,
  };
}

/** Takes the configuration's path from KEELSON_FILE if -f is not given. Suggested commands then need no -f either. */
function withUsualFile(command: Command, given: Options, { KEELSON_FILE: file }: Io['env']): Options {
  const isNamed = command.getOptionValueSourceWithGlobals('file') !== 'default';
  return isNamed || file === undefined || file === '' ? given : { ...given, file, isUsualFile: file !== DEFAULT_FILE };
}

function isPath(of: Option | Argument | undefined): boolean {
  return of !== undefined && ['files', 'folders'].includes(valueKindOf(of));
}

function optionsOf(command: Command): readonly Option[] {
  return [...command.options, ...(command.parent === null ? [] : optionsOf(command.parent))];
}
