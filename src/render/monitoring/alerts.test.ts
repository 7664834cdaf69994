import { expect, it } from 'vitest';
import { ruleGroups } from './alerts.ts';

it.each(['apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubelet', 'kube-proxy', 'haproxy'])(
  'a critical alert fires when no %s is up',
  (job) => {
    const groups = ruleGroups({ jobs: [job], backupLateSeconds: null, supportEnds: new Map() });
    const rule = expect.objectContaining({ expr: `max(up{job="${job}"}) == 0`, labels: { severity: 'critical' } });
    expect(groups).toContainEqual({ name: 'kubernetes', rules: expect.arrayContaining([rule]) });
  },
);
