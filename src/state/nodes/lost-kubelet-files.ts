import { FIRST_WITH_LOCAL_SOCKET } from '../../desired/kubernetes-versions.ts';
import { paths } from '../../desired/paths.ts';
import type { NodeFact, View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { minorOf } from '../../model/version.ts';
import { parsedFields, textAt } from '../../render/fields.ts';
import { hasForeignKubelet } from '../adoption/adopted.ts';
import { wasEverComplete } from '../cluster-complete.ts';
import { factIfKnown, fileExists, textOn } from '../fact.ts';
import { lacksKubeletCertificate } from '../keys/lost-kubelet-certificate.ts';

/** Returns those of kubeadm's files in /var/lib/kubelet that are missing, empty or damaged, on a machine that has finished its join. */
export function lostKubeletFiles(view: View, on: HostId): readonly string[] {
  const [node, files] = [factIfKnown(view.facts, on, 'node'), factIfKnown(view.facts, on, 'files')];
  if (files === undefined || node?.kubeletConfigured !== true || node.kubeadmPids.length > 0) return [];
  const hasJoined = node.kubeletCertificate || lacksKubeletCertificate(view, on);
  if (!hasJoined || !wasEverComplete(view) || hasForeignKubelet(view, on)) return [];
  const instance = hasInstanceConfig(view, on) ? [paths.kubeletInstanceConfig] : [];
  return [paths.nodeKubeletConfig, paths.kubeletFlags, ...instance].filter(
    (path) => !fileExists(files, path) || (files.at.get(path)?.is === 'file' && !files.text.has(path)),
  );
}

/** Whether the node has a kubelet.conf that parses. */
export function hasKubeletKubeconfig(node: NodeFact): boolean {
  return node.kubeconfigs.has('kubelet') && node.kubeletKubeconfigDamaged !== true;
}

/** Whether the node should have that file. kubeadm writes it together with the socket in config.yaml, so a node whose upgrade has not come so far has neither. */
function hasInstanceConfig(view: View, on: HostId): boolean {
  const kubeadm = factIfKnown(view.facts, on, 'tools')?.get('kubeadm')?.version;
  const gate = view.desired.config.spec.controlPlane?.featureGates.NodeLocalCRISocket;
  if (!kubeadm || !(gate ?? minorOf(kubeadm) >= FIRST_WITH_LOCAL_SOCKET)) return false;
  const config = textOn(view, on, paths.nodeKubeletConfig);
  return config === undefined || textAt(parsedFields(config), ['containerRuntimeEndpoint']) !== undefined;
}
