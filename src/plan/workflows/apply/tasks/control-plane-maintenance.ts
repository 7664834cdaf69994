import { type Component, kubeconfigsOf, staticPodComponents } from '../../../../desired/components.ts';
import type { Node } from '../../../../desired/nodes.ts';
import type { View } from '../../../../facts/types.ts';
import type { HostId } from '../../../../model/ids.ts';
import { unhealthyInstances } from '../../../../state/control-plane/component-health.ts';
import { factIfKnown } from '../../../../state/fact.ts';
import { isLeavingTrial } from '../../../../state/software/trial.ts';
import { apiServerCertificate } from '../../../../steps/kubernetes/control-plane/api-server-certificate.ts';
import { controlPlaneComponent } from '../../../../steps/kubernetes/control-plane/control-plane-component.ts';
import { controlPlaneKubeconfigs } from '../../../../steps/kubernetes/control-plane/control-plane-kubeconfigs.ts';
import { kubeconfigRenewed } from '../../../../steps/kubernetes/control-plane/kubeconfig-renewed.ts';
import type { AddStep, StepKeys } from '../../../candidate.ts';

/** The steps that keep control planes in the state that kubeadm would create from cluster.yaml. Each step is added once. */
export interface ControlPlaneMaintenance {
  /**
   * Repairs components that are down on some control planes but work on others. These repairs come first, and every step that disturbs another control plane
   * waits for them. Returns the keys of the last steps, or `after` if nothing needs a repair.
   */
  readonly restore: (after: StepKeys) => StepKeys;
  /** Starts one API server if no control plane that stays has its manifest. Restarts nothing. */
  readonly start: (after: StepKeys) => StepKeys;
  /** Starts all API servers that have no manifest, each as soon as the steps of `after` for its machine are done. Restarts nothing. */
  readonly startAll: (after: (on: HostId) => StepKeys) => StepKeys;
  /** Updates all remaining components, one machine at a time. Machines whose API server is down come first. */
  readonly keep: (after: StepKeys) => StepKeys;
  /** Issues missing certificates and kubeconfigs, and renews API server certificates that need renewal. Restarts nothing. */
  readonly issue: (after: StepKeys) => StepKeys;
  /** Renews the kubeconfigs that need renewal, and restarts their components without changing the manifests. */
  readonly renew: (after: StepKeys) => StepKeys;
}

/** Returns the functions that add the maintenance steps for control planes. `place` returns the keys of the steps that put kubeadm's input files on a machine. */
export function controlPlaneMaintenance(
  view: View,
  standing: readonly Node[],
  place: (on: HostId) => StepKeys,
  add: AddStep,
): ControlPlaneMaintenance {
  const down = new Map(
    staticPodComponents.map((name) => [name, new Set(unhealthyInstances(view, name).map(({ host }) => host))]),
  );
  const hosts = standing.map(({ host }) => host);
  const isDown = (on: HostId, component: Component): boolean => down.get(component)?.has(on) === true;
  const files = new Map<HostId, StepKeys>();
  const added = new Set<string>();

  function filesOf(on: HostId, after: StepKeys): StepKeys {
    const before = [...after, ...place(on)];
    const made = files.get(on) ?? [
      add(controlPlaneKubeconfigs, on, before, 'its components authenticate with them'),
      add(
        apiServerCertificate,
        on,
        before,
        'TLS would fail for clients that use a name that is not in the certificate',
      ),
    ];
    files.set(on, made);
    return made;
  }

  function run(on: HostId, component: Component, after: StepKeys): StepKeys {
    const key = `${component} ${on}`;
    if (added.has(key)) return after;
    added.add(key);
    const why = 'the running components must match cluster.yaml';
    return [add(controlPlaneComponent, on, after, why, { component })];
  }

  function restore(after: StepKeys): StepKeys {
    let previous = after;
    // The API server comes first, because the other components depend on it.
    for (const component of staticPodComponents) {
      const ill = hosts.filter((on) => isDown(on, component));
      if (ill.length === hosts.length) continue;
      for (const on of ill) previous = run(on, component, [...previous, ...filesOf(on, previous)]);
    }
    return previous;
  }

  const hasServer = (on: HostId) => factIfKnown(view.facts, on, 'node')?.manifests.has('kube-apiserver') !== false;
  const startOn = (on: HostId, after: StepKeys) => run(on, 'kube-apiserver', [...after, ...filesOf(on, after)]);

  function start(after: StepKeys): StepKeys {
    const [first] = hosts;
    return first === undefined || hosts.some(hasServer) ? after : startOn(first, after);
  }

  function keep(after: StepKeys): StepKeys {
    let previous = restore(after);
    const rank = (on: HostId): number => (isDown(on, 'kube-apiserver') ? 0 : 1);
    for (const on of hosts.toSorted((a, b) => rank(a) - rank(b))) {
      previous = [...previous, ...filesOf(on, previous)];
      for (const component of orderOn(on)) previous = run(on, component, previous);
      previous = renewOn(previous, on);
    }
    return previous;
  }

  /** A component must not be newer than its API server, so a working one leaves a trial last. The passes of a rotation need it first. */
  function orderOn(on: HostId): readonly Component[] {
    const isLast = isLeavingTrial(view, on) && !isDown(on, 'kube-apiserver') && view.desired.keyRotation === undefined;
    return isLast ? staticPodComponents.toReversed() : staticPodComponents;
  }

  function renewOn(after: StepKeys, on: HostId): StepKeys {
    const why = 'the API server refuses an expired certificate';
    return kubeconfigsOf(view.desired).reduce(
      (before, name) => [add(kubeconfigRenewed, on, before, why, { name })],
      after,
    );
  }

  return {
    restore,
    start,
    startAll: (after) => hosts.flatMap((on) => (hasServer(on) ? [] : startOn(on, after(on)))),
    keep,
    issue: (after) => [...after, ...hosts.flatMap((on) => filesOf(on, after))],
    renew: (after) => hosts.reduce(renewOn, after),
  };
}
