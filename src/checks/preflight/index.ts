import type { Finding } from '../../model/finding.ts';
import { lackingRestoreImages } from '../../state/etcd/restore-image.ts';
import { guarded } from '../finding.ts';
import { containerdVersion } from './containerd-version.ts';
import { diskSpace, fileSystem, fsync } from './disk.ts';
import { kernel } from './kernel.ts';
import { kubernetesSettings } from './kubernetes-settings.ts';
import { endpoint, endpointName, routerId } from './load-balancer.ts';
import { address, foreignEtcd, foreignNode, forwarding, hostKeys, peers, ports } from './network.ts';
import { memory, networks, processors } from './node.ts';
import { byHand, curlVersion, installable, signingKey } from './packages.ts';
import {
  afterNextBoot,
  architecture,
  cgroupVersion,
  clock,
  hostname,
  operatingSystem,
  swap,
  systemd,
  tools,
} from './platform.ts';
import { firewalld, selinux } from './red-hat.ts';
import { pullable } from './registries.ts';
import { cgroupDriver, images, oomScore, runtime, versions } from './software.ts';
import {
  bootSettings,
  kubeletArguments,
  podNetworkSettings,
  proxies,
  resolver,
  routeToServices,
} from './surroundings.ts';
import type { Check, CheckInput } from './types.ts';
import { unknown } from './unknown.ts';

/**
 * All checks that run before a cluster is created. The report also contains the planner's refusals, so these problems need no check here: the same machine
 * listed twice, foreign data, and machines of another cluster.
 */
export const checks: readonly Check[] = [
  systemd,
  architecture,
  operatingSystem,
  tools,
  cgroupVersion,
  kernel,
  cgroupDriver,
  swap,
  afterNextBoot,
  runtime,
  containerdVersion,
  oomScore,
  versions,
  kubernetesSettings,
  images,
  pullable,
  { code: 'backup.restore-image', judge: ({ view }) => lackingRestoreImages(view) },
  installable,
  signingKey,
  byHand,
  curlVersion,
  ports,
  address,
  forwarding,
  peers,
  clock,
  hostKeys,
  hostname,
  diskSpace,
  fileSystem,
  fsync,
  foreignEtcd,
  foreignNode,
  processors,
  memory,
  networks,
  podNetworkSettings,
  kubeletArguments,
  routeToServices,
  resolver,
  proxies,
  bootSettings,
  firewalld,
  selinux,
  routerId,
  endpoint,
  endpointName,
  unknown,
];

export function preflightFindings(input: CheckInput): Finding[] {
  return checks.flatMap((check) => guarded(check.code, 'error', () => check.judge(input)));
}
