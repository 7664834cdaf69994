import type { Desired } from '../../desired/types.ts';
import { type DeadWebhook, type NewPods, NO_ADDRESS_LEFT } from '../../facts/new-pods.ts';
import { finding } from '../../model/finding.ts';
import { lastWord } from '../../model/shell-word.ts';
import type { Symptom } from '../causes.ts';
import { joinWords, quoted, sanitizedLine } from '../text.ts';
import { hostsOf, ofCluster } from './nodes.ts';

/** The CNI plug-in host-local keeps a file for each address here, with the id of the pod's sandbox in it. */
const RESERVATIONS = '/var/lib/cni/networks';

/** The CNI plug-in bridge says this if an earlier cluster or Node has left its bridge. */
const OTHER_BRIDGE = /cni0\W* already has an IP address different/;
const NEW_BRIDGE = 'Run keelson apply, which removes that bridge, and restarts the node’s pods.';

/** Podman and others keep their networks there too, so the command is given only where keelson knows the network's directory and the runtime. */
function freeAddresses({ podNetwork, criSocket }: Desired): string {
  const isContainerd = criSocket.includes('containerd');
  const sandboxes = 'ctr -n k8s.io containers ls -q';
  const how =
    podNetwork.isFlannel && isContainerd
      ? `On the machine, as root: grep -LF "$(${sandboxes})" ${RESERVATIONS}/cbr0/[0-9a-f]* | xargs -r rm`
      : `In the pod network’s directory there, delete each address file whose sandbox ${isContainerd ? sandboxes : 'the container runtime'} does not list.`;
  return `Free the addresses of pods that are gone. ${how}`;
}

/** Finds what stops new pods although the API and the nodes are ready. */
export const newPods = ofCluster(({ view, newPods: found }, { nodes }) => {
  if (found === undefined) return [];
  const workers = nodes.filter(({ role, ready }) => role === 'worker' && ready === true);
  const cordoned = finding('node.no-pod', 'warning', 'all workers are cordoned, so new pods stay Pending', {
    action: `When their maintenance is over: kubectl uncordon ${workers
      .slice(0, 5)
      .map(({ name }) => sanitizedLine(name))
      .join(' ')}`,
  });
  return [
    ...(found.deadWebhook === null
      ? []
      : [{ ...webhookFinding(found.deadWebhook), on: hostsOf(view, found.deadWebhook.nodes) }]),
    ...nodes.flatMap(({ name, host, ready }): Symptom[] => {
      const error = found.sandboxErrors.get(name);
      if (error === undefined || host === null || ready !== true) return [];
      const why = error.replace(
        /^.*?Failed to create pod sandbox: |rpc error: code = \w+ desc = | for sandbox "\w+"/g,
        '',
      );
      const isFull = why.includes(NO_ADDRESS_LEFT);
      const message = `new pods do not start on ${name}${isFull ? `, where ${RESERVATIONS} has reserved all pod addresses` : ''}: ${quoted(why)}`;
      const action = isFull ? freeAddresses(view.desired) : OTHER_BRIDGE.test(why) ? NEW_BRIDGE : undefined;
      const details = { host, action };
      return [{ ...finding('node.no-pod', 'error', message, details), part: 'pod-network' }];
    }),
    ...(workers.length > 0 && workers.every(({ unschedulable }) => unschedulable) ? [cordoned] : unscheduled(found)),
  ];
});

/** This is only a warning, because the taints may be meant, and one pod may ask for too much. */
function unscheduled({ unscheduled: pods }: NewPods): Symptom[] {
  const [first] = pods;
  if (first === undefined) return [];
  const names = joinWords(
    pods.map(({ pod }) => sanitizedLine(pod)),
    2,
  );
  const action = 'Remove the taint, free resources or add a node. kubectl describe nodes shows taints and requests.';
  const message = `no node takes ${names}: ${quoted(first.why)}`;
  return [{ ...finding('node.no-pod', 'warning', message, { action }), part: 'workload' }];
}

function webhookFinding({ name, why, namespaces, configuration }: DeadWebhook): Symptom {
  const where = joinWords(namespaces);
  const message = `the admission webhook ${sanitizedLine(name)} does not answer (${sanitizedLine(why)}), so no pod can be created in ${where}`;
  const action =
    configuration === null
      ? undefined
      : `Repair the webhook’s pods and Service. If you have removed that program: kubectl delete ${configuration.kind.toLowerCase()} ${lastWord(configuration.name)}`;
  // A webhook that has pods may be down because of their nodes.
  const isOwn = /not found|x509/.test(why);
  return { ...finding('status.admission', 'error', message, { action }), ...(isOwn && { isOwn }) };
}
