import * as z from 'zod';
import { sha256 } from '../../files/digest.ts';
import { KeelsonError } from '../../model/errors.ts';
import { parseJson } from '../../model/fields.ts';
import { type Ask, bytesOf, discard, type Http, type Reply } from './http.ts';
import { type Mirrors, repositoryUrl } from './mirrors.ts';
import type { Architecture } from './releases.ts';
import { type Patience, Refused, withRetries } from './retry.ts';

const descriptor = z.object({
  mediaType: z.string(),
  digest: z.string().regex(/^sha256:[0-9a-f]{64}$/, 'is no SHA-256 digest'),
  size: z.number().int().nonnegative(),
});
const platform = z.object({ os: z.string(), architecture: z.string() });
const indexSchema = z.object({ manifests: z.array(descriptor.extend({ platform: platform.optional() })) });
const manifestSchema = z.object({ config: descriptor, layers: z.array(descriptor) });

export type Descriptor = z.infer<typeof descriptor>;

/** An image of one platform, as its registry describes it. */
export interface ImageManifest {
  readonly mediaType: string;
  /** The unchanged bytes of the manifest. The image's digest is computed from them. */
  readonly bytes: Buffer;
  readonly config: Descriptor;
  readonly layers: readonly Descriptor[];
  /** The index of all platforms, if the image is named by the digest of that index. */
  readonly index?: { readonly mediaType: string; readonly bytes: Buffer };
}

export interface Reference {
  readonly host: string;
  readonly repository: string;
  /** A tag, or a digest: `sha256:...`. */
  readonly tag: string;
}

export interface Registry {
  /** Returns the manifest for Linux on this architecture. */
  readonly manifest: (image: string, architecture: Architecture, signal: AbortSignal) => Promise<ImageManifest>;
  /** Requests the config or a layer of an image. */
  readonly blob: (image: string, digest: string, headers: Ask['headers'], signal: AbortSignal) => Promise<Reply>;
}

const INDEX = ['application/vnd.oci.image.index.v1+json', 'application/vnd.docker.distribution.manifest.list.v2+json'];
const MANIFEST = ['application/vnd.oci.image.manifest.v1+json', 'application/vnd.docker.distribution.manifest.v2+json'];
/** The size limit for a manifest. The OCI specification says that registries should accept at least 4 MiB. */
const LARGEST_MANIFEST = 4 << 20;

export function parseReference(image: string): Reference {
  const [, host, repository, tag] =
    /^([^/]+\.[^/]+|[^/]+:\d+|localhost)\/([^:@]+)(?::|@(?=sha256:))(sha256:[0-9a-f]{64}|[\w][\w.-]{0,127})$/.exec(
      image,
    ) ?? [];
  if (host === undefined || repository === undefined || tag === undefined)
    throw new KeelsonError('bundle.image', `"${image}" is not an image with registry and tag`, {
      action: 'Write it like docker.io/library/haproxy:2.8.',
    });
  return { host, repository, tag };
}

/** Reads images with the protocol of the OCI distribution specification, which Docker's registries also support. */
export function registryClient(http: Http, mirrors: Mirrors, patience: Patience): Registry {
  /** The credentials for each host and repository. All requests for a repository share one token. */
  const tokens = new Map<string, Promise<Ask['authorization']>>();

  async function get(image: string, path: string, headers: Ask['headers'], signal: AbortSignal): Promise<Reply> {
    const { host, repository } = parseReference(image);
    const url = new URL(path, repositoryUrl(host, repository, mirrors));
    const key = `${host}/${repository}`;
    const known = tokens.get(key);
    const authorization = await known;
    const ask = {
      ...(headers === undefined ? {} : { headers }),
      ...(authorization === undefined ? {} : { authorization }),
    };
    const reply = await http.get(url, ask, signal);
    if (reply.status !== 401) return reply;
    discard(reply.body);
    // Another request may have fetched a new token in the meantime.
    if (tokens.get(key) === known) {
      const next = authorize(reply, signal);
      tokens.set(key, next);
      // After a failure, the next attempt requests a new token.
      next.catch(() => tokens.delete(key));
    }
    const renewed = await tokens.get(key);
    return http.get(url, { ...ask, ...(renewed === undefined ? {} : { authorization: renewed }) }, signal);
  }

  /** Requests an anonymous token from the address in the registry's `www-authenticate` header. */
  async function authorize({ url, headers }: Reply, signal: AbortSignal): Promise<Ask['authorization']> {
    const challenge = headers['www-authenticate'] ?? '';
    const parameters = Object.fromEntries(
      [...challenge.matchAll(/(\w+)="([^"]*)"/g)].map(([, name, value]) => [name, value]),
    );
    const realm = URL.parse(parameters.realm ?? '');
    if (!/^bearer /i.test(challenge) || realm === null || (url.protocol === 'https:' && realm.protocol !== 'https:'))
      throw new Refused(`${url.host} wants a login, and keelson has none`);
    for (const name of ['service', 'scope']) {
      const value = parameters[name];
      if (value !== undefined) realm.searchParams.set(name, value);
    }
    const reply = await http.get(realm, {}, signal);
    const body = await bytesOf(reply, LARGEST_MANIFEST, signal);
    const answer = tokenSchema.safeParse(reply.status === 200 ? parseJson(body.toString('utf8')) : null);
    const token = answer.data?.token ?? answer.data?.access_token;
    if (token === undefined) throw new Refused(`${realm.host} gives no token for ${url.host} (status ${reply.status})`);
    return { origin: url.origin, value: `Bearer ${token}` };
  }

  async function manifestBytes(
    image: string,
    name: string,
    signal: AbortSignal,
  ): Promise<{ type: string; bytes: Buffer }> {
    return withRetries(
      image,
      async () => {
        const reply = await get(image, `manifests/${name}`, { accept: [...INDEX, ...MANIFEST].join(', ') }, signal);
        const bytes = await bytesOf(reply, LARGEST_MANIFEST, signal);
        if (reply.status !== 200) throw new Refused(`${reply.url.host} answers with status ${reply.status}`);
        const type = reply.headers['content-type']?.replace(/;.*$/, '').trim() ?? '';
        if (name.startsWith('sha256:') && `sha256:${sha256(bytes)}` !== name)
          throw new KeelsonError('bundle.checksum', `the manifest of ${image} does not match the digest ${name}`);
        // A simple mirror may not send the right Content-Type. In that case the `mediaType` field of the manifest is used.
        const { mediaType } = typed.safeParse(parseJson(bytes.toString('utf8'))).data ?? {};
        return { type: [...INDEX, ...MANIFEST].includes(type) ? type : (mediaType ?? type), bytes };
      },
      patience,
      signal,
    );
  }

  async function manifest(image: string, architecture: Architecture, signal: AbortSignal): Promise<ImageManifest> {
    const { tag } = parseReference(image);
    let { type, bytes } = await manifestBytes(image, tag, signal);
    const pinned = tag.startsWith('sha256:') && INDEX.includes(type) ? { index: { mediaType: type, bytes } } : {};
    if (INDEX.includes(type)) {
      const { manifests } = understood(indexSchema, bytes, image);
      const ours = manifests.find((one) => one.platform?.os === 'linux' && one.platform.architecture === architecture);
      if (ours === undefined)
        throw new KeelsonError('bundle.image', `${image} is not made for Linux on ${architecture}`);
      ({ type, bytes } = await manifestBytes(image, ours.digest, signal));
    }
    if (!MANIFEST.includes(type))
      throw new KeelsonError(
        'bundle.image',
        `the manifest of ${image} has the media type "${type}", which keelson cannot read`,
      );
    return { mediaType: type, bytes, ...understood(manifestSchema, bytes, image), ...pinned };
  }

  return { manifest, blob: (image, digest, headers, signal) => get(image, `blobs/${digest}`, headers, signal) };
}

const typed = z.object({ mediaType: z.string() });
const tokenSchema = z.object({ token: z.string().optional(), access_token: z.string().optional() });

function understood<T>(schema: z.ZodType<T>, bytes: Buffer, image: string): T {
  const read = schema.safeParse(parseJson(bytes.toString('utf8')));
  if (read.success) return read.data;
  const [issue] = read.error.issues;
  throw new KeelsonError(
    'bundle.image',
    `the manifest of ${image} cannot be read: ${issue?.path.join('.')} ${issue?.message}`,
  );
}
