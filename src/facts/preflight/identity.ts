import { paths } from '../../desired/paths.ts';
import { inspectFiles, readFiles } from '../../ports/commands/files/files.ts';
import { parseInspected, parseTexts } from '../files.ts';
import { defineProbe, only } from '../probe.ts';

const HOST_KEYS = ['ed25519', 'ecdsa', 'rsa'].map((type) => `/etc/ssh/ssh_host_${type}_key.pub`);

/** Reads the SSH host keys at sshd's default paths. Host keys at other paths are not found. */
export const hostKeysProbe = defineProbe<readonly string[]>({
  commands: () => [readFiles(HOST_KEYS)],
  parse: (results) =>
    [...parseTexts(only(results).stdout).values()]
      .map((text) => text.trim().split(/\s+/).slice(0, 2).join(' '))
      .filter((key) => key.includes(' ')),
});

/** kubeadm writes the first two files on every node, and the third on a control plane. */
const NODE_FILES = ['/etc/kubernetes/kubelet.conf', paths.bootstrapKubeconfig, '/etc/kubernetes/admin.conf'];

export const nodeFilesProbe = defineProbe<readonly string[]>({
  commands: () => [inspectFiles(NODE_FILES)],
  parse: (results) => [...parseInspected(only(results).stdout).keys()],
});
