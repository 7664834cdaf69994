import { expect } from 'vitest';
import type { TestCluster } from '../../e2e/harness.ts';
import { kubectl } from '../../e2e/nodes.ts';

export const APPLY = ['apply', '--yes'];
export const CONFIRMED = ['--yes', '--confirm', 'lab'];

/** Expects that the first finding of `status` has this code, and that its advice has these words. */
export async function statusAdvises(cluster: TestCluster, code: string, words: string): Promise<void> {
  const { findings } = JSON.parse((await cluster.keelson(['status', '-o', 'json'])).stdout);
  expect(findings[0]).toMatchObject({ code, action: expect.stringContaining(words) });
}

/** Expects that the command ends with this error, and that it prints these words. */
export async function endsWith(
  cluster: TestCluster,
  args: readonly string[],
  code: string,
  words: string,
): Promise<void> {
  const { exitCode, stderr } = await cluster.keelson(args);
  expect(exitCode).not.toBe(0);
  expect(stderr).toContain(`[${code}]`);
  expect(stderr.replaceAll(/\s+/g, ' ')).toContain(words);
}

/** Writes an object by which a case can tell which data etcd serves. */
export async function mark(cluster: TestCluster, name: string): Promise<void> {
  await kubectl(cluster.machine('cp-0'), 'create', 'configmap', name);
}

export async function hasMark(cluster: TestCluster, name: string): Promise<boolean> {
  return (await kubectl(cluster.machine('cp-0'), 'get', 'configmap', name, '--ignore-not-found')) !== '';
}
