import { STATIC_PODS } from '../ports/commands/node/node-logs.ts';
import { exitReason, pullWords, statedReason } from './exit-reason.ts';
import type { NodeLogs } from './node-logs.ts';

/** Why a component of the control plane does not start on a machine, with advice. */
export interface Cause {
  message: string;
  /** Undefined if no repair is known. */
  action: string | undefined;
}

export type Component = (typeof STATIC_PODS)[number];

/** The field in cluster.yaml with the component's flags. */
const FIELDS: Readonly<Record<Component, string>> = {
  etcd: 'spec.etcd',
  'kube-apiserver': 'spec.controlPlane.apiServer',
  'kube-controller-manager': 'spec.controlPlane.controllerManager',
  'kube-scheduler': 'spec.controlPlane.scheduler',
};

const AGAIN = 'then run the same command again';
/** Matches the kubelet's reasons for an image that it cannot pull. */
const IMAGE_REASONS = /^(?:ErrImage\w*|ImagePullBackOff|ImageInspectError|InvalidImageName|RegistryUnavailable)$/;
const BACK_OFF = 'CrashLoopBackOff';
/** A container that was restarted this many times counts as crash-looping, even if it is running at the moment. */
const MANY = 3;
/** The earlier exits of a container that has run for this long explain nothing. An API server without etcd exits within 30 s. */
const STAYS_UP_S = 60;

/** kubeadm's message when the kubelet itself did not start in time. */
const KUBELET_ILL = /The kubelet is not healthy after|failed while waiting for the kubelet to start/;

/**
 * Returns why a control plane component fails; null when the machine's logs show no cause. Components are checked in dependency order, because one failing
 * component makes the later ones fail too. `output` is kubeadm's output. `of` lists the components to check.
 */
export function causeIn(
  words: NodeLogs,
  host: string,
  output: string,
  of: readonly Component[] = STATIC_PODS,
): Cause | null {
  if (KUBELET_ILL.test(output)) return kubeletCause(words, host);
  const sandbox = sandboxCause(words, host);
  const down = of.filter((component) => !words.running.has(component));
  const restless = of.filter(
    (component) =>
      (words.logs.get(component)?.[0]?.instance ?? 0) >= MANY && (words.ageOf.get(component) ?? 0) < STAYS_UP_S,
  );
  for (const component of [...down, ...restless]) {
    const cause = componentCause(words, component, host);
    if (cause !== null) return cause;
  }
  return sandbox;
}

/** Whether the component is crash-looping: it exits after each start, and is not just slow to start. */
export function endsAgainAndAgain({ running, logs }: NodeLogs, component: Component): boolean {
  return !running.has(component) && (logs.get(component)?.[0]?.instance ?? 0) >= MANY;
}

/** A container that has this restart count, and does not run, ends a wait for it. */
const ENDED_TIMES = 2;

/**
 * Whether a wait for the component is in vain, because it exits after each start. A pod whose manifest is unchanged keeps its restart count and its back-off,
 * also after a repair. So only an exit within the last `waitedMs` counts.
 */
export function failsToStart({ running, logs, silentFor }: NodeLogs, component: Component, waitedMs: number): boolean {
  if (running.has(component) || (logs.get(component)?.[0]?.instance ?? 0) < ENDED_TIMES) return false;
  // The margin covers the rounding to whole seconds.
  return (silentFor.get(component) ?? 0) + 2 < waitedMs / 1000;
}

/** Whether the kubelet delays the next start of the component's container. */
export function isInBackOff(words: NodeLogs, component: Component): boolean {
  return !words.running.has(component) && startProblem(words, component)?.reason === BACK_OFF;
}

/** The kubelet's back-off doubles up to this time. */
export const LONGEST_BACK_OFF_MS = 300_000;

/** Returns the note that explains a wait for the back-off. */
export function backOffNote(component: Component): string {
  return `the kubelet delays ${component} by up to five minutes, because it has restarted several times`;
}

/** Returns the newest error that a running component has logged; null when it has logged none. */
export function complaintOf({ logs }: NodeLogs, component: Component): string | null {
  const lines = logs.get(component)?.[0]?.lines ?? [];
  // etcd only warns of peers that it cannot reach.
  return newestError(lines.filter((line) => /^(?:[EF]\d{4} |\{"level":"warn".*"remote-peer-id".*"error":)/.test(line)));
}

/** Returns the error in the newest of these log lines; null if there is none. */
export function newestError(lines: readonly string[]): string | null {
  const line = lines.at(-1);
  if (line === undefined) return null;
  return exitReason([/^[^\]]*\] "[^"]*" err="((?:[^"\\]|\\.)+)"/.exec(line)?.[1]?.replace(/\\+"/g, '"') ?? line]);
}

/** Returns why a kubelet exits. One that cannot use kubelet.conf logs why, and then ends with an error about the bootstrap kubeconfig, which no node keeps. */
export function kubeletExit({ complaints }: NodeLogs): string {
  const last = exitReason(complaints);
  if (!last.includes('unable to load bootstrap kubeconfig')) return last;
  return newestError(complaints.filter((line) => line.includes('existing bootstrap client'))) ?? last;
}

/** Matches the messages with which a program refuses its flags. */
const WRONG_FLAG =
  /unknown (?:shorthand )?flag|invalid argument|invalid value|unrecognized feature gate|flag provided|failed to verify flags|must be /;

/** Whether the cause lies in the program's own settings, and cannot follow from another failure. */
export function isOwnFault({ message }: Cause): boolean {
  return WRONG_FLAG.test(message) || /address already in use|^the kubelet on \S+ cannot read/.test(message);
}

function componentCause(words: NodeLogs, component: Component, host: string): Cause | null {
  const refused = newestError(words.manifests.filter((line) => line.includes(`/${component}.yaml`)));
  if (refused !== null)
    return {
      message: `the kubelet on ${host} cannot read ${component}.yaml: ${refused.replace(/^\S+\.yaml: |, please check config file$/g, '')}`,
      action: `Correct /etc/kubernetes/manifests/${component}.yaml on ${host}, or move it out of that directory; ${AGAIN}.`,
    };
  const [newest, previous] = words.logs.get(component) ?? [];
  const runs = words.running.has(component);
  const hasLogged = newest !== undefined && newest.lines.join('') !== '';
  // The runtime may have failed to start a container that has no log. The kubelet names that cause once, and then repeats only the back-off.
  const start = startProblem(words, component, runs || hasLogged ? null : BACK_OFF);
  if (start !== null && IMAGE_REASONS.test(start.reason)) return imageCause(words, component, host, start.said);
  if (start !== null && start.reason !== BACK_OFF)
    return {
      message: `the container ${component} on ${host} cannot be started (${start.reason}): ${start.said}`,
      action: /mount/.test(start.said)
        ? `Correct ${FIELDS[component]}.extraVolumes, or create what they mount, ${AGAIN}.`
        : undefined,
    };
  const ended = runs ? previous : newest;
  // The last lines of a container that has run for long are no cause, unless it has said why it exits.
  const ranLong = !runs && (words.ageOf.get(component) ?? 0) - (words.silentFor.get(component) ?? 0) >= STAYS_UP_S;
  if (ranLong && statedReason(ended?.lines ?? []) === null) return null;
  const said = !hasLogged || ended === undefined || wasStopped(ended.lines) ? '' : exitReason(ended.lines);
  if (said === '') return null;
  return {
    message: `${component} on ${host} exits as soon as it starts: ${said}`,
    action: advice(component, host, said),
  };
}

/** Whether etcd was told to stop. The errors of its shutdown are then no cause. */
function wasStopped(lines: readonly string[]): boolean {
  return lines.some((line) => line.includes('"msg":"received signal; shutting down"'));
}

/** Matches the keys, certificates and kubeconfigs that every cluster has. No field of cluster.yaml names them. */
const OF_KUBEADM =
  /\/etc\/kubernetes\/(?:pki\/(?:etcd\/)?(?:sa|ca|server|peer|apiserver[\w-]*|front-proxy-\w+)\.(?:crt|key|pub)|(?:scheduler|controller-manager)\.conf)\b/;

/** Returns the advice for a component's last log lines. */
function advice(component: Component, host: string, said: string): string | undefined {
  const field = FIELDS[component];
  if (/no such file or directory/.test(said) && OF_KUBEADM.test(said))
    return 'Run keelson apply, which puts that file back.';
  if (/no such file or directory/.test(said))
    return `Correct the path in ${field}.extraArgs, or mount the file into the container with ${field}.extraVolumes, ${AGAIN}.`;
  if (WRONG_FLAG.test(said)) return `Correct ${field}.extraArgs in cluster.yaml, ${AGAIN}.`;
  if (/address already in use/.test(said))
    return `Stop the program that uses this port (ss -ltnp on ${host} shows it), ${AGAIN}.`;
  if (/x509:|certificate/.test(said))
    return `Compare the machines’ clocks, and look at the certificates that keelson status lists; ${AGAIN}.`;
  if (/:2379|context deadline exceeded/.test(said))
    return `Make etcd answer first (keelson status shows what is wrong), ${AGAIN}.`;
  return undefined;
}

function imageCause(words: NodeLogs, component: string, host: string, said: string): Cause {
  // During the back-off after a failed image pull, the kubelet does not repeat the reason. The reason is therefore taken from the last ErrImagePull line.
  const pull = [...words.pods]
    .reverse()
    .map(plainQuotes)
    .find((line) => line.includes(`for "${component}" with ErrImagePull`));
  const text = pull === undefined ? said : (startIn(pull, component)?.said ?? said);
  return missingImage(text, component, host);
}

/** Returns the cause and the advice for an image that cannot be pulled. `text` is the error message of the kubelet or the container runtime. */
export function missingImage(text: string, what: string, host: string): Cause & { action: string } {
  const { image, why } = pullWords(text);
  return {
    message: `${host} cannot get the image ${image === null ? `of ${what}` : `${image} (${what})`}: ${why}`,
    action: `Let ${host} reach that registry or import the image on that machine (ctr -n k8s.io images import FILE), or correct spec.controlPlane.imageRepository; ${AGAIN}.`,
  };
}

/**
 * Returns a cause if the kubelet's log says that the sandbox (pause) image could not be pulled. Without that image, the kubelet does not even try to start a
 * pod's containers.
 */
function sandboxCause(words: NodeLogs, host: string): Cause | null {
  const lines = [...words.pods].reverse().map(plainQuotes);
  const line = lines.find((one) => /sandbox image "[^"]+"/.test(one) && /failed to (?:get|pull)/.test(one));
  if (line === undefined) return null;
  const [, image = '', why = ''] = /sandbox image "([^"]+)": (.*)/.exec(line) ?? [];
  return missingImage(`failed to pull image "${image}": ${beforeFields(why)}`, 'the pods’ sandbox', host);
}

function kubeletCause({ complaints, kubelet }: NodeLogs, host: string): Cause {
  const said = exitReason(complaints);
  return {
    message: `the kubelet on ${host} does not become healthy (${kubelet === '' ? 'its state is unknown' : kubelet})${said === '' ? '' : `: ${said}`}`,
    action: `If the kubelet refuses a setting, correct it in spec.kubelet, ${AGAIN}.`,
  };
}

/** Returns the kubelet's newest message about starting the container. Messages with the reason `ignored` do not count. */
function startProblem(
  { pods }: NodeLogs,
  component: string,
  ignored: string | null = null,
): { reason: string; said: string } | null {
  const starts = pods.toReversed().flatMap((line) => startIn(plainQuotes(line), component) ?? []);
  const found = starts.find(({ reason }) => reason !== ignored) ?? null;
  // A container that was started after a failed pull has got its image.
  return found !== null && found !== starts[0] && IMAGE_REASONS.test(found.reason) ? null : found;
}

function startIn(line: string, component: string): { reason: string; said: string } | null {
  const begin = `"StartContainer" for "${component}" with `;
  const at = line.indexOf(begin);
  if (at < 0) return null;
  const [, reason = '', rest = ''] = /^(\w+): (.*)$/.exec(line.slice(at + begin.length)) ?? [];
  return { reason, said: beforeFields(rest).replace(/^"|"+$/g, '') };
}

/** Removes the backslashes that escape nested quotes, at any nesting depth. */
function plainQuotes(line: string): string {
  return line.replace(/\\+"/g, '"');
}

/** Removes the fields that follow the error in a structured log line. */
function beforeFields(text: string): string {
  return text.replace(/"+ (?:pod|podUID|logger)=.*$/, '');
}
