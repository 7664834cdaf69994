import { lines } from './probe.ts';

/** A mount that the machine's configuration has, but that is not mounted. */
export interface MissingMount {
  path: string;
  /** The number of its line in /etc/fstab, or the name of its mount unit. */
  place: number | string;
  /** False for a line with `noauto`. */
  atBoot: boolean;
}

/** Parses the answer of the command `missingMounts`. */
export function mountsIn(output: string): readonly MissingMount[] {
  // A unit may be wanted by several targets.
  return [...new Set(lines(output))].map((line) => {
    const [when, place = '', ...path] = line.split('|');
    return { path: path.join('|'), place: Number(place) || place, atBoot: when === 'boot' };
  });
}
