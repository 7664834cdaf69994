import { mkdirSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ensureBase } from './base-image.ts';
import { ensureBundleWithoutStore } from './bundle/index.ts';
import { run } from './command.ts';
import { createLab, type Lab } from './lab.ts';
import { cacheDirectory } from './paths.ts';
import { missingPackages } from './prerequisites.ts';

const LONG = { timeout: 60 * 60_000 };
const CHECKOUT = '/root/keelson';
/** What the README asks for, and what the lab would install from the internet. npm is left out, because the checkout comes with its packages. */
const PACKAGES = ['git', 'make', 'golang-go', ...missingPackages(() => false)];
/** Node strips types with WebAssembly, and optimises that code in other threads. On two CPUs that qemu 7.2 emulates, one start of ten then crashes. */
const PRELOAD = {
  path: '/root/no-tier-up.cjs',
  text: "require('node:v8').setFlagsFromString('--no-wasm-dynamic-tiering --no-wasm-tier-up');",
};

// A virtual machine plays the computer of the README's reader. It reaches no registry, so it gets this checkout and this computer's cache.
describe('on a computer with Debian 13 and cgroup v2', () => {
  let lab: Lab;

  /** Runs a line of shell in the checkout, and returns all its output. */
  async function type(line: string): Promise<string> {
    const script = `export NODE_OPTIONS=--require=${PRELOAD.path}; cd ${CHECKOUT} && { ${line}; } 2>&1`;
    const { code, stdout } = await lab
      .machine('computer')
      .exec(['sh', '-c', script], { allowFailure: true, timeoutMs: LONG.timeout });
    expect(code, `${line}\n${stdout}`).toBe(0);
    return stdout;
  }

  beforeAll(async () => {
    const bundle = await ensureBundleWithoutStore({ software: 'source', withoutUpgrade: true });
    const cached = [await ensureBase(() => undefined), bundle.dir];
    lab = await createLab({
      name: 'e2e-cgroup-v2',
      machines: [{ name: 'computer', kernel: 'own', packages: PACKAGES }],
    });
    const computer = lab.machine('computer');
    // This computer copies much faster than an emulated one.
    await computer.exec(['sync']);
    await computer.powerOff();
    const copy = async (from: string, to: string): Promise<void> => {
      mkdirSync(dirname(join(computer.rootDir, to)), { recursive: true });
      await run(['cp', '-aT', '--', from, join(computer.rootDir, to)]);
    };
    await copy(join(import.meta.dirname, '..'), CHECKOUT);
    for (const path of cached) await copy(path, join('/root/.cache/keelson', relative(cacheDirectory(), path)));
    await computer.boot();
    await computer.writeFile(PRELOAD.path, PRELOAD.text);
    expect(await type('stat -f -c %T /sys/fs/cgroup')).toBe('cgroup2fs\n');
  }, LONG.timeout);
  afterAll(() => lab?.down());

  it.for(['lab', 'faults'])('the tests of lab/%s.release.e2e.test.ts pass', LONG, async (name) => {
    const vitest = `PATH="$PWD/node_modules/.bin:$PATH" NO_COLOR=1 vitest run --project e2e lab/${name}.release`;
    expect(await type(vitest)).toMatch(/Tests +(\d+) passed \(\1\)/);
  });

  it('make demo ends with a healthy etcd, and make demo-down removes it', LONG, async () => {
    expect(await type('make demo TOPOLOGY=etcd SOFTWARE=source')).toMatch(/^== Done/m);
    expect(await type('make demo-down')).toContain('The demo is removed');
    expect(await type('ls /sys/fs/cgroup')).not.toContain('keelson');
  });
});
