import { expect, it } from 'vitest';
import { podsCgroup } from './pod-cgroup.ts';

it.each([
  ['cgroupDriver: systemd\n', null, '/kubepods.slice'],
  ['cgroupDriver: cgroupfs\n', null, '/kubepods'],
  // The kubelet's own default.
  ['maxPods: 5\n', null, '/kubepods'],
  ['cgroupDriver: cgroupfs\n', 'systemd', '/kubepods.slice'],
  ['cgroupRoot: /tenants/my-pods\n', 'systemd', '/tenants.slice/tenants-my_pods.slice/tenants-my_pods-kubepods.slice'],
  ['cgroupRoot: /tenants/my-pods\n', 'cgroupfs', '/tenants/my-pods/kubepods'],
  ['cgroupsPerQOS: false\n', 'systemd', null],
  ['cgroupDriver: systemd\n', undefined, null],
] as const)('%j with the runtime’s driver %s keeps pods in %s', (config, driver, cgroup) => {
  expect(podsCgroup(config, driver)).toBe(cgroup);
});
