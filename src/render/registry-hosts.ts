import { MARK } from '../model/mark.ts';

/** An account whose password is in the vault. */
export interface Login {
  /** The registry's host, with its port if it has one. */
  host: string;
  user: string;
}

/** A server from which containerd can pull the images of a registry. */
export interface RegistryServer {
  /** The URL of the mirror; null for the registry itself. */
  mirror: string | null;
  /** The path of the server's CA certificate on the machine. */
  ca: string | null;
  login: Login | null;
}

/**
 * Returns containerd's `hosts.toml` for a registry, as a list of parts for the caller to join. `authorization` returns the header for a server with a login,
 * either as a secret or as a placeholder. containerd sends the header only to that server, and to the server that issues its tokens. The login is in
 * containerd's own settings, so it also applies to kubeadm's pulls and to the sandbox image.
 */
export function registryHosts<T>(
  servers: readonly RegistryServer[],
  authorization: (login: Login) => T,
): readonly (string | T)[] {
  // In TOML, the settings for the registry itself must come before the first table.
  const own = servers.filter(({ mirror }) => mirror === null);
  const mirrors = servers.filter(({ mirror }) => mirror !== null);
  return [
    `${MARK}\n`,
    ...[...own, ...mirrors].flatMap(({ mirror, ca, login }) => {
      const table = mirror === null ? '' : `host."${mirror}"`;
      const lines = [
        ...(mirror === null ? [] : ['', `[${table}]`, 'capabilities = ["pull", "resolve"]']),
        ...(mirror !== null && /\/v2(?:\/|$)/.test(mirror) ? ['override_path = true'] : []),
        ...(ca === null ? [] : [`ca = "${ca}"`]),
      ];
      const text = lines.map((line) => `${line}\n`).join('');
      if (login === null) return [text];
      return [`${text}\n[${table === '' ? '' : `${table}.`}header]\nAuthorization = "`, authorization(login), '"\n'];
    }),
  ];
}
