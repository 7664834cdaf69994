import { type Component, componentManifests, nextManifest, staticPodComponents } from '../../../desired/components.ts';
import { changedByPass } from '../../../desired/key-rotation.ts';
import { paths } from '../../../desired/paths.ts';
import { KUBELET } from '../../../desired/units.ts';
import {
  backOffNote,
  causeIn,
  complaintOf,
  failsToStart,
  isInBackOff,
  kubeletExit,
  LONGEST_BACK_OFF_MS,
} from '../../../diagnosis/component-cause.ts';
import { errorIn } from '../../../diagnosis/kubeadm-failure.ts';
import { type NodeLogs, nodeLogsText } from '../../../diagnosis/node-logs.ts';
import { askComponents, componentsOf } from '../../../facts/components.ts';
import { nodeProbe } from '../../../facts/node.ts';
import { askFact } from '../../../facts/probe.ts';
import type { ComponentsFact, View } from '../../../facts/types.ts';
import { rememberedOf } from '../../../facts/version-cache.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { ifAnswered, runRead } from '../../../ports/answer.ts';
import { removePaths } from '../../../ports/commands/files/files.ts';
import { exchangeComponent } from '../../../ports/commands/kubeadm/replace-static-pod.ts';
import { systemctl } from '../../../ports/commands/services.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { keptManifest } from '../../../render/manifest-difference.ts';
import { trialIn } from '../../../render/trial.ts';
import { isInUse } from '../../../state/cluster-complete.ts';
import { argumentsDigest } from '../../../state/control-plane/arguments-digest.ts';
import { isControlPlane } from '../../../state/control-plane/control-plane.ts';
import { longShutdownDelayMs } from '../../../state/control-plane/shutdown-delay.ts';
import { restoredOn } from '../../../state/etcd/restored-on.ts';
import { factIfKnown, factOf, fileExists } from '../../../state/fact.ts';
import { getsOtherKeys } from '../../../state/keys/key-files.ts';
import { serverLags } from '../../../state/keys/rotation.ts';
import { restartReplacesPods } from '../../../state/nodes/pod-cgroup.ts';
import { fileChanges } from '../../lib/compare.ts';
import { wordParam } from '../../lib/params.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { type Change, defineStep, type StepVerdict } from '../../lib/types.ts';
import { waitUntil } from '../../lib/wait.ts';
import { readNodeLogs } from '../kubeadm/run-kubeadm.ts';
import { othersServe } from './api-server.ts';
import { awaitHealthCheck } from './await-health-check.ts';
import { awaitNodeLeases } from './await-node-leases.ts';
import { tryManifest } from './try-manifest.ts';

/** This time is enough for a slow machine to start a container, and for an API server to become ready. The kubelet's back-off does not count for it. */
const START_MS = 180_000;
const POLL_MS = 500;
/**
 * While keelson waits for a component, it checks the machine's logs for a crash loop at this interval. One interval is long enough for the kubelet to start a
 * crashing container three times. After three starts, keelson assumes that the container will not recover.
 */
const LOOK_MS = 35_000;

/**
 * Runs a static pod of the control plane with the manifest that the machine's own kubeadm generates from cluster.yaml (docs/adr/0001). The step writes the
 * manifest if it is missing or has different settings. It then waits until the kubelet has started the pod. The pod counts as started when its process has the
 * manifest's arguments.
 */
export const controlPlaneComponent = defineStep<{ component: Component }, { component: Component }>({
  kind: 'control-plane-component',
  traits: { putsBack: true, besideEtcd: true },
  risk: 'disruptive',
  // There is no retry, because a second attempt would find the correct manifest and succeed. The run would then continue on the next machine, although this
  // component does not work.
  attempts: 1,
  settleMs: 10_000,
  parse: (params) => ({ component: wordParam(params, 'component', staticPodComponents) }),
  stops: ({ component }) => [component],
  title: ({ component }, on) => `run ${component} on ${on} as configured`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'node' }, { on, fact: 'components' }, 'kube', 'vault'],
  judge: ({ component }, view, on): StepVerdict => {
    const made = factOf(view, on, 'components');
    if (made === null || made.is === 'no-kubeadm' || !isControlPlane(view, on)) return { is: 'satisfied' };
    if (made.is === 'failed') return { is: 'blocked', finding: kubeadmRefuses(on, made.output) };
    const files = factOf(view, on, 'files');
    const text = keptManifest(files.text.get(componentManifests[component]), made.texts[component]);
    const changes: Change[] = fileChanges(files, manifestFile(component, text));
    const running = factOf(view, on, 'node')?.componentArguments.get(component) ?? [];
    const other = running.length > 0 && !running.includes(argumentsDigest(text));
    const left = fileExists(files, nextManifest(component));
    const hasOtherKeys = getsOtherKeys(view, on, component);
    // If a component's keys will change, a restart is planned even if the component is down now. It might start before the key files are replaced, and so load
    // the old keys.
    const lags = hasOtherKeys || (running.length > 0 && component === 'kube-apiserver' && serverLags(view, on));
    if (changes.length === 0 && !other && !left && !lags) return { is: 'satisfied' };
    const edited = changes.some((change) => change.diff !== undefined);
    // `left` means that an interrupted restart has left its prepared manifest behind, so the restart is still due.
    const restarts = other || lags || (running.length > 0 && (edited || left));
    const reads = hasOtherKeys ? 'to read the changed keys' : 'to trust other CAs of etcd';
    const what = other ? 'with the arguments of its manifest' : lags ? reads : '';
    // This plan may begin the next pass of a key rotation, and that pass may change arguments of the controller manager. The manifest in `made` does not show
    // those changes, because kubeadm generated it before the pass. So they are added to the list here.
    for (const argument of changedByPass(view.desired, made.texts[component]))
      changes.push({ summary: `set ${argument} in ${componentManifests[component]}` });
    if (running.length === 0 && changes.length > 0) changes.push({ summary: `start ${component}` });
    else if (restarts) changes.push({ summary: `restart ${component} ${what}`.trim() });
    else if (left) changes.push({ summary: `remove ${nextManifest(component)}, left by an interrupted run` });
    if (reconnectsKubelet(view, on, component))
      changes.push({ summary: 'restart the kubelet, so that it connects at once' });
    // Editing the manifest can be disruptive even if the component is down now. The kubelet keeps trying to start the component, so it may be up by the time of
    // the edit, which would restart it.
    const mayStart = edited && fileExists(files, componentManifests[component]);
    const disturbs = (restarts || mayStart) && isInUse(view);
    const effect = disturbs ? effectOf(component, view, restarts) : undefined;
    return {
      is: 'needed',
      changes,
      risk: disturbs ? 'disruptive' : 'safe',
      ...(effect === undefined ? {} : { effect }),
      ...trialTitle(`${component} on ${on}`, files.text.get(componentManifests[component]), text),
    };
  },
  apply: async ({ component }, ctx, view, on) => {
    const made = await makeComponents(ctx, view, on);
    const files = factOf(view, on, 'files');
    const old = files.text.get(componentManifests[component]);
    const manifest = manifestFile(component, keptManifest(old, made.texts[component]));
    const runs = (factOf(view, on, 'node')?.componentArguments.get(component) ?? []).length > 0;
    const next = nextManifest(component);
    const lags = component === 'kube-apiserver' && serverLags(view, on);
    if (!runs || old === undefined || (old === manifest.content && !fileExists(files, next) && !lags)) {
      await placeFiles(ctx, view, on, [manifest]);
      if (fileExists(files, next)) await runOrThrow(ctx, removePaths([next]));
      await awaitComponent(ctx, view, on, component, argumentsDigest(manifest.content));
      if (reconnectsKubelet(view, on, component)) await runOrThrow(ctx, systemctl('restart', [KUBELET]));
    } else {
      await tryManifest(ctx, view, on, component, manifest.content);
      await placeFiles(ctx, view, on, [{ ...manifest, path: next }]);
      await restart(ctx, view, on, component, manifest);
    }
  },
});

/**
 * Whether the kubelet restarts once the API server is back from a restore. Its attempts to watch pods are up to a minute apart by then, and so are its restarts
 * of the controllers. A kubelet with a new binary, or whose restart would replace pods, is left to its own step.
 */
function reconnectsKubelet(view: View, on: HostId, component: Component): boolean {
  const files = factOf(view, on, 'files');
  if (component !== 'kube-apiserver' || restoredOn(view) === undefined) return false;
  const isReplaced = factIfKnown(view.facts, on, 'units')?.get(KUBELET)?.former !== undefined;
  if (fileExists(files, componentManifests[component]) || isReplaced) return false;
  return !restartReplacesPods(view, on, files.text.get(paths.nodeKubeletConfig) ?? '');
}

/**
 * Marks a component as due for a restart, by copying its manifest to the path `nextManifest(component)`. As long as this copy exists, each run treats the
 * restart as unfinished.
 */
export async function prepareRestart(ctx: StepContext, view: View, on: HostId, component: Component): Promise<void> {
  const content = factOf(view, on, 'files').text.get(componentManifests[component]);
  if (content !== undefined)
    await placeFiles(ctx, view, on, [{ ...manifestFile(component, content), path: nextManifest(component) }]);
}

/** Restarts a control plane component with the copy of its manifest that `prepareRestart` has written. */
export async function restartPrepared(ctx: StepContext, view: View, on: HostId, component: Component): Promise<void> {
  const content = factOf(view, on, 'files').text.get(componentManifests[component]);
  if (content !== undefined) await restart(ctx, view, on, component, manifestFile(component, content));
}

async function restart(
  ctx: StepContext,
  view: View,
  on: HostId,
  component: Component,
  { path, content }: ReturnType<typeof manifestFile>,
): Promise<void> {
  const delayMs = component === 'kube-apiserver' ? longShutdownDelayMs(view, on) : null;
  if (component === 'kube-apiserver') await awaitNodeLeases(ctx, view, on);
  await runOrThrow(ctx, exchangeComponent(component, nextManifest(component), path, undefined, delayMs));
  await awaitComponent(ctx, view, on, component, argumentsDigest(content));
  if (component === 'kube-apiserver') await awaitHealthCheck(ctx, view, on);
}

export function manifestFile(component: Component, content: string) {
  return { path: componentManifests[component], content, mode: '600' };
}

/** Names the version if the component enters or leaves the trial of an upgrade. */
function trialTitle(what: string, present: string | undefined, next: string): { title?: string } {
  const [before, after] = [trialIn(present), trialIn(next)];
  if (after !== undefined && after.to !== before?.to) return { title: `run ${what} with ${after.to}, as a trial` };
  return before !== undefined && after === undefined ? { title: `roll ${what} back to ${before.from}` } : {};
}

function effectOf(component: Component, view: View, runs: boolean): string | undefined {
  if (!runs) return 'It does not run now. If it starts before this step, it is restarted.';
  const alone = view.desired.controlPlanes.size === 1;
  if (component === 'kube-apiserver')
    return alone
      ? 'It is the only API server: the API is unavailable for some seconds. Pods keep running.'
      : othersServe(view);
  return alone ? `For some seconds no ${component} is at work. Pods keep running.` : undefined;
}

function kubeadmRefuses(on: HostId, output: string) {
  return {
    code: 'kubeadm.refuses' as const,
    severity: 'error' as const,
    host: on,
    message: `kubeadm on ${on} cannot make a control plane from the settings in cluster.yaml: ${errorIn(output)}`,
    action: 'Correct the field that kubeadm names in cluster.yaml.',
  };
}

/** Generates the manifests with the machine's kubeadm, because the manifests in the facts may come from an older kubeadm. */
export async function makeComponents(
  ctx: StepContext,
  view: View,
  on: HostId,
): Promise<Extract<ComponentsFact, { is: 'made' }>> {
  const config = view.desired.controlPlanes.get(on);
  const facts = view.facts.hosts.get(on);
  if (config === undefined || facts === undefined) throw new Error(`${on} is no control plane`);
  const known = rememberedOf(facts).components;
  const answer = await runRead(ctx.host, askComponents(config, known), ctx.signal);
  const made = componentsOf(answer, config, known);
  if (made.is === 'made') return made;
  throw new KeelsonError('kubeadm.refuses', `kubeadm on ${on} made no manifests (exit code ${answer.exitCode})`, {
    host: on,
    output: answer.stderr,
  });
}

/** Waits until a process with the new manifest's arguments runs. For the API server, also waits until it is ready. */
export async function awaitComponent(
  ctx: StepContext,
  view: View,
  on: HostId,
  component: Component,
  digest: string,
): Promise<void> {
  const begun = ctx.clock.monotonicMs();
  let looked = begun;
  let delayedAt: number | null = null;
  ctx.note(`waiting for ${component}`);
  const wait = { withinMs: LONGEST_BACK_OFF_MS + START_MS, everyMs: POLL_MS, mayStop: false };
  const late = await waitUntil(ctx, wait, async () => {
    const state = await stateOf(ctx, view, on, component, digest);
    const now = ctx.clock.monotonicMs();
    const isLate = now >= (delayedAt ?? begun) + START_MS * (ctx.patience ?? 1);
    if (state === null || (!isLate && now < looked + LOOK_MS)) return state;
    looked = now;
    const words = await readNodeLogs(ctx, (text) => text);
    if (isLate || (words !== null && failsToStart(words, component, now - begun)))
      throw down(on, component, state, words);
    if (words !== null && isInBackOff(words, component)) {
      if (delayedAt === null) ctx.note(backOffNote(component));
      delayedAt = now;
    }
    return state;
  });
  if (late !== null) throw down(on, component, late, await readNodeLogs(ctx, (text) => text));
}

/**
 * Returns the error for a component that does not start. If the machine's logs can be read, the error quotes the container's log, or the kubelet's messages
 * about the container.
 */
function down(on: HostId, component: Component, state: string, words: NodeLogs | null): KeelsonError {
  if (words !== null && !['', 'active'].includes(words.kubelet)) return kubeletDown(on, component, words);
  // The cause is looked for in etcd, the API server and this component. Controller manager and scheduler exit whenever their API server is down.
  const cause = words === null ? null : causeIn(words, on, '', ['etcd', 'kube-apiserver', component]);
  const complaint = words === null ? null : complaintOf(words, component);
  const why = complaint === null ? state : `${state}. Its log says: ${complaint}`;
  const message = `${component} on ${on} does not come up with its new manifest: ${cause?.message ?? why}`;
  return new KeelsonError('kube.component-down', message, {
    host: on,
    ...(cause === null ? {} : { action: cause.action }),
    ...(words === null ? {} : { output: nodeLogsText(words) }),
  });
}

/** Returns null when the component is up; otherwise what is still wrong. */
async function stateOf(
  ctx: StepContext,
  view: View,
  on: HostId,
  component: Component,
  digest: string,
): Promise<string | null> {
  const node = await ifAnswered(askFact(ctx.host, nodeProbe, view.desired, ctx.signal));
  if (node === null) return 'the machine does not report whether it runs';
  const running = node.componentArguments.get(component) ?? [];
  if (running.length === 0) return 'its process does not run';
  if (!running.includes(digest)) return 'its process still has the old arguments';
  if (component !== 'kube-apiserver') return null;
  const readiness = await ctx.kube.readyz({ on, signal: ctx.signal }).catch(() => null);
  ctx.signal.throwIfAborted();
  if (readiness === null) return 'it gives no answer';
  if (readiness.is === 'refused') return readiness.message;
  return readiness.ready ? null : `it is not ready: ${readiness.failing.map(({ name }) => name).join(', ')}`;
}

/** No manifest is at fault while the kubelet does not run. */
function kubeletDown(on: HostId, component: Component, words: NodeLogs): KeelsonError {
  const said = kubeletExit(words);
  const message = `${component} on ${on} cannot start, because the kubelet does not run (${words.kubelet})${said === '' ? '' : `: ${said}`}`;
  return new KeelsonError('kube.component-down', message, {
    host: on,
    action: 'Run keelson status, which names the repair of the kubelet. Then run the same command again.',
    output: nodeLogsText(words),
  });
}
