import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ownArchitecture } from '../../lab/bundle/index.ts';
import { DEFAULT_VERSION } from '../../src/model/kubernetes/minors.ts';
import { kubernetesRelease } from '../../src/operations/bundle/releases.ts';
import { publishRelease } from '../../test/releases/publish.ts';
import { serveReleases } from '../../test/releases/server.ts';
import { chooseSoftware, describeChoice, fetchKubernetes, orCompiled } from './software.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-software-'));
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

it('takes conda-forge where micromamba exists, otherwise the release files, and says why', async () => {
  vi.stubEnv('PATH', folder);
  const line = async (given: string) => describeChoice(await chooseSoftware(given));
  expect(await line('')).toContain(`${DEFAULT_VERSION}, from the release files, because micromamba is not installed`);
  await expect(line('conda')).rejects.toThrow('needs micromamba');
  writeFileSync(join(folder, 'micromamba'), '#!/bin/sh\n', { mode: 0o755 });
  expect(await line('')).toContain('v1.34.3, from conda-forge, because micromamba is installed');
  expect(await line('source')).toBe(`Kubernetes ${DEFAULT_VERSION}, compiled from source, because of SOFTWARE=source`);
  await expect(line('release')).rejects.toThrow('conda, releases, source');
});

describe('release files', () => {
  const names = 'kubeadm kubelet kubectl kube-apiserver kube-controller-manager kube-scheduler kube-proxy'.split(' ');
  const choice = { software: 'releases', why: '', mayCompile: true } as const;
  const inCache = (name: string) => globSync(join(folder, 'cache/programs/*', name));

  beforeEach(async () => {
    mkdirSync(join(folder, 'served'));
    for (const name of names) {
      writeFileSync(join(folder, name), `#!/bin/sh\necho ${name}\n`);
      const release = kubernetesRelease(name, DEFAULT_VERSION, ownArchitecture());
      await publishRelease(join(folder, 'served'), release, () => join(folder, name));
    }
    const served = await serveReleases(join(folder, 'served'));
    vi.stubEnv('KEELSON_KUBERNETES_MIRROR', served.url);
    vi.stubEnv('KEELSON_CACHE', join(folder, 'cache'));
    vi.stubEnv('no_proxy', '127.0.0.1');
    return served.close;
  });

  it('arrive in the cache', async () => {
    expect(await orCompiled(choice, () => undefined, fetchKubernetes)).toBe('releases');
    for (const name of names) expect(readFileSync(inCache(name)[0] ?? '', 'utf8')).toContain(`echo ${name}\n`);
  });

  it('with a wrong checksum give way to a build, unless SOFTWARE asks for them', async () => {
    for (const path of globSync(join(folder, 'served/**/kubelet'))) writeFileSync(path, 'damaged');
    const lines: string[] = [];
    const say = (line: string) => void lines.push(line);
    expect(await orCompiled(choice, say, fetchKubernetes)).toBe('source');
    expect(lines).toEqual([expect.stringContaining('SHA-256'), expect.stringContaining('compiled from source')]);
    await expect(orCompiled({ ...choice, mayCompile: false }, say, fetchKubernetes)).rejects.toThrow('SHA-256');
    expect(inCache('kubelet')).toEqual([]);
  });
});
