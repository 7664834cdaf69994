import { MARK } from '../model/mark.ts';
import { yamlText } from './yaml.ts';

export interface PodFile {
  name: string;
  /** The path on the machine. */
  path: string;
  mountPath: string;
  readOnly: boolean;
}

export interface StaticPod {
  name: string;
  /** The digest of the files that the program in the pod reads only when it starts. When the digest changes, the kubelet replaces the pod. */
  configDigest: string;
  /** Fields of the pod's only container, except its name and mounts. */
  container: Readonly<Record<string, unknown>>;
  files: readonly PodFile[];
}

/** Returns a static pod in the machine's own network. It mounts single files of the machine, and is evicted only after all other pods. */
export function staticPod(pod: StaticPod): string {
  const manifest = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: pod.name,
      namespace: 'kube-system',
      labels: { component: pod.name, tier: 'control-plane' },
      annotations: { 'keelson/config-digest': pod.configDigest },
    },
    spec: {
      hostNetwork: true,
      // Both fields are set, because Kubernetes does not derive a static pod's priority from its priority class.
      priorityClassName: 'system-node-critical',
      priority: 2_000_001_000,
      // These pods (HAProxy and keepalived) need not wait for open connections to end, because clients reconnect through the load balancer on another machine.
      terminationGracePeriodSeconds: 5,
      containers: [
        {
          name: pod.name,
          imagePullPolicy: 'IfNotPresent',
          ...pod.container,
          volumeMounts: pod.files.map(({ name, mountPath, readOnly }) => ({ name, mountPath, readOnly })),
        },
      ],
      volumes: pod.files.map(({ name, path }) => ({ name, hostPath: { path, type: 'FileOrCreate' } })),
    },
  };
  return `${MARK}\n${yamlText(manifest)}`;
}
