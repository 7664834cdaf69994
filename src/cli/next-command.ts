import { pathArgument, word } from '../model/shell-word.ts';

export const DEFAULT_FILE = './cluster.yaml';

const FLAGS = ['vault', 'identity', 'kubeconfig', 'context'] as const;

/** The flags that select a command's cluster. */
interface ClusterFlags extends Partial<Record<(typeof FLAGS)[number], string>> {
  file: string;
  /** Whether the file comes from KEELSON_FILE. */
  isUsualFile?: boolean;
}

/** Returns a keelson command line to suggest to the user. It includes the flags that select the current cluster. */
export function nextCommand(options: ClusterFlags, command: string): string {
  return ['keelson', command, ...clusterArguments(options).map(word)].join(' ');
}

/** Returns the arguments that select the current cluster, not yet quoted. */
export function clusterArguments({ file, isUsualFile, ...options }: ClusterFlags): string[] {
  return [
    ...(isUsualFile === true || file === DEFAULT_FILE || file === '-' ? [] : ['-f', pathArgument(file)]),
    ...FLAGS.flatMap((name) => {
      const value = options[name];
      return value === undefined ? [] : [`--${name}`, name === 'context' ? value : pathArgument(value)];
    }),
  ];
}

/** Finds `keelson unlock ID` and `keelson runs show ID` in a text, and appends the flags that select the current cluster. */
export function forSameCluster(text: string, options: ClusterFlags): string {
  return text.replace(/\bkeelson ((?:unlock|runs show) \d{8}t\d{6}z-[0-9a-f]{6})\b/g, (_, command: string) =>
    nextCommand(options, command),
  );
}

/** Reads the flags that select the cluster directly from `argv`, because the command line may be invalid. */
export function clusterFlags(argv: readonly string[]): ClusterFlags {
  const value = (...names: readonly string[]): string | undefined => {
    for (const [n, given] of argv.entries()) {
      if (names.includes(given)) return argv[n + 1];
      const name = names.find((one) => one.startsWith('--') && given.startsWith(`${one}=`));
      if (name !== undefined) return given.slice(name.length + 1);
    }
    return undefined;
  };
  const given = FLAGS.flatMap((name) => {
    const found = value(`--${name}`);
    return found === undefined ? [] : [[name, found] as const];
  });
  return { file: value('-f', '--file') ?? DEFAULT_FILE, ...Object.fromEntries(given) };
}
