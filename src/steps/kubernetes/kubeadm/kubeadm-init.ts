import { registrationOf, withExistingEtcd } from '../../../desired/kubeadm-cluster.ts';
import { paths } from '../../../desired/paths.ts';
import { endsAgainAndAgain } from '../../../diagnosis/component-cause.ts';
import { clientEndpoint } from '../../../facts/etcd.ts';
import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { endComponent } from '../../../ports/commands/kubeadm/replace-static-pod.ts';
import { endStaticPod } from '../../../ports/commands/reset/reset.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { kubeadmInitConfig } from '../../../render/kubeadm-cluster.ts';
import { kubeadmBegan, wasEverComplete } from '../../../state/cluster-complete.ts';
import { desiredNode } from '../../../state/cluster-view.ts';
import { lacksControlPlanes } from '../../../state/control-plane/control-plane.ts';
import { founds } from '../../../state/etcd/member-health.ts';
import { factOf } from '../../../state/fact.ts';
import { serverLags } from '../../../state/keys/rotation.ts';
import { memberConfigChanges, recordMemberConfig } from '../../etcd/etcd-member.ts';
import { verdictFor } from '../../lib/compare.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { defineStep, type StepVerdict } from '../../lib/types.ts';
import { waitUntil } from '../../lib/wait.ts';
import { recordLastApplied } from '../../vault/last-applied-settings.ts';
import { awaitApiServer } from '../control-plane/api-server.ts';
import { placeOwnSettings } from '../kubelet/own-settings.ts';
import { initSettings } from './init-settings.ts';
import { issueBeforeKubeadm } from './issue-before-kubeadm.ts';
import { leftByBootstrap, leftByInit } from './left-by-kubeadm.ts';
import { readNodeLogs, runKubeadm } from './run-kubeadm.ts';

/** The lifetime of the bootstrap token of `kubeadm init`. kubeadm needs the token only to sign the `cluster-info` ConfigMap. */
const TOKEN_SECONDS = 60;

/**
 * Creates the first control plane. kubeadm uses the existing CAs, so a repeated init creates the same cluster. An interrupted init is repeated without a reset,
 * and uses the existing files.
 */
export const kubeadmInit = defineStep({
  kind: 'kubeadm-init',
  risk: 'safe',
  attempts: 3,
  settleMs: 120_000,
  title: (_params, on) => `create the first control plane on ${on}`,
  reads: (_params, on) => [
    { on, fact: 'node' },
    { on, fact: 'files' },
    { on, fact: 'runtime' },
    { on, fact: 'etcdProcess' },
    'kube',
    'vault',
  ],
  judge: (_params, view, on): StepVerdict => {
    const lacking = lackingOf(view);
    // In an existing cluster, `objectsPutBack` creates missing objects, and overwrites nothing.
    if (lacking !== null && wasEverComplete(view)) return { is: 'satisfied' };
    if (lacking?.length === 0) return verdictFor(memberConfigChanges(view, on));
    const state = factOf(view, on, 'node');
    const begun = state?.manifests.has('kube-apiserver') === true;
    // A wiped machine blocks the init only with a stacked etcd, because the cluster's data was lost with the machine. An external etcd still has the data, so a
    // repeated init brings back the same cluster.
    const holdsData = view.desired.config.spec.etcd.topology === 'stacked';
    if (wasEverComplete(view) && !kubeadmBegan(state) && state?.kubeconfigs.has('admin') !== true && holdsData)
      return { is: 'blocked', finding: gone(on) };
    // `kubeadm init` never runs on an existing cluster that has control planes. If its API servers are not ready, other steps repair them.
    if (wasEverComplete(view) && !lacksControlPlanes(view)) return { is: 'satisfied' };
    const { kubernetesVersion } = view.desired.config.spec;
    const what = begun ? 'finish kubeadm init, which was cut off' : `kubeadm init, Kubernetes ${kubernetesVersion}`;
    return {
      is: 'needed',
      changes: [{ summary: what }, ...(lacking ?? []).map((name) => ({ summary: `create ${name}` }))],
    };
  },
  apply: async (_params, ctx, view, on) => {
    // kubeadm was interrupted after it had created its last object, so the init does not have to be repeated.
    if (lackingOf(view)?.length === 0) return recordMemberConfig(ctx, view, on);
    const state = factOf(view, on, 'node');
    const begun = kubeadmBegan(state);
    // The init may have finished, and the API server may only be restarting.
    const mayBeWhole = state?.kubeletConfigured === true && state.manifests.has('kube-scheduler');
    const silent = mayBeWhole && lackingOf(view) === null && !(await needsInit(ctx));
    if (silent && (await awaitApiServer(ctx, view, { withinMs: RESTART_MS })))
      throw new KeelsonError(
        'kube.unreachable',
        'the API server has only just become ready, so keelson must check the cluster again',
        { host: on, action: 'Run the same command again.' },
      );
    const { config } = view.desired;
    const node = desiredNode(view, on);
    const registration = registrationOf(view.desired, node);
    const settings = initSettings(view, on);
    const { spec } = config;
    // keelson gives `kubeadm init` this short-lived bootstrap token only to stop kubeadm from creating its own, which would be valid for a day. No machine uses
    // the token to join.
    const token = `${ctx.random.hex(3)}.${ctx.random.hex(8)}`;

    if (founds(factOf(view, on, 'etcdProcess'))) await endBootstrap(ctx, view, on);
    // After a rebuild from a backup, etcd may have a new CA, and the API server reads that CA only when it starts. So the API server is stopped here. kubeadm
    // would not restart it, because kubeadm writes the same manifest again.
    if (begun && view.desired.cluster.seed !== null && serverLags(view, on))
      await runOrThrow(ctx, endComponent('kube-apiserver', paths.apiServerManifest));
    await recordLastApplied(ctx, view);
    await placeOwnSettings(ctx, view, on);
    await issueBeforeKubeadm(ctx, view, on, 'init');
    ctx.note('kubeadm init');
    await runKubeadm(
      ctx,
      'init',
      kubeadmInitConfig({
        node: {
          ...registration,
          ignorePreflightErrors: [
            ...registration.ignorePreflightErrors,
            ...leftByBootstrap(config),
            ...(begun ? leftByInit(config) : []),
          ],
        },
        ...settings,
        bootstrapToken: { token, ttlSeconds: TOKEN_SECONDS },
        cluster: withExistingEtcd(settings.cluster),
        // null means that `kubeadm init` does not install kube-proxy. This also applies when it runs again for an existing cluster (`wasEverComplete`): it would
        // overwrite kube-proxy's objects.
        kubeProxy: spec.network.withoutKubeProxy === true || wasEverComplete(view) ? null : spec.kubeProxy,
      }),
      [token, token.slice(token.indexOf('.') + 1)],
    );
    await recordMemberConfig(ctx, view, on);
  },
});

/**
 * Whether `kubeadm init` must be repeated to start the API server. This is the case when the API server crash-loops with the settings of the last init, or when
 * the kubelet is stopped. kubeadm stops the kubelet to configure it, so an interrupted init may leave it stopped.
 */
async function needsInit(ctx: StepContext): Promise<boolean> {
  const words = await readNodeLogs(ctx, (text) => text);
  return words !== null && (words.kubelet === 'inactive' || endsAgainAndAgain(words, 'kube-apiserver'));
}

/**
 * The key that keelson deletes to test whether the member accepts writes. etcd writes a deletion to its log even when the key does not exist. Only clusters of
 * earlier keelson versions have this key, and nothing reads it.
 */
const FOUNDED_KEY = 'keelson/founded';
const BOOTSTRAP_MS = 60_000;
const POLL_MS = 100;

/**
 * Stops the standalone container in which the bootstrap has started this etcd member. First waits until the member accepts a test write. That write proves that
 * etcd can continue from the member's data after the container has stopped.
 */
async function endBootstrap(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const { desired } = view;
  const member = desired.members.find((m) => m.host === on);
  if (member === undefined) throw new Error(`${on} is no member of etcd`);
  const endpoint = clientEndpoint(desired, member);
  const late = await waitUntil(ctx, { withinMs: BOOTSTRAP_MS, everyMs: POLL_MS, mayStop: false }, async () => {
    const removed = await ctx.etcd.remove(endpoint, FOUNDED_KEY, ctx.signal);
    return removed.is === 'ok' ? null : removed.message;
  });
  if (late !== null)
    throw new KeelsonError('etcd.not-healthy', `the member ${on} does not become healthy: ${late}`, { host: on });
  await runOrThrow(ctx, endStaticPod(paths.manifest, desired.config.spec.etcd.dataDir));
}

/**
 * How long to wait for an API server that may only be restarting. This is enough even after a reboot of its machine. A longer wait would only delay the user
 * when the API server does not come back.
 */
const RESTART_MS = 60_000;

/** Returns which objects of `kubeadm init` are missing in the cluster; null while no API server answers. */
function lackingOf({ facts }: View): readonly string[] | null {
  return facts.kube.is === 'known' ? (facts.kube.value.cluster?.lacking ?? null) : null;
}

function gone(on: HostId) {
  return {
    code: 'safety.data-gone' as const,
    severity: 'error' as const,
    host: on,
    message: `the cluster exists, but ${on} has lost its data; another kubeadm init would create a second, empty cluster`,
    action: 'Bring the machine back with its disk, or restore a backup with keelson restore.',
  };
}
