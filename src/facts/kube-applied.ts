import pLimit from 'p-limit';
import type { KubeManifest } from '../config/fields/kube-manifests.ts';
import { APPLIED } from '../desired/network.ts';
import { KeelsonError } from '../model/errors.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { KubeApi, KubeCall, KubeGot, KubeRefused } from '../ports/kube-api.ts';
import { keyOf, refOf } from './kube-refs.ts';
import { dataIn } from './kube-trust.ts';

/** The limit of concurrent requests. Each request needs a separate connection, and a user's file may have a hundred objects. */
export const AT_A_TIME = 8;

export interface Asked {
  sent: KubeObject;
  got: KubeGot;
}

export interface Applied {
  sent: KubeObject;
  found: KubeObject;
}

/**
 * Gets the live object for each manifest, in the order of the manifests. A timeout for a custom resource does not fail the whole call. That object and the
 * remaining objects of its kind get a 504 result (`refused`) instead. The API server may still be healthy, because an unresponsive conversion webhook also
 * causes such a timeout.
 */
export function askFor(manifests: readonly KubeManifest[], kube: KubeApi, call: KubeCall): Promise<readonly Asked[]> {
  const silent = new Map<string, KubeGot>();
  return pLimit(AT_A_TIME).map(manifests, async ({ object: sent }) => {
    const kind = `${sent.apiVersion} ${sent.kind}`;
    try {
      return { sent, got: silent.get(kind) ?? (await kube.get(call, refOf(sent))) };
    } catch (error) {
      // Rethrows every error except a timeout for a custom resource. The API group of a custom resource always contains a dot, as in `cert-manager.io`.
      if (!(error instanceof KeelsonError) || error.code !== 'kube.timeout' || !sent.apiVersion.includes('.'))
        throw error;
      const got = unanswered(error);
      silent.set(kind, got);
      return { sent, got };
    }
  });
}

/** Converts the error of an unanswered request into a 504 Timeout response, as if the API server had sent it. */
export function unanswered({ message }: KeelsonError): KubeRefused {
  return { is: 'refused', status: 504, reason: 'Timeout', message };
}

export function foundIn(answers: readonly Asked[]): readonly Applied[] {
  return answers.flatMap(({ sent, got }) => (got.is === 'ok' ? [{ sent, found: got.object }] : []));
}

/** Returns, for each object, the digest of the version that keelson applied last. */
export function digestsOf(applied: readonly Applied[]): ReadonlyMap<string, string> {
  return new Map(
    applied.map(({ sent, found }) => [
      keyOf(sent),
      isAsSent(sent, found) ? (found.metadata.annotations?.[APPLIED] ?? '') : '',
    ]),
  );
}

/**
 * Whether a ConfigMap still has the data that keelson sent. ConfigMaps are checked because people edit settings in them. Objects of other kinds always count as
 * unchanged, because the API server adds fields to them.
 */
function isAsSent(sent: KubeObject, found: KubeObject): boolean {
  if (sent.apiVersion !== 'v1' || sent.kind !== 'ConfigMap') return true;
  return Object.entries(dataIn(sent)).every(([key, text]) => typeof text !== 'string' || dataIn(found)[key] === text);
}
