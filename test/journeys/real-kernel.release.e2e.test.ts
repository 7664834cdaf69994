import { LIMIT_MS } from './emulated/patience.ts';
import { journey } from './journey.ts';
import { cases } from './real-kernel/cases.ts';
import { createServers } from './real-kernel/fixture.ts';

// These cases need what no container has: kernel modules, the kernel's log, and cgroup v2 for an etcd without Kubernetes.

journey(
  createServers,
  cases.map((one) => ({ ...one, limitMs: LIMIT_MS })),
);
