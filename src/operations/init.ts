import { access } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { type EtcdClusterAnswers, etcdClusterTemplate } from '../config/etcd-cluster/template.ts';
import { parseEtcdCluster, parseNewConfig } from '../config/parse.ts';
import { CHART_NETWORKS } from '../config/pod-networks.ts';
import type { ClusterConfig } from '../config/schema.ts';
import { type ClusterAnswers, clusterTemplate, endpointFor } from '../config/template.ts';
import { type ConfigProblem, configInvalid } from '../config/yaml/problem.ts';
import { ownEtcd } from '../desired/etcd-versions.ts';
import { controlPlaneEndpoint, endpointOwner } from '../desired/kubeadm-cluster.ts';
import { replaceFile } from '../files/replace.ts';
import { newFlannel } from '../model/components.ts';
import { KeelsonError } from '../model/errors.ts';
import type { Fields } from '../model/fields.ts';
import { cannotWrite } from '../model/file-error.ts';
import { DEFAULT_VERSION } from '../model/kubernetes/minors.ts';
import { compareVersions } from '../model/version.ts';
import { imageName } from '../state/software/bundle-images.ts';
import { bundleIn } from './bundle/previous.ts';
import { fileToReplace, resolvePath } from './open/paths.ts';

export type { ClusterAnswers, ConfigProblem, EtcdClusterAnswers };
export { endpointFor };

/** The default versions of Kubernetes and etcd for `keelson init`. All tests use them. */
export const DEFAULT_KUBERNETES_VERSION = DEFAULT_VERSION;
export const DEFAULT_ETCD_VERSION = `v${ownEtcd(DEFAULT_VERSION)}`;

/**
 * Returns the text of a cluster.yaml. Throws `config.*` if the answers do not describe a valid cluster.
 * The callback `tell` turns each problem into a line of the error message. That line names the flag or question with the wrong answer. `tell` returns null to
 * leave out a duplicate.
 */
export function clusterFile(
  answers: ClusterAnswers,
  file: string,
  tell?: (problem: ConfigProblem) => string | null,
): string {
  const text = `${schemaLine('cluster')}${clusterTemplate(answers)}`;
  const parsed = parseNewConfig(text, file);
  const owner = parsed.ok ? endpointOwner(parsed.config) : null;
  if (owner !== null)
    throw new KeelsonError(
      'endpoint.one-machine',
      `the endpoint is ${owner}’s own address: if that one control plane fails, nobody can reach the API`,
      {
        action:
          'Leave --endpoint out for a haproxy on each node. Or give --virtual-ip with an unused address, or the endpoint of a load balancer.',
      },
    );
  if (parsed.ok) return text;
  if (tell === undefined) throw configInvalid(file, parsed.problems);
  // The file has not been written yet, so line numbers in the message would not help.
  const told = parsed.problems.map(tell).filter((line) => line !== null);
  throw new KeelsonError('config.invalid', told.join('\n'), {
    action: 'Give another value. Nothing was written.',
  });
}

/**
 * Returns the newest image of flannel in the bundle of a new cluster.yaml, because a bundle of another keelson may lack the current one. Returns undefined if
 * the bundle has the current one, or has not been made yet.
 */
export async function flannelIn(bundle: string | undefined, file: string): Promise<string | undefined> {
  const manifest = bundle === undefined ? null : await bundleIn(resolvePath(bundle, dirname(file)));
  const images = manifest?.images.filter(({ name }) => imageName(name) === 'flannel');
  if (images?.some(({ name }) => name === newFlannel.image) === true) return undefined;
  return images?.toSorted((a, b) => compareVersions(a.version, b.version)).at(-1)?.name;
}

export interface PodNetworkNotes {
  /** The values of the pod network's chart. It must be written beside the new cluster.yaml. */
  values?: { name: string; text: string };
  notes: readonly string[];
}

/** Returns the notes for the user about the pod network in a new cluster.yaml. For a chart, also returns its file of values. */
export function podNetworkNotes(text: string): PodNetworkNotes {
  const parsed = parseNewConfig(text, 'cluster.yaml');
  if (!parsed.ok || parsed.config.spec.hosts.every(({ roles }) => roles.includes('etcd'))) return { notes: [] };
  return podNetworkOf(parsed.config);
}

/** Like {@link podNetworkNotes}. `imported` has further values for the chart. */
export function podNetworkOf(config: ClusterConfig, imported?: Fields): PodNetworkNotes {
  const { kind, chart } = config.spec.network.cni;
  if (kind === 'flannel')
    return {
      notes: [
        'The pod network is flannel. Replacing it later means an outage; --pod-network chooses cilium or calico.',
      ],
    };
  const network = Object.values(CHART_NETWORKS).find(({ entry }) => entry.chart === chart);
  if (network === undefined) return { notes: [] };
  const { title, entry, hidesImages } = network;
  const values = { name: entry.values, text: network.values(config, controlPlaneEndpoint(config), imported) };
  const ofBundle = `${title}’s operator chooses its images later: the nodes pull them, unless you add each to the bundle with --image.`;
  const notes = hidesImages && config.spec.software.source === 'bundle' ? [ofBundle] : [];
  return { values, notes: [`${title} needs helm on this computer.`, ...notes] };
}

/** Returns an etcd.yaml for an etcd on Kubernetes. Throws `config.*` when the answers do not describe a valid one. */
export function etcdClusterFile(answers: EtcdClusterAnswers, file: string): string {
  const text = `${schemaLine('etcd-cluster')}${etcdClusterTemplate(answers)}`;
  const parsed = parseEtcdCluster(text, file);
  if (!parsed.ok) throw configInvalid(file, parsed.problems);
  return text;
}

/**
 * Returns the problems in the answers that the user has given to `keelson init` so far. Some may only mean that a later question, such as the endpoint, is
 * still unanswered.
 */
export function answerProblems(answers: ClusterAnswers): readonly ConfigProblem[] {
  const parsed = parseNewConfig(clusterTemplate(answers), 'cluster.yaml');
  if (!parsed.ok) return parsed.problems;
  const owner = endpointOwner(parsed.config);
  if (owner === null) return [];
  const path = 'spec.controlPlane.endpoint';
  return [
    {
      code: 'config.control-plane-endpoint',
      file: 'cluster.yaml',
      ...parsed.source.at(['spec', 'controlPlane', 'endpoint']),
      path,
      message: `is ${owner}’s own address`,
      action: 'give an address that works without this machine',
    },
  ];
}

/** Returns the comment line that points an editor's YAML language server to the JSON schema. The schema is a local file, so this works offline. */
export function schemaLine(name: 'cluster' | 'etcd-cluster'): string {
  const schema = createRequire(import.meta.url).resolve(`keelson/schema/${name}.schema.json`);
  return `# yaml-language-server: $schema=${schema}\n`;
}

/** Throws if the file exists. Called before the first question, so that the user does not answer all questions in vain. */
export async function checkAbsent(file: string, otherwise?: string): Promise<void> {
  const there = await access(file).then(
    () => true,
    () => false,
  );
  if (there) throw exists(file, otherwise);
}

/** Writes the file completely or not at all. An existing file is replaced only with `force`. */
export async function writeClusterFile(file: string, text: string, force: boolean): Promise<void> {
  if (!force) await checkAbsent(file);
  const target = await fileToReplace(file);
  try {
    await replaceFile(target, text, { mode: 0o666 });
  } catch (error) {
    throw new KeelsonError('usage', cannotWrite(file, error), {
      where: file,
      action: 'Choose a file in a directory where you may write.',
      cause: error,
    });
  }
}

function exists(file: string, otherwise = 'Choose another file with -f'): KeelsonError {
  return new KeelsonError('usage', `${file} already exists`, {
    where: file,
    action: `${otherwise}, or use --force to replace this one.`,
  });
}
