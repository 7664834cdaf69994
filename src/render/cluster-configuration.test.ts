import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { kubeadmClusterOf, withExistingEtcd } from '../desired/kubeadm-cluster.ts';
import { stackedConfig } from '../testing/views/stacked.ts';
import { asV1beta4, withEtcdArguments, withSettings } from './cluster-configuration.ts';
import { clusterConfiguration, type KubeadmCluster } from './kubeadm-cluster.ts';

// The ClusterConfiguration as kubeadm 1.36 stores it.
const stored = `apiServer: {}
apiVersion: kubeadm.k8s.io/v1beta4
certificateValidityPeriod: 8760h0m0s
clusterName: kubernetes
etcd:
  local:
    dataDir: /var/lib/etcd
    extraArgs:
    - name: initial-cluster-state
      value: new
    - name: quota-backend-bytes
      value: "4294967296"
    - name: initial-cluster-state
      value: newer
kind: ClusterConfiguration
kubernetesVersion: v1.36.3
networking:
  podSubnet: 10.244.0.0/16
proxy: {}
`;

const existing = [{ name: 'initial-cluster-state', value: 'existing' }];

it('replaces all of the same name and leaves everything else as it is', () => {
  const before = parse(stored);
  const after = parse(withEtcdArguments(stored, existing));
  expect(after.etcd.local.extraArgs).toEqual([{ name: 'quota-backend-bytes', value: '4294967296' }, ...existing]);
  expect({ ...after, etcd: null }).toEqual({ ...before, etcd: null });
  expect(after.etcd.local.dataDir).toBe('/var/lib/etcd');
});

it('adds them where there are none, and a second time changes nothing', () => {
  const once = withEtcdArguments('kind: ClusterConfiguration\netcd: {local: {dataDir: /d}}\n', existing);
  expect(parse(once)).toEqual({
    kind: 'ClusterConfiguration',
    etcd: { local: { dataDir: '/d', extraArgs: existing } },
  });
  expect(withEtcdArguments(once, existing)).toBe(once);
});

it('refuses what has no local etcd', () => {
  for (const text of ['', 'kind: ClusterConfiguration\netcd: {external: {}}\n', 'kind: Other\netcd: {local: {}}\n']) {
    expect(() => withEtcdArguments(text, existing)).toThrow('no ClusterConfiguration with a local etcd');
  }
});

describe('settings that have changed', () => {
  const cluster = kubeadmClusterOf(stackedConfig());
  const kept = stringify(clusterConfiguration(withExistingEtcd(cluster))).replace(
    'certificateValidityPeriod: 31536000s',
    'certificateValidityPeriod: 8760h0m0s',
  );
  const changed = (change: Partial<KubeadmCluster>): string =>
    withSettings(kept, withExistingEtcd({ ...cluster, ...change }));

  it('are none in what kubeadm keeps of the same, however it writes it', () => {
    expect(kept).toContain('8760h0m0s');
    expect(changed({})).toBe(kept);
    expect(withSettings('kind: Other\n', cluster)).toBe('kind: Other\n');
  });

  it('are set and taken away, and nothing else is touched', () => {
    const extraArgs = [{ name: 'profiling', value: 'false' }];
    const once = changed({
      scheduler: { extraArgs, extraVolumes: [] },
      apiServer: { ...cluster.apiServer, certSANs: [] },
    });
    const { apiServer, scheduler, ...rest } = parse(once);
    expect(apiServer).toBeUndefined();
    expect(scheduler).toEqual({ extraArgs });
    const before = parse(kept);
    expect(rest).toEqual({ ...before, apiServer: undefined, scheduler: undefined });
    expect(withSettings(once, withExistingEtcd(cluster))).toContain('certSANs');
  });

  it('leave an external etcd alone', () => {
    const external = {
      is: 'external',
      endpoints: ['https://a:2379'],
      caFile: '/a',
      certFile: '/b',
      keyFile: '/c',
    } as const;
    const text = stringify(clusterConfiguration({ ...cluster, etcd: external }));
    expect(withSettings(text, { ...cluster, etcd: external })).toBe(text);
    expect(parse(withSettings(kept, { ...cluster, etcd: external })).etcd).toEqual(parse(text).etcd);
    expect(parse(withSettings(text, withExistingEtcd(cluster))).etcd).toEqual(parse(kept).etcd);
  });
});

describe('kubeadm-config in v1beta3', () => {
  const old = `apiServer:
  extraArgs:
    profiling: "false"
    audit-log-maxage: "30"
  timeoutForControlPlane: 4m0s
apiVersion: kubeadm.k8s.io/v1beta3
certificatesDir: /etc/kubernetes/ssl
clusterName: shop
controllerManager: {}
etcd:
  local:
    dataDir: /var/lib/etcd
    extraArgs:
      initial-cluster-state: new
      snapshot-count: "5000"
kind: ClusterConfiguration
kubernetesVersion: v1.36.3
ownField: kept
`;
  const kept = {
    apiVersion: 'kubeadm.k8s.io/v1beta4',
    certificatesDir: '/etc/kubernetes/ssl',
    clusterName: 'shop',
    ownField: 'kept',
  };

  it('is converted as kubeadm converts it', () => {
    expect(parse(asV1beta4(old)).apiServer).toEqual({
      extraArgs: [
        { name: 'audit-log-maxage', value: '30' },
        { name: 'profiling', value: 'false' },
      ],
    });
    expect(asV1beta4(stored)).toBe(stored);
  });

  it('gets the arguments of etcd as a list', () => {
    const extraArgs = [{ name: 'snapshot-count', value: '5000' }, ...existing];
    expect(parse(withEtcdArguments(old, existing))).toMatchObject({ ...kept, etcd: { local: { extraArgs } } });
  });

  it('gets the settings of cluster.yaml, and keeps all other fields', () => {
    const cluster = withExistingEtcd(kubeadmClusterOf(stackedConfig()));
    const once = withSettings(old, cluster);
    expect(parse(once)).toMatchObject({ ...kept, etcd: { local: { extraArgs: existing } } });
    expect(withSettings(once, cluster)).toBe(once);
  });
});
