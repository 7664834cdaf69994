import type { FieldProblem } from '../yaml/issues.ts';
import type { ConfigRule } from './types.ts';

const code = 'config.registry';

/** Requires that each registry is listed only once, has at least one setting, and gets no password over an unencrypted connection. */
export const registries: ConfigRule = ({ spec }) => {
  const listed = spec?.registries ?? [];
  const names = listed.map((one) => one?.name);
  const accounts = new Set(listed.flatMap((one) => (one?.user === undefined ? [] : [one.name])));
  const served = listed.flatMap((one) => one?.mirrors ?? []).map((url) => url?.split('/')[2]);
  return listed.flatMap((one, n): FieldProblem[] => {
    if (one?.name === undefined) return [];
    const path = ['spec', 'registries', n];
    if (names.indexOf(one.name) < n)
      return [{ code, path: [...path, 'name'], message: 'is listed twice', action: 'put both into one entry' }];
    if (one.name === '*' && (one.ca !== undefined || one.user !== undefined)) {
      const field = one.user === undefined ? 'ca' : 'user';
      const action = 'move it to the entry of the host that needs it';
      return [{ code, path: [...path, field], message: 'would apply to every registry', action }];
    }
    if (one.mirrors === undefined && one.ca === undefined && one.user === undefined)
      return [
        { code, path, message: 'has no setting for the registry', action: 'add mirrors, ca or user, or remove it' },
      ];
    const meant = one.mirrors === undefined ? withPort(one.name, served) : undefined;
    if (meant !== undefined && !names.includes(meant))
      return [
        {
          code,
          path: [...path, 'name'],
          message: `lacks the port of the mirror ${meant}, so the mirror would get neither ca nor user`,
          action: `write ${meant}`,
        },
      ];
    return (one.mirrors ?? []).flatMap((url, m): FieldProblem[] =>
      url?.startsWith('http://') === true && accounts.has(url.slice('http://'.length).split('/', 1)[0])
        ? [
            {
              code,
              path: [...path, 'mirrors', m],
              message: 'would get the password without encryption',
              action: 'write https://, or remove user from the entry of that host',
            },
          ]
        : [],
    );
  });
};

/**
 * Finds a mirror with the same host name plus a port, such as `example.com:5000` for `example.com`. Returns undefined if there is none, or if `mirrors` also
 * contains `host` without a port.
 */
function withPort(host: string, mirrors: readonly (string | undefined)[]): string | undefined {
  return mirrors.includes(host) ? undefined : mirrors.find((mirror) => mirror?.startsWith(`${host}:`) === true);
}
