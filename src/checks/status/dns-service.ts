import { paths } from '../../desired/paths.ts';
import { serviceAddresses } from '../../desired/service-addresses.ts';
import { KUBELET } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import { finding } from '../../model/finding.ts';
import { settingIn } from '../../render/cluster-configuration.ts';
import { flagsOf, flagValue } from '../../render/flags.ts';
import { unitOn } from '../../state/adoption/adopted.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { lostObjects } from '../../state/control-plane/lost-objects.ts';
import { textOn } from '../../state/fact.ts';
import type { StatusCheck } from './types.ts';
import { failingWorkloads } from './workloads.ts';

/** Finds a DNS Service without ready endpoints, whichever program should answer behind it. */
export const dnsService: StatusCheck = ({ view, kubernetes }) => {
  const service = liveCluster(view)?.installed?.dnsService;
  if (service === undefined || service.isServed || kubernetes === null) return [];
  if (view.desired.config.spec.upgrade?.skipCoreDNS === true) return [];
  // Other checks name these causes.
  if (lostObjects(view).some(({ of }) => of === 'coredns')) return [];
  if (failingWorkloads(kubernetes).some(({ name }) => name === 'coredns')) return [];
  if (!isAsked(view, service.address ?? serviceAddresses(view.desired.config).dns)) return [];
  const isMissing = liveCluster(view)?.installed?.absent.some(({ ref }) => ref.kind === 'Service');
  const what = isMissing ? 'is missing' : 'has no ready endpoints';
  const found = finding('status.workload', 'error', `the Service kube-dns ${what}, so DNS lookups in pods fail`, {
    action:
      'Start the DNS server again. This shows what is left of it: kubectl -n kube-system get deployments,daemonsets,services,pods -l k8s-app=kube-dns',
  });
  return [{ ...found, part: 'dns' }];
};

/** Whether some kubelet gives its pods no other DNS address. */
function isAsked(view: View, address: string): boolean {
  return view.desired.nodes.some(({ host }) => {
    const text = textOn(view, host, paths.nodeKubeletConfig);
    const flag = flagValue(flagsOf(unitOn(view, host, KUBELET)?.argv ?? []), 'cluster-dns');
    return text !== undefined && [flag ?? settingIn(text, ['clusterDNS']) ?? []].flat().every((one) => one === address);
  });
}
