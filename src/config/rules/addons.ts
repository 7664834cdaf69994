import { quote } from '../yaml/path.ts';
import type { ConfigRule } from './types.ts';

/** Refuses an add-on that is listed twice, or that cannot work with the other settings. */
export const addons: ConfigRule = ({ spec }) => {
  const listed = (spec?.addons ?? []).map((entry) =>
    typeof entry !== 'object' ? entry : 'file' in entry ? entry.file : undefined,
  );
  const problem = (index: number, message: string, action: string) => ({
    code: 'config.addon' as const,
    path: ['spec', 'addons', index],
    message: `${quote(listed[index] ?? '')} ${message}`,
    action,
  });
  const { kubelet = {}, network = {}, pki = {} } = spec ?? {};
  return listed.flatMap((entry, index) => {
    if (entry === undefined) return [];
    if (listed.indexOf(entry) < index) return problem(index, 'is listed twice', 'remove one of the two');
    if (entry === 'metrics-server' && pki.signKubelets === false && kubelet.serverTLSBootstrap !== true)
      return problem(index, 'refuses kubelets that sign their own certificates', 'remove spec.pki.signKubelets');
    if (entry === 'node-local-dns' && network.serviceSubnet?.split(',')[0]?.includes(':') === true)
      return problem(index, 'is set up only for IPv4', 'list a file with manifests of your own instead');
    return [];
  });
};
