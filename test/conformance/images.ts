import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ensureFileSystem } from '../../lab/base-image.ts';
import { baseEntries } from '../../lab/bundle/base-entries.ts';
import { run } from '../../lab/bundle/command.ts';
import { moduleDirectory } from '../../lab/bundle/go-program.ts';
import { type ImageSpec, writeImageArchive } from '../../lab/bundle/image-archive.ts';
import { cacheDir, ownArchitecture } from '../../lab/bundle/index.ts';
import { shortDigest } from '../../lab/bundle/program-cache.ts';
import { systemEntries } from '../../lab/bundle/system-entries.ts';
import type { TarEntry } from '../../src/files/tar.ts';
import type { ImageArchive } from '../e2e/registry-server.ts';
import type { Programs } from './programs.ts';

// The images of Kubernetes' tests, made from its module and from Debian's packages. They have the files that the tests
// use, as the Dockerfiles in the module's test/images show. They are not upstream's images.

const packages = ['busybox', 'bind9-dnsutils', 'curl', 'iproute2', 'netcat-openbsd', 'nginx', 'socat'];
const TOOLS = ['bash', 'curl', 'dig', 'getent', 'ip', 'nc.openbsd', 'nslookup', 'socat1', 'ss'].map(
  (name) => `/usr/bin/${name}`,
);
const TOOL_LINKS = { '/bin/bash': '/usr/bin/bash', '/usr/bin/nc': 'nc.openbsd', '/usr/bin/socat': 'socat1' };

const NGINX_CONF = `daemon off;
user root;
pid /tmp/nginx.pid;
error_log stderr;
events {}
http {
  access_log /dev/stdout;
  server { listen 80; root /usr/share/nginx/html; }
}
`;

type Recipe = Pick<ImageSpec, 'entrypoint' | 'command' | 'entries'>;

/** Writes the images that this release's conformance tests use into a directory. */
export async function writeTestImages(
  directory: string,
  release: string,
  programs: Programs,
  progress: (line: string) => void,
): Promise<ImageArchive[]> {
  const source = join(await moduleDirectory('k8s.io/kubernetes', release), 'test/images');
  const recipes = await recipesOf(source, await ensureDebian(progress), programs);
  const archives: ImageArchive[] = [];
  for (const name of new Set((await run([programs['e2e.test'], '--list-images'])).split('\n'))) {
    const recipe = recipes[/\/e2e-test-images\/(.+):/.exec(name)?.[1] ?? ''];
    if (recipe === undefined) continue;
    const path = join(directory, `image-${archives.length}.tar`);
    // Tests that update an image need two tags with different digests.
    const environment = [`IMAGE=${name}`];
    await writeImageArchive(path, { ...recipe, reference: name, architecture: ownArchitecture(), environment });
    archives.push({ name, path });
  }
  return archives;
}

function ensureDebian(progress: (line: string) => void): Promise<string> {
  const directory = join(cacheDir(), 'base', `test-images-${shortDigest(packages)}`);
  return ensureFileSystem({ directory, release: 13, packages, adapt: () => undefined }, progress);
}

async function recipesOf(source: string, debian: string, programs: Programs): Promise<Record<string, Recipe>> {
  const applets = (await run(['chroot', debian, 'busybox', '--list'])).split('\n').filter((name) => name !== '');
  const shell = Object.fromEntries(applets.map((name) => [`/bin/${name}`, '/usr/bin/busybox']));
  const withBusybox = async (more: readonly string[], links = {}): Promise<TarEntry[]> => {
    const files = { programs: ['/usr/bin/busybox', ...more], plugins: [], links: { ...shell, ...links } };
    return [...systemEntries, ...users, directory('var/run'), ...(await baseEntries(debian, ownArchitecture(), files))];
  };
  // Debian's busybox drops variables such as `data-1`, so `sh` in the PATH is bash. One test expects busybox's messages from /bin/sh.
  const busybox = await withBusybox(['/usr/bin/bash'], { '/usr/bin/sh': 'bash' });
  const tools = await withBusybox(TOOLS, TOOL_LINKS);
  const inRoot = async (from: string, ...names: string[]): Promise<TarEntry[]> =>
    Promise.all(names.map(async (name) => file(name, await readFile(join(source, from, name)))));
  const agnhost: TarEntry[] = [
    ...tools,
    ...(await inRoot('agnhost/porter', 'localhost.crt', 'localhost.key')),
    directory('uploads'),
    program('agnhost', programs.agnhost),
    { type: 'link', path: 'agnhost-2', target: 'agnhost' },
  ];
  const webServer = async (name: string): Promise<Recipe> => ({
    entrypoint: ['/agnhost'],
    command: ['test-webserver'],
    entries: [...agnhost, OS_RELEASE, ...(await inRoot(`${name}/html`, `${name}.jpg`, 'data.json'))],
  });
  const nginx = [
    ...(await withBusybox(['/usr/sbin/nginx', '/usr/bin/curl'])),
    directory('var/lib/nginx'),
    file('etc/nginx/nginx.conf', NGINX_CONF),
    file('usr/share/nginx/html/index.html', 'Welcome to nginx!\n'),
  ];
  return {
    agnhost: { entrypoint: ['/agnhost'], command: ['pause'], entries: agnhost },
    busybox: { entrypoint: [], command: ['sh'], entries: busybox },
    'glibc-dns-testing': { entrypoint: [], command: ['bash'], entries: tools },
    kitten: await webServer('kitten'),
    nautilus: await webServer('nautilus'),
    nginx: { entrypoint: [], command: ['nginx'], entries: nginx },
    nonewprivs: { entrypoint: [], command: ['nnp'], entries: [program('usr/local/bin/nnp', programs.nnp, 0o6755)] },
    'sample-apiserver': {
      entrypoint: ['/sample-apiserver'],
      entries: [...systemEntries, program('sample-apiserver', programs['sample-apiserver'])],
    },
  };
}

/** The test of image volumes recognises its image by these words. */
const OS_RELEASE = file('etc/os-release', 'NAME="A stand-in for Alpine Linux"\n');

const USER = 'user-defined-in-image';
const users = [
  file('etc/passwd', `root:x:0:0::/root:/bin/sh\n${USER}:x:1000:1000::/:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n`),
  file('etc/group', `root:x:0:\n${USER}:x:1000:\ngroup-defined-in-image:x:50000:${USER}\nnobody:x:65534:\n`),
];

function file(path: string, content: string | Uint8Array): TarEntry {
  return { type: 'file', path, mode: 0o644, content };
}

function program(path: string, from: string, mode = 0o755): TarEntry {
  return { type: 'file', path, mode, from };
}

function directory(path: string): TarEntry {
  return { type: 'directory', path, mode: 0o755 };
}
