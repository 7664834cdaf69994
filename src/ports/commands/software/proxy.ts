/** The machine's proxy settings as shell variables, in a file that only root can read. */
export const PROXY_VARIABLES = '/etc/keelson/proxy.env';
