import { ETCD_SERVICE } from '../../desired/installers.ts';
import { paths } from '../../desired/paths.ts';
import { LOCAL_HAPROXY } from '../../desired/units.ts';
import { haproxyBackends } from '../../render/haproxy.ts';
import { keepalivedAddresses } from '../../render/keepalived.ts';
import { kubeVipAddresses } from '../../render/kube-vip.ts';
import { localHaproxyBinds } from '../../render/local-haproxy.ts';
import { bootstrapOf, KUBECONFIG, kubeletOf, type SimKubelet, type SimLogin } from './kubelet.ts';
import type { SimMachine } from './machine.ts';

const STATIC_POD = /^\/etc\/kubernetes\/manifests\/.+\.yaml$/;
const SERVERS = [ETCD_SERVICE, 'keepalived.service'];

/** What the simulation asks of every machine in each update. */
export interface Outline {
  readonly up: boolean;
  /** Whether the machine has no static pod, runs neither etcd nor keepalived, and has no unit that keeps restarting. Most workers are plain. */
  readonly isPlain: boolean;
  /** The addresses in the configuration of keepalived or kube-vip. */
  readonly virtualIps: readonly string[];
  /** The `address:port` of each listener of the local load balancer, and the addresses of its API servers, as the running process has loaded them. */
  readonly local: { binds: readonly string[]; servers: readonly string[] } | null;
  readonly kubelet: SimKubelet | null;
  /** The login of a kubelet that has only a bootstrap token. */
  readonly joining: SimLogin | null;
}

/** Returns the machine's outline, which is computed again only after its files, units or power have changed. Most of a thousand machines are idle in any update. */
export function outlineOf(machine: SimMachine): Outline {
  if (machine.outline?.up !== machine.up) machine.outline = outline(machine);
  return machine.outline;
}

function outline(machine: SimMachine): Outline {
  const { up, files, units } = machine;
  const isPlain =
    ![...files.keys()].some((path) => STATIC_POD.test(path)) &&
    ![...units].some(([name, { state }]) => state === 'activating' || (state === 'active' && SERVERS.includes(name)));
  const loaded = units.get('keepalived.service')?.readAtStart.get(paths.keepalivedConfig);
  const virtualIps = [
    ...keepalivedAddresses(loaded ?? files.get(paths.keepalivedConfig)?.content ?? ''),
    ...kubeVipAddresses(files.get(paths.kubeVipManifest)?.content ?? ''),
  ];
  return {
    up,
    isPlain,
    virtualIps,
    local: localBalancerIn(units.get(LOCAL_HAPROXY)?.readAtStart.get(paths.localHaproxyConfig)),
    kubelet: kubeletOf(machine),
    joining: files.has(KUBECONFIG) ? null : bootstrapOf(machine),
  };
}

function localBalancerIn(config: string | undefined): Outline['local'] {
  if (config === undefined) return null;
  return { binds: localHaproxyBinds(config), servers: haproxyBackends(config).map(({ address }) => address) };
}
