import type { Fact, HostFactName } from '../../facts/types.ts';
import { finding } from '../../model/finding.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import type { StatusCheck } from './types.ts';

/** Names of facts for messages. */
const NAMES: Readonly<Record<HostFactName, string>> = {
  machine: 'the machine',
  record: 'which cluster it belongs to',
  files: 'its files',
  units: 'its services',
  tools: 'its programs',
  runtime: 'the container runtime',
  images: 'its images',
  manifests: 'the etcd manifest of its kubeadm',
  etcdProcess: 'etcd’s process',
  artefacts: 'the binaries of the bundle',
  foundSoftware: 'other binaries at the paths of the bundle’s binaries',
  etcdData: 'etcd’s data',
  node: 'its state as a Kubernetes node',
  components: 'the control plane manifests of its kubeadm',
  balancer: 'its addresses',
  balancerUse: 'the configuration of its haproxy and keepalived',
  endpoint: 'the connection to the endpoint',
  endpointName: 'the endpoint’s name',
  formerPeers: 'machines that have left',
  traits: 'its holds',
};

/** Reports facts that could not be read although the machine answers. Other findings report machines that do not answer. */
export const unread: StatusCheck = ({ view }) =>
  [...view.facts.hosts].flatMap(([host, facts]) => {
    if (facts.machine.is !== 'known') return [];
    const unknown = (Object.keys(NAMES) as HostFactName[]).flatMap((name) => {
      const fact: Fact<unknown> = facts[name];
      return fact.is === 'unknown' ? [{ what: NAMES[name], because: fact.because }] : [];
    });
    return [...Map.groupBy(unknown, ({ because }) => because)].map(([because, same]) =>
      finding(
        'check.unknown',
        'warning',
        `keelson could not read the following on ${host}: ${joinWords(same.map(({ what }) => what))} (${sanitizedLine(because)})`,
        { host, action: `Check the memory and the disks of ${host}, then run keelson status again.` },
      ),
    );
  });
