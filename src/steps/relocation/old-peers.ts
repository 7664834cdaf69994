import { goDurationSeconds } from '../../config/fields/duration.ts';
import { CERTIFICATE_MODE, KEY_MODE } from '../../desired/certificates.ts';
import { paths } from '../../desired/paths.ts';
import { readEtcd } from '../../facts/etcd.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { tryParseCertificate } from '../../model/x509.ts';
import { forwardPeers } from '../../ports/commands/relocation/relocation.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { currentLists } from '../../state/etcd/member-lists.ts';
import { factOf } from '../../state/fact.ts';
import { hostOf } from '../../state/keys/certificates.ts';
import { movedMembers, moveOf, needsOldAddresses } from '../../state/network/relocation.ts';
import { verdictFor } from '../lib/compare.ts';
import { wordParam } from '../lib/params.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';

const PEER = `${paths.etcdPkiDirectory}/peer.crt`;

type Work = { work: 'begin' | 'end' };

/**
 * Lets moved members reach each other at their old peer URLs, so that they form their own quorum, which can change those URLs. `--force-new-cluster` could lose
 * acknowledged writes: it drops the log beyond the stored commit index, and etcd does not sync that index.
 */
export const oldPeers = defineStep<Work, Work>({
  kind: 'etcd-old-peers',
  traits: { leavesNoTrace: true, sparesEtcd: true },
  risk: 'safe',
  attempts: 2,
  parse: (params) => ({ work: wordParam(params, 'work', ['begin', 'end']) }),
  title: ({ work }, on) => `${work === 'begin' ? 'forward' : 'stop forwarding'} etcd’s old peer addresses on ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }, 'etcd', 'vault'],
  judge: ({ work }, view, on) => {
    const old = onlyOld(view, on);
    // The certificate gets the old address first, and loses it last. So it shows that an interrupted run may have left the forwarding.
    const isLeft = tryParseCertificate(factOf(view, on, 'files').text.get(PEER) ?? '')?.ips.some((ip) =>
      old.includes(ip),
    );
    if (!needsOldAddresses(view) && !(work === 'end' && isLeft)) return { is: 'satisfied' };
    if (work === 'end') return verdictFor([{ summary: `issue ${PEER} without the old address` }]);
    return verdictFor([
      { summary: `issue ${PEER} for the old address too` },
      ...pairsOn(view, on).map(([from, to]) => ({ summary: `forward ${from} to ${to}, for at most 15 minutes` })),
    ]);
  },
  apply: async ({ work }, ctx, view, on) => {
    if (work === 'begin') await issuePeer(ctx, view, on, onlyOld(view, on));
    await runOrThrow(
      ctx,
      forwardPeers(view.desired.config.spec.etcd.ports.peer, work === 'begin' ? pairsOn(view, on) : []),
    );
    if (work === 'end') await issuePeer(ctx, view, on, []);
  },
});

export const quorumBack = defineStep({
  kind: 'etcd-quorum-back',
  traits: { onlyWaits: true },
  risk: 'safe',
  settleMs: 30_000,
  title: () => 'wait until etcd has a quorum',
  reads: () => ['etcd'],
  judge: (_params, view) =>
    verdictFor(currentLists(view).length > 0 ? [] : [{ summary: 'the members elect a leader' }]),
  apply: async (_params, ctx, { desired }) => {
    const { timeouts, etcd } = desired.config.spec;
    const late = await waitUntil(ctx, { within: timeouts.memberHealthy, everyMs: 1_000, mayStop: true }, async () => {
      const { endpoints } = await readEtcd(desired, ctx.etcd, ctx.signal);
      const failures = [...endpoints].flatMap(([host, { linearizableRead: read }]) =>
        read.is === 'failed' ? `${host}: ${read.message}` : [],
      );
      return failures.length < endpoints.size ? null : failures.join('; ');
    });
    if (late === null) return;
    throw new KeelsonError('etcd.not-healthy', `etcd has no quorum at its new addresses: ${late}`, {
      action: `Check that the members reach each other on port ${etcd.ports.peer}, and run keelson status for other causes. Then run the same command again.`,
    });
  },
});

function pairsOn(view: View, on: HostId): readonly (readonly [string, string])[] {
  return movedMembers(view).flatMap(({ host, from, address }) =>
    host === on ? [] : from.map((old) => [old, address] as const),
  );
}

function peerSpec(view: View, on: HostId) {
  const spec = hostOf(view, on).certificates.find(({ certPath }) => certPath === PEER);
  if (spec === undefined) throw new Error(`${on} has no peer certificate`);
  return spec;
}

/** Returns the member's old addresses, without those that cluster.yaml keeps as SANs. */
function onlyOld(view: View, on: HostId): readonly string[] {
  return moveOf(view, on)?.from.filter((old) => !peerSpec(view, on).ips.includes(old)) ?? [];
}

async function issuePeer(ctx: StepContext, view: View, on: HostId, further: readonly string[]): Promise<void> {
  const { commonName, ekus, dns, ips, keyPath } = peerSpec(view, on);
  const { algorithm, leafValidity } = view.desired.config.spec.pki;
  const leaf = await ctx.pki.issue(
    { commonName, ekus, dns, ips: [...ips, ...further], algorithm, validitySeconds: goDurationSeconds(leafValidity) },
    await ctx.vault.etcdCa(),
  );
  await placeFiles(ctx, view, on, [
    { path: keyPath, content: leaf.key, mode: KEY_MODE },
    { path: PEER, content: leaf.certificate, mode: CERTIFICATE_MODE },
  ]);
}
