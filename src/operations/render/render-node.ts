import { CERTIFICATE_MODE, etcdCa, etcdClientCertificateOf, KEY_MODE } from '../../desired/certificates.ts';
import { controlPlaneCertificateFiles } from '../../desired/cluster-keys.ts';
import { generatedFiles } from '../../desired/component-files.ts';
import { kubeletFlagsOf } from '../../desired/kubelet.ts';
import type { Node } from '../../desired/nodes.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { tomlText, withSettings } from '../../render/containerd-merge.ts';
import { ownKubeletFiles } from '../../state/nodes/own-kubelet.ts';
import { sharedKeys } from '../../steps/kubernetes/control-plane/cluster-keys.ts';
import { fileSetsOn } from '../../steps/kubernetes/control-plane/component-files.ts';
import { patchFiles } from '../../steps/kubernetes/kubeadm/kubeadm-patches.ts';
import { dropInSettings } from '../../steps/machine/containerd-settings.ts';
import type { Rendered } from './render.ts';

const MADE = 'made by the first apply';
const SEALED = 'a private key: made by apply, never rendered';

/**
 * Returns the files that `keelson render` adds for a control plane or a worker: patches, shared keys and kubeadm's configuration. The caller adds the kubelet's
 * configuration file and its systemd drop-in.
 */
export function renderedNode(view: View, node: Node): readonly Rendered[] {
  const patches = [
    ...[...patchFiles(view, node.host), ...ownKubeletFiles(view, node.host)].map(({ path, mode, content }) => ({
      path,
      mode,
      content: typeof content === 'string' ? content : null,
    })),
    ...mergedParts(view, node),
  ];
  if (node.role === 'worker') return patches;
  const { desired } = view;
  return [
    ...sharedKeys(view).flatMap(({ public: path, key, half }): Rendered[] => [
      { path, mode: CERTIFICATE_MODE, content: half, ...(half === null ? { note: MADE } : {}) },
      { path: key, mode: KEY_MODE, content: null, note: SEALED },
    ]),
    ...(desired.config.spec.etcd.topology === 'stacked' ? [] : clientOfEtcd(view, node)),
    ...controlPlaneCertificateFiles.flatMap(({ certPath, keyPath }): Rendered[] => [
      { path: certPath, mode: CERTIFICATE_MODE, content: null, note: 'issued by kubeadm on the machine' },
      { path: keyPath, mode: KEY_MODE, content: null, note: 'issued by kubeadm on the machine' },
    ]),
    ...patches,
    ...fileSetsOn(view, node.host).flatMap(({ folder, files }) =>
      files.map(({ name }): Rendered => {
        const file = { path: `${folder}/${name}`, mode: '600' };
        const content = generatedFiles(desired.config, desired.files).get(name);
        return content !== undefined
          ? { ...file, content }
          : { ...file, content: null, note: 'a copy of your file, which may hold secrets: never rendered' };
      }),
    ),
    {
      path: 'kubeadm.yaml',
      mode: '600',
      content: desired.controlPlanes.get(node.host) ?? null,
      note: 'not a file on the machine: kubeadm reads it from standard input to generate the API server, controller manager and scheduler',
    },
  ];
}

/** Returns the kubelet flags and containerd settings from cluster.yaml. On the machine they are merged into files with other content. */
function mergedParts({ desired }: View, { host }: Node): Rendered[] {
  const flags = [...kubeletFlagsOf(desired, host)].map(([name, value]) => `--${name}=${value}\n`).join('');
  const settings = dropInSettings(desired, host);
  const containerd = settings.length === 0 ? '' : tomlText(withSettings({ version: 3 }, settings), '');
  return [
    { path: 'kubelet-flags.txt', content: flags, into: paths.kubeletFlags },
    { path: 'containerd.toml', content: containerd, into: paths.containerdConfig },
  ]
    .filter(({ content }) => content !== '')
    .map(({ into, ...part }) => ({ ...part, mode: '644', note: `not a file on the machine: merged into ${into}` }));
}

function clientOfEtcd({ desired: { caCertificate } }: View, node: Node): Rendered[] {
  const { certPath, keyPath, commonName } = etcdClientCertificateOf(node);
  return [
    {
      path: etcdCa.certPath,
      mode: CERTIFICATE_MODE,
      content: caCertificate,
      ...(caCertificate === null ? { note: MADE } : {}),
    },
    { path: certPath, mode: CERTIFICATE_MODE, content: null, note: `issued by apply: CN=${commonName}` },
    { path: keyPath, mode: KEY_MODE, content: null, note: SEALED },
  ];
}
