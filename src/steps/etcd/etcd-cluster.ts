import type { Desired } from '../../desired/types.ts';
import { clientEndpoint, readEtcd } from '../../facts/etcd.ts';
import type { EtcdFacts, View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';

const POLL_MS = 200;
/** The etcd key that holds the cluster's uid. It is written when etcd is handed over to clients, and proves which cluster the data belongs to. */
export const MARKER_KEY = 'keelson/cluster';

/** Waits until every member is a healthy voter of one cluster, and records that cluster's id in the vault. */
export const etcdBootstrapped = defineStep({
  kind: 'etcd-founded',
  risk: 'safe',
  title: () => 'check that all members of etcd vote in one cluster, and record its id',
  reads: () => ['vault'],
  judge: (_params, { desired }) =>
    isBootstrapped(desired.cluster.phase)
      ? { is: 'satisfied' }
      : { is: 'needed', changes: [{ summary: 'bootstrap: in progress -> all members vote' }] },
  apply: async (_params, ctx, { desired }) => {
    const clusterId = await waitForMembers(ctx, desired);
    await ctx.vault.updateEtcd({ phase: 'founded', clusterId, foundedAt: ctx.clock.now().toISOString() });
  },
});

/**
 * Hands etcd over to its clients: after this step they may use it. Earlier steps have ensured that a member with lost data cannot bootstrap a new cluster. This
 * step verifies each member by writing `MARKER_KEY` through it, and reading the key back with a linearizable read. Only then does the step record the phase
 * `handed-over` in the vault.
 */
export const etcdHandover = defineStep({
  kind: 'etcd-handover',
  risk: 'safe',
  attempts: 2,
  title: () => 'check a write and a read through every member of etcd',
  reads: () => ['vault'],
  judge: (_params, { desired }) =>
    desired.cluster.phase === 'handed-over'
      ? { is: 'satisfied' }
      : { is: 'needed', changes: [{ summary: 'bootstrap: all members vote -> complete' }] },
  apply: async (_params, ctx, { desired, facts }) => {
    if (facts.vault.is !== 'known' || facts.vault.value.is !== 'open') throw new Error('the vault is not open');
    const { clusterUid, etcd } = facts.vault.value.identity;
    await waitForMembers(ctx, desired);
    for (const member of desired.members) {
      const endpoint = clientEndpoint(desired, member);
      const put = await ctx.etcd.put(endpoint, MARKER_KEY, clusterUid, ctx.signal);
      const read =
        put.is === 'failed' ? put : await ctx.etcd.get(endpoint, MARKER_KEY, ctx.signal, { linearizable: true });
      if (read.is === 'failed' || read.value.value !== clusterUid) {
        throw new KeelsonError(
          'etcd.verification',
          `a write and read through ${member.name} failed: ${read.is === 'failed' ? read.message : 'another value came back'}`,
          {
            host: member.host,
          },
        );
      }
    }
    await ctx.vault.updateEtcd({ ...etcd, phase: 'handed-over', handedOverAt: ctx.clock.now().toISOString() });
  },
});

async function waitForMembers(ctx: StepContext, desired: Desired): Promise<string> {
  const within = desired.config.spec.timeouts.memberHealthy;
  const wait = { within, everyMs: POLL_MS, mayStop: false, tells: true };
  let clusterId = '';
  const late = await waitUntil(ctx, wait, async () => {
    const state = verdict(desired, await readEtcd(desired, ctx.etcd, ctx.signal));
    if (state.is === 'wrong') throw new KeelsonError('etcd.verification', state.because);
    if (state.is === 'waiting') return state.because;
    clusterId = state.clusterId;
    return null;
  });
  if (late === null) return clusterId;
  throw new KeelsonError('etcd.not-healthy', `the members did not become healthy in ${within}: ${late}`);
}

type Verdict =
  { is: 'healthy'; clusterId: string } | { is: 'waiting'; because: string } | { is: 'wrong'; because: string };

/**
 * Returns the overall state of etcd's members. It is `healthy` when all members are started voters, agree on the leader and the cluster id, and have their
 * configured names and URLs.
 */
export function verdict(desired: Desired, etcd: EtcdFacts): Verdict {
  const view = {
    desired,
    facts: {
      hosts: new Map(),
      etcd: { is: 'known', value: etcd, at: '' },
      kube: { is: 'unknown', because: 'not asked' },
      vault: { is: 'unknown', because: '' },
    },
  } satisfies View;
  const ill = desired.members
    .map((m) => ({ name: m.name, why: memberHealth(view, m.host) }))
    .filter((m) => m.why !== null);
  if (ill.length > 0) return { is: 'waiting', because: ill.map((m) => `${m.name}: ${m.why}`).join('; ') };
  const clusterIds = new Set<string>();
  const leaders = new Set<string | null>();
  for (const member of desired.members) {
    const endpoint = etcd.endpoints.get(member.host);
    if (endpoint === undefined || endpoint.status.is === 'failed') continue;
    if (endpoint.members.is === 'failed')
      return { is: 'waiting', because: `${member.name}: ${endpoint.members.message}` };
    clusterIds.add(endpoint.status.value.clusterId);
    leaders.add(endpoint.status.value.leaderId);
    const listed = endpoint.members.value.members;
    const wrong = desired.members.find(
      (m) =>
        !listed.some(
          (l) =>
            l.name === m.name && !l.isLearner && l.peerUrls.includes(m.peerUrl) && l.clientUrls.includes(m.clientUrl),
        ),
    );
    if (wrong !== undefined)
      return { is: 'waiting', because: `${member.name} does not list ${wrong.name} with its URLs yet` };
    if (listed.length !== desired.members.length)
      return {
        is: 'wrong',
        because: `${member.name} lists ${listed.length} members instead of ${desired.members.length}`,
      };
  }
  const [clusterId] = clusterIds;
  if (clusterIds.size !== 1 || clusterId === undefined)
    return { is: 'wrong', because: `the members are in ${clusterIds.size} clusters: ${[...clusterIds].join(', ')}` };
  if (leaders.size !== 1) return { is: 'waiting', because: 'the members do not agree on a leader yet' };
  return { is: 'healthy', clusterId };
}
