import { describe, expect, it } from 'vitest';
import { parseConfig } from './parse.ts';
import { refusedArgument } from './refused-argument.ts';

describe('Refused by validate', () => {
  it('no longer holds for the harmless settings of Kubespray, KubeKey and sealos', () => {
    const parsed = parseConfig(
      `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  etcd: { topology: stacked, extraArgs: [{ name: listen-metrics-urls, value: "http://0.0.0.0:2381" }] }
  network: { cni: { kind: none } }
  controlPlane:
    apiServer:
      extraArgs:
        - { name: bind-address, value: "::" }
        - { name: allow-privileged, value: "true" }
        - { name: etcd-compaction-interval, value: 5m0s }
        - { name: service-account-key-file, value: /etc/kubernetes/pki/old-sa.pub }
        - { name: requestheader-allowed-names, value: "front-proxy-client,aggregator" }
      extraVolumes: [{ name: kms, hostPath: /run/kms.sock, mountPath: /run/kms.sock, pathType: Socket }]
    controllerManager:
      extraArgs: [{ name: allocate-node-cidrs, value: "false" }, { name: cluster-name, value: cluster.local }]
  hosts:
    - name: cp-0.example.com
      address: 10.77.0.20
      roles: [control-plane]
      extraArgs:
        apiServer: [{ name: bind-address, value: 10.77.0.20 }]
        etcd: [{ name: listen-metrics-urls, value: "http://10.77.0.20:2381,http://127.0.0.1:2381" }]
`,
      'cluster.yaml',
    );
    expect(parsed.ok ? [] : parsed.problems).toEqual([]);
  });

  it.each([
    ['apiServer', 'etcd-healthcheck-timeout', '5s', undefined],
    ['apiServer', 'kubelet-preferred-address-types', null, undefined],
    ['etcd', 'snapshot-count', null, undefined],
    ['apiServer', 'etcd-servers-overrides', 'x', '--etcd-servers-overrides is decided by keelson or kubeadm'],
    ['apiServer', 'authorization-mode', null, expect.stringMatching(/^omitting --authorization-mode would give/)],
    ['apiServer', 'anonymous-auth', 'false', expect.stringMatching(/^--anonymous-auth would fail the probes/)],
    ['scheduler', 'v', '$(LEVEL)', '--v is not a plain value'],
    ['etcd', 'force-new-cluster', 'true', '--force-new-cluster can lose acknowledged writes'],
  ] as const)('says why %s cannot have %s=%s', (component, name, value, reason) => {
    expect(refusedArgument(component, name, value)).toEqual(reason);
  });
});
