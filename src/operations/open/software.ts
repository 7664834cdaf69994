import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { ClusterConfig } from '../../config/schema.ts';
import { type Bundle, BundleManifest, isOfRuntime, programOf, WAY } from '../../desired/bundle.ts';
import { nodesOf } from '../../desired/nodes.ts';
import { podNetworkOf } from '../../desired/pod-network.ts';
import type { Software } from '../../desired/types.ts';
import { readTextFile } from '../../files/read-text.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import type { Finding } from '../../model/finding.ts';
import { DEFAULT_VERSION } from '../../model/kubernetes/minors.ts';
import { keyExpiry } from '../../model/openpgp.ts';
import { minorOf } from '../../model/version.ts';
import { type Attempt, findingOf, strictly } from './inputs.ts';
import { resolvePath } from './paths.ts';

interface ReadSoftware {
  software: Software;
  /** The reason why the software source was not read. If set, `software` is only a placeholder and must not be used for a plan. */
  softwareUnread?: Finding;
}

export async function softwareOf(
  need: 'required' | 'if-readable' | 'unread' = 'required',
  config: ClusterConfig,
  folder: string,
  offline = false,
  attempt = strictly,
): Promise<ReadSoftware> {
  if (need === 'required') return { software: await readSoftware(config, folder, offline, attempt) };
  try {
    if (need === 'if-readable') return { software: await readSoftware(config, folder, offline, attempt) };
    throw new KeelsonError('software.bundle', 'this command does not read the software source (spec.software)');
  } catch (error) {
    return { software: { source: 'preinstalled' }, softwareUnread: findingOf(error) };
  }
}

/** Reads the software source: the bundle's manifest, or the repository's signing key. The checksums of the bundle's files are not verified here. */
async function readSoftware(
  config: ClusterConfig,
  folder: string,
  offline: boolean,
  attempt: Attempt,
): Promise<Software> {
  const { software, kubernetesVersion } = config.spec;
  if (software.source === 'preinstalled') return { source: 'preinstalled' };
  const directory = resolvePath(software.containerdFrom ?? software.bundle ?? 'bundle', folder);
  const empty: Bundle = { directory, manifest: { ...NO_CONTENT, kubernetesVersion } };
  if (software.source === 'packages') {
    const runtime =
      software.containerdFrom === undefined
        ? {}
        : { runtime: await attempt('bundle', () => readRuntime(directory), empty) };
    const withoutKey = { url: software.repository.url, signingKey: '' };
    const repository = await attempt('repository', () => readRepository(config, folder, offline), withoutKey);
    return { source: 'packages', repository, ...runtime };
  }
  return attempt('bundle', () => readBundle(config, directory), { source: 'bundle', bundle: empty });
}

const NO_CONTENT: Omit<BundleManifest, 'kubernetesVersion'> = {
  apiVersion: 'keelson.dev/v1alpha1',
  kind: 'Bundle',
  architecture: 'amd64',
  files: [],
  images: [],
};

async function readBundle(config: ClusterConfig, directory: string): Promise<Software> {
  const { kubernetesVersion } = config.spec;
  const file = join(directory, 'bundle.json');
  const manifest = await readManifest(file);
  const held = manifest.kubernetesVersion;
  if (held !== kubernetesVersion) {
    const message = `${file} contains Kubernetes ${held}, but the configuration has ${kubernetesVersion}`;
    const inside = join(directory, WAY, kubernetesVersion);
    const action = existsSync(join(inside, 'bundle.json'))
      ? `Write ${inside} into spec.software.bundle.`
      : `Set spec.kubernetesVersion to ${held}. Or create a bundle of ${kubernetesVersion} in another directory (keelson bundle create), and write that directory into spec.software.bundle.`;
    throw new KeelsonError('software.bundle', message, { where: file, action });
  }
  const { plugin } = podNetworkOf(config);
  if (plugin !== undefined && nodesOf(config).length > 0 && !manifest.files.some(({ install }) => install === plugin)) {
    throw new KeelsonError(
      'software.bundle',
      `${file} was made for etcd alone: it lacks ${plugin}, which the pod network needs`,
      {
        where: file,
        action: 'Create a bundle for whole clusters: keelson bundle create --content cluster.',
      },
    );
  }
  const way = await readIntermediateBundles(directory);
  return { source: 'bundle', bundle: { directory, manifest }, ...(way.length === 0 ? {} : { way }) };
}

/** Reads a bundle of any Kubernetes version, and keeps only the programs of the container runtime. */
async function readRuntime(directory: string): Promise<Bundle> {
  const file = join(directory, 'bundle.json');
  const manifest = await readManifest(file);
  if (programOf(manifest, 'containerd') === undefined)
    throw new KeelsonError('software.bundle', `${file} lists no containerd`, { where: file });
  return {
    directory,
    manifest: { ...manifest, files: manifest.files.filter(({ name }) => isOfRuntime(name)), images: [] },
  };
}

async function readManifest(file: string): Promise<BundleManifest> {
  const parsed = BundleManifest.safeParse(parseJson(await readTextFile(file, 'software.bundle'), file));
  if (parsed.success) return parsed.data;
  const issue = parsed.error.issues[0];
  throw new KeelsonError(
    'software.bundle',
    `${file} is not a bundle that this keelson can read: ${issue?.path.join('.') ?? ''} ${issue?.message ?? ''}`,
    { where: file },
  );
}

/** Reads the nested bundles for the intermediate versions of a multi-minor upgrade. A directory without `bundle.json` is incomplete, and is skipped. */
async function readIntermediateBundles(directory: string): Promise<readonly Bundle[]> {
  const folder = join(directory, WAY);
  const names = await readdir(folder).catch((): string[] => []);
  const whole = names.sort().filter((name) => existsSync(join(folder, name, 'bundle.json')));
  return Promise.all(
    whole.map(async (name) => ({
      directory: join(folder, name),
      manifest: await readManifest(join(folder, name, 'bundle.json')),
    })),
  );
}

const KEY_MS = 10_000;
/** The download limit for a signing key. A real key has only a few KiB. */
const LARGEST_KEY = 1024 * 1024;

/** Returns where a repository publishes its signing key. */
export function keyUrlOf(repository: string): URL {
  const folder = repository.endsWith('/') ? repository : `${repository}/`;
  return new URL(folder.endsWith('/rpm/') ? 'repodata/repomd.xml.key' : 'Release.key', folder);
}

async function readRepository(
  config: ClusterConfig,
  near: string,
  offline: boolean,
): Promise<{ url: string; signingKey: string }> {
  const { repository } = config.spec.software;
  const url = repository.url;
  if (repository.signingKey !== undefined)
    return { url, signingKey: await readTextFile(resolvePath(repository.signingKey, near), 'software.repository') };
  if (offline) return { url, signingKey: '' };
  const signingKey = await fetchKey(keyUrlOf(url));
  const newest = url.replace(/\/v1\.\d+(?=\/|$)/, `/v1.${minorOf(DEFAULT_VERSION)}`);
  if (newest === url || !hasExpired(signingKey)) return { url, signingKey };
  // All of Kubernetes' repositories share one key. When it is extended, those of versions without support keep the expired copy.
  const extended = await fetchKey(keyUrlOf(newest)).catch(() => signingKey);
  return { url, signingKey: keyExpiry(extended) === null || hasExpired(extended) ? signingKey : extended };
}

function hasExpired(key: string): boolean {
  return (keyExpiry(key)?.getTime() ?? Number.POSITIVE_INFINITY) <= Date.now();
}

async function fetchKey(keyUrl: URL): Promise<string> {
  // Imported only here, because most commands need no signing key, and start faster without this module.
  const { bytesOf, httpClient } = await import('../bundle/http.ts');
  const http = httpClient(process.env);
  const signal = AbortSignal.timeout(KEY_MS);
  try {
    const reply = await http.get(keyUrl, {}, signal);
    const key = await bytesOf(reply, LARGEST_KEY, signal);
    if (reply.status !== 200) throw new Error(`status ${reply.status}`);
    return key.toString('utf8');
  } catch (error) {
    const what = `the repository's signing key ${keyUrl.href} could not be fetched`;
    const why = signal.aborted ? `no answer within ${KEY_MS / 1000} s` : asKeelsonError(error).message;
    throw new KeelsonError('software.repository', `${what}: ${why}`, { cause: error });
  } finally {
    http.close();
  }
}

function parseJson(text: string, file: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new KeelsonError('software.bundle', `${file} is not JSON`, { where: file, cause: error });
  }
}
