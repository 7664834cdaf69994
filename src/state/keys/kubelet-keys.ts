import { hasTwoCas, rotates, signerOf } from '../../desired/key-rotation.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { digestOf } from '../../model/canonical-json.ts';
import { isMap, parseJson } from '../../model/fields.ts';
import type { HostId } from '../../model/ids.ts';
import { chainsTo } from '../../model/x509.ts';
import { factOf } from '../fact.ts';
import { isUnreachable } from '../nodes/leaving-machine.ts';
import { situationOf } from '../situation.ts';
import { earlierCasOn } from './ca-renewal.ts';

/** The outdated parts of a node, during and after a rotation of Kubernetes' keys. */
export interface KubeletLacks {
  /** Whether the CAs in ca.crt differ from the vault's. The kubelet verifies its clients with them. */
  caFile: boolean;
  /** Whether the CAs in kubelet.conf differ from the vault's. The kubelet verifies the API servers with them. */
  kubeconfig: boolean;
  /** Whether the kubelet's own certificate was not issued by the CA that currently signs. */
  certificate: boolean;
  /** Whether the kubelet has not restarted since kubelet.conf has changed. */
  restart: boolean;
  /**
   * Whether pods may still have tokens from the service account key that was signing before the rotation switched keys. A restart of the kubelet fixes this,
   * because the kubelet then gets new tokens for all its pods.
   */
  tokens: boolean;
  /** The files that only an earlier pass of the key rotation needed. */
  left: readonly string[];
}

/**
 * Returns the content of a marker file (`paths.kubeletKeys`) that records which keys the kubelet has loaded. keelson writes this content after it has restarted
 * the kubelet.
 */
export function kubeletMark({ desired: { clusterKeys, keyRotation } }: View): { cas: string; tokens: string } {
  const { begunAt = '', back = false } = keyRotation ?? {};
  const tokens = keyRotation?.pass === 'issue' ? `${begunAt}${back ? ' back' : ''}` : '';
  return { cas: digestOf(clusterKeys.get('kubernetes-ca') ?? ''), tokens };
}

export function kubeletLacks(view: View, on: HostId): KubeletLacks {
  const { desired } = view;
  const { text } = factOf(view, on, 'files');
  const node = factOf(view, on, 'node');
  const written = parseJson(text.get(paths.kubeletKeys) ?? '');
  const mark = isMap(written) ? written : {};
  const wanted = kubeletMark(view);
  const cas = desired.clusterKeys.get('kubernetes-ca');
  const tokens = rotates(desired, 'service-account') && wanted.tokens !== '' && mark.tokens !== wanted.tokens;
  // The node's CAs are checked only during a rotation or a renewal, or if an earlier one has left its record on the node.
  const isHeld =
    rotates(desired, 'kubernetes-ca') ||
    tokens ||
    text.has(paths.kubeletKeys) ||
    earlierCasOn(view, on).hasKubernetesCa;
  const certificate = node?.kubeconfigCertificates.get('kubelet') ?? '';
  return {
    caFile: isHeld && text.get(paths.kubernetesCa) !== cas,
    kubeconfig: isHeld && node?.kubeconfigAuthorities?.get('kubelet') !== cas,
    certificate: isHeld && !chainsTo(certificate, signerOf(desired, 'kubernetes-ca')),
    restart: isHeld && mark.cas !== wanted.cas,
    tokens,
    left: hasTwoCas(desired)
      ? []
      : [paths.signingCa, ...(desired.anchored ? [] : [paths.trustedCas])].filter((path) => text.has(path)),
  };
}

/**
 * Whether a control plane that still runs is to leave during a key rotation. It gets no new keys, so it may have those of an earlier pass. Its controller
 * manager and its API server would keep writing their CAs into the cluster's objects.
 */
export function leaverMayPublish(view: View): boolean {
  const { keyRotation, leaving } = view.desired;
  if (keyRotation === undefined || situationOf(view).etcd === 'stopped') return false;
  return leaving.some(({ host, role }) => role === 'control-plane' && !isUnreachable(view, host));
}

/**
 * Whether a key rotation has switched to the new keys, but a leaving control plane may still run with the old ones. That control plane would hand out outdated
 * tokens and CAs. So the current plan does not update kubelets and pods, and leaves that to the next plan.
 */
export function formerKeyStillSigns(view: View): boolean {
  return view.desired.keyRotation?.pass === 'issue' && leaverMayPublish(view);
}

export function needsRestart({ kubeconfig, certificate, restart, tokens }: KubeletLacks): boolean {
  return kubeconfig || certificate || restart || tokens;
}
