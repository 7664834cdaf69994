import { parse } from 'yaml';
import { identityOf, type KubeManifest } from '../../config/fields/kube-manifests.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import type { FieldProblem } from '../../config/yaml/issues.ts';
import { maskOf } from '../../desired/chart-mask.ts';
import { type Chart, type HelmRelease, releasesOf, renderedManifests, settingsOf } from '../../desired/charts.ts';
import type { Input } from '../../desired/operator-files.ts';
import { digestTree } from '../../files/digest.ts';
import { type HelmResult, helmVersion, runHelm } from '../../kube/helm.ts';
import { digestOf } from '../../model/canonical-json.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import { cannotRead } from '../../model/file-error.ts';
import { pathWord } from '../../model/shell-word.ts';
import { sanitizedLine } from '../../model/text.ts';
import { locateChart } from './chart-store.ts';
import { type ChartValues, readValues, valuesError } from './chart-values.ts';

/** Matches the path of a file in the `crds` directory of a chart or a subchart. */
const IN_CRDS = /^[^/]+(?:\/charts\/[^/]+)*\/crds\//;

export interface ReadCharts {
  charts: Readonly<Record<string, Chart>>;
  /** The problems with the chart entries in cluster.yaml, such as a wrong version. */
  problems: readonly FieldProblem[];
}

/**
 * Fetches and renders the charts of cluster.yaml with helm, without a cluster. `missing` is told if a chart, its values or helm cannot be had. Rejects if helm
 * refuses the values.
 */
export async function readCharts(
  config: ClusterConfig,
  folder: string,
  missing?: (input: Input, why: FieldProblem | KeelsonError) => void,
): Promise<ReadCharts> {
  const noHelm = await helmVersion().then(() => null, asKeelsonError);
  const read = await Promise.all(
    releasesOf(config).map(
      async (release) =>
        [release, noHelm === null ? await readChart(release, config, folder) : { unread: noHelm }] as const,
    ),
  );
  const charts: Record<string, Chart> = {};
  const problems: FieldProblem[] = [];
  for (const [{ id, isPodNetwork }, one] of read) {
    if ('digest' in one) charts[id] = one;
    else if (!('unread' in one)) problems.push(one);
    else if (missing !== undefined) missing(isPodNetwork ? 'network-chart' : 'addon-charts', one.unread);
    else if (one.unread instanceof KeelsonError) throw one.unread;
    else problems.push(one.unread);
  }
  return { charts, problems };
}

type Failure = FieldProblem | { unread: FieldProblem };

function problemOf(release: HelmRelease, field: string, message: string, action: string): FieldProblem {
  return {
    code: release.isPodNetwork ? 'config.cni' : 'config.addon',
    path: [...release.field, field],
    message,
    action,
  };
}

/** A chart on this computer. */
interface Found {
  path: string;
  sha256: string;
  name: string;
  version: string;
}

/** Fetches the chart that a field of the release names, and checks its version. */
async function findChart(
  release: HelmRelease,
  field: 'chart' | 'crds',
  config: ClusterConfig,
  folder: string,
): Promise<Found | Failure> {
  const entry = { ...release.entry, chart: release.entry[field] ?? '' };
  const problem = (message: string, action: string) => problemOf(release, field, message, action);
  if (entry.repo !== undefined && !/^\w[\w.-]*$/.test(entry.chart))
    return problem(
      'is no name of a chart in a repository',
      'write the name alone, such as cert-manager, or remove repo',
    );
  if (entry.repo !== undefined && entry.version === undefined)
    return problem('has no version', 'add one, such as version: 1.20.5');
  const path = await locateChart(entry, config, folder);
  if (typeof path !== 'string') {
    const action = 'check the address and the version, and run helm registry login if the registry needs it';
    return { unread: problem(`helm cannot fetch it: ${sanitizedLine(path.message)}`, action) };
  }
  const sha256 = await digestTree(path).catch((error: unknown) => ({ error }));
  if (typeof sha256 !== 'string') {
    const action = 'correct the path; for a chart of a repository, write { repo: URL, chart: NAME, version: VERSION }';
    return { unread: problem(cannotRead(entry.chart, sha256.error), action) };
  }
  const shown = await runHelm(['show', 'chart', path]);
  if (shown.is === 'failed')
    return problem(`is no chart: ${sanitizedLine(shown.message)}`, 'name a chart’s directory or its .tgz file');
  const { name, version } = parse(shown.stdout, { schema: 'failsafe' }) as { name: string; version: string };
  if (entry.version !== undefined && entry.version.replace(/^v/, '') !== version.replace(/^v/, ''))
    return problemOf(
      release,
      'version',
      `is not the version of ${entry.chart}, which is ${version}`,
      'correct or remove it',
    );
  return { path, sha256, name, version };
}

/** Reads the release's chart of CRDs, and keeps only the CRDs. Returns null if the release has none. */
async function readCrdChart(
  release: HelmRelease,
  config: ClusterConfig,
  folder: string,
): Promise<(Found & { crds: readonly KubeManifest[] }) | Failure | null> {
  if (release.entry.crds === undefined) return null;
  const found = await findChart(release, 'crds', config, folder);
  if (!('sha256' in found)) return found;
  const rendered = await runHelm(templateArgs(release, found.path, config.spec.kubernetesVersion));
  const action = 'name the chart that has the CRDs, or remove this line';
  if (rendered.is === 'failed')
    return problemOf(release, 'crds', `helm cannot render it: ${sanitizedLine(rendered.message)}`, action);
  const crds = renderedManifests(rendered.stdout, release.entry.namespace).filter(
    ({ object }) => object.kind === 'CustomResourceDefinition',
  );
  return crds.length === 0 ? problemOf(release, 'crds', 'has no CRDs', action) : { ...found, crds };
}

async function readChart(release: HelmRelease, config: ClusterConfig, folder: string): Promise<Chart | Failure> {
  const { entry } = release;
  const values = await readValues(entry.values, folder);
  if ('unread' in values) return { unread: problemOf(release, 'values', values.unread, values.action) };
  const found = await findChart(release, 'chart', config, folder);
  if (!('sha256' in found)) return found;
  const { path, sha256, name, version } = found;
  const [rendered, second] = await Promise.all([
    render(release, path, values, config.spec.kubernetesVersion),
    readCrdChart(release, config, folder),
  ]);
  if (second !== null && !('sha256' in second)) return second;
  const title = `${name} ${version}`;
  const documents = values.documents.map(({ value }) => value);
  const mask = maskOf(documents);
  if (rendered.is === 'failed')
    throw new KeelsonError(
      'kube.chart',
      `helm cannot render ${title} for ${release.id}:\n${valuesError(rendered.message, name, values) ?? mask(rendered.message)}`,
      {
        where: entry.values ?? entry.chart,
        action: `Correct ${entry.values ?? 'the chart, or give it values'}. helm show values ${pathWord(entry.chart)} lists the defaults.`,
      },
    );
  const all = Object.groupBy(renderedManifests(rendered.stdout, entry.namespace), partOf);
  return {
    title,
    path,
    sha256,
    ...(second && { crdsPath: second.path }),
    values: values.text,
    mask,
    settings: new Map(documents.flatMap((value) => settingsOf(value))),
    // Shortened, because the digest is stored in a label, whose value is limited to 63 characters.
    digest: digestOf([sha256, documents, ...(second === null ? [] : [second.sha256])]).slice(-32),
    manifests: all.manifests ?? [],
    crds: uniqueCrds([...(all.crds ?? []), ...(second?.crds ?? [])]),
    hooks: all.hooks ?? [],
    neededApis: rendered.neededApis,
    repeatedKeys: values.repeatedKeys,
  };
}

/** Keeps the last of several definitions of one object. */
function uniqueCrds(crds: readonly KubeManifest[]): readonly KubeManifest[] {
  return [...new Map(crds.map((one) => [identityOf(one.object), one])).values()];
}

function templateArgs({ entry }: HelmRelease, path: string, version: string): string[] {
  return [
    'template',
    entry.name,
    path,
    `--namespace=${entry.namespace}`,
    `--kube-version=${version}`,
    '--include-crds',
  ];
}

function partOf({ object, where }: KubeManifest): 'manifests' | 'crds' | 'hooks' {
  if (IN_CRDS.test(where)) return 'crds';
  return object.metadata.annotations?.['helm.sh/hook'] === undefined ? 'manifests' : 'hooks';
}

/**
 * Runs `helm template`. Many charts fail without an API such as monitoring.coreos.com/v1, and name that API in their error message. The real cluster may have
 * the API, so the chart is rendered again with the API in `--api-versions`.
 */
async function render(
  release: HelmRelease,
  path: string,
  values: ChartValues,
  version: string,
): Promise<HelmResult & { neededApis: readonly string[] }> {
  const args = templateArgs(release, path, version);
  const neededApis: string[] = [];
  for (;;) {
    const result = await runHelm([...args, ...neededApis.map((api) => `--api-versions=${api}`)], {
      values: values.text,
    });
    const apis =
      result.is === 'ok' ? [] : (result.message.match(/\b(?:[a-z0-9-]+\.)+[a-z]+\/v\d[a-z0-9]*(?:\/[A-Z]\w+)?/g) ?? []);
    const more = new Set(apis.filter((api) => !neededApis.includes(api)));
    if (more.size === 0) return { ...result, neededApis };
    neededApis.push(...more);
  }
}
