import { BOOTSTRAP_FLAGS } from '../../desired/kubeadm-cluster.ts';
import { paths, socketPath } from '../../desired/paths.ts';
import { KUBELET } from '../../desired/units.ts';
import { errorIn } from '../../diagnosis/kubeadm-failure.ts';
import { askManifest, manifestOf } from '../../facts/manifests.ts';
import type { ManifestFact, View } from '../../facts/types.ts';
import { rememberedOf } from '../../facts/version-cache.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { quorumOf } from '../../model/quorum.ts';
import { runRead } from '../../ports/answer.ts';
import { foundMember } from '../../ports/commands/etcd/etcd.ts';
import { makeDirectory, removePaths } from '../../ports/commands/files/files.ts';
import { type HeldManifest, replaceEtcdPod } from '../../ports/commands/kubeadm/replace-static-pod.ts';
import { systemctl } from '../../ports/commands/services.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { manifestCommand, manifestImage } from '../../render/manifest.ts';
import { keptManifest, sameCommand, sameManifest } from '../../render/manifest-difference.ts';
import { withOmissions, withoutOmitted } from '../../render/omitted-flags.ts';
import { isEtcdSystemdUnit } from '../../state/adoption/conversion.ts';
import { componentProblem } from '../../state/control-plane/component-health.ts';
import { longShutdownDelayMs } from '../../state/control-plane/shutdown-delay.ts';
import { isReadByTimers } from '../../state/defaults.ts';
import { isCutOff } from '../../state/etcd/cut-off-member.ts';
import { lacksSpace } from '../../state/etcd/etcd-disk-space.ts';
import { founds, isStaticPod, memberHealth } from '../../state/etcd/member-health.ts';
import { cannotVote } from '../../state/etcd/moved-member.ts';
import { voters } from '../../state/etcd/new-member.ts';
import { factIfKnown, factOf, fileExists } from '../../state/fact.ts';
import { damageElsewhere, knowsFormerCa } from '../../state/keys/certificates.ts';
import { memberLags } from '../../state/keys/rotation.ts';
import { formerKubelet } from '../../state/nodes/former-kubelet.ts';
import { isUnreachable } from '../../state/nodes/leaving-machine.ts';
import { awaitApiServer } from '../kubernetes/control-plane/api-server.ts';
import { awaitHealthCheck } from '../kubernetes/control-plane/await-health-check.ts';
import { fileChanges, verdictFor } from '../lib/compare.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { type Change, defineStep, type StepVerdict } from '../lib/types.ts';
import { bringData, otherVersion } from './bring-data.ts';
import { etcdStarts } from './etcd-starts.ts';
import { resignLeadership } from './leadership.ts';
import { type RestartCause, renewalTitle, versionDifference } from './renewal.ts';
import { tryMember } from './try-member.ts';

type Phase = 'founding' | 'running';

/**
 * Bootstraps a member: starts it with an empty data directory, in a container that the kubelet does not manage. A safety rule allows this only during the
 * bootstrap of etcd. The kubelet never gets a manifest that could start a member without data.
 */
export const etcdMemberFound = defineStep({
  kind: 'etcd-member-found',
  risk: 'safe',
  attempts: 2,
  settleMs: 10_000,
  title: (_params, on) => `bootstrap etcd on ${on}`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'manifests' },
    { on, fact: 'etcdData' },
    { on, fact: 'etcdProcess' },
    'vault',
  ],
  judge: (_params, view, on) => {
    const { phase } = view.desired.cluster;
    if (isBootstrapped(phase) || isStaticPod(view, on)) return { is: 'satisfied' };
    const check = memberCheck(view, on, 'founding');
    if (check.is === 'blocked') return check;
    const { seed } = view.desired.cluster;
    const changes = [...check.changes];
    const finding = seed === null ? null : otherVersion(factOf(view, on, 'manifests').founding, on, seed.etcdVersion);
    if (finding !== null) return { is: 'blocked', finding };
    if (seed !== null && factOf(view, on, 'etcdData').is !== 'data')
      changes.push({ summary: `restore the backup of ${seed.createdAt}, revision ${seed.revision}` });
    const wanted = factOf(view, on, 'manifests').founding;
    const process = factOf(view, on, 'etcdProcess');
    if (process.is === 'absent') changes.push({ summary: 'start etcd, with initial-cluster-state new' });
    else if (wanted.is !== 'made' || !sameCommand(process.argv, manifestCommand(wanted.text)))
      changes.push({ summary: 'start etcd again, with the arguments of this bootstrap' });
    else if (knowsFormerCa(view, on)) changes.push({ summary: 'restart etcd: it still trusts the old CA' });
    return verdictFor(changes);
  },
  apply: async (_params, ctx, view, on) => {
    const { config, text } = await makeManifest(ctx, view, on, 'founding');
    const { dataDir } = view.desired.config.spec.etcd;
    await runOrThrow(ctx, makeDirectory(dataDir, '700'));
    await placeFiles(ctx, view, on, [kubeadmFile(config)]);
    const { seed, token } = view.desired.cluster;
    const { members } = view.desired;
    const member = members.find(({ host }) => host === on);
    const image = manifestImage(text);
    if (seed !== null && token !== null && member !== undefined && image !== null)
      if (factOf(view, on, 'etcdData').is !== 'data')
        await bringData(ctx, view, { member, members, image }, { ...seed, token, insteadOf: '', restore: '' });
    await startOutsideKubelet(ctx, view, text, manifestCommand(text));
  },
});

/**
 * Runs the member as a static pod with its permanent arguments: `initial-cluster-state` is `existing`, and `initial-cluster` lists only this member. The
 * kubelet restarts etcd when the manifest changes. The step is done when the running process has these arguments and answers a linearizable read.
 */
export const etcdMemberRun = defineStep({
  kind: 'etcd-member-run',
  risk: 'disruptive',
  attempts: 2,
  // With a stacked etcd, the kubelet first asks the local API server to delete the old pod. While etcd is down, that request has to time out. On a busy machine
  // this takes up to 2 minutes.
  settleMs: 300_000,
  // With a stacked etcd, the machine's API server is unavailable while the member restarts. This does not count during etcd's bootstrap, because etcd has no
  // clients yet.
  stops: (_params, { desired: { config, cluster } }) =>
    config.spec.etcd.topology === 'stacked' && cluster.phase === 'handed-over' ? ['kube-apiserver'] : [],
  title: (_params, on) => `let the kubelet run etcd on ${on}`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'manifests' },
    { on, fact: 'etcdData' },
    { on, fact: 'etcdProcess' },
    { on, fact: 'units' },
    { on, fact: 'tools' },
    'etcd',
    'vault',
  ],
  judge: (_params, view, on) => {
    const { phase } = view.desired.cluster;
    const check = memberCheck(view, on, 'running');
    if (check.is === 'blocked') return check;
    const wanted = factOf(view, on, 'manifests').running;
    const manifest = manifestDifference(view, on, wanted);
    const version = versionDifference(view, on, wanted);
    const changes = [...check.changes, ...(version === null ? [] : [{ summary: `etcd ${version}` }]), ...manifest];
    if (leftover(view, on)) changes.push({ summary: `remove ${paths.preparedManifest}, left by an interrupted run` });
    if (fileExists(factOf(view, on, 'files'), paths.heldApiServer))
      changes.push({ summary: `put ${paths.apiServerManifest} back, which an interrupted run has taken away` });
    const process = factOf(view, on, 'etcdProcess');
    const command = wanted.is === 'made' ? manifestCommand(memberText(view, on, wanted.text)) : null;
    if (command !== null && (process.is === 'absent' || !sameCommand(process.argv, command))) {
      changes.push({
        summary: process.is === 'absent' ? 'start etcd' : 'restart etcd with the arguments of its manifest',
      });
    } else if (manifest.some((change) => change.diff !== undefined)) {
      changes.push({ summary: 'restart etcd' });
    }
    if (memberLags(view, on) && !changes.some(isStart)) changes.push({ summary: RESTART_FOR_CA });
    // When a kubelet starts with another minor version, it replaces etcd's container. The kubelet and etcd are therefore restarted together.
    const former = formerKubelet(view, on);
    if (former !== null) {
      if (!changes.some(isStart)) changes.push({ summary: 'restart etcd' });
      changes.push({ summary: `restart the kubelet: it still runs ${former}` });
    }
    const health = waitsForPeers(view) ? null : memberHealth(view, on);
    if (changes.length === 0 && health !== null)
      changes.push({ summary: `bring member ${on} back: ${health}${damageElsewhere(view, on)}` });
    if (changes.length === 0) return { is: 'satisfied' };
    // If a running member were stopped now, it could not start again on the full disk.
    const full = lacksSpace(view, on);
    if (full !== null) return { is: 'blocked', finding: full };
    const restarts = process.is === 'absent' || changes.some(isStart);
    const renewed = phase === 'handed-over' && process.is === 'running' && restarts;
    return {
      is: 'needed',
      changes,
      risk: isBootstrapped(phase) && restarts ? 'disruptive' : 'safe',
      ...(renewed
        ? { title: renewalTitle(on, version, causeOf(view, on, manifest.length === 0 && former !== null)) }
        : {}),
    };
  },
  apply: async (_params, ctx, view, on) => {
    await placeMember(ctx, view, on);
    await awaitMember(ctx, view, on);
  },
});

/** Waits until a restarted member answers, and the API server on the same machine does too. */
export async function awaitMember(ctx: StepContext, view: View, on: HostId): Promise<void> {
  // Does not wait if the running members are too few to form a quorum, because this member cannot answer without a quorum.
  if (waitsForPeers(view)) return;
  await etcdStarts(ctx, view, on);
  // With a stacked etcd, the machine's API server goes down together with the member, and may need minutes to return on a busy machine. It is not an error if
  // the API server does not return in time: the safety rules refuse to restart the next member while this API server is down.
  const served = apiServerOf(view, on) !== undefined && componentProblem(view, on, 'kube-apiserver') === null;
  if (served && (await awaitApiServer(ctx, view, undefined, [{ host: on }]))) await awaitHealthCheck(ctx, view, on);
}

const RESTART_FOR_CA = 'restart etcd, which reads its trusted CAs only when it starts';

function isStart({ summary }: Change): boolean {
  return /^(?:re)?start etcd/.test(summary);
}

function causeOf(view: View, on: HostId, isForKubelet: boolean): RestartCause {
  if (isForKubelet) return 'the new kubelet';
  return memberLags(view, on) ? 'other trusted CAs' : 'new arguments';
}

/**
 * Whether too few members are running and reachable for a quorum. In that case no member can become healthy. The step must then not wait for this member's
 * health, because the wait would block the later steps that start the other members.
 */
function waitsForPeers(view: View): boolean {
  const members = voters(view);
  const dead = view.desired.leaving.filter(({ host }) => isUnreachable(view, host));
  const mayRun = members.filter(
    ({ host }) => !dead.some((machine) => machine.host === host) && !cannotVote(view, host),
  );
  return mayRun.filter(({ host }) => !isCutOff(view, host)).length < quorumOf(members.length);
}

type MemberCheck = Extract<StepVerdict, { is: 'blocked' }> | { is: 'judged'; changes: readonly Change[] };

/** Checks the data directory and kubeadm's configuration, which a member needs both during and after the bootstrap. */
export function memberCheck(view: View, on: HostId, phase: Phase): MemberCheck {
  const host = view.desired.hosts.get(on);
  if (host === undefined) throw new Error(`${on} is not in the configuration`);
  const files = factOf(view, on, 'files');
  const data = factOf(view, on, 'etcdData');
  const manifest = factOf(view, on, 'manifests')[phase];
  if (manifest.is === 'failed') {
    return {
      is: 'blocked',
      finding: {
        code: 'etcd.kubeadm-refuses',
        severity: 'error',
        host: on,
        message: `kubeadm on ${on} refuses its configuration: ${errorIn(manifest.output)}`,
        action: 'Correct the field that kubeadm names in cluster.yaml.',
      },
    };
  }
  const { dataDir } = view.desired.config.spec.etcd;
  const changes: Change[] = [];
  if (data.is === 'absent') changes.push({ summary: `create directory ${dataDir} (700)` });
  else if (data.is !== 'foreign' && (data.mode !== '700' || data.owner !== 'root:root')) {
    changes.push({ summary: `mode and owner of ${dataDir} ${data.mode} ${data.owner} -> 700 root:root` });
  }
  changes.push(...fileChanges(files, kubeadmFile(host.kubeadmConfig[phase])));
  return { is: 'judged', changes };
}

export function manifestDifference(view: View, on: HostId, manifest: ManifestFact): Change[] {
  if (manifest.is === 'made')
    return fileChanges(factOf(view, on, 'files'), manifestFile(memberText(view, on, manifest.text)));
  const { kubernetesVersion } = view.desired.config.spec;
  return [
    { summary: `${paths.manifest}: kubeadm ${kubernetesVersion} makes it on the machine from ${paths.kubeadmConfig}` },
  ];
}

/**
 * Returns the text that the member's manifest must have. The existing manifest is kept if it already has the wanted settings. It is rewritten anyway if the
 * machine has systemd timers that cannot parse it (see `isReadByTimers`).
 */
function memberText(view: View, on: HostId, wanted: string): string {
  const { backup, etcd, pki } = view.desired.config.spec;
  const present = factOf(view, on, 'files').text.get(paths.manifest);
  if (present !== undefined && startsAsAdopted(view, on, present, wanted)) return present;
  const text = keptManifest(present, wanted);
  const hasTimers = backup !== undefined || etcd.maintenance !== undefined || pki.autoRenew === true;
  return hasTimers && !isReadByTimers(text) ? wanted : text;
}

/**
 * Whether the etcd manifest of an adopted member stays unchanged for now, because no API server answers. A kubelet stops no pod until it has reached an API
 * server once since its start. So with a new manifest, it would never replace the old etcd pod.
 */
function startsAsAdopted(view: View, on: HostId, manifest: string, wanted: string): boolean {
  const { cluster, config } = view.desired;
  if (cluster.adoptedAt === undefined || config.spec.etcd.topology !== 'stacked') return false;
  if (view.facts.kube.is !== 'known' || view.facts.kube.value.cluster !== null) return false;
  const bare = (text: string): string => withoutOmitted(text, 'etcd', withOmissions('', 'etcd', BOOTSTRAP_FLAGS));
  return factIfKnown(view.facts, on, 'etcdData')?.is === 'data' && sameManifest(bare(manifest), bare(wanted));
}

/** Whether `startsAsAdopted` holds for this member. False if its manifests or data could not be read. */
export function keepsAdoptedManifest(view: View, on: HostId): boolean {
  const present = factIfKnown(view.facts, on, 'files')?.text.get(paths.manifest);
  const wanted = factIfKnown(view.facts, on, 'manifests')?.running;
  return present !== undefined && wanted?.is === 'made' && startsAsAdopted(view, on, present, wanted.text);
}

/** Whether the replacement of a manifest was interrupted, for example by a power cut: the staged copy of the new manifest still exists. */
function leftover(view: View, on: HostId): boolean {
  return fileExists(factOf(view, on, 'files'), paths.preparedManifest);
}

/**
 * Returns the manifest paths of the API server that has to be stopped while etcd restarts. Only a stacked etcd needs this, because each API server uses only
 * the member on its own machine.
 */
function apiServerOf(view: View, on: HostId): HeldManifest | undefined {
  if (view.desired.config.spec.etcd.topology !== 'stacked') return undefined;
  return { manifest: paths.apiServerManifest, held: paths.heldApiServer, delayMs: longShutdownDelayMs(view, on) };
}

/** Puts the API server's manifest back after an interrupted replacement of etcd. */
export async function bringApiServerBack(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const content = factOf(view, on, 'files').text.get(paths.heldApiServer);
  if (content === undefined) return;
  await placeFiles(ctx, view, on, [{ path: paths.apiServerManifest, content, mode: '600' }]);
  await runOrThrow(ctx, removePaths([paths.heldApiServer]));
}

function kubeadmFile(content: string): FileSpec {
  return { path: paths.kubeadmConfig, content, mode: '600' };
}

function manifestFile(content: string): FileSpec {
  return { path: paths.manifest, content, mode: '600' };
}

interface MadeMember {
  config: string;
  /** The text of etcd's static pod manifest. */
  text: string;
}

/** Starts etcd with the manifest's image, in a container that the kubelet does not manage. `argv` replaces the manifest's arguments. */
export async function startOutsideKubelet(
  ctx: StepContext,
  view: View,
  manifest: string,
  argv: readonly string[],
): Promise<void> {
  const image = manifestImage(manifest);
  if (image === null) throw new KeelsonError('internal', 'kubeadm’s manifest names no image');
  const { dataDir } = view.desired.config.spec.etcd;
  const place = { socket: socketPath(view.desired.criSocket), image, dataDir, pkiDir: paths.etcdPkiDirectory };
  await runOrThrow(ctx, foundMember(place, argv));
}

/**
 * Generates etcd's static pod manifest with the machine's kubeadm. The manifest that was generated during planning may be outdated: it may come from an older
 * kubeadm, or have an older cluster token.
 */
export async function makeManifest(ctx: StepContext, view: View, on: HostId, phase: Phase): Promise<MadeMember> {
  const host = view.desired.hosts.get(on);
  if (host === undefined) throw new Error(`${on} is not in the configuration`);
  const facts = view.facts.hosts.get(on);
  const known = facts === undefined ? [] : rememberedOf(facts).manifests;
  const answer = await runRead(ctx.host, askManifest(host, phase, known), ctx.signal);
  const made = manifestOf(answer, host, phase, known);
  if (made.is !== 'made') {
    throw new KeelsonError(
      'etcd.kubeadm-refuses',
      `kubeadm on ${on} could not generate the static pod manifest of etcd (exit code ${answer.exitCode})`,
      { host: on, output: answer.stderr },
    );
  }
  return { config: host.kubeadmConfig[phase], text: made.text };
}

export async function placeMember(ctx: StepContext, view: View, on: HostId): Promise<void> {
  if (isEtcdSystemdUnit(view, on))
    throw new KeelsonError(
      'adopt.hold',
      `keelson cannot start etcd as a static pod on ${on}, because the machine still has the systemd unit etcd.service`,
      {
        host: on,
        action:
          'Run keelson apply, which converts the service to a static pod. During a rotation or a restore, run systemctl disable --now etcd.service on the machine instead.',
      },
    );
  const made = await makeManifest(ctx, view, on, 'running');
  await bringApiServerBack(ctx, view, on);
  await runOrThrow(ctx, makeDirectory(view.desired.config.spec.etcd.dataDir, '700'));
  const old = factOf(view, on, 'files').text.get(paths.manifest);
  const [config, text] = [made.config, memberText(view, on, made.text)];
  const process = factOf(view, on, 'etcdProcess');
  const inPlace = !founds(process) && formerKubelet(view, on) === null && !memberLags(view, on);
  if (inPlace && (old === undefined || old === text || process.is === 'absent')) {
    await placeFiles(ctx, view, on, [kubeadmFile(config), manifestFile(text)]);
    if (leftover(view, on)) await runOrThrow(ctx, removePaths([paths.preparedManifest]));
    return;
  }
  if (!founds(process)) await tryMember(ctx, view, on, text);
  await resignLeadership(ctx, view, on);
  await exchangeMember(ctx, view, on, { config, text });
}

/** A stacked etcd member's manifest is generated from the etcd part of kubeadm's configuration. Writes that part to a file on the machine. */
export async function recordMemberConfig(ctx: StepContext, view: View, on: HostId): Promise<void> {
  await placeFiles(ctx, view, on, memberConfig(view, on));
}

export function memberConfigChanges(view: View, on: HostId): Change[] {
  return memberConfig(view, on).flatMap((file) => fileChanges(factOf(view, on, 'files'), file));
}

function memberConfig({ desired }: View, on: HostId): FileSpec[] {
  const config = desired.hosts.get(on)?.kubeadmConfig.running;
  return config === undefined || desired.config.spec.etcd.topology !== 'stacked' ? [] : [kubeadmFile(config)];
}

/**
 * Restarts the kubelet and then the member, so that the member starts at once although earlier starts have failed. The kubelet's back-off grows after each
 * failure, and only a restart of the kubelet resets it. That restart does not affect running containers.
 */
export async function exchangeAgain(ctx: StepContext, view: View, on: HostId, made: MadeMember): Promise<void> {
  await runOrThrow(ctx, systemctl('restart', [KUBELET]));
  await exchangeMember(ctx, view, on, made);
}

/** Stops the running member, and lets the kubelet start it from this manifest. The member may have run as a static pod or in a standalone container. */
export async function exchangeMember(
  ctx: StepContext,
  view: View,
  on: HostId,
  { config, text }: MadeMember,
): Promise<void> {
  await swapMember(ctx, view, on, text, [kubeadmFile(config)]);
}

/** Restarts the member with the manifest `text`. The files in `others` are written at the same time. */
export async function swapMember(
  ctx: StepContext,
  view: View,
  on: HostId,
  text: string,
  others: readonly FileSpec[] = [],
): Promise<void> {
  await placeFiles(ctx, view, on, [...others, { path: paths.preparedManifest, content: text, mode: '600' }]);
  const socket = socketPath(view.desired.criSocket);
  const kubelet = formerKubelet(view, on) === null ? '' : KUBELET;
  const beside = apiServerOf(view, on);
  await runOrThrow(ctx, replaceEtcdPod(paths.preparedManifest, paths.manifest, socket, beside, undefined, kubelet));
}
