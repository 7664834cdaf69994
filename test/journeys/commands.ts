import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { TestCluster } from '../e2e/harness.ts';
import { kubectl } from '../e2e/nodes.ts';

export function ctl(cluster: TestCluster, ...args: readonly string[]): Promise<string> {
  return kubectl(cluster.machine('cp-0'), ...args);
}

/** Runs a line of shell on the control plane. */
export async function sh(cluster: TestCluster, line: string): Promise<string> {
  return (await cluster.machine('cp-0').exec(['sh', '-c', line])).stdout;
}

/** Writes a file beside cluster.yaml. */
export function write(cluster: TestCluster, name: string, text: string): void {
  writeFileSync(join(cluster.folder, name), text);
}

/** This is for the middle of a case. At its end, the journey asks for the plan. */
export async function expectEmptyPlan(cluster: TestCluster): Promise<void> {
  expect((await cluster.document(0, ['plan'])).steps).toEqual([]);
}
