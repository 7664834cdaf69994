import { valueOr } from '../draft.ts';
import { placedEntries } from '../extra-args.ts';
import { formatPath, type Path, quote } from '../yaml/path.ts';
import { repeated } from './hosts.ts';
import type { ConfigRule } from './types.ts';

const roles = ['admins', 'editors', 'viewers'] as const;

/** Matches the API server's flags with which users configure their own OIDC authentication. */
export const OWN_LOGIN = /^(?:oidc-issuer-url|authentication-.*config.*)$/;

/**
 * Whether the API servers get `access.login` as an AuthenticationConfiguration file instead of `--oidc-*` flags. The file is used only if `hardening`,
 * `login.ca` or `login.requiredClaims` is set. Earlier versions of keelson had none of these fields, and always used the flags. Switching their clusters to the
 * file would restart the API servers and make saved plans stale.
 */
export function usesLoginFile(spec: {
  hardening?: unknown;
  access?: { login?: { ca?: unknown; requiredClaims?: unknown } | undefined } | undefined;
}): boolean {
  const login = spec.access?.login;
  return login !== undefined && (spec.hardening ?? login.ca ?? login.requiredClaims) !== undefined;
}

/** Refuses `login:` and `group:` subjects when cluster.yaml configures no login, because nobody could authenticate as them. */
export const loginNeeded: ConfigRule = (draft) => {
  const { access, namespaces = [] } = draft.spec ?? {};
  if (valueOr(access, 'login', null) !== null) return [];
  if (placedEntries(draft, 'apiServer').some(({ name, value }) => value !== null && OWN_LOGIN.test(name))) return [];
  const places: {
    path: Path;
    of: { readonly [R in (typeof roles)[number]]?: readonly (string | undefined)[] | undefined };
  }[] = [
    { path: ['spec', 'access'], of: access ?? {} },
    ...namespaces.map((of, index) => ({ path: ['spec', 'namespaces', index], of: of ?? {} })),
  ];
  return places.flatMap(({ path, of }) =>
    roles.flatMap((role) =>
      (of[role] ?? []).flatMap((name, index) =>
        name === undefined || !/^(?:group|login):/.test(name)
          ? []
          : {
              code: 'config.access' as const,
              path: [...path, role, index],
              message: `${quote(name)} comes from OIDC, and cluster.yaml has no login`,
              action:
                'add spec.access.login with its issuer and client, or write a plain name, which gets a certificate',
            },
      ),
    ),
  );
};

/** Refuses API server arguments that configure authentication when `access.login` already does. */
export const loginArguments: ConfigRule = (draft) => {
  if (draft.spec?.access?.login === undefined) return [];
  return placedEntries(draft, 'apiServer').flatMap((arg) =>
    arg.value !== null && /^(?:oidc-.*|authentication-config)$/.test(arg.name)
      ? {
          code: 'config.access' as const,
          path: [...arg.path, 'name'],
          message: `${quote(arg.name)} decides how people log in, and so does spec.access.login`,
          action:
            'remove the flag: spec.access.login has ca and requiredClaims, and with either it accepts all signing algorithms. Or remove spec.access.login',
        }
      : [],
  );
};

const ofKubernetes: ReadonlySet<string | undefined> = new Set(['kube-system', 'kube-public', 'kube-node-lease']);

export const namespaceNames: ConfigRule = (draft) => {
  const all = (draft.spec?.namespaces ?? []).map((namespace, index) => ({
    path: ['spec', 'namespaces', index] as Path,
    name: namespace?.name,
  }));
  return [
    ...repeated(all, ({ name }) => name).map(({ item, first }) => ({
      code: 'config.duplicate-name' as const,
      path: [...item.path, 'name'],
      message: `${quote(item.name)} is also the name of ${formatPath(first.path)}`,
      action: 'write one entry for each namespace',
    })),
    ...all
      .filter(({ name }) => ofKubernetes.has(name))
      .map(({ path, name }) => ({
        code: 'config.access' as const,
        path: [...path, 'name'],
        message: `${quote(name)} belongs to Kubernetes itself, and a limit there could stop the cluster`,
        action: 'remove the entry',
      })),
  ];
};

export const serviceAccountNames: ConfigRule = (draft) =>
  (draft.spec?.namespaces ?? []).flatMap((namespace, index) => {
    const all = (namespace?.serviceAccounts ?? []).map((account, n) => ({
      path: ['spec', 'namespaces', index, 'serviceAccounts', n] as Path,
      name: account?.name,
    }));
    return repeated(all, ({ name }) => name).map(({ item, first }) => ({
      code: 'config.duplicate-name' as const,
      path: [...item.path, 'name'],
      message: `${quote(item.name)} is also the name of ${formatPath(first.path)}`,
      action: 'write one entry for each ServiceAccount',
    }));
  });
