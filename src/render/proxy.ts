import { MARK } from '../model/mark.ts';

/**
 * Returns the proxy's environment variables for systemd and for a shell, as a list of parts for the caller to join. The names are written in upper and lower
 * case, because apt reads only the lower-case ones. `login` is `USER:PASSWORD@`, which is written before the host.
 */
export function proxyVariables<T>(url: string, login: T | null, except: readonly string[]): readonly (string | T)[] {
  const [scheme = '', host = ''] = url.split('://');
  const variables = ['http_proxy', 'https_proxy', 'HTTP_PROXY', 'HTTPS_PROXY'].flatMap((name) => [
    `${name}='${scheme}://`,
    ...(login === null ? [] : [login]),
    `${host}'\n`,
  ]);
  const list = except.join(',');
  return [`${MARK}\n`, ...variables, `no_proxy='${list}'\nNO_PROXY='${list}'\n`];
}

/**
 * Returns containerd's systemd drop-in, which loads the file with the proxy variables. Only root can read that file, because it may contain a password. A
 * comment in the drop-in shows the settings to other users.
 */
export function proxyDropIn(variables: string, url: string, login: string, except: readonly string[]): string {
  return `${MARK}
# The proxy is ${url}${login}, but not for:
${except.map((one) => `#   ${one}\n`).join('')}[Service]
EnvironmentFile=-${variables}
`;
}
