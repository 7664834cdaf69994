import type { Pair } from './tables.ts';

interface Exception {
  why: string;
  applies: (pair: Pair) => boolean;
  /** The refusals that say so. */
  codes: readonly string[];
}

/** The pairs in which keelson does not go on while the fault lasts, although a worker never blocks others and a minority never keeps the cluster down. */
export const byDesign: readonly Exception[] = [];
