import pLimit from 'p-limit';
import { keyTitles, signerOf } from '../../desired/key-rotation.ts';
import type { Desired } from '../../desired/types.ts';
import type { View } from '../../facts/types.ts';
import { type Advice, adviceOf } from '../../model/advice.ts';
import { hasExpired } from '../../model/authority.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { tokenKeyId } from '../../model/token-key.ts';
import { publicHalvesIn } from '../../model/trusted.ts';
import { chainsTo } from '../../model/x509.ts';
import type { KubeVisitor } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import type { ClusterKey } from '../../ports/vault.ts';
import { keysLacking } from '../../state/keys/key-rotation.ts';
import { waitUntil } from '../lib/wait.ts';

/** How long to wait for API servers and kubelets to read a changed CA file. They do so within a minute. */
const RELOADED = { withinMs: 75_000, everyMs: 3_000, mayStop: true };
const KUBELET_PORT = 10_250;
const NOBODY = 'keelson-proof';
/** The maximum number of items that one message lists. */
const MOST_NAMED = 8;

/** A check that one API server or kubelet uses the keys that the current pass of the rotation requires. `ask` returns the problem, or null if there is none. */
interface Question {
  on: HostId;
  who: string;
  ask: () => Promise<string | null>;
}

/**
 * Rejects unless every API server and kubelet has the keys of the rotation's current pass. Each is tested on a new connection, with a certificate of each CA.
 * For API servers, the serving certificate and the keys that verify tokens are checked too.
 */
export async function verifyKeys(ctx: StepContext, view: View): Promise<void> {
  const missing = keysLacking(view);
  if (missing.length > 0) throw notProved(missing, view.desired.away[0]?.why);
  let open = await questions(ctx, view.desired);
  let wrong: readonly string[] = [];
  const few = pLimit(view.desired.config.spec.concurrency.hosts);
  ctx.note('asking API servers and kubelets which keys they accept');
  const late = await waitUntil(ctx, RELOADED, async () => {
    const answers = await few.map(open, ({ ask }) =>
      ask().catch((error: unknown) => {
        ctx.signal.throwIfAborted();
        return `does not answer: ${asKeelsonError(error).message}`;
      }),
    );
    wrong = open.flatMap(({ on, who }, n) => (answers[n] === null ? [] : [`${who} on ${on} ${answers[n]}`]));
    open = open.filter((_question, n) => answers[n] !== null);
    return wrong[0] ?? null;
  });
  if (late !== null) throw notProved(wrong);
}

function notProved(missing: readonly string[], advice?: Advice): KeelsonError {
  const more = missing.length > MOST_NAMED ? `; and ${missing.length - MOST_NAMED} more` : '';
  const message = `this pass of the rotation is not complete: ${missing.slice(0, MOST_NAMED).join('; ')}${more}`;
  return new KeelsonError('rotate.not-proved', message, advice && adviceOf(advice));
}

async function questions(ctx: StepContext, desired: Desired): Promise<readonly Question[]> {
  const found: Question[] = [];
  for (const name of desired.keyRotation?.others.keys() ?? []) {
    if (name === 'service-account') {
      found.push(...ofServers(desired, (on) => tokenKeysOn(ctx, desired, on)));
      continue;
    }
    const other = await ctx.vault.otherClusterKey(name);
    found.push(...(await ofClients(ctx, desired, name, await ctx.vault.clusterKey(name), true)));
    // An expired CA is skipped: it cannot issue client certificates, and no server would accept them.
    if (other !== null && !hasExpired(other.public, ctx.clock.now()))
      found.push(...(await ofClients(ctx, desired, name, other, desired.keyRotation?.pass !== 'drop')));
    if (name === 'kubernetes-ca') found.push(...ofServers(desired, (on) => servedOn(ctx, desired, on)));
  }
  return found;
}

function ofServers({ controlPlanes }: Desired, ask: (on: HostId) => Promise<string | null>): Question[] {
  return [...controlPlanes.keys()].map((on) => ({ on, who: 'the API server', ask: () => ask(on) }));
}

/**
 * Returns checks that test whether servers accept a client certificate from this CA. For the front proxy's CA, the test acts as a front proxy: it uses the name
 * `front-proxy-client`, and sends its request on behalf of a user.
 */
async function ofClients(
  { pki, kube, signal }: StepContext,
  desired: Desired,
  name: 'kubernetes-ca' | 'front-proxy-ca',
  ca: ClusterKey,
  wanted: boolean,
): Promise<Question[]> {
  const isProxy = name === 'front-proxy-ca';
  const leaf = { ekus: ['clientAuth'], dns: [], ips: [], algorithm: 'ecdsa-p256', validitySeconds: 600 } as const;
  const commonName = isProxy ? 'front-proxy-client' : NOBODY;
  const client = await pki.issue({ ...leaf, commonName }, { certificate: ca.public, key: ca.key });
  const which = ca.public === desired.clusterKeys.get(name) ? 'the signing' : 'the other';
  const ask = async (on: HostId, visitor: KubeVisitor): Promise<string | null> =>
    (await kube.accepts({ on, signal }, visitor)) === wanted
      ? null
      : `${wanted ? 'refuses' : 'accepts'} clients of ${which} key of ${keyTitles[name]}`;
  const servers = ofServers(desired, (on) => ask(on, isProxy ? { client, forUser: NOBODY } : { client }));
  if (isProxy) return servers;
  const { port = KUBELET_PORT } = desired.config.spec.kubelet;
  const visitor = { client, kubeletPort: Number(port) };
  return [
    ...servers,
    ...desired.nodes.map(({ host: on }) => ({ on, who: 'the kubelet', ask: () => ask(on, visitor) })),
  ];
}

async function servedOn({ kube, signal }: StepContext, desired: Desired, on: HostId): Promise<string | null> {
  const shown = await kube.servedCertificate({ on, signal });
  return chainsTo(shown, signerOf(desired, 'kubernetes-ca')) ? null : 'shows a certificate of the other CA';
}

async function tokenKeysOn({ kube, signal }: StepContext, desired: Desired, on: HostId): Promise<string | null> {
  const answer = await kube.tokenKeys({ on, signal });
  if (answer.is !== 'ok') return `does not report which tokens it accepts: ${answer.message}`;
  const wanted = publicHalvesIn(desired.clusterKeys.get('service-account') ?? '').map(tokenKeyId);
  if (wanted.some((id) => !answer.ids.includes(id))) return 'refuses tokens of a trusted key';
  const other = tokenKeyId(desired.keyRotation?.others.get('service-account') ?? '');
  return answer.ids.includes(other) && !wanted.includes(other) ? 'accepts tokens of the dropped key' : null;
}
