import { goDurationSeconds } from './fields/duration.ts';
import type { ClusterConfig } from './schema.ts';

/**
 * The factors by which the time limits grow that have no field in `spec.timeouts`. They are made for ordinary machines.
 * Users with slower machines raise `connect` or `nodeReady`, and the other limits follow. No limit ever shrinks.
 */
export interface Patience {
  /** For a login shell, and for one request to etcd or to an API server. */
  answers: number;
  /** For programs that start, and for what a step waits for. */
  starts: number;
  /** For commands on machines, some of which wait for programs themselves. */
  commands: number;
}

const ORDINARY_SECONDS = { connect: 10, nodeReady: 300 };

export function patienceOf({ spec: { timeouts } }: ClusterConfig): Patience {
  const factor = (field: keyof typeof ORDINARY_SECONDS): number =>
    Math.max(1, goDurationSeconds(timeouts[field]) / ORDINARY_SECONDS[field]);
  const [answers, starts] = [factor('connect'), factor('nodeReady')];
  return { answers, starts, commands: Math.max(answers, starts) };
}
