import { paths } from '../../desired/paths.ts';
import { KUBELET } from '../../desired/units.ts';
import { removePaths } from '../../ports/commands/files/files.ts';
import { kubeletLacks, kubeletMark, needsRestart } from '../../state/keys/kubelet-keys.ts';
import { restartReplacesPods } from '../../state/nodes/pod-cgroup.ts';
import { blockedRestart } from '../drain/displaced-pods.ts';
import { issueKubeletCertificate } from '../kubernetes/kubelet/kubelet-certificate.ts';
import { kubeconfigOf } from '../kubernetes/kubelet/node-kubeconfig.ts';
import { runningConfig } from '../kubernetes/kubelet/node-kubelet.ts';
import { restartKubelet } from '../kubernetes/kubelet/restart-kubelet.ts';
import { restartRisk, verdictFor } from '../lib/compare.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';

/**
 * In a key rotation, gives a node the Kubernetes CAs and a new certificate, and restarts its kubelet, which reads kubelet.conf only at startup. The step runs
 * after all control planes have their keys, so that the kubelet's pods get service account tokens from the current signing key.
 */
export const kubeletKeys = defineStep({
  kind: 'kubelet-keys',
  risk: 'safe',
  attempts: 2,
  settleMs: 10_000,
  title: (_params, on) => `give the kubelet of ${on} the cluster’s current keys`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'units' },
    { on, fact: 'node' },
    { on, fact: 'traits' },
    'vault',
  ],
  judge: (_params, view, on) => {
    const lacks = kubeletLacks(view, on);
    const restarts = needsRestart(lacks);
    const blocked = restarts ? blockedRestart(view, on) : null;
    if (blocked !== null) return blocked;
    const replaces = restarts && restartReplacesPods(view, on, runningConfig(view, on));
    const pods = replaces ? ', which replaces the containers of its pods' : ' (containers keep running)';
    const summaries = [
      ...(lacks.caFile ? [`change the CAs in ${paths.kubernetesCa}`] : []),
      ...(lacks.kubeconfig ? ['make /etc/kubernetes/kubelet.conf again, with the current CAs'] : []),
      ...(lacks.certificate ? ['issue a client certificate for the kubelet'] : []),
      ...(restarts ? [`restart ${KUBELET}${pods}${lacks.tokens ? ': it gets new tokens for its pods' : ''}`] : []),
      ...lacks.left.map((path) => `remove ${path}`),
    ];
    return verdictFor(
      summaries.map((summary) => ({ summary })),
      replaces ? restartRisk(view, on) : 'safe',
    );
  },
  apply: async (_params, ctx, view, on) => {
    const lacks = kubeletLacks(view, on);
    const content = view.desired.clusterKeys.get('kubernetes-ca') ?? '';
    const mark = { path: paths.kubeletKeys, mode: '600' };
    // The marker file is emptied first, and filled only after the kubelet's restart. If this run is interrupted in between, the next run sees that the restart
    // is still due.
    if (needsRestart(lacks)) await placeFiles(ctx, view, on, [{ ...mark, content: '{}\n' }]);
    if (lacks.caFile) await placeFiles(ctx, view, on, [{ path: paths.kubernetesCa, content, mode: '644' }]);
    if (lacks.left.length > 0) await runOrThrow(ctx, removePaths(lacks.left));
    if (!needsRestart(lacks)) return;
    if (lacks.kubeconfig) await ctx.host.putFiles([kubeconfigOf(view, on)], ctx.signal);
    if (lacks.certificate) await issueKubeletCertificate(ctx, view, on);
    await restartKubelet(ctx, view, on, runningConfig(view, on));
    await placeFiles(ctx, view, on, [{ ...mark, content: `${JSON.stringify(kubeletMark(view))}\n` }]);
  },
});
