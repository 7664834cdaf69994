import { setTimeout as sleep } from 'node:timers/promises';
import { expect, vi } from 'vitest';
import type { Finding } from '../../../src/model/finding.ts';
import { openContext } from '../../../src/operations/open/context.ts';
import type { KubeApi } from '../../../src/ports/kube-api.ts';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { ctl } from '../commands.ts';

export const IMAGE = 'keelson.dev/lab/busybox:1.35.0';
/** cluster.yaml and Kubernetes know the machine worker-1 by this name. */
export const GPU = 'gpu-0.dc1.example.net';
export const PATIENT = { timeout: 300_000, interval: 1_000 };

/** Runs a script on a machine, and returns its trimmed output. */
export async function shOn(cluster: TestCluster, machine: string, script: string): Promise<string> {
  return (await cluster.machine(machine).exec(['sh', '-euc', script])).stdout.trim();
}

/** Undoes the line breaks of keelson's text for people. */
export function unwrapped(text: string): string {
  return text.replace(/\s+/g, ' ');
}

export async function nodeOf(cluster: TestCluster, name: string): Promise<ClusterYaml> {
  return JSON.parse(await ctl(cluster, 'get', 'node', name, '-o', 'json'));
}

/** Returns the configuration with which a node's kubelet runs. */
export async function kubeletOf(cluster: TestCluster, name: string): Promise<ClusterYaml> {
  return JSON.parse(await ctl(cluster, 'get', '--raw', `/api/v1/nodes/${name}/proxy/configz`)).kubeletconfig;
}

export function setKubelets(cluster: TestCluster, settings: object): void {
  cluster.editConfig(({ spec }) => Object.assign(spec.kubelet, settings));
}

export async function applyToKubelets(cluster: TestCluster, settings: object): Promise<void> {
  setKubelets(cluster, settings);
  await cluster.keelsonEnds(0, ['apply', '--yes']);
}

/** Returns the document of `status`, whether or not the cluster is healthy. */
export async function statusOf(cluster: TestCluster): Promise<{ healthy: boolean; findings: readonly Finding[] }> {
  return JSON.parse((await cluster.keelson(['status', '-o', 'json'])).stdout);
}

/** Waits until `status` has a finding with these words, and returns it. */
export function reported(cluster: TestCluster, words: RegExp): Promise<Finding> {
  return vi.waitFor(async () => {
    const { findings } = await statusOf(cluster);
    const found = findings.find(({ message }) => words.test(message));
    return found ?? expect.fail(`status does not say ${words}: ${JSON.stringify(findings)}`);
  }, PATIENT);
}

/** Returns the parts that the subjects of all contracts have: keelson's own client of the API, and a pause between two looks. */
export async function contractSubject(cluster: TestCluster): Promise<{ api: KubeApi; pause: () => Promise<void> }> {
  const { configFile: file, vault, identityFile: identity } = cluster;
  const { ports } = await openContext({ file, vault, identity });
  return { api: ports.kube, pause: () => sleep(1_000) };
}
