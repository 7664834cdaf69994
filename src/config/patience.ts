import { goDurationSeconds } from './fields/duration.ts';
import type { ClusterConfig } from './schema.ts';

/**
 * Multipliers for the built-in timeouts, which have no field in `spec.timeouts` and are designed for ordinary machines. If a user with slower machines raises
 * `connect` or `nodeReady`, the built-in timeouts grow in proportion. They never shrink.
 */
export interface Patience {
  /** The multiplier for the timeouts of a login shell, and of one request to etcd or to an API server. */
  answers: number;
  /** The multiplier for the start-up timeouts of programs, and for the timeouts of waits in a plan's steps. */
  starts: number;
  /** The multiplier for the timeouts of commands on machines, some of which themselves wait for programs. */
  commands: number;
}

const ORDINARY_SECONDS = { connect: 10, nodeReady: 300 };

export function patienceOf({ spec: { timeouts } }: ClusterConfig): Patience {
  const factor = (field: keyof typeof ORDINARY_SECONDS): number =>
    Math.max(1, goDurationSeconds(timeouts[field]) / ORDINARY_SECONDS[field]);
  const [answers, starts] = [factor('connect'), factor('nodeReady')];
  return { answers, starts, commands: Math.max(answers, starts) };
}
