import { expect, it } from 'vitest';
import { NEWEST_MINOR } from '../model/kubernetes/minors.ts';
import { run } from './testing/run.ts';

const text = `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.${NEWEST_MINOR + 1}.0
  software: { source: preinstalled }
  hosts: [{ name: etcd-0, address: 10.77.0.10, roles: [etcd] }]
`;

it.each(['validate', 'check', 'plan'])(
  '%s refuses a version of Kubernetes that apply would refuse',
  async (command) => {
    const { code, err } = await run([command, '-f', '-'], { readStdin: () => Promise.resolve(text) });
    expect([code, err]).toEqual([1, expect.stringContaining('spec.allowUntestedVersion')]);
  },
);
