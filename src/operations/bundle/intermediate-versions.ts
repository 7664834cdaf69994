import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { supportedVersions, unsupportedVersion } from '../../config/fields/kubernetes-policy.ts';
import { type Bundle, WAY } from '../../desired/bundle.ts';
import { KeelsonError } from '../../model/errors.ts';
import { DEFAULT_VERSION } from '../../model/kubernetes/minors.ts';
import { compareVersions, minorOf } from '../../model/version.ts';
import { bytesOf, type Http } from './http.ts';
import { type Mirrors, mirrored } from './mirrors.ts';
import { bundleIn } from './previous.ts';
import { type Patience, Refused, withRetries } from './retry.ts';

/** An intermediate version of a multi-minor upgrade, and the directory of its bundle. */
export interface Stop {
  readonly kubernetesVersion: string;
  readonly directory: string;
}

export interface WayRequest {
  readonly kubernetesVersion: string;
  /** The version that the cluster has now. */
  readonly from?: string | undefined;
  /** The exact versions for the intermediate stages of the upgrade. By default each minor version in between uses its newest patch release. */
  readonly through?: readonly string[] | undefined;
}

/** Returns the minor versions between `from` and `kubernetesVersion`. Throws if `from` is not older, or if a version in `through` is outside this range. */
export function minorsBetween({ kubernetesVersion: to, from, through = [] }: WayRequest): readonly number[] {
  for (const version of [to, ...(from === undefined ? [] : [from]), ...through]) checkVersion(version);
  if (from === undefined) {
    if (through.length > 0) throw wrong('--through needs --from', 'Name the version that the cluster has now.');
    return [];
  }
  if (compareVersions(from, to) >= 0)
    throw wrong(`--from ${from} is not older than ${to}`, 'Name the version that the cluster has now.');
  const minors = Array.from({ length: Math.max(0, minorOf(to) - minorOf(from) - 1) }, (_, n) => minorOf(from) + 1 + n);
  const stray = through.find((version) => !minors.includes(minorOf(version)));
  if (stray === undefined) return minors;
  const between =
    minors.length === 0 ? 'there is none' : `these are ${minors.map((minor) => `v1.${minor}`).join(', ')}`;
  throw wrong(
    `--through ${stray} does not belong to a minor version between ${from} and ${to}`,
    `Leave it out: ${between}.`,
  );
}

export function checkVersion(version: string): void {
  const why = /^v\d+\.\d+\.\d+$/.test(version) ? unsupportedVersion(version, true) : 'is not a release of Kubernetes';
  if (why !== null)
    throw wrong(`${version} ${why}`, `Choose a version such as ${DEFAULT_VERSION}, from ${supportedVersions}.`);
}

/**
 * Returns the intermediate versions of an upgrade across several minor versions. If a bundle for a minor version is already downloaded, even in part, that
 * bundle's patch version is used instead of the newest. This lets an interrupted download resume even after a new patch release has appeared.
 */
export async function stopsOf(
  request: WayRequest & { folder: string },
  newest: (minor: number) => Promise<string>,
): Promise<readonly Stop[]> {
  const minors = minorsBetween(request);
  const folder = join(request.folder, WAY);
  const found = minors.length === 0 ? [] : await present(folder);
  const stops: Stop[] = [];
  for (const minor of minors) {
    const named = request.through?.find((version) => minorOf(version) === minor);
    const there = found
      .filter(({ kubernetesVersion: of }) => (named === undefined ? minorOf(of) === minor : of === named))
      .toSorted((a, b) => compareVersions(a.kubernetesVersion, b.kubernetesVersion))
      .at(-1);
    const kubernetesVersion = there?.kubernetesVersion ?? named ?? (await newest(minor));
    stops.push(there ?? { kubernetesVersion, directory: join(folder, kubernetesVersion) });
  }
  return stops;
}

/** Lists the bundles in the subdirectories of `folder`. An incomplete bundle has no manifest, so its version is taken from its directory's name. */
async function present(folder: string): Promise<readonly Stop[]> {
  const names = await readdir(folder).catch((): string[] => []);
  const stops = await Promise.all(
    names.map(async (name): Promise<Stop[]> => {
      const directory = join(folder, name);
      const kubernetesVersion = (await bundleIn(directory))?.kubernetesVersion ?? name;
      return /^v\d+\.\d+\.\d+$/.test(kubernetesVersion) ? [{ kubernetesVersion, directory }] : [];
    }),
  );
  return stops.flat();
}

/** Returns the complete bundles in `folder` and in its subdirectory `way`, except the bundle in `own`. Their files can be reused instead of downloaded. */
export async function bundlesBeside(folder: string, own: string): Promise<readonly Bundle[]> {
  const stops = await present(join(folder, WAY));
  const found = await Promise.all(
    [folder, ...stops.map(({ directory }) => directory)].map(async (directory): Promise<Bundle[]> => {
      const manifest = directory === own ? null : await bundleIn(directory);
      return manifest === null ? [] : [{ directory, manifest }];
    }),
  );
  return found.flat();
}

const LARGEST_ANSWER = 1 << 16;

/** Asks the Kubernetes project for the newest release of a minor version. */
export async function newestRelease(
  minor: number,
  { http, mirrors, patience }: { http: Http; mirrors: Mirrors; patience: Patience },
  signal: AbortSignal,
): Promise<string> {
  const url = mirrored(`https://dl.k8s.io/release/stable-1.${minor}.txt`, mirrors);
  const action = `Name the version yourself, with --through v1.${minor}.PATCH.`;
  try {
    return await withRetries(
      url.href,
      async () => {
        const reply = await http.get(url, {}, signal);
        const text = (await bytesOf(reply, LARGEST_ANSWER, signal)).toString('utf8').trim();
        if (reply.status !== 200) throw new Refused(`${reply.url.host} answers with status ${reply.status}`);
        if (!/^v\d+\.\d+\.\d+$/.test(text) || minorOf(text) !== minor)
          throw new Refused(`it names no release of v1.${minor}`);
        return text;
      },
      patience,
      signal,
    );
  } catch (error) {
    if (error instanceof KeelsonError && error.code === 'bundle.source')
      throw new KeelsonError(
        error.code,
        `keelson cannot look up the latest patch release of Kubernetes v1.${minor}: ${error.message}`,
        {
          action,
        },
      );
    throw error;
  }
}

function wrong(message: string, action: string): KeelsonError {
  return new KeelsonError('usage', message, { action });
}
