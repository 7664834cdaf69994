import { FILES_VOLUME } from '../config/fields/component-files.ts';
import { usesLoginFile } from '../config/rules/access.ts';
import type { ClusterConfig } from '../config/schema.ts';
import { digestOf } from '../model/canonical-json.ts';
import { memoize } from '../model/memoize.ts';
import type { NameValue } from '../render/kubeadm-config.ts';
import { yamlText } from '../render/yaml.ts';
import type { OperatorFiles } from './operator-files.ts';

export interface LoginConfig {
  spec: Pick<ClusterConfig['spec'], 'access' | 'hardening'>;
}

type Login = NonNullable<NonNullable<ClusterConfig['spec']['access']>['login']>;

/** User and group names get a prefix. So they cannot collide with names in certificates, or with Kubernetes' own names such as `system:masters`. */
function claimMappings({ name = 'email', groups = 'groups' }: Login) {
  return { username: { claim: name, prefix: 'login:' }, groups: { claim: groups, prefix: 'group:' } };
}

/**
 * Returns the AuthenticationConfiguration for `access.login`; null when the API servers need none. The file's name contains a digest of its content. So the
 * file name in an API server's arguments shows which OIDC settings that server uses.
 */
export function loginFile({ spec }: LoginConfig, files: OperatorFiles): { name: string; text: string } | null {
  const login = spec.access?.login;
  if (login === undefined || !usesLoginFile(spec)) return null;
  const { issuer, client, ca, requiredClaims = {} } = login;
  const rules = Object.entries(requiredClaims)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([claim, requiredValue]) => ({ claim, requiredValue }));
  const trusted = ca === undefined ? {} : { certificateAuthority: files.certificates?.[ca] ?? '' };
  const json = JSON.stringify({
    // Kubernetes 1.33 lacks v1. All supported versions read v1beta1, so an upgrade and its rollback use the same file.
    apiVersion: 'apiserver.config.k8s.io/v1beta1',
    kind: 'AuthenticationConfiguration',
    jwt: [
      {
        issuer: { url: issuer, audiences: [client], ...trusted },
        claimMappings: claimMappings(login),
        ...(rules.length === 0 ? {} : { claimValidationRules: rules }),
      },
    ],
  });
  return fileOf(json);
}

/** One plan asks for the file hundreds of times. */
const fileOf = memoize((json) => {
  const text = yamlText(JSON.parse(json));
  return { name: `keelson-login-${digestOf(text).slice(-8)}.yaml`, text };
}, 8);

/** Returns the API server's arguments for `access.login`. */
export function loginArguments(config: LoginConfig, files: OperatorFiles): readonly NameValue[] {
  const login = config.spec.access?.login;
  if (login === undefined) return [];
  const file = loginFile(config, files);
  if (file !== null) return [{ name: 'authentication-config', value: `${FILES_VOLUME.mountPath}/${file.name}` }];
  const { username, groups } = claimMappings(login);
  return [
    { name: 'oidc-issuer-url', value: login.issuer },
    { name: 'oidc-client-id', value: login.client },
    { name: 'oidc-username-claim', value: username.claim },
    { name: 'oidc-username-prefix', value: username.prefix },
    { name: 'oidc-groups-claim', value: groups.claim },
    { name: 'oidc-groups-prefix', value: groups.prefix },
  ];
}
