import { clientEndpoint } from '../../facts/etcd.ts';
import type { View } from '../../facts/types.ts';
import { type Encryptable, encryptable } from '../../model/encryptable.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { type EncryptionState, envelopeOf } from '../../ports/encryption.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { isProved, noteIn, proofOf } from '../../state/keys/encryption.ts';
import { resignLeadership } from '../etcd/leadership.ts';
import { replyOrThrow } from '../etcd/member-reply.ts';
import { retryWhenApiReady } from '../kubernetes/control-plane/api-server.ts';
import { verdictFor } from '../lib/compare.ts';
import { wordParam } from '../lib/params.ts';
import { defineStep } from '../lib/types.ts';
import { changeNote, servingMember } from './note.ts';

const KINDS: Readonly<Record<Encryptable, string>> = { secrets: 'Secret', configmaps: 'ConfigMap' };
const PAGE = 200;
/** The fewest objects to read from etcd in one request. An object has at most 1.5 MiB, so this many always fit into one response. */
const SMALLEST_PAGE = 4;
const AT_ONCE = 8;
/** The maximum number of attempts to rewrite an object after a refusal or a conflict. */
const ROUNDS = 5;
const PAUSE_MS = 2_000;
const TELL_EVERY = 1_000;

const NAMES: Readonly<Record<Encryptable, string>> = { secrets: 'Secrets', configmaps: 'ConfigMaps' };

type Params = { history: 'clear' | 'keep' };

/**
 * Rewrites every object that is not yet stored with the current encryption key. The step is done when a full scan of etcd finds no
 * such object. Only then may a key be retired.
 */
export const objectsRewritten = defineStep<Params, Params>({
  kind: 'objects-rewritten',
  traits: { changesCluster: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 10_000,
  parse: (params) => ({ history: wordParam(params, 'history', ['clear', 'keep']) }),
  title: () => 'rewrite stored objects with the current encryption',
  reads: () => ['etcd', 'kube', 'vault'],
  judge: (_params, view) => {
    const state = view.desired.encryption;
    if (state === undefined || isProved(view, state)) return verdictFor([]);
    const names = state.resources.map((resource) => NAMES[resource]).join(' and ');
    const what = names === '' ? 'decrypt all objects' : `encrypt all ${names} with the current key`;
    return verdictFor([{ summary: `${what} in etcd, without changing their content` }]);
  },
  apply: async ({ history }, ctx, view) => {
    const [state, cluster] = [view.desired.encryption, liveCluster(view)];
    if (state === undefined) throw new Error('the vault has no encryption');
    if (cluster === null) return retryWhenApiReady(ctx, view);
    for (const resource of encryptable) await rewriteAll({ ctx, view, state, resource, through: cluster.through });
    const uncleared = history === 'clear' ? view.desired.members.map(({ host }) => host) : [];
    await changeNote(ctx, view, () => ({ proved: proofOf(state), uncleared }));
  },
});

interface Work {
  ctx: StepContext;
  view: View;
  state: EncryptionState;
  resource: Encryptable;
  through: HostId;
}

async function rewriteAll(work: Work): Promise<void> {
  const { ctx, state, resource } = work;
  const form = envelopeOf(state, resource) === '' ? 'in clear' : `encrypted with ${state.writes}`;
  let [problem, written] = ['', 0];
  for (let round = 0; ; round += 1) {
    if (problem !== '') await ctx.clock.sleep(PAUSE_MS, ctx.idle);
    const left: string[] = [];
    let seen = 0;
    for await (const page of pagesOf(work)) {
      seen += page.length;
      const stale = page.filter(({ envelope }) => envelope !== envelopeOf(state, resource)).map(({ name }) => name);
      left.push(...stale);
      for (let from = 0; from < stale.length && round < ROUNDS; from += AT_ONCE) {
        // After the first Ctrl-C, `sleep` rejects at once, which ends the step. The next run finds the remaining objects in etcd.
        if (ctx.idle.aborted) await ctx.clock.sleep(PAUSE_MS, ctx.idle);
        for (const refusal of await Promise.all(stale.slice(from, from + AT_ONCE).map((name) => rewrite(work, name)))) {
          if (refusal !== null) problem = refusal;
          else if (++written % TELL_EVERY === 0) ctx.note(`${written} ${resource} are written again`);
        }
      }
    }
    if (left.length === 0) return ctx.note(`etcd has ${seen} ${resource}, all ${form}; ${written} were written again`);
    if (round < ROUNDS) continue;
    const why = problem === '' ? `${left[0]} stays as it was` : problem;
    throw new KeelsonError('encryption.not-rewritten', `${left.length} of ${seen} ${resource} are not ${form}: ${why}`);
  }
}

/** Reads from etcd how each object is stored. `name` is `namespace/name`. */
async function* pagesOf({ ctx, view, resource }: Work): AsyncGenerator<readonly { name: string; envelope: string }[]> {
  const member = servingMember(view);
  const prefix = `${prefixOf(view)}/${resource}/`;
  let [after, limit] = [prefix, PAGE];
  for (;;) {
    const reply = await ctx.etcd.envelopes(clientEndpoint(view.desired, member), { prefix, after, limit }, ctx.signal);
    // Retry with fewer objects per request, because large objects can make the response too long or too slow.
    if (reply.is === 'failed' && limit > SMALLEST_PAGE) {
      limit = Math.max(SMALLEST_PAGE, Math.floor(limit / 4));
      continue;
    }
    const page = replyOrThrow(member, reply);
    const last = page.at(-1);
    if (last === undefined) {
      // Every cluster has ConfigMaps. If none is found, keelson is reading the wrong place in etcd, and an empty result would prove nothing.
      if (resource === 'configmaps' && after === prefix) throw nothingAt(prefix);
      return;
    }
    yield page.map(({ key, envelope }) => ({ name: key.slice(prefix.length), envelope }));
    after = last.key;
  }
}

function prefixOf({ desired }: View): string {
  const given = desired.config.spec.controlPlane?.apiServer.extraArgs.findLast(({ name }) => name === 'etcd-prefix');
  return `/${given?.value ?? 'registry'}`.replaceAll(/\/+/g, '/').replace(/\/$/, '');
}

function nothingAt(prefix: string): KeelsonError {
  return new KeelsonError(
    'encryption.not-rewritten',
    `etcd has nothing under ${prefix}, so keelson cannot verify the encryption`,
    {
      action:
        'If a patch sets --etcd-prefix for the API servers, move that flag to spec.controlPlane.apiServer.extraArgs. keelson reads the prefix only from there.',
    },
  );
}

/**
 * Sends an empty patch, which cannot overwrite anybody's change. The API server then stores the object again, unless the object is already encrypted with the
 * current key. Returns why the patch failed, or null.
 */
async function rewrite({ ctx, resource, through }: Work, path: string): Promise<string | null> {
  const [namespace = '', name = ''] = path.split('/');
  const ref = { apiVersion: 'v1', kind: KINDS[resource], namespace, name };
  const answer = await ctx.kube.mergePatch({ on: through, signal: ctx.signal }, ref, {});
  if (answer.is === 'ok') return null;
  return `${ref.kind} ${path}: ${answer.is === 'absent' ? 'the API does not find it or its namespace' : answer.message}`;
}

/** Removes the old values of all objects from a member's database. They would otherwise stay readable in its history and its free pages, and so in backups. */
export const formerValuesCleared = defineStep({
  kind: 'former-values-cleared',
  risk: 'disruptive',
  attempts: 2,
  settleMs: 10_000,
  stops: () => [],
  title: (_params, on) => `clear the old values of objects from etcd’s database on ${on}`,
  reads: () => ['etcd', 'vault'],
  judge: (_params, view, on) => {
    const state = view.desired.encryption;
    if (state === undefined || (isProved(view, state) && noteIn(view)?.uncleared.includes(on) !== true))
      return { is: 'satisfied' };
    const changes = [{ summary: 'compact and defragment it' }];
    return { is: 'needed', changes, effect: 'this member serves no requests meanwhile' };
  },
  apply: async (_params, ctx, view, on) => {
    const member = view.desired.members.find(({ host }) => host === on);
    if (member === undefined) throw new Error(`${on} has no member of etcd`);
    const endpoint = clientEndpoint(view.desired, member);
    // This write creates a new etcd revision, so the compaction below has a revision that is not compacted yet.
    const revision = await changeNote(ctx, view, () => ({}));
    replyOrThrow(member, await ctx.etcd.compact(endpoint, revision, ctx.signal));
    await resignLeadership(ctx, view, on);
    replyOrThrow(member, await ctx.etcd.defragment(endpoint, ctx.signal));
    await changeNote(ctx, view, ({ uncleared }) => ({ uncleared: uncleared.filter((host) => host !== on) }));
  },
});
