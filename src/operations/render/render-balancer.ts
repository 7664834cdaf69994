import { runsLocalBalancer } from '../../desired/needed-programs.ts';
import { PROGRAMS } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { localBalancerFiles } from '../../state/network/local-balancer.ts';
import { balancerFiles } from '../../steps/load-balancer/balancer-files.ts';
import type { Nic } from '../../steps/load-balancer/balancer-nic.ts';
import { kubeVipFile } from '../../steps/load-balancer/kube-vip.ts';
import { podFiles } from '../../steps/load-balancer/load-balancer-pods.ts';

/** Returns the load balancer's files for one machine. They contain a placeholder for the network interface, because its name can only be read on the machine. */
export function renderedBalancer(view: View, on: HostId): (FileSpec & { note?: string })[] {
  if (runsLocalBalancer(view.desired, on)) return Object.values(localBalancerFiles(view, on, 'drop'));
  const { loadBalancer, cluster } = view.desired;
  if (loadBalancer === null) return [];
  const own = 'asked-there';
  const nic: Nic = { interface: loadBalancer.interface ?? own, prefixLength: 32, own };
  const asked = 'network interface and prefix length are detected on the machine';
  if (loadBalancer.kind === 'kube-vip') {
    if (!loadBalancer.hosts.includes(on)) return [];
    return [
      { ...kubeVipFile(view, on, nic, 'admin'), note: `${asked}; while kubeadm init runs it has super-admin.conf` },
    ];
  }
  if (!loadBalancer.hosts.some(({ host }) => host === on)) return [];
  const pods = loadBalancer.runs.as === 'static-pod';
  const made = cluster.uid === null ? '; its password is made by the first apply' : '';
  return PROGRAMS.flatMap((program) => {
    const files = pods ? podFiles(view, on, program, nic) : balancerFiles(view, on, program, nic);
    return files.map((file) => (file.path.endsWith('keepalived.conf') ? { ...file, note: `${asked}${made}` } : file));
  });
}
