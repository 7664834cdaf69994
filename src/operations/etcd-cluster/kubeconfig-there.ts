import { access } from 'node:fs/promises';
import { KeelsonError } from '../../model/errors.ts';
import { kubectlFiles } from '../credentials/kubeconfig.ts';

/** Throws if no kubeconfig exists. Without this check, kubectl would try localhost and report a misleading connection error. */
export async function mustHaveKubeconfig(env: Readonly<Record<string, string | undefined>>): Promise<void> {
  // In a pod, kubectl uses the pod's service account.
  if (env.KUBERNETES_SERVICE_HOST !== undefined) return;
  const files = kubectlFiles(env);
  for (const file of files) {
    const isThere = await access(file).then(
      () => true,
      (error: NodeJS.ErrnoException) => error.code !== 'ENOENT',
    );
    if (isThere) return;
  }
  throw new KeelsonError('kube.unreachable', `there is no kubeconfig: ${files.join(' and ')} does not exist`, {
    action: 'Name the cluster’s kubeconfig with --kubeconfig, or in KUBECONFIG.',
  });
}
