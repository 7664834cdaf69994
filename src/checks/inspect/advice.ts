import type { ErrorCode } from '../../model/codes.ts';
import type { Finding } from '../../model/finding.ts';

const SHRINK = 'Run etcdctl defrag on one member at a time, or raise --quota-backend-bytes.';

export const LOGS = 'Read /var/log/pods/kube-system_* and journalctl -u kubelet there to see why.';

const MANIFEST = 'Correct what the message names, on the machine or in the manifest in /etc/kubernetes/manifests.';

const RESTART =
  'Run systemctl restart containerd kubelet there. If that does not help, reset the node, and join it again.';

const BY_HAND: Partial<Record<ErrorCode, string>> = {
  'status.member-down': `${MANIFEST} Delete no data directory.`,
  'status.api-server': MANIFEST,
  'status.api-server-unknown': LOGS,
  'status.no-api-server': LOGS,
  'status.component': MANIFEST,
  'status.kubelet': 'Correct what the kubelet’s error names, and run systemctl restart kubelet there.',
  'status.container-runtime': 'Correct what containerd’s error names, and run systemctl restart containerd there.',
  'status.node-not-ready': RESTART,
  'node.no-pod': RESTART,
  'status.workload': 'Run kubectl -n kube-system get all to see what is missing or fails, and repair it.',
  'status.alarm-nospace': `${SHRINK} Then run etcdctl alarm disarm.`,
  'status.alarm-corrupt':
    'First save a copy of each etcd member’s data directory. Then follow the page “Data Corruption” on etcd.io.',
  'status.policies-ignored': 'Install a controller that enforces them beside flannel, such as kube-network-policies.',
  'status.certificate-damaged':
    'Put the file back from a backup, or issue it again as the page “Troubleshooting kubeadm” or “Certificate Management with kubeadm” on kubernetes.io says.',
  'status.kubeconfig-missing':
    'Put the file back from a backup, or write it again with kubeadm init phase kubeconfig. A worker can join again instead.',
  'status.reboot-asked': 'Drain and reboot one machine at a time.',
  'status.kubernetes-support': 'Plan an upgrade: see Next version in this report.',
  'check.address': 'Give the machine this address again, unless a NAT leads from the address to the machine.',
  'node.network': 'Check clusterDNS, resolvConf and the serving certificate of the kubelet there, and the DNS server.',
  'status.database-size': SHRINK,
};

const NEEDS_CLUSTER_FILE =
  /keelson (?:apply|check|plan|reboot|restore|rotate|status|test)\b|cluster\.yaml|\bspec\.\w|\.extra(?:Args|Volumes)/;

/** Returns the code that `inspect` reports. It has fewer codes than `status`. */
function codeOf({ code, host }: Finding): ErrorCode {
  if (code === 'status.api-server-unknown') return host === undefined ? 'status.no-api-server' : 'status.api-server';
  return code === 'status.no-leader' ? 'status.quorum-lost' : code;
}

/** Replaces advice that needs a cluster.yaml. The checks that `inspect` shares with other commands are written for a cluster that keelson manages. */
export function withAdviceByHand<T extends Finding>(found: T): T {
  const byHand = BY_HAND[found.code] ?? 'Correct this, and run keelson inspect again.';
  return { ...found, code: codeOf(found), action: NEEDS_CLUSTER_FILE.test(found.action) ? byHand : found.action };
}
