import { parseDocument } from 'yaml';
import { paths } from '../desired/paths.ts';
import { type Fields, isMap } from '../model/fields.ts';
import { memoize } from '../model/memoize.ts';

/** Returns the fields of a YAML map; none for any other text. A field may occur twice, because Kubernetes' programs accept that. */
const fieldsIn = memoize((text): Fields => {
  try {
    const document = parseDocument(text, { uniqueKeys: false });
    const value: unknown = document.errors.length === 0 ? document.toJS() : null;
    return isMap(value) ? value : {};
  } catch {
    return {};
  }
});

const PARSES = new Map<string, (text: string) => boolean>([
  [paths.nodeKubeletConfig, (text) => fieldsIn(text).kind === 'KubeletConfiguration'],
  [paths.kubeletFlags, (text) => /^\s*KUBELET_KUBEADM_ARGS\s*=(?:[^"]|"[^"]*")/m.test(`${text}\n`)],
  [paths.kubeletInstanceConfig, (text) => typeof fieldsIn(text).containerRuntimeEndpoint === 'string'],
  [paths.kubeletKubeconfig, (text) => [fieldsIn(text).clusters, fieldsIn(text).users].every(Array.isArray)],
]);

/** Whether this is one of kubeadm's files for the kubelet, and does not parse. A power cut can leave null bytes in a file. */
export function isDamagedKubeletFile(path: string, text: string): boolean {
  const parses = PARSES.get(path);
  return parses !== undefined && (text.includes('\0') || !parses(text));
}
