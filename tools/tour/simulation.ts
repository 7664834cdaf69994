import { NEWEST_EDITION, withDefaults } from '../../src/config/defaults.ts';
import { configDigest } from '../../src/config/digest.ts';
import { parseNewConfig } from '../../src/config/parse.ts';
import { configInvalid } from '../../src/config/yaml/problem.ts';
import { noFiles } from '../../src/desired/operator-files.ts';
import type { Subject } from '../../src/operations/run/run.ts';
import { SimCluster } from '../../src/testing/sim/cluster.ts';
import { issuer, shapeOf, subjectOf } from '../../test/scenarios/sim/world.ts';

// Runs a cluster.yaml on simulated machines, for the tour and for the pictures of the docs.

/** Reads the cluster.yaml of a new cluster whose software comes from packages, and that names no other file. */
export function subjectIn(text: string): Subject {
  const parsed = parseNewConfig(text, 'cluster.yaml');
  if (!parsed.ok) throw configInvalid('cluster.yaml', parsed.problems);
  const config = withDefaults(parsed.config, NEWEST_EDITION);
  const { software } = subjectOf({ ...shapeOf('stacked-1+0', 'packages'), version: config.spec.kubernetesVersion });
  return { config, configDigest: configDigest(config), software, configuredCa: null, files: noFiles };
}

export function bareMachines({ config, software }: Subject): SimCluster {
  return new SimCluster({ config, software, seed: 1, issuer });
}

/** Advances the simulated time until the work ends. The clock's own `drive` gives up while an operation loads a module. */
export async function drive<T>({ clock }: SimCluster, work: Promise<T>): Promise<T> {
  let isOver = false;
  void Promise.allSettled([work]).then(() => (isOver = true));
  while (!isOver) await (clock.sleepers() > 0 ? clock.advance(50) : clock.idle());
  return work;
}
