import { configDigest } from '../../../src/config/digest.ts';
import { readKubeManifests } from '../../../src/config/fields/kube-manifests.ts';
import type { KubeObject } from '../../../src/model/kube-object.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import { OTHER_NETWORK, type Shape, subjectOf } from './world.ts';

/** Returns the shape's cluster with a pod network from these manifests. */
export function withOtherNetwork(shape: Shape, text = OTHER_NETWORK): Subject {
  const { config, ...rest } = subjectOf(shape);
  const { network } = config.spec;
  const own = {
    ...config,
    spec: { ...config.spec, network: { ...network, cni: { ...network.cni, kind: 'manifest' as const } } },
  };
  const files = { manifests: readKubeManifests(text, './cni.yaml'), patches: {} };
  return { ...rest, config: own, files, configDigest: configDigest(own, files) };
}

/** Returns an admission webhook on the pod network that is asked for all new pods. `more` has further fields of the webhook. */
export function podWebhook(more: object = {}): KubeObject {
  const rules = [{ apiGroups: [''], operations: ['CREATE'], resources: ['pods'] }];
  const clientConfig = { service: { namespace: 'default', name: 'policy' } };
  return {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingWebhookConfiguration',
    metadata: { name: 'policy' },
    webhooks: [{ name: 'policy.example.com', rules, clientConfig, ...more }],
  };
}
