import { posix } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { nodeKubeletSettings } from '../../../desired/hardening.ts';
import { registrationOf } from '../../../desired/kubeadm-cluster.ts';
import { paths } from '../../../desired/paths.ts';
import { KUBELET } from '../../../desired/units.ts';
import { parseTexts } from '../../../facts/files.ts';
import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { runRead } from '../../../ports/answer.ts';
import { kubeadmObjects } from '../../../ports/commands/kubeadm/kubeadm.ts';
import { parsedFields } from '../../../render/fields.ts';
import { clusterConfiguration, kubeadmInitConfig } from '../../../render/kubeadm-cluster.ts';
import { merge } from '../../../render/merge.ts';
import { withPatches } from '../../../render/patches.ts';
import { desiredNode, liveCluster } from '../../../state/cluster-view.ts';
import { factOf } from '../../../state/fact.ts';
import { appliedConfig } from '../../../state/last-applied.ts';
import { wrongNodeName } from '../../../state/nodes/kubelet-flags.ts';
import { lostKubeletFiles } from '../../../state/nodes/lost-kubelet-files.ts';
import { ownKubeletFiles } from '../../../state/nodes/own-kubelet.ts';
import { verdictFor } from '../../lib/compare.ts';
import { defineStep } from '../../lib/types.ts';
import { initSettings } from '../kubeadm/init-settings.ts';
import { patchFiles } from '../kubeadm/kubeadm-patches.ts';
import { putBack, putBackChange } from './damaged-files.ts';
import { certificateFault } from './kubelet-certificate.ts';
import { runningConfig } from './node-kubelet.ts';
import { restartKubelet } from './restart-kubelet.ts';

/**
 * Puts back the files that kubeadm has written for a node's kubelet. A dry run of the machine's kubeadm generates them, which needs no API server.
 * config.yaml gets the settings that were last applied, because an edit may need a drain. The follow-up plan applies such edits.
 */
export const kubeletFiles = defineStep({
  kind: 'kubelet-files',
  traits: { putsBack: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 10_000,
  title: (_params, on) => `put back the kubelet’s files on ${on}`,
  reads: (_params, on) => [
    ...(['files', 'units', 'node', 'tools', 'runtime'] as const).map((fact) => ({ on, fact })),
    'kube',
    'vault',
  ],
  judge: (_params, view, on) =>
    verdictFor([
      ...lostFiles(view, on).map((file) => putBackChange(view, on, file)),
      ...(restarts(view, on) ? [{ summary: `restart ${KUBELET} (containers keep running)` }] : []),
    ]),
  apply: async (_params, ctx, view, on) => {
    const answer = await runRead(ctx.host, kubeadmObjects('kubelet-files', dryRunConfig(view, on)), ctx.signal);
    const made = parseTexts(answer.stdout);
    const files = lostFiles(view, on).map((file) => {
      const content = made.get(posix.basename(file.path));
      if (content) return { ...file, content };
      throw new KeelsonError('internal', `kubeadm has generated no ${file.path}`, { host: on });
    });
    await putBack(ctx, view, on, files);
    if (restarts(view, on)) await restartKubelet(ctx, view, on, runningConfig(view, on));
  },
});

function lostFiles(view: View, on: HostId): readonly { path: string; mode: string }[] {
  const isHardened = view.desired.config.spec.hardening !== undefined;
  return lostKubeletFiles(view, on).map((path) => ({
    path,
    mode: isHardened && path === paths.nodeKubeletConfig ? '600' : '644',
  }));
}

/** Later steps start a kubelet that is down, and restart one that lacks its certificate or its name. Only kubeadm reads instance-config.yaml. */
function restarts(view: View, on: HostId): boolean {
  return (
    lostKubeletFiles(view, on).some((path) => path !== paths.kubeletInstanceConfig) &&
    factOf(view, on, 'units').get(KUBELET)?.active === 'active' &&
    certificateFault(view, on) === null &&
    wrongNodeName(view, on) === null
  );
}

/** Returns a configuration with which `kubeadm init phase kubelet-start` writes the same files as the node's join. */
function dryRunConfig(view: View, on: HostId): string {
  const { desired } = view;
  const [init, node, patches] = [initSettings(view, on), desiredNode(view, on), appliedPatches(view, on)];
  const { patchesDirectory: _, kubeletExtraArgs, ...registration } = registrationOf(desired, node);
  const taints = node.taints.map(({ key, value, effect }) => `${key}${value ? `=${value}` : ''}:${effect}`).join(',');
  const ofJoin = node.role === 'worker' && taints !== '' ? [{ name: 'register-with-taints', value: taints }] : [];
  const common =
    parsedFields(liveCluster(view)?.kubeletConfig ?? '') ?? nodeKubeletSettings(appliedConfig(view) ?? desired.config);
  const text = kubeadmInitConfig(
    {
      ...init,
      node: {
        ...registration,
        kubeletExtraArgs: [...ofJoin, ...kubeletExtraArgs],
        ...(patches.length > 0 && { patchesDirectory: paths.patchDirectory }),
      },
      kubelet: merge(common, { authentication: { x509: { clientCAFile: paths.kubernetesCa } } }),
      kubeProxy: null,
    },
    // kubeadm would take a worker's ca.crt, which has no key, for an external CA, and demand a control plane's certificates.
    { ...clusterConfiguration(init.cluster), certificatesDir: '/nonexistent' },
  );
  return withPatches(text, patches);
}

/** Returns the machine's copies of the kubelet's patches, which include the node's own settings. A lost copy is taken from cluster.yaml. */
function appliedPatches(view: View, on: HostId): readonly { name: string; content: string }[] {
  const wanted = [...patchFiles(view, on), ...ownKubeletFiles(view, on)].map(
    ({ path, content }) => [path, String(content)] as const,
  );
  const isUsable = ([path, text]: readonly [string, string]): boolean => {
    const documents = path.startsWith(`${paths.patchDirectory}/kubeletconfiguration`) ? parseAllDocuments(text) : [];
    return documents.length > 0 && documents.every((one) => one.errors.length === 0 && typeof one.toJS() === 'object');
  };
  const all = new Map([...wanted, ...factOf(view, on, 'files').text].filter(isUsable));
  return [...all].map(([path, content]) => ({ name: posix.basename(path), content }));
}
