import { CERTIFICATE_MODE } from '../../desired/certificates.ts';
import { podTrust } from '../../desired/company-ca.ts';
import { staticPodComponents } from '../../desired/components.ts';
import { signerOf } from '../../desired/key-rotation.ts';
import { paths } from '../../desired/paths.ts';
import { setAuthorities } from '../../ports/commands/kubeadm/kubeadm.ts';
import { factOf } from '../../state/fact.ts';
import { earlierCasOn } from '../../state/keys/ca-renewal.ts';
import { prepareRestart } from '../kubernetes/control-plane/control-plane-component.ts';
import { kubeconfigPath, kubeVipRestart } from '../kubernetes/control-plane/control-plane-kubeconfigs.ts';
import { verdictFor } from '../lib/compare.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';
import { withKubeVipRestart } from '../load-balancer/kube-vip.ts';

/**
 * Replaces the earlier certificates of renewed CAs in a node's files. It edits the kubeconfigs, because new ones would name addresses of cluster.yaml that
 * may not be in use yet. Later steps restart the kubelet and the static pods.
 */
export const caCertificates = defineStep({
  kind: 'ca-certificates',
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `give the renewed CAs to ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'node' }, 'vault'],
  judge: (_params, view, on) => {
    const { files, kubeconfigs } = earlierCasOn(view, on);
    const changed = [...files.map(({ path }) => path), ...kubeconfigs.map(kubeconfigPath)];
    return verdictFor([
      ...changed.map((path) => ({ summary: `replace the CA’s certificate in ${path}` })),
      ...(kubeconfigs.length > 0 ? kubeVipRestart(view, on, kubeconfigs) : []),
    ]);
  },
  apply: async (_params, ctx, view, on) => {
    const { desired } = view;
    const { files, kubeconfigs, hasKubernetesCa } = earlierCasOn(view, on);
    const place = (path: string, content: string, mode = CERTIFICATE_MODE) =>
      placeFiles(ctx, view, on, [{ path, content, mode }]);
    // The restarts are recorded first, because nothing shows afterwards that a process has read the earlier certificate.
    if (hasKubernetesCa) {
      await place(paths.kubeletKeys, '{}\n', '600');
      for (const component of staticPodComponents) await prepareRestart(ctx, view, on, component);
      if (factOf(view, on, 'files').text.has(paths.trustedCas)) await place(paths.trustedCas, podTrust(desired));
    }
    for (const { name, path } of files) await place(path, signerOf(desired, name));
    if (kubeconfigs.length === 0) return;
    const edit = async (): Promise<void> => {
      await runOrThrow(ctx, setAuthorities(signerOf(desired, 'kubernetes-ca'), kubeconfigs.map(kubeconfigPath)));
    };
    await (kubeVipRestart(view, on, kubeconfigs).length > 0 ? withKubeVipRestart(ctx, view, on, edit) : edit());
  },
});
