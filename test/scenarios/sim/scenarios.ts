import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'vitest';
import { runScenario } from './interpreter.ts';

const folder = join(import.meta.dirname, '../scripts');

/** Names of scenarios of whole Kubernetes clusters, each of which costs as much as several of etcd alone. */
const ofClusters = /^(?:cluster|leave)-/;

/**
 * Makes a test of each scenario, or only of those without whole Kubernetes clusters. Whatever a scenario does not say, such as the elected leader, differs from
 * seed to seed.
 */
export function testScenarios(seeds: readonly number[], which: 'all' | 'small' = 'all'): void {
  const names = readdirSync(folder).filter((name) => name.endsWith('.txt'));
  const wanted = which === 'all' ? names : names.filter((name) => !ofClusters.test(name));
  it.each(wanted)('%s', async (name) => {
    const text = readFileSync(join(folder, name), 'utf8');
    for (const seed of seeds) await runScenario(text, seed);
  });
}
