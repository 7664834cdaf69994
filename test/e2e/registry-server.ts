import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { ReadyBundle } from '../../lab/bundle/index.ts';
import { sandboxNames } from '../../lab/bundle/store.ts';
import { run } from '../../lab/command.ts';
import type { Machine } from '../../lab/index.ts';
import { ensureUnpacked } from '../../lab/unpacked-packages.ts';

export interface Account {
  user: string;
  password: string;
}

const PORT = 5000;
const PROXY_PORT = 3128;

export interface TestRegistry {
  /** With its port. */
  host: string;
  /** PEM. */
  ca: string;
}

export interface ImageArchive {
  readonly name: string;
  readonly path: string;
}

export function imagesOf({ dir, manifest }: ReadyBundle): ImageArchive[] {
  return manifest.images.map(({ name, path }) => ({ name, path: join(dir, path) }));
}

/** Runs an image registry on a machine, with TLS and for one account alone, and puts the images into it. Their names begin without a host. */
export async function serveRegistry(
  machine: Machine,
  images: readonly ImageArchive[],
  account: Account,
): Promise<TestRegistry> {
  const unpacked = await ensureUnpacked('docker-registry', ['docker-registry']);
  await machine.writeFile('/usr/local/bin/registry', await readFile(join(unpacked, 'usr/bin/docker-registry')), 0o755);
  const subject = ['-subj', '/CN=registry', '-addext', `subjectAltName=IP:${machine.address}`];
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', '/srv/registry.key'];
  await machine.exec(['openssl', 'req', '-x509', '-days', '30', ...key, ...subject, '-out', '/srv/registry.crt']);
  // Perl hashes as the system's own libcrypt does.
  const hash = 'print "$ARGV[0]:", crypt($ARGV[1], q($2b$05$abcdefghijklmnopqrstuu)), "\\n"';
  const { stdout } = await machine.exec(['perl', '-e', hash, account.user, account.password]);
  await machine.writeFile('/srv/htpasswd', stdout);
  await machine.writeFile(
    '/srv/registry.yml',
    `version: 0.1
storage: { filesystem: { rootdirectory: /srv/registry } }
http: { addr: ":${PORT}", tls: { certificate: /srv/registry.crt, key: /srv/registry.key } }
auth: { htpasswd: { realm: test, path: /srv/htpasswd } }
`,
  );
  await machine.exec(['systemd-run', '--unit=registry', '/usr/local/bin/registry', 'serve', '/srv/registry.yml']);
  const registry = { host: `${machine.address}:${PORT}`, ca: await machine.readFile('/srv/registry.crt') };
  const send = sender(registry, account);
  for (const { name, path } of images) {
    const names = name.includes('/pause:') ? [name, ...sandboxNames] : [name];
    for (const one of names) await pushArchive(path, one, send);
  }
  return registry;
}

type Send = (method: string, path: string, type?: string, body?: Readable | Buffer, size?: number) => Promise<string>;

/** Returns a client that waits until the registry listens, and fails at any refusal. The answer is the Location header. */
function sender({ host, ca }: TestRegistry, { user, password }: Account): Send {
  const once: Send = (method, path, type = 'application/octet-stream', body, size = 0) =>
    new Promise((resolve, reject) => {
      const url = path.startsWith('https://') ? path : `https://${host}${path}`;
      const headers = { 'content-type': type, 'content-length': size };
      const sent = request(url, { method, ca, headers, auth: `${user}:${password}` }, (answer) => {
        answer.resume();
        if ((answer.statusCode ?? 500) < 300) resolve(answer.headers.location ?? '');
        else reject(new Error(`${method} ${path}: ${answer.statusCode}`));
      });
      sent.on('error', reject);
      if (body === undefined) sent.end();
      else pipeline(Buffer.isBuffer(body) ? Readable.from([body]) : body, sent).catch(reject);
    });
  return async (method, path, ...rest) => {
    for (let tries = 0; ; tries += 1)
      try {
        return await once(method, path, ...rest);
      } catch (error) {
        const isEarly = (error as NodeJS.ErrnoException).code === 'ECONNREFUSED' && tries < 100;
        if (!isEarly) throw error;
        await new Promise((resolve) => setTimeout(resolve, 100));
      }
  };
}

/** Sends a docker archive to the registry, as an OCI image. */
async function pushArchive(archive: string, reference: string, send: Send): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'keelson-image-'));
  try {
    await run(['tar', '-xf', archive, '-C', folder]);
    const [image] = JSON.parse(await readFile(join(folder, 'manifest.json'), 'utf8')) as [
      { Config: string; Layers: string[] },
    ];
    const [, repository = '', tag = ''] = /^[^/]+\/(.+):([^:/]+)$/.exec(reference) ?? [];
    const upload = async (file: string, mediaType: string) => {
      const hash = createHash('sha256');
      let size = 0;
      for await (const piece of createReadStream(join(folder, file)) as AsyncIterable<Buffer>) {
        hash.update(piece);
        size += piece.length;
      }
      const digest = `sha256:${hash.digest('hex')}`;
      const place = await send('POST', `/v2/${repository}/blobs/uploads/`);
      const to = `${place}${place.includes('?') ? '&' : '?'}digest=${digest}`;
      await send('PUT', to, undefined, createReadStream(join(folder, file)), size);
      return { mediaType, digest, size };
    };
    const config = await upload(image.Config, 'application/vnd.oci.image.config.v1+json');
    const layers = [];
    for (const layer of image.Layers) layers.push(await upload(layer, 'application/vnd.oci.image.layer.v1.tar'));
    const mediaType = 'application/vnd.oci.image.manifest.v1+json';
    const manifest = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType, config, layers }));
    await send('PUT', `/v2/${repository}/manifests/${tag}`, mediaType, manifest, manifest.length);
  } finally {
    await rm(folder, { recursive: true });
  }
}

export interface TestProxy {
  url: string;
  /** Its log so far. */
  asked: () => Promise<string>;
}

/** Runs a proxy on a machine, for one account alone. */
export async function serveProxy(machine: Machine, { user, password }: Account): Promise<TestProxy> {
  const unpacked = await ensureUnpacked('tinyproxy', ['tinyproxy-bin']);
  await machine.writeFile('/usr/local/bin/tinyproxy', await readFile(join(unpacked, 'usr/bin/tinyproxy')), 0o755);
  const log = '/srv/proxy.log';
  const settings = `Port ${PROXY_PORT}\nTimeout 600\nLogFile "${log}"\nLogLevel Connect\nMaxClients 100\nBasicAuth ${user} ${password}\n`;
  await machine.writeFile('/srv/proxy.conf', settings);
  await machine.exec(['systemd-run', '--unit=proxy', '/usr/local/bin/tinyproxy', '-d', '-c', '/srv/proxy.conf']);
  return { url: `http://${machine.address}:${PROXY_PORT}`, asked: () => machine.readFile(log) };
}
