import { rm } from 'node:fs/promises';
import { digestTree } from '../files/digest.ts';
import { makePrivateFolder } from '../files/private-folder.ts';
import { KeelsonError } from '../model/errors.ts';
import { isMap, parseJson } from '../model/fields.ts';
import type { ChartInstalled, ChartRequest, KubeCall } from '../ports/kube-api.ts';
import { helmMajor, runHelm } from './helm.ts';
import type { LinksOptions } from './links.ts';
import { startLoopbackProxy } from './loopback-proxy.ts';

/** The time limit for a dry run, which every plan with a changed chart waits for. */
const DRY_RUN_MS = 120_000;

/** Runs `helm upgrade --install` against one API server. With `dryRun`, helm reads the cluster and changes nothing. */
export async function helmUpgrade(
  options: LinksOptions,
  call: KubeCall,
  request: ChartRequest,
  dryRun: boolean,
): Promise<ChartInstalled> {
  const { name, namespace, path, values, labels, timeoutMs } = request;
  if ((await digestTree(path).catch(() => null)) !== request.sha256)
    throw new KeelsonError('plan.stale', `the chart ${path} has changed since the plan was made`);
  const args = [
    ...['upgrade', name, path, '--install', `--namespace=${namespace}`, '--create-namespace', '--output=json'],
    // Without --reset-values, helm would keep the old values when there are none any more.
    ...['--reset-values', '--skip-crds', `--timeout=${Math.ceil(timeoutMs / 1000)}s`],
    ...Object.entries(labels).map(([label, value]) => `--labels=${label}=${value}`),
    // With server-side apply, Helm 4 refuses an upgrade once a person or a controller has changed one of the chart's fields.
    ...((await helmMajor()) >= 4 ? ['--server-side=false'] : []),
    ...(dryRun ? ['--dry-run=server'] : []),
  ];
  const cache = await makePrivateFolder();
  const proxy = await startLoopbackProxy(options, call);
  try {
    const env = { HELM_KUBEAPISERVER: proxy.url, KUBECACHEDIR: cache };
    const result = await runHelm(args, {
      values,
      env,
      signal: call.signal,
      ...(dryRun ? { withinMs: DRY_RUN_MS } : {}),
    });
    if (result.is === 'failed') {
      proxy.throwIfUnreachable();
      return { is: 'failed', message: result.message.replaceAll(proxy.url, '') };
    }
    const release = parseJson(result.stdout.slice(result.stdout.indexOf('{')));
    return { is: 'ok', manifest: isMap(release) && typeof release.manifest === 'string' ? release.manifest : '' };
  } finally {
    proxy.close();
    await rm(cache, { recursive: true, force: true });
  }
}
