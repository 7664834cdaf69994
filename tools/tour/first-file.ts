import { clusterTemplate } from '../../src/config/template.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../src/operations/init.ts';
import { withNames } from '../../src/operations/init-machines.ts';

const CONTROL_PLANES = ['10.77.0.20', '10.77.0.21', '10.77.0.22'];
const WORKER = '10.77.0.30';

export const INIT = `init --name lab --control-plane ${CONTROL_PLANES.join(',')} --worker ${WORKER}`;

/** Returns the file that {@link INIT} writes, without the line for editors. The command itself would start ssh, to read the user's ssh_config. */
export function firstFile(): string {
  return clusterTemplate({
    name: 'lab',
    kubernetesVersion: DEFAULT_KUBERNETES_VERSION,
    hosts: withNames([
      ...CONTROL_PLANES.map((address) => ({ address, role: 'control-plane' }) as const),
      { address: WORKER, role: 'worker' },
    ]),
    topology: 'stacked',
    user: 'root',
    source: 'packages',
  });
}
