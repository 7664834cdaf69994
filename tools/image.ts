import { chmodSync, copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { debianMirror, ensureKeyring } from '../lab/apt-sources.ts';
import { digestFile, sha256 } from '../src/files/digest.ts';
import { writeImage } from '../src/operations/bundle/image-archive.ts';
import { runCommand } from './lib/run-command.ts';

// `npm run image`: makes a container image with keelson and the programs that it calls, for this computer's architecture. It needs root and debootstrap, and no container
// engine. Prints the path of the archive, an image layout of the OCI: `docker load`, `podman load` and `skopeo copy oci-archive:...` read it.
//
//   npm run image -- [--out FOLDER]

const SUITE = 'trixie';
/** ssh for machines, kubectl for an EtcdCluster, curl for backups in S3, libatomic for Node. */
const PACKAGES = ['ca-certificates', 'curl', 'kubectl', 'libatomic1', 'libnss-wrapper', 'openssh-client'];
/** What a container gets from its engine, or never reads. */
const LEFT_OUT = [
  'dev',
  'etc/hostname',
  'etc/machine-id',
  'etc/resolv.conf',
  'usr/share/info',
  'usr/share/locale',
  'usr/share/man',
  'var/cache',
  'var/lib/apt/lists',
  'var/log',
];

const root = join(import.meta.dirname, '..');
const { values } = parseArgs({ options: { out: { type: 'string', default: join(root, 'dist') } } });
const out = resolve(values.out);
const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string };
const architecture = process.arch === 'arm64' ? 'arm64' : 'amd64';
const platform = `linux-${process.arch}`;

mkdirSync(out, { recursive: true });
const work = mkdtempSync(join(tmpdir(), 'keelson-image-'));
try {
  const layers = [await layer('debian', await makeDebian()), await layer('keelson', await makeProgram())];
  process.stdout.write(`${await writeArchive(layers)}\n`);
} finally {
  rmSync(work, { recursive: true, force: true });
}

async function makeDebian(): Promise<string> {
  const folder = join(work, 'debian');
  const { uri, environment } = await debianMirror(SUITE);
  const keyring = await ensureKeyring((line) => process.stderr.write(`${line}\n`));
  const options = ['--variant=minbase', `--keyring=${keyring}`, `--include=${PACKAGES.join(',')}`];
  await must(['debootstrap', ...options, SUITE, folder, uri], environment);
  const security = `${uri.replace(/\/$/, '')}-security`;
  const sources = [
    `deb ${uri} ${SUITE} main`,
    `deb ${uri} ${SUITE}-updates main`,
    `deb ${security} ${SUITE}-security main`,
  ];
  writeFileSync(join(folder, 'etc/apt/sources.list'), `${sources.join('\n')}\n`);
  await must(['chroot', folder, 'apt-get', '--quiet', 'update'], environment);
  await must(['chroot', folder, 'apt-get', '--quiet', '--yes', 'upgrade'], {
    ...environment,
    DEBIAN_FRONTEND: 'noninteractive',
  });
  // The image names no mirror of the computer that has made it.
  rmSync(join(folder, 'etc/apt/sources.list'));
  for (const path of LEFT_OUT) rmSync(join(folder, path), { recursive: true, force: true });
  for (const path of ['dev', 'var/cache/apt/archives/partial', 'var/lib/apt/lists/partial', 'var/log'])
    mkdirSync(join(folder, path), { recursive: true });
  return folder;
}

async function makeProgram(): Promise<string> {
  const folder = join(work, 'keelson');
  for (const path of ['opt/keelson', 'usr/local/bin', 'work']) mkdirSync(join(folder, path), { recursive: true });
  await must(['node', 'tools/pack.ts', '--platform', platform, '--out', work]);
  const archive = join(work, `keelson-${version}-${platform}.tar.gz`);
  await must(['tar', 'xzf', archive, '--strip-components=1', '--no-same-owner', '-C', join(folder, 'opt/keelson')]);
  copyFileSync(join(root, 'tools/image/keelson'), join(folder, 'usr/local/bin/keelson'));
  chmodSync(join(folder, 'usr/local/bin/keelson'), 0o755);
  // Any user may work there.
  chmodSync(join(folder, 'work'), 0o1777);
  return folder;
}

interface Layer {
  file: string;
  /** Of the content, which the image's configuration names. */
  contentDigest: string;
  digest: string;
  size: number;
}

/** Packs a directory. Equal content gives an equal digest. */
async function layer(name: string, folder: string): Promise<Layer> {
  const file = join(work, `${name}.tar`);
  const constant = ['--sort=name', '--mtime=@0', '--numeric-owner', '--owner=+0', '--group=+0'];
  const owners = name === 'debian' ? constant.slice(0, 3) : constant;
  await must(['tar', '--create', '--file', file, ...owners, '--directory', folder, '.']);
  const content = await digestFile(file);
  await must(['gzip', '--no-name', file]);
  const packed = await digestFile(`${file}.gz`);
  return {
    file: `${file}.gz`,
    contentDigest: `sha256:${content.sha256}`,
    digest: `sha256:${packed.sha256}`,
    size: packed.sizeBytes,
  };
}

async function writeArchive(layers: readonly Layer[]): Promise<string> {
  const config = Buffer.from(
    JSON.stringify({
      architecture,
      os: 'linux',
      // No entry point: the jobs of a CI start a shell in the image.
      config: { Env: ['PATH=/usr/local/bin:/usr/bin:/bin', 'LANG=C.UTF-8'], Cmd: ['keelson'], WorkingDir: '/work' },
      rootfs: { type: 'layers', diff_ids: layers.map(({ contentDigest }) => contentDigest) },
    }),
  );
  const configFile = join(work, 'config.json');
  writeFileSync(configFile, config);
  const described = {
    config: {
      mediaType: 'application/vnd.oci.image.config.v1+json',
      digest: `sha256:${sha256(config)}`,
      size: config.length,
    },
    layers: layers.map(({ digest, size }) => ({
      mediaType: 'application/vnd.oci.image.layer.v1.tar+gzip',
      digest,
      size,
    })),
  };
  const mediaType = 'application/vnd.oci.image.manifest.v1+json';
  const bytes = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType, ...described }));
  const files = new Map([
    [described.config.digest, configFile],
    ...layers.map(({ digest, file }) => [digest, file] as const),
  ]);
  const path = join(out, `keelson-${version}-image-${architecture}.tar`);
  const image = {
    reference: `localhost/keelson:${version}`,
    architecture,
    manifest: { mediaType, bytes, ...described },
  } as const;
  await writeImage(path, image, (digest) => files.get(digest) ?? '');
  return path;
}

async function must(argv: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<void> {
  const { code, output } = await runCommand(argv, { cwd: root, env });
  if (code !== 0) throw new Error(`${argv.join(' ')} ended with ${code}:\n${output}`);
}
