import { expect, it } from 'vitest';
import { parseConfig } from './parse.ts';

it('5,000 hosts with zones and labels are accepted', { timeout: 300_000 }, () => {
  const workers = Array.from({ length: 4_999 }, (_, n) => {
    const address = `10.20.${1 + Math.floor(n / 250)}.${1 + (n % 250)}`;
    return `    - { name: w-${n}, address: ${address}, roles: [worker], zone: z-${n % 3}, labels: { pool: a, disk: ssd } }\n`;
  });
  const text = `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: shop }
spec:
  kubernetesVersion: v1.36.3
  etcd: { topology: stacked }
  network: { podSubnet: 10.128.0.0/10 }
  hosts:
    - { name: cp-0, address: 10.20.0.10, roles: [control-plane] }
${workers.join('')}`;
  const parsed = parseConfig(text, 'cluster.yaml');
  expect(parsed.ok ? parsed.config.spec.hosts.length : parsed.problems).toBe(5_000);
});
