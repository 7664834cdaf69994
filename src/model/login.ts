/** A machine as a person names it for ssh. `address` is an IP address, a DNS name or an alias of ssh_config. */
export interface TypedLogin {
  address: string;
  user?: string;
  port?: number;
}

const LOGIN = /^(?:([\w][\w.@\\-]*)@)?(?:\[([\da-f:.]+)\]|([\da-f]*:[\da-f]*:[\da-f:.]*)|(\w[\w.-]*))(?::(\d{1,5}))?$/i;

/** Parses `[USER@]ADDRESS[:PORT]`; null for any other text. An IPv6 address needs brackets only before a port. */
export function parseLogin(text: string): TypedLogin | null {
  const [, user, bracketed, bare, name, port] = LOGIN.exec(text) ?? [];
  const address = bracketed ?? bare ?? name;
  if (address === undefined || (port !== undefined && !(Number(port) > 0 && Number(port) < 65_536))) return null;
  return { address, ...(user !== undefined && { user }), ...(port !== undefined && { port: Number(port) }) };
}
