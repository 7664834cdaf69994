import type { NameValue } from './kubeadm-config.ts';
import { flagsIn } from './manifest.ts';

/** Returns the flags of a command line as a list. The values of a repeated flag keep their order. */
export function flagsOf(argv: readonly string[]): readonly NameValue[] {
  return [...flagsIn(argv)].flatMap(([name, values]) => (name === '' ? [] : values.map((value) => ({ name, value }))));
}

/** Returns the value with which the program runs: that of the last flag of this name. */
export function flagValue(flags: readonly NameValue[], name: string): string | undefined {
  return flags.findLast((flag) => flag.name === name)?.value;
}
