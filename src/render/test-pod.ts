import type { KubeObject } from '../model/kube-object.ts';

/** Most clusters exempt this namespace from their webhooks, quotas and network policies. */
export const TEST_NAMESPACE = 'kube-system';

/** The label of test pods. Its value tells one test from another. */
export const TEST_LABEL = 'keelson.dev/test';

/** Returns a pod that only waits. It runs the sandbox image, which every node has, and meets the Pod Security level `restricted`. */
export function testPod(node: { name: string; uid: string }, image: string, test: string): KubeObject {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: `keelson-test-${test}-${node.name}`,
      namespace: TEST_NAMESPACE,
      labels: { [TEST_LABEL]: test },
      // A pod without a controller would block drains, if keelson is killed before it has deleted the pod.
      ownerReferences: [{ apiVersion: 'v1', kind: 'Node', ...node, controller: true }],
    },
    spec: {
      nodeName: node.name,
      tolerations: [{ operator: 'Exists' }],
      restartPolicy: 'Always',
      activeDeadlineSeconds: 1800,
      terminationGracePeriodSeconds: 0,
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      securityContext: { runAsNonRoot: true, runAsUser: 65535, seccompProfile: { type: 'RuntimeDefault' } },
      containers: [
        {
          name: 'pause',
          image,
          imagePullPolicy: 'IfNotPresent',
          // Policies often require limits. The pod requests nothing, so it fits on a node whose resources are all taken.
          resources: { requests: { cpu: '0', memory: '0' }, limits: { cpu: '1', memory: '64Mi' } },
          securityContext: {
            allowPrivilegeEscalation: false,
            readOnlyRootFilesystem: true,
            capabilities: { drop: ['ALL'] },
          },
        },
      ],
    },
  };
}
