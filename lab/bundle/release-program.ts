import { chmod, rename } from 'node:fs/promises';
import { startFetching } from '../../src/operations/bundle/fetching.ts';
import { httpClient } from '../../src/operations/bundle/http.ts';
import { registryClient } from '../../src/operations/bundle/registry.ts';
import { kubernetesRelease } from '../../src/operations/bundle/releases.ts';
import { patience } from '../../src/operations/bundle/retry.ts';
import type { Architecture } from './manifest.ts';

/** Downloads one of Kubernetes' binaries as `keelson bundle create` does, with its checksum. KEELSON_KUBERNETES_MIRROR names another server. */
export async function takeFromRelease(
  name: string,
  version: string,
  architecture: Architecture,
  workDir: string,
  output: string,
): Promise<void> {
  const release = kubernetesRelease(name, version, architecture);
  const mirror = process.env.KEELSON_KUBERNETES_MIRROR;
  const mirrors = new Map(mirror ? [[new URL(release.url).host, new URL(mirror)]] : []);
  const http = httpClient(process.env);
  const store = { folder: workDir, patience: { ...patience, attempts: 3 }, onBytes: () => undefined };
  const registry = registryClient(http, mirrors, patience);
  try {
    const fetching = startFetching({ http, registry, mirrors, store }, new AbortController().signal);
    await rename(await fetching.release(release), output);
    await chmod(output, 0o755);
  } finally {
    http.close();
  }
}
