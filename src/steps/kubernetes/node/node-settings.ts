import { CONTROL_PLANE_TAINT, type Node } from '../../../desired/nodes.ts';
import type { KubeNodeFact, View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { isAdopted } from '../../../state/adoption/adopted.ts';
import { desiredNode, liveCluster, liveNodeNamed, nodeVanished } from '../../../state/cluster-view.ts';
import { CONTROL_PLANE_LABEL, lostMark } from '../../../state/control-plane/control-plane.ts';
import { AWAITED } from '../../../state/nodes/awaited-pods.ts';
import { isClosedForKubelet, LEAVING, leavingMarks } from '../../../state/nodes/cordoned.ts';
import { hasRebooted } from '../../../state/nodes/reboot.ts';
import { isNotBack, workersBehind } from '../../../state/software/workers-behind.ts';
import { verdictFor } from '../../lib/compare.ts';
import { type Change, defineStep } from '../../lib/types.ts';
import { retryWhenApiReady } from '../control-plane/api-server.ts';
import { markControlPlane } from '../control-plane/mark-control-plane.ts';
import { completeSocketAnnotation, socketAnnotationChanges } from '../kubeadm/socket-annotation.ts';
import { OUT_OF_SERVICE, taintText as textOf } from './cordon.ts';

/**
 * Annotations that list the taints and labels that keelson has set on a node. They let keelson tell its own obsolete taints and labels from those that others
 * have set.
 */
const OUR_TAINTS = 'keelson.dev/taints';
const OUR_LABELS = 'keelson.dev/labels';

/** kubeadm gives control planes this label. On a control plane that is also a worker, the label would keep away the traffic of LoadBalancer Services. */
const NO_LOAD_BALANCERS = 'node.kubernetes.io/exclude-from-external-load-balancers';

/**
 * Sets the configured labels and taints on a node. kubeadm sets most of them when the node registers. This step is still needed, because a kubelet is not
 * allowed to set some labels, and the configuration may change later. Labels and taints that keelson has not set are left alone.
 */
export const nodeSettings = defineStep({
  kind: 'node-settings',
  traits: { seenByApi: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 5_000,
  title: (_params, on) => `label and taint the node ${on}`,
  reads: () => ['kube'],
  judge: (_params, view, on) => {
    const node = desiredNode(view, on);
    const fact = factOfNode(view, node);
    // The Node does not exist yet. An earlier step creates it, and this step is then checked again.
    if (fact === undefined)
      return verdictFor([...roleChanges(view, node), ...given(node).map((summary) => ({ summary }))]);
    if (runsPodsUnsaid(view, node, fact)) return { is: 'blocked', finding: undecidedTaint(on), waits: 'alone' };
    const changes = [
      ...roleChanges(view, node),
      ...labelChanges(node, fact),
      ...taintChanges(node, fact),
      ...stayChanges(view, on, fact),
      // A worker gets kubeadm's CRI socket annotation from the step that joins it.
      ...(node.role === 'control-plane' ? socketAnnotationChanges(view, on) : []),
    ];
    return verdictFor(changes.length > 0 ? changes : noteChanges(node, fact));
  },
  apply: (_params, ctx, view, on) => setNode(ctx, view, on, factOfNode(view, desiredNode(view, on))),
});

/** Gives the Node, whose present state is `fact`, its labels and taints. */
export async function setNode(
  ctx: StepContext,
  view: View,
  on: HostId,
  fact: KubeNodeFact | undefined,
  { keepsCordon = false } = {},
): Promise<void> {
  const node = desiredNode(view, on);
  const cluster = liveCluster(view);
  if (cluster === null) return retryWhenApiReady(ctx, view);
  if (fact === undefined) throw nodeVanished(on, node.name);
  const call = { on: cluster.through, signal: ctx.signal };
  if (roleChanges(view, node).length > 0) await markControlPlane(ctx, cluster.through, node.name);
  await completeSocketAnnotation(ctx, view, on);
  const gone = formerLabels(node, fact);
  const stays = !keepsCordon && stayChanges(view, on, fact).length > 0;
  const takesAway = gone.length > 0 || taintChanges(node, fact).length > 0 || stays;
  const applied = await ctx.kube.apply(
    call,
    {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: {
        name: node.name,
        labels: Object.fromEntries(node.labels),
        // keelson lists its own labels and taints in the Node's annotations. Unwanted ones stay listed until they are removed below, so that the next run
        // still finds them if this run is interrupted.
        annotations: takesAway ? notesOf(node, fact) : notesOf(node),
      },
    },
    { force: true },
  );
  if (applied.is !== 'ok') throw refused(on, applied.message);
  if (!takesAway) return;
  // The API treats all taints as one value. The patch must therefore include the taints that others have set, and is bound to the resourceVersion just
  // returned. Labels are removed by name, because server-side apply would keep a label that the kubelet has also set.
  const { resourceVersion } = applied.object.metadata;
  const labels = Object.fromEntries(gone.map((name) => [name, null]));
  const taints = wantedTaints(node, fact).map(({ key, value, effect }) => ({
    key,
    effect,
    ...(value === '' ? {} : { value }),
  }));
  const ref = { apiVersion: 'v1', kind: 'Node', name: node.name };
  const patched = await ctx.kube.mergePatch(call, ref, {
    metadata: {
      resourceVersion,
      labels,
      annotations: { ...notesOf(node), ...(stays ? { [LEAVING]: null, [AWAITED]: null } : {}) },
    },
    spec: { taints, ...(stays && uncordons(fact) ? { unschedulable: null } : {}) },
  });
  if (patched.is !== 'ok') throw refused(on, patched.is === 'absent' ? 'it is gone' : patched.message);
}

/**
 * Whether an adopted control plane takes ordinary pods, although cluster.yaml does not say so: `adopt` cannot read taints while the certificates are expired.
 * A Node that has registered again lacks the taint too, but also kubeadm's label.
 */
function runsPodsUnsaid(view: View, { host, taints }: Node, fact: KubeNodeFact): boolean {
  const isUntouched = isAdopted(view) && fact.annotations[OUR_TAINTS] === undefined && !lostMark(view, host);
  // A taint that cluster.yaml lists is another object than the default.
  return (
    isUntouched &&
    taints.includes(CONTROL_PLANE_TAINT) &&
    !fact.taints.some(({ key }) => key === CONTROL_PLANE_TAINT.key)
  );
}

function undecidedTaint(host: HostId): Finding {
  const message = `${host} takes ordinary pods, but cluster.yaml would give it the default taint of a control plane, which keeps new pods away`;
  const action = `Give the host ${host} taints: [] in cluster.yaml to keep it as it is, or taints: [${textOf(CONTROL_PLANE_TAINT)}]. Then run keelson apply.`;
  return { ...refusal('adopt.hold', message, host), action };
}

function given(node: Node): string[] {
  return [
    ...[...node.labels].map(([name, value]) => `label ${name}=${value}`),
    ...node.taints.map((taint) => `taint ${textOf(taint)}`),
    ...(node.isAlsoWorker && !node.labels.has(NO_LOAD_BALANCERS) ? [`take away the label ${NO_LOAD_BALANCERS}`] : []),
  ];
}

/**
 * Returns the annotations that list the node's configured labels and taints. If `fact` is given, they also list the labels and taints that keelson set earlier.
 */
function notesOf(node: Node, fact?: KubeNodeFact): Readonly<Record<string, string>> {
  const text = (names: readonly string[]): string => [...new Set(names)].toSorted().join(',');
  const [labels, taints] = fact === undefined ? [[], []] : [givenLabels(fact), givenTaints(node, fact)];
  return {
    [OUR_LABELS]: text([...labels, ...node.labels.keys()]),
    [OUR_TAINTS]: text([...taints, ...node.taints.map(textOf)]),
  };
}

function givenLabels(fact: KubeNodeFact): string[] {
  return (fact.annotations[OUR_LABELS] ?? '').split(',').filter((name) => name !== '');
}

function givenTaints(node: Node, fact: KubeNodeFact): string[] {
  // A control plane without keelson's annotation has kubeadm's default taint, which counts as set by keelson.
  const unnoted = node.role === 'control-plane' ? textOf(CONTROL_PLANE_TAINT) : '';
  return (fact.annotations[OUR_TAINTS] ?? unnoted).split(',').filter((taint) => taint !== '');
}

/**
 * Returns a change when the annotations that list keelson's labels and taints are missing or outdated. kubeadm sets the labels and taints without these
 * annotations, and keelson needs the annotations to remove a label or taint later.
 */
function noteChanges(node: Node, fact: KubeNodeFact): Change[] {
  const isNoted = Object.entries(notesOf(node)).every(([name, note]) => (fact.annotations[name] ?? '') === note);
  return isNoted ? [] : [{ summary: 'record which of its labels and taints come from cluster.yaml' }];
}

function factOfNode(view: View, node: Node): KubeNodeFact | undefined {
  return liveNodeNamed(view, node.name);
}

/** Returns a change when a control plane has lost its label. kubeadm sets the label only once, and no kubelet ever sets it. */
function roleChanges(view: View, { host, role }: Node): Change[] {
  if (role !== 'control-plane' || !lostMark(view, host)) return [];
  return [{ summary: `label ${CONTROL_PLANE_LABEL}, which kubeadm gave it and somebody took away` }];
}

function labelChanges(node: Node, fact: KubeNodeFact): Change[] {
  return [
    ...[...node.labels]
      .filter(([name, value]) => fact.labels[name] !== value)
      .map(([name, value]) => ({ summary: `label ${name}=${value}` })),
    ...formerLabels(node, fact).map((name) => ({ summary: `take away the label ${name}` })),
  ];
}

/** Returns the labels that the node should have: those in cluster.yaml, and those that others have set. */
export function wantedLabels(node: Node, fact: KubeNodeFact): KubeNodeFact['labels'] {
  const gone = formerLabels(node, fact);
  const role = node.role === 'control-plane' ? [[CONTROL_PLANE_LABEL, '']] : [];
  return Object.fromEntries([
    ...role,
    ...Object.entries(fact.labels).filter(([name]) => !gone.includes(name)),
    ...node.labels,
  ]);
}

function formerLabels(node: Node, fact: KubeNodeFact): string[] {
  const names = [...givenLabels(fact), ...(node.isAlsoWorker ? [NO_LOAD_BALANCERS] : [])];
  return [...new Set(names)].filter((name) => !node.labels.has(name) && fact.labels[name] !== undefined);
}

function taintChanges(node: Node, fact: KubeNodeFact): Change[] {
  const wanted = new Set(wantedTaints(node, fact).map(textOf));
  const present = new Set(fact.taints.map(textOf));
  return [
    ...[...wanted].filter((taint) => !present.has(taint)).map((taint) => ({ summary: `taint ${taint}` })),
    ...[...present].filter((taint) => !wanted.has(taint)).map((taint) => ({ summary: `take away the taint ${taint}` })),
  ];
}

/**
 * Returns the taints that the node should have: those in cluster.yaml, and those that others have set. If two taints have the same key and effect, the one in
 * cluster.yaml wins, because a node cannot have both.
 */
export function wantedTaints(
  node: Node,
  fact: KubeNodeFact,
): readonly { key: string; value: string; effect: string }[] {
  const given = new Set(givenTaints(node, fact));
  if (leavingMarks(fact.annotations).includes('out-of-service')) given.add(textOf(OUT_OF_SERVICE));
  const others = fact.taints.filter(
    (taint) =>
      !given.has(textOf(taint)) && !node.taints.some((own) => own.key === taint.key && own.effect === taint.effect),
  );
  return [...others, ...node.taints];
}

/**
 * Returns the changes that uncordon a node whose removal or reboot was abandoned. Returns none while the node's upgrade, reboot or change of settings is
 * unfinished. The step that finishes this work waits for the node's pods, and then uncordons the node itself.
 */
function stayChanges(view: View, on: HostId, fact: KubeNodeFact): Change[] {
  if (isNotBack(view, on) || (fact.annotations[AWAITED] !== undefined && hasRebooted(view, on))) return [];
  if (isClosedForKubelet(view, on) && !workersBehind(view).has(on)) return [];
  const mark = [LEAVING, AWAITED].find((key) => fact.annotations[key] !== undefined);
  if (mark === undefined) return [];
  return [{ summary: uncordons(fact) ? 'uncordon: it stays in the cluster' : `take away the annotation ${mark}` }];
}

function uncordons(fact: KubeNodeFact): boolean {
  return fact.unschedulable && leavingMarks(fact.annotations).includes('unschedulable');
}

function refused(on: string, why: string): KeelsonError {
  return new KeelsonError('kube.refused', `the API server refused to change the node ${on}: ${why}`);
}
