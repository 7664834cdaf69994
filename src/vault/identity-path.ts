import { isAbsolute, join } from 'node:path';

/** Returns the path of the age identity: the option, else `KEELSON_IDENTITY_FILE`, else `keelson/identity.txt` in the user's configuration folder. */
export function identityPath(from: {
  option?: string;
  env: Record<string, string | undefined>;
  /** Returns the home directory. It is called only when needed, because the user may have none. */
  home: () => string;
}): string {
  const named = from.option ?? from.env.KEELSON_IDENTITY_FILE;
  if (named !== undefined && named !== '') return named;
  const xdg = from.env.XDG_CONFIG_HOME;
  // The XDG specification says that a relative path must be ignored.
  const config = xdg !== undefined && isAbsolute(xdg) ? xdg : join(from.home(), '.config');
  return join(config, 'keelson', 'identity.txt');
}
