import type { PodTrouble } from '../../diagnosis/pod-trouble.ts';
import type { View } from '../../facts/types.ts';
import type { Advice } from '../../model/advice.ts';
import type { Finding } from '../../model/finding.ts';
import { finding } from '../../model/finding.ts';
import type { Part, Symptom } from '../causes.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import { ALL_ALIKE, canRebuild, generalRemedy } from './general-remedy.ts';
import { dnsHosts, hostsOf, podAdvice } from './nodes.ts';
import type { KubernetesReport, StatusCheck, WorkloadReport } from './types.ts';

/**
 * Returns the workloads that do not work. A Deployment such as CoreDNS works with a single ready pod. A DaemonSet may lack one pod for each node that has
 * joined but is not Ready.
 */
export function failingWorkloads({ workloads, nodes }: KubernetesReport): readonly WorkloadReport[] {
  const lost = nodes.filter(({ ready, kubeletVersion }) => ready === false && kubeletVersion !== null).length;
  return workloads.filter(({ kind, wanted, ready }) =>
    kind === 'Deployment' ? wanted > 0 && ready === 0 : wanted - ready > lost,
  );
}

/** Returns the workloads that work, but have fewer pods than they should. */
export function weakWorkloads({ workloads }: KubernetesReport): readonly WorkloadReport[] {
  return workloads.filter(({ kind, wanted, ready }) => kind === 'Deployment' && ready > 0 && ready < wanted);
}

/** Finds problems of workloads that every cluster needs. They are checked as soon as the cluster exists, even before its first apply has finished. */
export const workloads: StatusCheck = ({ view, troubles, kubernetes }) =>
  kubernetes === null
    ? []
    : [
        // A pod that is still starting, or whose node is unreachable, is not reported as a separate problem.
        ...weakWorkloads(kubernetes).flatMap((workload): Symptom[] => {
          const { name, wanted, ready } = workload;
          const pod = troubles.find((trouble) => trouble.lasting && isOf(trouble, workload));
          if (pod === undefined) return [];
          const message = `${ready} of ${wanted} pods of ${sanitizedLine(name)} ${ready === 1 ? 'is' : 'are'} ready. The pod ${sanitizedLine(pod.pod)} on ${sanitizedLine(pod.node)}: ${pod.why}`;
          const found = finding('status.workload', severityOf(workload), message, adviceFor(view, workload, pod));
          return [{ ...found, part: 'workload', on: hostsOf(view, [pod.node]) }];
        }),
        ...failingWorkloads(kubernetes).map((workload): Symptom => {
          const own = troubles
            .filter((trouble) => isOf(trouble, workload))
            .toSorted((a, b) => Number(a.waits ?? false) - Number(b.waits ?? false));
          const on =
            workload.name === 'coredns'
              ? dnsHosts(view)
              : hostsOf(
                  view,
                  own.map(({ node }) => node),
                );
          // Pods that no node has taken may wait for any of them. A DaemonSet whose pods name no trouble may lack its pod on any of them.
          const isAnywhere = own.length > 0 ? own.every(({ node }) => node === '') : workload.kind === 'DaemonSet';
          return { ...failure(view, workload, own), part: partOf(workload), ...(!isAnywhere && { on }) };
        }),
      ];

function failure(view: View, workload: WorkloadReport, [first, ...others]: readonly PodTrouble[]): Finding {
  const { kind, name, wanted, ready } = workload;
  const none =
    wanted === 1
      ? `the pod of ${sanitizedLine(name)} is not ready`
      : `none of the ${wanted} pods of ${sanitizedLine(name)} is ready`;
  const what = kind === 'Deployment' ? none : `${sanitizedLine(name)} is ready on ${ready} of ${wanted} nodes`;
  if (first === undefined) return finding('status.workload', 'error', what);
  const alike = joinWords(
    others.map(({ pod }) => sanitizedLine(pod)),
    3,
  );
  const message = `${what}. The pod ${sanitizedLine(first.pod)}: ${first.why}${alike && `; alike with ${alike}`}`;
  return finding('status.workload', 'error', message, adviceFor(view, workload, first));
}

/** A pod that fails while others of its kind run shows a fault of its node. An add-on may have needs that only its owner knows. */
function adviceFor(view: View, { kind, wanted, ready, addon }: WorkloadReport, pod: PodTrouble): Partial<Advice> {
  const action = podAdvice(pod);
  const repair = action === undefined ? undefined : { action };
  const [host] = hostsOf(view, [pod.node]);
  if (addon === true || pod.certain) return repair ?? {};
  const isAlike = ready === 0 && (kind === 'Deployment' || wanted > 1);
  if (isAlike) return repair ?? (kind === 'Deployment' ? {} : ALL_ALIKE);
  return host !== undefined && canRebuild(view, host) ? generalRemedy(host, repair) : (repair ?? {});
}

function partOf({ name, addon }: WorkloadReport): Part {
  if (addon === true) return 'workload';
  return name === 'coredns' ? 'dns' : name === 'kube-proxy' ? 'services' : 'pod-network';
}

/** An add-on that lacks some of its pods still works. */
function severityOf({ addon }: WorkloadReport): Finding['severity'] {
  return addon === true ? 'warning' : 'error';
}

function isOf({ pod }: PodTrouble, { namespace, name }: WorkloadReport): boolean {
  return pod.startsWith(`${namespace}/${name}-`);
}
