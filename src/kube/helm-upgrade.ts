import { rm } from 'node:fs/promises';
import { digestTree } from '../files/digest.ts';
import { makePrivateFolder } from '../files/private-folder.ts';
import { KeelsonError } from '../model/errors.ts';
import { isMap, parseJson } from '../model/fields.ts';
import type { ChartInstalled, ChartRequest, KubeCall } from '../ports/kube-api.ts';
import { helmVersion, runHelm } from './helm.ts';
import type { LinksOptions } from './links.ts';
import { startLoopbackProxy } from './loopback-proxy.ts';

/** The time limit for helm's dry run. When a chart has changed, planning has to wait for this dry run. */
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
  const version = await helmVersion();
  const args = [
    'upgrade',
    name,
    path,
    '--install',
    `--namespace=${namespace}`,
    '--create-namespace',
    '--output=json',
    // Without `--reset-values`, helm would keep the release's previous values after the user has removed all values.
    '--reset-values',
    '--skip-crds',
    `--timeout=${Math.ceil(timeoutMs / 1000)}s`,
    ...Object.entries(labels).map(([label, value]) => `--labels=${label}=${value}`),
    // Helm 4's server-side apply refuses an upgrade once a person or a controller has changed one of the chart's fields.
    ...(version >= 400 ? ['--server-side=false'] : []),
  ];
  const cache = await makePrivateFolder();
  const proxy = await startLoopbackProxy(options, call);
  try {
    const env = { HELM_KUBEAPISERVER: proxy.url, KUBECACHEDIR: cache };
    const how = { values, env, signal: call.signal };
    // An interrupted installation may have left custom resources behind. When helm installs the release again, it updates them only with `--take-ownership`.
    // That flag also turns off helm's check of who owns the objects. So a dry run without the flag makes that check first.
    const adopts = request.isNew && version >= 318;
    const tried =
      dryRun || adopts ? await runHelm([...args, '--dry-run=server'], { ...how, withinMs: DRY_RUN_MS }) : null;
    const result =
      tried !== null && (dryRun || tried.is === 'failed')
        ? tried
        : await runHelm([...args, ...(adopts ? ['--take-ownership'] : [])], how);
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
