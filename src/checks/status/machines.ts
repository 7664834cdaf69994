import { podSysctls } from '../../desired/node-system.ts';
import { advise, run } from '../../model/advice.ts';
import { finding } from '../../model/finding.ts';
import { parseIp } from '../../model/ip.ts';
import { liveNodeNamed } from '../../state/cluster-view.ts';
import { movesIn } from '../../state/network/relocation.ts';
import type { Symptom } from '../causes.ts';
import { joinWords, span } from '../text.ts';
import { nodeStateOf } from './kubernetes.ts';
import { ofCluster } from './nodes.ts';
import { insteadOfApply } from './refused.ts';
import type { StatusCheck } from './types.ts';

const CLOCK_MS = 30_000;
/** Certificates are valid from five minutes before they were issued, and tokens allow for one minute. */
const HARMFUL_MS = 60_000;

/** Finds clocks that differ from most others. This computer counts as one of them. */
export const clocks: StatusCheck = ({ view }) => {
  const skews = [...view.facts.hosts].flatMap(([host, { machine }]) =>
    machine.is === 'known' ? [{ host, ms: machine.value.clockSkewMs }] : [],
  );
  const sorted = [0, ...skews.map(({ ms }) => ms)].toSorted((a, b) => a - b);
  const middle = sorted.slice((sorted.length - 1) >> 1, (sorted.length >> 1) + 1);
  const [usual = 0] = middle.toSorted((a, b) => Math.abs(a) - Math.abs(b));
  return skews.flatMap(({ host, ms }): Symptom[] => {
    const off = ms - usual;
    if (Math.abs(off) <= CLOCK_MS) return [];
    const message = `the clock of ${host} is ${span(off)} ${off > 0 ? 'ahead of' : 'behind'} the others`;
    const found = finding('check.clock', 'warning', message, {
      host,
      action: `Let chrony or systemd-timesyncd set the clock of ${host}.`,
    });
    return [Math.abs(off) > HARMFUL_MS ? { ...found, part: 'clock' } : found];
  });
};

/** Finds machines whose new address the cluster does not use yet. */
export const moves: StatusCheck = ({ view, plan }) =>
  movesIn(view).map(({ host, address, from: [old] }): Symptom => {
    const message = `${host} has moved to ${address}, but the cluster still uses ${old}`;
    const action = 'Run keelson apply: it brings the cluster to the new addresses, and keeps all data.';
    return {
      ...finding('change.address', 'error', message, { host, action, ...insteadOfApply(plan) }),
      part: 'machine',
    };
  });

/** Finds nodes that have missed a change of addresses, and so do not reach the API. */
export const lateNodes: StatusCheck = ({ view, plan }) => {
  const steps = plan.ok ? plan.plan.steps.filter(({ kind }) => kind === 'node-address') : [];
  return view.desired.nodes.flatMap(({ host, name }): Symptom[] => {
    if (liveNodeNamed(view, name)?.silent !== true || !steps.some(({ on }) => on === host)) return [];
    const message = `the kubelet on ${host} still uses an old address of its machine or of the API`;
    const advice = advise`${run('apply')}, which gives it the new addresses.`;
    return [{ ...finding('change.address', 'error', message, { host, ...advice }), part: 'kubelet' }];
  });
};

/** Finds nodes that have lost their address, or a kernel setting that pods need. */
export const nodeSystems = ofCluster(({ view, plan }) =>
  view.desired.nodes.flatMap(({ host, address }): Symptom[] => {
    const state = nodeStateOf(view, host);
    if (state?.kubeconfigs.has('kubelet') !== true) return [];
    const { addresses = new Set(), sysctls } = state;
    const own = parseIp(address)?.join();
    if (addresses.size > 0 && ![...addresses].some((one) => parseIp(one)?.join() === own)) {
      const message = `${host} no longer has its address ${address}`;
      const action = `Give ${host} this address again. Or write its new one into cluster.yaml, and run keelson apply.`;
      return [{ ...finding('check.address', 'error', message, { host, action }), part: 'machine' }];
    }
    // Other pod networks may have no bridge, or route without the kernel's forwarding.
    const off = view.desired.podNetwork.isFlannel
      ? podSysctls(view.desired).filter((name) => sysctls.get(name) === '0')
      : [];
    if (off.length === 0) return [];
    const message = `${joinWords(off)} ${off.length === 1 ? 'is' : 'are'} 0 on ${host}, so its pods do not reach other nodes or Services`;
    const action =
      'Run keelson apply, which sets it. If a file in /etc/sysctl.d or /etc/sysctl.conf sets it to 0, remove that line.';
    return [
      {
        ...finding('node.network', 'error', message, { host, action, ...insteadOfApply(plan) }),
        part: 'services',
        isOwn: true,
      },
    ];
  }),
);
