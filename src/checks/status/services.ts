import { KUBELET_CERTIFICATE } from '../../desired/node-certificates.ts';
import { CONTAINERD, KUBELET } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { isEtcdSystemdUnit } from '../../state/adoption/conversion.ts';
import { kubeletNotMounted } from '../../state/etcd/missing-mount.ts';
import { presentMembers } from '../../state/etcd/new-member.ts';
import { factIfKnown, hasExited, isUp } from '../../state/fact.ts';
import { hasLostKubeletCertificate } from '../../state/keys/lost-kubelet-certificate.ts';
import { KUBELET_FLAG_FILES, wrongNodeName } from '../../state/nodes/kubelet-flags.ts';
import { lackedFiles, nextBoot, notEnabled } from '../../state/nodes/next-boot.ts';
import { containerdLacks, unfitContainerd } from '../../state/software/containerd-needs.ts';
import type { Symptom } from '../causes.ts';
import { quoted, sanitizedLine } from '../text.ts';
import { lostData } from './data.ts';
import { nodeStateOf } from './kubernetes.ts';
import { insteadOfApply } from './refused.ts';
import type { StatusCheck, StatusInput } from './types.ts';

/** Finds machines on which the kubelet or containerd has stopped. The control plane itself notices this only after nearly a minute. */
export const services: StatusCheck = (input) => {
  const { view, kubernetes } = input;
  if (!isBootstrapped(view.desired.cluster.phase)) return [];
  const joined = kubernetes?.made === false ? [] : view.desired.nodes.filter(({ host }) => isNode(view, host));
  // A member that still runs as an installer’s service needs no kubelet.
  const inPods = presentMembers(view).filter(({ host }) => !isEtcdSystemdUnit(view, host));
  const hosts = new Set([...inPods, ...joined].map(({ host }) => host));
  return [...hosts].flatMap((host) => {
    const { units, traits } = view.facts.hosts.get(host) ?? {};
    const lacking = traits?.is === 'known' && isNode(view, host) ? (traits.value?.lacking ?? []) : [];
    const kubelet = units?.is === 'known' ? units.value.get(KUBELET) : undefined;
    return [
      ...(hasLostKubeletCertificate(view, host) && kubeletNotMounted(view, host).length === 0
        ? [lostCertificate(input, host)]
        : []),
      ...stoppedServices(input, host),
      ...notEnabled(host, KUBELET, kubelet),
      ...lackedFiles(host, 'the control plane', lacking),
      ...nextBoot(view, host),
    ];
  });
};

export function lostCertificate({ plan }: StatusInput, host: HostId): Symptom {
  const message = `the kubelet on ${host} cannot start without its client certificate: ${KUBELET_CERTIFICATE} is missing or empty`;
  const details = { host, action: 'Run keelson apply, which issues a new one.', ...insteadOfApply(plan) };
  return { ...finding('status.certificate-damaged', 'error', message, details), part: 'kubelet', isOwn: true };
}

export function stoppedServices({ view, plan, logs }: StatusInput, host: HostId): readonly Symptom[] {
  const units = factIfKnown(view.facts, host, 'units');
  // A machine whose etcd data is lost is skipped, because etcd should stay stopped there.
  if (units === undefined || lostData(view, host) !== null) return [];
  const found: Symptom[] = [];
  const kubelet = units.get(KUBELET);
  const errors = logs.get(host)?.errors;
  const error = hasExited(kubelet) ? errors?.get(KUBELET) : undefined;
  const wrongName = wrongNodeName(view, host);
  if (kubelet?.masked && !isUp(kubelet)) found.push(masked('status.kubelet', host, KUBELET));
  else if (error !== undefined) {
    const message = `the kubelet on ${host} exits after each start: ${quoted(error)}`;
    const action = KUBELET_ADVICE.find(([form]) => form.test(error))?.[1];
    found.push(finding('status.kubelet', 'error', message, { host, action }));
  } else if (wrongName !== null) {
    const message = `the host name of ${host} has changed to ${sanitizedLine(wrongName)}, and its kubelet uses the new name as the node’s name`;
    const action = 'Run keelson apply, which sets the kubelet’s --hostname-override and restarts it.';
    found.push(finding('status.kubelet', 'warning', message, { host, action, ...insteadOfApply(plan) }));
  } else if (!isUp(kubelet)) {
    const state = kubelet?.crashLoops ? 'in a crash loop' : (kubelet?.active ?? 'not installed');
    const pods = view.desired.members.some((m) => m.host === host) ? 'etcd' : 'a pod';
    const message = `the kubelet on ${host} is ${sanitizedLine(state)}: nothing would restart ${pods} there`;
    found.push(finding('status.kubelet', 'error', message, { host, ...insteadOfApply(plan) }));
  }
  const containerd = units.get(CONTAINERD);
  if (!view.desired.criSocket.includes('containerd')) return found;
  if (containerd?.masked && !isUp(containerd)) found.push(masked('status.container-runtime', host, CONTAINERD));
  if (!containerd?.loaded) return found;
  // `apply` is advised only if it would repair containerd. keelson does not touch a containerd that the user has set up.
  const isOurs = plan.ok && plan.plan.steps.some(({ on, kind }) => on === host && RUNS_CONTAINERD.includes(kind));
  const runtime = (message: string, action: string): Symptom =>
    finding('status.container-runtime', 'error', message, { host, ...(isOurs ? {} : { action }) });
  const exit = errors?.get(CONTAINERD);
  const disabled = containerdLacks(view, host).filter(({ set }) => set.startsWith('disabled_plugins'));
  if (exit !== undefined) {
    const message = `containerd on ${host} exits after each start: ${quoted(exit)}`;
    found.push(finding('status.container-runtime', 'error', message, { host }));
  } else if (containerd.active !== 'active') {
    const message = `containerd on ${host} is ${sanitizedLine(containerd.active)}: no pod can be started there`;
    found.push(runtime(message, 'Start it there: systemctl start containerd.'));
  } else if (disabled.length > 0) {
    const { message, action } = unfitContainerd(host, disabled);
    found.push(runtime(message, action));
  }
  return found;
}

function masked(code: Symptom['code'], host: HostId, unit: string): Symptom {
  const action = `On the machine, run systemctl unmask ${unit}, and systemctl enable --now ${unit}.`;
  return finding(code, 'error', `${unit} on ${host} is masked, so systemd does not start it`, { host, action });
}

/** The known repairs for a kubelet that exits, by its last message. */
const KUBELET_ADVICE: readonly (readonly [RegExp, string])[] = [
  [/swap on/, 'On the machine, run swapoff -a, and remove the swap entry from /etc/fstab.'],
  [/certificate.* is expired/, 'Run keelson apply, which renews the kubelet’s client certificate.'],
  [
    /bootstrap (?:client|kubeconfig)/,
    'If kubelet.conf or the kubelet’s client certificate is damaged, move that one file away, never both. Then run keelson apply, which creates it again.',
  ],
  [
    /CRI |runtime\.v1|\.sock/,
    'After a boot the kubelet may start before containerd: then run keelson status again in a minute.',
  ],
  [
    /failed to parse kubelet flag/,
    `On the machine, correct that flag in ${KUBELET_FLAG_FILES}. Then run systemctl restart kubelet.`,
  ],
  [
    /validate kubelet configuration|invalid configuration|online-cpus/,
    'If that setting is in spec.kubelet, correct it there. Then run keelson apply, which undoes an edit on the machine.',
  ],
];

const RUNS_CONTAINERD: readonly string[] = ['container-runtime', 'node-runtime'];

/** Whether the machine has joined the cluster. A stopped kubelet is normal on a machine that has not joined yet. */
function isNode(view: View, host: HostId): boolean {
  return nodeStateOf(view, host)?.kubeconfigs.has('kubelet') === true;
}
