import { etcdCa, KEY_MODE } from '../../desired/certificates.ts';
import { metricsUnits } from '../../desired/metrics.ts';
import { ownTimers } from '../../desired/own-timers.ts';
import { paths } from '../../desired/paths.ts';
import { plainPaths } from '../../desired/release.ts';
import { parseTexts } from '../../facts/files.ts';
import type { View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import { refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { hasMark, withoutMark } from '../../model/mark.ts';
import { Secret } from '../../model/secret.ts';
import { runRead } from '../../ports/answer.ts';
import { makeDirectory, readSecretFiles, removePaths } from '../../ports/commands/files/files.ts';
import { forgetMachine, sweepFolders } from '../../ports/commands/reset/reset.ts';
import { systemctl } from '../../ports/commands/services.ts';
import { encryptionText } from '../../ports/encryption.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { hasPatches, releasedPatches } from '../../state/adoption/release.ts';
import { factOf, fileExists } from '../../state/fact.ts';
import { isListedNode } from '../../state/nodes/known-machine.ts';
import { fileChanges, verdictFor } from '../lib/compare.ts';
import { endTimers } from '../lib/end-timers.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';
import { sweptFolders } from '../machine/reset-host.ts';
import { closeSockets } from '../monitoring/metrics-ports.ts';

/**
 * Hands a machine to the user, and restarts nothing. The machine gets the files and keys that plain kubeadm needs, and loses keelson's units and directories.
 * keelson's record on the machine is removed last. So after an interruption, the next `keelson release` still finishes this machine.
 */
export const machineReleased = defineStep({
  kind: 'machine-released',
  risk: 'safe',
  attempts: 2,
  settleMs: 10_000,
  title: (_params, on) => `hand ${on} back to kubeadm`,
  reads: (_params, on) => [{ on, fact: 'record' }, { on, fact: 'files' }, 'vault'],
  judge: (_params, view, on) => {
    if (factOf(view, on, 'record').is === 'absent') return { is: 'satisfied' };
    const [other] = otherPatches(view, on);
    if (other !== undefined) {
      const found = refusal(
        'release.not-ready',
        `kubeadm would apply ${other} on ${on} with the cluster’s patches`,
        on,
      );
      return { is: 'blocked', finding: { ...found, action: `Move ${plainPaths.patchDirectory} away on ${on}.` } };
    }
    const { timers, sockets } = unitsOn(view, on);
    const kept = keptFiles(view, on).map(({ path }) => path);
    return verdictFor([
      ...movedFiles(view, on).flatMap((file) => fileChanges(factOf(view, on, 'files'), file)),
      ...[
        ...secretsOf(view, on).map(({ path, what }) => `write ${what} to ${path} (${KEY_MODE})`),
        ...[...timers.map(({ timer }) => timer), ...sockets.map(({ socket }) => socket)].map(
          (unit) => `stop and remove ${unit}`,
        ),
        ...(kept.length === 0 ? [] : [`keep, without keelson’s header: ${kept.join(', ')}`]),
        `remove /etc/keelson and ${paths.stateDirectory}, except the fencing number that keeps old runs out`,
      ].map((summary) => ({ summary })),
    ]);
  },
  apply: async (_params, ctx, view, on) => {
    const { timers, sockets, unitFiles } = unitsOn(view, on);
    await endTimers(ctx, timers);
    await closeSockets(ctx, sockets);
    if (unitFiles.length > 0) await runOrThrow(ctx, removePaths(unitFiles));
    if (getsPatches(view, on)) await runOrThrow(ctx, makeDirectory(plainPaths.patchDirectory, '700'));
    const files: FileSpec[] = [...movedFiles(view, on)];
    for (const { path, read } of secretsOf(view, on)) {
      const content = await read(ctx);
      if (content !== null) files.push({ path, content, mode: KEY_MODE });
    }
    files.push(...keptFiles(view, on));
    if (files.length > 0) await placeFiles(ctx, view, on, files);
    await runOrThrow(ctx, systemctl('daemon-reload'));
    await runOrThrow(ctx, sweepFolders(sweptFolders, []));
    await runOrThrow(ctx, forgetMachine(paths.record, paths.stateDirectory, []));
  },
});

function unitsOn(view: View, on: HostId) {
  const files = factOf(view, on, 'files');
  const timers = ownTimers.filter(({ timerPath }) => fileExists(files, timerPath));
  const sockets = metricsUnits.filter(({ socketPath }) => fileExists(files, socketPath));
  const unitFiles = [
    ...timers.flatMap(({ servicePath, timerPath }) => [servicePath, timerPath]),
    ...sockets.flatMap(({ servicePath, socketPath }) => [servicePath, socketPath]),
  ];
  return { timers, sockets, unitFiles };
}

function getsPatches(view: View, on: HostId): boolean {
  return isListedNode(view, on) && hasPatches(view);
}

/** Returns the files that somebody else has put into the directory for patches, such as those from before an adoption. */
function otherPatches(view: View, on: HostId): readonly string[] {
  const own = releasedPatches(view, on).map(({ path }) => path);
  const there = getsPatches(view, on) ? factOf(view, on, 'files').entries.map(({ path }) => path) : [];
  return there.filter(
    (path) => path.startsWith(`${plainPaths.patchDirectory}/`) && !own.includes(path) && !/\/\./.test(path),
  );
}

function movedFiles(view: View, on: HostId): readonly FileSpec[] {
  if (isListedNode(view, on)) return releasedPatches(view, on);
  const config = view.desired.hosts.get(on)?.kubeadmConfig.running;
  return config === undefined ? [] : [{ path: plainPaths.kubeadmConfig, content: withoutMark(config), mode: '600' }];
}

/**
 * Returns the files that the machine still needs after the release, such as units and the load balancer's configuration. Their "Written by keelson" mark is
 * removed, because they now belong to the user.
 */
function keptFiles(view: View, on: HostId): readonly FileSpec[] {
  const { text, at } = factOf(view, on, 'files');
  const gone = ['/etc/keelson/', paths.stateDirectory, ...unitsOn(view, on).unitFiles];
  return [...text].flatMap(([path, old]) => {
    const fact = at.get(path);
    if (!hasMark(old) || fact?.is !== 'file' || gone.some((one) => path.startsWith(one))) return [];
    const content = withoutMark(old).replace(paths.proxyVariables, plainPaths.proxyVariables);
    return [{ path, content, mode: fact.mode }];
  });
}

interface SecretFile {
  path: string;
  what: string;
  /** Returns the file's content; null if the file is not needed. */
  read: (ctx: StepContext) => Promise<Secret | null>;
}

function secretsOf(view: View, on: HostId): readonly SecretFile[] {
  const { members, controlPlanes, encryption } = view.desired;
  const files = factOf(view, on, 'files');
  const found: SecretFile[] = [];
  // Only the first member's machine gets the key of etcd's CA, as in kubeadm's guide for an external etcd.
  if (members[0]?.host === on && !fileExists(files, etcdCa.keyPath))
    found.push({
      path: etcdCa.keyPath,
      what: 'the key of etcd’s CA',
      read: async ({ vault }) => (await vault.etcdCa()).key,
    });
  if (controlPlanes.has(on) && encryption !== undefined)
    found.push({
      path: plainPaths.retiredKeys,
      what: 'any retired encryption keys',
      read: async ({ vault }) => {
        const keys = await vault.encryptionKeys();
        const state = { ...encryption, reads: [...keys.keys()] };
        return keys.size > encryption.reads.length ? encryptionText({ state, keys }) : null;
      },
    });
  if (fileExists(files, paths.proxyVariables))
    found.push({
      path: plainPaths.proxyVariables,
      what: 'containerd’s proxy variables',
      read: async ({ host, signal }) => {
        const { stdout } = await runRead(host, readSecretFiles([paths.proxyVariables]), signal);
        const text = parseTexts(stdout).get(paths.proxyVariables);
        return text === undefined ? null : new Secret(withoutMark(text));
      },
    });
  return found;
}
