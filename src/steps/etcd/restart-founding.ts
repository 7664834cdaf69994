import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { errorCodes } from '../../model/codes.ts';
import type { Finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { quorumOf } from '../../model/quorum.ts';
import { clearData, endStaticPod } from '../../ports/commands/reset/reset.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { kubeadmConfigOn } from '../../state/etcd/kubeadm-config.ts';
import { givenUpBy, tokenInstead } from '../../state/etcd/replaced-cluster-id.ts';
import { factIfKnown, factOf, fileExists, textOn } from '../../state/fact.ts';
import { verdictFor } from '../lib/compare.ts';
import { hostsParam } from '../lib/params.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { type Change, defineStep } from '../lib/types.ts';

/** The traces that the current bootstrap attempt has left on a machine. */
export interface Trace {
  manifest: boolean;
  process: boolean;
  data: boolean;
}

/**
 * Returns the traces that the current bootstrap attempt has left on a machine; null when the attempt never tried to start etcd on it. kubeadm's configuration
 * file is the evidence: it contains the attempt's cluster token, is written before the manifest, and stays when everything else is cleared.
 */
export function traceOf(view: View, on: HostId): Trace | null {
  const files = factOf(view, on, 'files');
  const manifest = fileExists(files, paths.manifest);
  const process = factOf(view, on, 'etcdProcess').is === 'running';
  const found = factOf(view, on, 'etcdData').is;
  const data = found === 'data' || found === 'remains';
  const config = files.text.get(paths.kubeadmConfig);
  const { token } = view.desired.cluster;
  if (config === undefined || token === null) return null;
  return config.includes(token) || manifest || process || data ? { manifest, process, data } : null;
}

/** Stops etcd on one machine before a failed bootstrap starts again. The data is kept. */
export const bootstrapStop = defineStep({
  kind: 'founding-stop',
  risk: 'disruptive',
  attempts: 2,
  settleMs: 10_000,
  stops: () => [],
  title: (_params, on) => `stop etcd on ${on}, to bootstrap it again`,
  reads: (_params, on) => traceReads(on),
  judge: (_params, view, on) => {
    const problem = restartProblem(view);
    if (problem !== null) return { is: 'blocked', finding: problem };
    const trace = traceOf(view, on);
    const changes: Change[] = [];
    if (trace?.manifest) changes.push({ summary: `remove ${paths.manifest}` });
    if (trace?.manifest || trace?.process) changes.push({ summary: 'end etcd' });
    return verdictFor(changes);
  },
  apply: (_params, ctx, view) => runOrThrow(ctx, endStaticPod(paths.manifest, view.desired.config.spec.etcd.dataDir)),
});

/** Empties etcd's data directory on one machine before a failed bootstrap starts again. etcd was stopped on all machines before. */
export const bootstrapClear = defineStep({
  kind: 'founding-clear',
  risk: 'destructive',
  attempts: 2,
  settleMs: 10_000,
  stops: () => [],
  title: (_params, on) => `remove the data of etcd on ${on}, which never had a quorum`,
  reads: (_params, on) => traceReads(on),
  judge: (_params, view, on) => {
    const problem = restartProblem(view);
    if (problem !== null) return { is: 'blocked', finding: problem };
    const trace = traceOf(view, on);
    const { dataDir } = view.desired.config.spec.etcd;
    if (trace?.data) return verdictFor([{ summary: `empty ${dataDir}` }]);
    // Until etcd is stopped, it may still write to the data directory, even if that is empty now.
    return verdictFor(
      trace?.manifest || trace?.process
        ? [{ summary: `empty ${dataDir}, if etcd writes to it before it is stopped` }]
        : [],
    );
  },
  apply: (_params, ctx, view) => runOrThrow(ctx, clearData(view.desired.config.spec.etcd.dataDir, 'keep')),
});

/**
 * Starts the bootstrap again with a new cluster token. Unreachable members of the previous attempt keep the old token, so they can never join the new cluster.
 */
export const bootstrapRestart = defineStep<{ hosts: readonly HostId[] }, { hosts: string }>({
  kind: 'founding-restart',
  risk: 'safe',
  parse: (params) => ({ hosts: hostsParam(params) }),
  title: () => 'begin the bootstrap of etcd again, with a new token',
  reads: ({ hosts }) => ['vault', ...hosts.flatMap((on) => traceReads(on))],
  judge: ({ hosts }, view) => {
    const problem = restartProblem(view);
    if (problem !== null) return { is: 'blocked', finding: problem };
    const traces = hosts.map((on) => ({ on, trace: traceOf(view, on) })).filter((t) => t.trace !== null);
    const left = traces.find(({ trace }) => trace?.manifest || trace?.process || trace?.data);
    if (left !== undefined)
      return {
        is: 'blocked',
        finding: refused(`etcd on ${left.on} is not stopped and cleared`, 'Run the same command again.'),
      };
    return verdictFor(traces.length === 0 ? [] : [{ summary: 'etcd’s initial-cluster-token: another one' }]);
  },
  apply: (_params, ctx, { desired: { cluster } }) =>
    ctx.vault.restartFounding(tokenInstead(`${cluster.name}-${ctx.random.hex(8)}`, givenUpBy(cluster.token))),
});

function traceReads(on: HostId) {
  return [
    { on, fact: 'files' },
    { on, fact: 'etcdData' },
    { on, fact: 'etcdProcess' },
  ] as const;
}

/**
 * Returns why the bootstrap must not start again; null when it may. A new start is allowed only if etcd certainly never had a quorum. A member writes data as
 * soon as it starts. So there was never a quorum if fewer than a majority of the members have data. The content of the data is not checked, because a single
 * member's data does not show what a quorum has agreed on.
 */
export function restartProblem(view: View): Finding | null {
  const { desired, facts } = view;
  if (isBootstrapped(desired.cluster.phase))
    return refused(
      'according to the vault, the cluster was already created',
      'Run keelson status. keelson never creates an existing cluster again.',
    );
  if (desired.cluster.phase !== 'founding') return null;
  if (facts.etcd.is === 'known') {
    for (const [on, { status }] of facts.etcd.value.endpoints) {
      // etcd answers clients only after it has registered itself in the cluster, which needs a quorum.
      if (status.is === 'ok') return refused(`etcd on ${on} answers, and so has had a quorum`);
    }
  }
  const listed = desired.members.flatMap(({ host }) => initialMembers(view, host));
  const strange = listed.flat().find((name) => !desired.members.some((m) => m.name === name));
  if (strange !== undefined)
    return refused(
      `${strange} should be a member, but is not in cluster.yaml: cannot tell whether it has data`,
      `Put ${strange} back into cluster.yaml, or reset the cluster.`,
    );
  const need = quorumOf(Math.min(desired.members.length, ...listed.map((names) => names.length)));
  const holders = desired.members.filter(({ host }) => {
    return factIfKnown(facts, host, 'etcdData')?.is === 'data';
  });
  if (holders.length < need) return null;
  return refused(
    `${holders.map((m) => m.host).join(', ')} hold data: ${holders.length} members may have had the quorum of ${need}`,
  );
}

/** Returns the initial members in kubeadm's configuration on a machine; empty when there is no configuration. */
function initialMembers(view: View, on: HostId): string[][] {
  const text = textOn(view, on, paths.kubeadmConfig);
  const list = text === undefined ? null : kubeadmConfigOn(text).initialCluster;
  return list === null ? [] : [list.split(',').map((entry) => entry.slice(0, entry.indexOf('=')))];
}

function refused(message: string, action: string = errorCodes['safety.founding-quorum'].action): Finding {
  return { code: 'safety.founding-quorum', severity: 'error', message, action };
}
