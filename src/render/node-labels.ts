/** The kubelet resets this label to its own value at each start, so a change after the registration would be lost. Source: kubelet's updateDefaultLabels. */
const PUT_BACK = 'node.kubernetes.io/instance-type';

export type Labels = Readonly<Record<string, string>>;

export interface LabelsByWriter {
  /** Labels that the kubelet sets when it registers its node. So the node has them before any pod is scheduled there. */
  kubelet: Labels;
  /** Labels that an administrator sets after the node was registered. */
  administrator: Labels;
}

/**
 * Splits a node's labels into those that the kubelet may set, and those that an administrator must set. A kubelet with a forbidden label in its arguments does
 * not start, and the API server would refuse the label. This restriction keeps a compromised machine from attracting pods with a label such as
 * `node-role.kubernetes.io/control-plane`.
 *
 * Zone and region also go to the administrator, because the kubelet would undo later changes at each start. Until they are set, no pod that requires a zone
 * runs on the node. Source: kubelet's check of --node-labels, and the admission plug-in NodeRestriction.
 */
export function labelsByWriter(labels: Labels): LabelsByWriter {
  const entries = Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1));
  return {
    kubelet: Object.fromEntries(entries.filter(([name]) => mayKubelet(name))),
    administrator: Object.fromEntries(entries.filter(([name]) => !mayKubelet(name))),
  };
}

function mayKubelet(name: string): boolean {
  const prefix = name.includes('/') ? name.slice(0, name.indexOf('/')) : '';
  if (!isIn(prefix, 'kubernetes.io') && !isIn(prefix, 'k8s.io')) return true;
  return name !== PUT_BACK && (isIn(prefix, 'kubelet.kubernetes.io') || isIn(prefix, 'node.kubernetes.io'));
}

function isIn(prefix: string, domain: string): boolean {
  return prefix === domain || prefix.endsWith(`.${domain}`);
}
