import type { KubeObject } from '../../model/kube-object.ts';
import type { ContainerStatus, PodStatus } from '../../model/kube-shapes.ts';
import { ETCD } from '../render/tls-form.ts';

/** Finds the etcd container by its name, because a pod can also have other containers. */
export function etcdIn(pod: KubeObject | undefined): ContainerStatus | undefined {
  const { containerStatuses = [] } = (pod?.status ?? {}) as PodStatus;
  return containerStatuses.find(({ name }) => name === ETCD);
}

export function isRunning(pod: KubeObject | undefined): boolean {
  return etcdIn(pod)?.state?.running !== undefined;
}

/** The message with which etcd exits when it has no data, and `initial-cluster` does not contain its name. */
const WITHOUT_DATA = "couldn't find local name";

/** Whether the pod's present or previous etcd container has exited because its volume was empty. */
export function exitedWithoutData(pod: KubeObject | undefined): boolean {
  const { state, lastState } = etcdIn(pod) ?? {};
  return [state, lastState].some((one) => one?.terminated?.message?.includes(WITHOUT_DATA) === true);
}
