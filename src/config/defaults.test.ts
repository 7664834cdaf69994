import { expect, it } from 'vitest';
import { expectGolden } from '../../test/golden.ts';
import { fieldChanges } from '../operations/reports/field-changes.ts';
import { FIRST_EDITION, NEWEST_EDITION, withDefaults } from './defaults.ts';
import { configDigest } from './digest.ts';
import { type ClusterConfig, ClusterConfig as Schema } from './schema.ts';

function written(spec: object = {}, role = 'control-plane'): ClusterConfig {
  return Schema.parse({
    apiVersion: 'keelson.dev/v1alpha1',
    kind: 'Cluster',
    metadata: { name: 'lab' },
    spec: {
      kubernetesVersion: 'v1.36.3',
      etcd: { topology: role === 'etcd' ? 'external' : 'stacked' },
      hosts: [{ name: 'one', address: '10.0.0.1', roles: [role] }],
      ...spec,
    },
  });
}

const added = (config: ClusterConfig, edition = NEWEST_EDITION): string[] =>
  fieldChanges(config.spec, withDefaults(config, edition).spec).map(
    ({ path, after }) => `${path.join('.')}: ${JSON.stringify(after)}`,
  );

const flag = (name: string) => ({ controlPlane: { apiServer: { extraArgs: [{ name, value: '/etc/own' }] } } });

// A changed line of these goldens changes running clusters. A new default needs a new edition.
it.each(Array.from({ length: NEWEST_EDITION + 1 }, (_, n) => n))('edition %i stays as it was released', (edition) => {
  const lines = ['control-plane', 'etcd'].flatMap((role) => [`# ${role}`, ...added(written({}, role), edition)]);
  expectGolden(import.meta.dirname, `defaults-${edition}`, `${lines.join('\n')}\n`);
});

it.each([
  ['encryption', flag('encryption-provider-config')],
  ['audit', flag('audit-log-path')],
  ['pki.autoRenew', { pki: { autoRenew: false } }],
  ['pki.serviceAccountAlgorithm', { pki: { serviceAccountAlgorithm: 'ecdsa-p256' } }],
  ['kubelet.shutdown', { groups: { gpu: { kubelet: { shutdownGracePeriodByPodPriority: [] } } } }],
  ['kubelet.systemReserved', { kubelet: { kubeReserved: { memory: '1Gi' } } }],
  ['network.cni', { network: { cni: { kind: 'none' } } }],
  ['kubeProxy', { network: { withoutKubeProxy: true } }],
  ['backup', { disable: ['backups'] }],
])('%s is not added beside %j', (path, spec) => {
  const isIt = (line: string): boolean => line.startsWith(path);
  expect(added(written()).filter(isIt)).not.toEqual([]);
  expect(added(written(spec)).filter(isIt)).toEqual([]);
});

it('the user’s fields stay beside a default, and take precedence over disable', () => {
  const own = { kubelet: { systemReserved: { cpu: '1' } }, audit: { space: '1Gi' }, disable: ['audit'] };
  expect(withDefaults(written(own), NEWEST_EDITION).spec).toMatchObject({
    kubelet: { systemReserved: { cpu: '1', memory: '512Mi' } },
    audit: { space: 2 ** 30 },
  });
});

it('a default is no edit of cluster.yaml', () => {
  expect(configDigest(withDefaults(written(), FIRST_EDITION))).toBe(configDigest(written()));
});
