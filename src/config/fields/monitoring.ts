import * as z from 'zod';
import { serviceAccount } from './grammar.ts';

/** The metrics port of each component. etcd's metrics port is set in `spec.etcd.ports`. */
export const METRICS_PORTS = {
  'controller-manager': 10_257,
  scheduler: 10_259,
  'kube-proxy': 10_249,
  haproxy: 8_405,
  keelson: 10_270,
} as const;

export const Monitoring = z
  .strictObject({
    readers: z
      .array(serviceAccount)
      .optional()
      .meta({
        description:
          'ServiceAccounts, as NAMESPACE/NAME, that may read the metrics of API servers, controller managers, schedulers and kubelets. The other metrics need no token.',
        examples: [['monitoring/prometheus-k8s']],
      }),
  })
  .meta({
    description:
      'The metrics of all components can be read at their machine’s own address. `keelson render --monitoring` writes the files for Prometheus and Grafana.',
  });
