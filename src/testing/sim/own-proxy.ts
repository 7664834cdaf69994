import { PROXY_MANIFESTS } from '../../desired/installers.ts';
import { paths } from '../../desired/paths.ts';
import type { SimMachine } from './machine.ts';

/** The file that stands for a proxy which no manifest starts: a service of the owner, or a pod that does not end. */
export const OTHER_PROXY = '/run/other-proxy';

const PROXIES = [...PROXY_MANIFESTS.map((file) => `${paths.manifestDirectory}/${file}`), OTHER_PROXY];

/** Whether a proxy that is not keelson's has port 6443 of the machine's localhost. */
export function runsOwnProxy({ files }: SimMachine): boolean {
  return PROXIES.some((path) => files.has(path));
}
