import type { NameValue } from './kubeadm-config.ts';

/** Returns the flags of a command line in their order. It reads `--name=value`, `--name value`, and `--name` alone as `true`. */
export function flagsOf(argv: readonly string[]): readonly NameValue[] {
  return argv.flatMap((word, n) => {
    const [, name, value] = /^--?([A-Za-z][^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    const next = argv[n + 1];
    return name === undefined
      ? []
      : [{ name, value: value ?? (next === undefined || /^-\D/.test(next) ? 'true' : next) }];
  });
}

/** Returns the value with which the program runs: that of the last flag of this name. */
export function flagValue(flags: readonly NameValue[], name: string): string | undefined {
  return flags.findLast((flag) => flag.name === name)?.value;
}
