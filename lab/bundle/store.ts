import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdir, mkdtemp, rename, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { run } from './command.ts';
import type { Bundle } from './manifest.ts';
import { unfinished } from './program-cache.ts';

/** The namespace in which the kubelet's container runtime looks for images. */
const namespace = 'k8s.io';

const startLimitMs = 30_000;

/** The revision of the store's format. Raise it when the store of an unchanged bundle gets another content. */
const format = 2;

/** The names under which Debian's containerd 1.6 and 1.7 ask for the sandbox image. Both get the bundle's pause image. */
export const sandboxNames = ['registry.k8s.io/pause:3.6', 'registry.k8s.io/pause:3.8'];

/** Returns the directory of the store for the bundle with this id. */
export function storeDirectory(cache: string, id: string): string {
  return join(cache, 'stores', `${id}-${format}`);
}

/** Returns whether a store exists. An existing store is complete, since it gets its name by a rename. */
export async function hasStore(storeDir: string): Promise<boolean> {
  return stat(storeDir).then(
    (found) => found.isDirectory(),
    () => false,
  );
}

/**
 * Imports a bundle's images once, with the bundle's own containerd. The directory can be the /var/lib/containerd of any number of machines: `cp -al` and then a
 * real copy of each `*.db`. This needs root, because an import unpacks by mounting.
 */
export async function makeStore(bundleDir: string, bundle: Bundle, storeDir: string): Promise<void> {
  if (process.getuid?.() !== 0) {
    throw new Error('importing images into a containerd store mounts file systems: run this as root');
  }
  const parent = dirname(storeDir);
  await mkdir(parent, { recursive: true });
  const root = await mkdtemp(join(parent, unfinished));
  // The socket is not in the cache, whose path may be too long: the path of a socket may have 107 bytes.
  const runDir = await mkdtemp(join(tmpdir(), 'keelson-store-'));
  try {
    await importImages(bundleDir, bundle, root, runDir);
    // Removes containerd's identity: each machine must make its own.
    await rm(join(root, 'io.containerd.grpc.v1.introspection'), { recursive: true, force: true });
    await rm(join(root, 'tmpmounts'), { recursive: true, force: true });
    await chmod(root, 0o711);
    await rename(root, storeDir);
  } finally {
    await rm(root, { recursive: true, force: true });
    await rm(runDir, { recursive: true, force: true });
  }
}

async function importImages(bundleDir: string, bundle: Bundle, root: string, runDir: string): Promise<void> {
  const address = join(runDir, 'containerd.sock');
  const config = join(runDir, 'config.toml');
  await writeFile(config, renderConfig(root, runDir, address));
  const ctr = (...args: readonly string[]) =>
    run([fileOf(bundleDir, bundle, 'ctr'), '--address', address, '--namespace', namespace, ...args]);
  // containerd gets its own mount namespace, so that other processes do not see its mounts, and the mounts end with it.
  const own = ['--mount', fileOf(bundleDir, bundle, 'containerd'), '--config', config];
  const containerd = spawn('unshare', own, {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let said = '';
  containerd.stderr.setEncoding('utf8').on('data', (text: string) => {
    said = (said + text).slice(-4000);
  });
  let ended = false;
  const end = once(containerd, 'close').finally(() => {
    ended = true;
  });
  try {
    await waitUntilServing(
      () => ctr('version'),
      () => ended,
    );
    for (const image of bundle.images) {
      await ctr('images', 'import', '--local', join(bundleDir, image.path));
    }
    const pause = bundle.images.find(({ name }) => name.includes('/pause:'));
    if (pause !== undefined) await ctr('images', 'tag', pause.name, ...sandboxNames);
    const present = (await ctr('images', 'list', '--quiet')).split('\n');
    const missing = bundle.images.filter((image) => !present.includes(image.name));
    if (missing.length > 0) {
      throw new Error(`containerd does not list ${missing.map((image) => image.name).join(', ')} after the import`);
    }
  } catch (error) {
    throw new Error(`${(error as Error).message}\ncontainerd said:\n${said}`);
  } finally {
    containerd.kill('SIGTERM');
    await end;
  }
}

/** Returns containerd's configuration. It turns off what a store does not need: the CRI, and plug-ins that would write outside of the two folders. */
function renderConfig(root: string, runDir: string, address: string): string {
  const disabled = [
    'io.containerd.cri.v1.images',
    'io.containerd.cri.v1.runtime',
    'io.containerd.grpc.v1.cri',
    'io.containerd.internal.v1.opt',
    'io.containerd.internal.v1.tracing',
    'io.containerd.nri.v1.nri',
  ];
  return [
    'version = 3',
    `root = ${JSON.stringify(root)}`,
    `state = ${JSON.stringify(join(runDir, 'state'))}`,
    `disabled_plugins = ${JSON.stringify(disabled)}`,
    '[grpc]',
    `  address = ${JSON.stringify(address)}`,
    '',
  ].join('\n');
}

async function waitUntilServing(ask: () => Promise<unknown>, ended: () => boolean): Promise<void> {
  const deadline = performance.now() + startLimitMs;
  for (;;) {
    try {
      await ask();
      return;
    } catch (error) {
      if (ended() || performance.now() > deadline) {
        throw error;
      }
    }
    await sleep(50);
  }
}

function fileOf(bundleDir: string, bundle: Bundle, name: string): string {
  const file = bundle.files.find((candidate) => candidate.name === name);
  if (file === undefined) {
    throw new Error(`the bundle has no ${name}`);
  }
  return join(bundleDir, file.path);
}
