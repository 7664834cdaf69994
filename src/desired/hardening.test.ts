import { expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { parseConfig } from '../config/parse.ts';
import type { ClusterConfig } from '../config/schema.ts';
import { generatedFiles } from './component-files.ts';
import { nodeKubeletSettings } from './hardening.ts';
import { kubeadmClusterOf } from './kubeadm-cluster.ts';
import { noFiles } from './operator-files.ts';

function parsed(more: object) {
  const hosts = [{ name: 'cp-0', address: '10.77.0.20', roles: ['control-plane'] }];
  const spec = { kubernetesVersion: 'v1.36.3', etcd: { topology: 'stacked' }, hosts, ...more };
  const file = { apiVersion: 'keelson.dev/v1alpha1', kind: 'Cluster', metadata: { name: 'lab' }, spec };
  return parseConfig(stringify(file), 'cluster.yaml');
}

function configWith(more: object): ClusterConfig {
  const result = parsed(more);
  if (!result.ok) throw new Error(JSON.stringify(result.problems));
  return result.config;
}

const flagsWith = (more: object): string[] =>
  kubeadmClusterOf(configWith(more)).apiServer.extraArgs.map(({ name, value }) => `${name}=${value}`);
const hardening = 'cis';
const login = { issuer: 'https://login.example.com', client: 'kubernetes' };

it('settings of cluster.yaml take precedence over spec.hardening', () => {
  const controlPlane = { apiServer: { extraArgs: [{ name: 'profiling', value: 'true' }] } };
  expect(flagsWith({ hardening, controlPlane }).filter((flag) => flag.startsWith('profiling'))).toEqual([
    'profiling=true',
  ]);
  const kubelet = { tlsCipherSuites: ['TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256'] };
  expect(nodeKubeletSettings(configWith({ hardening, kubelet }))).toEqual(kubelet);
});

it.each([
  [{}, true],
  [{ pki: { signKubelets: false } }, false],
  [{ kubelet: { serverTLSBootstrap: true } }, false],
  [{ hardening: undefined, pki: { signKubelets: true } }, false],
])('API servers verify only kubelets that keelson signs, and only with spec.hardening: %j', (more, verifies) => {
  expect(
    flagsWith({ hardening, ...more })
      .join()
      .includes('kubelet-certificate-authority'),
  ).toBe(verifies);
});

it('the age of audit logs is limited only with spec.audit', () => {
  expect(flagsWith({ hardening }).join()).not.toContain('audit');
  expect(flagsWith({ hardening, audit: { space: '5Gi' } })).toContain('audit-log-maxage=366');
});

it('a login of an earlier version keeps its flags', () => {
  expect(flagsWith({ access: { login } })).toEqual([
    'oidc-issuer-url=https://login.example.com',
    'oidc-client-id=kubernetes',
    'oidc-username-claim=email',
    'oidc-username-prefix=login:',
    'oidc-groups-claim=groups',
    'oidc-groups-prefix=group:',
  ]);
  expect(generatedFiles(configWith({ access: { login } }), noFiles).size).toBe(0);
});

it.each([{ hardening, access: { login } }, { access: { login: { ...login, requiredClaims: {} } } }])(
  'the login is an AuthenticationConfiguration with %j',
  (more) => {
    const [[name = '', text = ''] = []] = generatedFiles(configWith(more), noFiles);
    expect(flagsWith(more).filter((flag) => /^(?:oidc|auth)/.test(flag))).toEqual([
      `authentication-config=/etc/kubernetes/files/${name}`,
    ]);
    expect(parse(text).jwt).toEqual([
      {
        issuer: { url: login.issuer, audiences: ['kubernetes'] },
        claimMappings: {
          username: { claim: 'email', prefix: 'login:' },
          groups: { claim: 'groups', prefix: 'group:' },
        },
      },
    ]);
  },
);

it('group: and login: names are allowed with the user’s own AuthenticationConfiguration', () => {
  const access = { admins: ['group:platform', 'login:ada@example.com'] };
  const extraArgs = [{ name: 'authentication-config', value: '/etc/kubernetes/files/login.yaml' }];
  const controlPlane = { files: { 'login.yaml': './login.yaml' }, apiServer: { extraArgs } };
  expect([parsed({ access }).ok, parsed({ access, controlPlane }).ok]).toEqual([false, true]);
});
