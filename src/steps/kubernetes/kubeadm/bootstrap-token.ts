import { createHmac } from 'node:crypto';
import { JOIN_LABEL } from '../../../facts/bootstrap-tokens.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { Secret } from '../../../model/secret.ts';
import type { KubeCall } from '../../../ports/kube-api.ts';
import type { StepContext } from '../../../ports/step-context.ts';

export interface BootstrapToken {
  /** The full token, for example `abcdef.0123456789abcdef`. */
  token: string;
  /** The token's secret half. */
  secret: string;
  /** The name of the Secret that holds the token. */
  name: string;
  uid: string;
}

/** The lifetime of a token. It is longer than a join can take. */
const LIFE_MS = 30 * 60_000;

/**
 * Creates a bootstrap token, passes it to `use`, and removes it afterwards, even after a failure. If the run is killed, the token expires, or the step
 * `join-tokens-removed` removes it. The token belongs to the group that may read kubeadm's Secrets. Source: "Authenticating with Bootstrap Tokens".
 */
export async function withBootstrapToken(
  ctx: StepContext,
  through: HostId,
  purpose: string,
  use: (token: BootstrapToken) => Promise<void>,
): Promise<void> {
  const id = ctx.random.hex(3);
  const secret = ctx.random.hex(8);
  const ref = { apiVersion: 'v1', kind: 'Secret', namespace: 'kube-system', name: `bootstrap-token-${id}` };
  const call = { on: through, signal: ctx.signal };
  const made = await ctx.kube.create(call, {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: ref.name, namespace: ref.namespace, labels: { [JOIN_LABEL]: '' } },
    type: 'bootstrap.kubernetes.io/token',
    stringData: {
      'token-id': id,
      'token-secret': new Secret(secret),
      expiration: new Date(ctx.clock.now().getTime() + LIFE_MS).toISOString(),
      'usage-bootstrap-authentication': 'true',
      'usage-bootstrap-signing': 'true',
      'auth-extra-groups': 'system:bootstrappers:kubeadm:default-node-token',
      description: purpose,
    },
  });
  if (made.is !== 'ok') {
    const why = 'message' in made ? made.message : made.is;
    throw new KeelsonError('kube.refused', `the API server of ${through} refused to create a bootstrap token: ${why}`, {
      host: through,
      action: 'The token is a Secret in kube-system. Let the API server accept it, then run the same command again.',
    });
  }
  try {
    await signClusterInfo(ctx, call, id, secret);
    await use({ token: `${id}.${secret}`, secret, name: ref.name, uid: made.object.metadata.uid ?? '' });
  } finally {
    // Errors are ignored: if the token cannot be removed now, a later step removes it after all joins.
    await ctx.kube.remove({ ...call, signal: new AbortController().signal }, ref).catch(() => undefined);
  }
}

const CLUSTER_INFO = { apiVersion: 'v1', kind: 'ConfigMap', namespace: 'kube-public', name: 'cluster-info' } as const;

/**
 * Signs the `cluster-info` ConfigMap with the token. The signature proves to a joining kubeadm that the content comes from somebody who knows the token. The
 * controller manager signs the ConfigMap too, but only some seconds after an init, so a join would have to wait. A failure here is harmless, because the
 * controller manager's signature is enough.
 */
async function signClusterInfo(ctx: StepContext, call: KubeCall, id: string, secret: string): Promise<void> {
  const info = await ctx.kube.get(call, CLUSTER_INFO);
  const data = info.is === 'ok' ? (info.object.data as Readonly<Record<string, string>> | undefined) : undefined;
  if (data?.kubeconfig === undefined) return;
  const signature = detachedSignature(data.kubeconfig, id, secret);
  await ctx.kube.mergePatch(call, CLUSTER_INFO, { data: { [`jws-kubeconfig-${id}`]: signature } });
}

/**
 * Returns a JWS without its content (RFC 7515, appendix F). kubeadm compares the JWS as text, so the header must have exactly this form. Source:
 * ComputeDetachedSignature in k8s.io/cluster-bootstrap/token/jws.
 */
export function detachedSignature(content: string, id: string, secret: string): string {
  const header = Buffer.from(JSON.stringify({ alg: 'HS256', kid: id })).toString('base64url');
  const signed = `${header}.${Buffer.from(content).toString('base64url')}`;
  return `${header}..${createHmac('sha256', secret).update(signed).digest('base64url')}`;
}
