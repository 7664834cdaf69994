import { CHART_NETWORKS } from '../../src/config/pod-networks.ts';
import type { CheckReport } from '../../src/operations/report-types.ts';
import { type ClusterFile, changedBy, type Recipe } from './cluster-file.ts';
import { stagesOf } from './stages.ts';

export interface Attempt {
  readonly stage: string;
  readonly seconds: number;
  /** Absent if the stage has passed. */
  readonly failure?: string;
}

/** All that `--resume` needs. It is stored as proof.json. */
export interface Proof extends Recipe {
  readonly versions: readonly [string, string];
  readonly attempts: Attempt[];
  /** The result of the last `check`. */
  checked?: Pick<CheckReport, 'hosts' | 'findings'>;
}

export function hasPassed({ attempts }: Proof, name: string): boolean {
  return attempts.some(({ stage, failure }) => stage === name && failure === undefined);
}

/** Names only the networks that init writes, because another chart's address may be private. */
function networkOf({ spec }: ClusterFile): string {
  const { kind = 'flannel', chart, version } = spec.network?.cni ?? {};
  const known = Object.values(CHART_NETWORKS).find(({ entry }) => entry.chart === chart);
  return known === undefined ? kind : `${known.title} ${version}`;
}

/** Returns the report as Markdown. It is meant to be published, so it has no name, address, message or value of a setting. */
export function reportOf(proof: Proof, file: ClusterFile, origin: string): string {
  const { versions, attempts, checked } = proof;
  const { hosts, software, controlPlane } = file.spec;
  const stages = stagesOf(file).map(({ name }) => name);
  const missing = stages.filter((name) => !hasPassed(proof, name));
  const about = (name: string): string => checked?.hosts.find(({ host }) => host === name)?.about ?? 'not seen';
  const findings = checked?.findings.filter(({ severity }) => severity !== 'info').map(({ code }) => code);
  const listed = (words: readonly string[]): string => [...new Set(words)].join(', ') || 'none';
  return [
    `## The proof has ${missing.length === 0 ? 'passed' : `failed at "${missing[0]}"`}`,
    '',
    `- ${origin}`,
    `- Kubernetes ${versions[0]}, then ${versions[1]}; source: ${software?.source ?? 'packages'}; load balancer: ${controlPlane?.loadBalancer?.kind ?? 'none'}; pod network: ${networkOf(file)}`,
    ...hosts.map(({ name, roles }) => `- ${roles.join(', ')}: ${about(name)}`),
    `- suggested lines: ${proof.suggested ? 'on' : 'off'}; own settings: ${listed(changedBy(proof.settings, versions[0]))}`,
    ...(findings === undefined ? [] : [`- errors and warnings of the last check: ${listed(findings)}`]),
    '',
    '| stage | result | seconds |',
    '|---|---|---|',
    ...attempts.map(({ stage, failure, seconds }) => `| ${stage} | ${failure ?? 'passed'} | ${seconds} |`),
    ...missing.slice(1).map((stage) => `| ${stage} | not run | |`),
    '',
  ].join('\n');
}
