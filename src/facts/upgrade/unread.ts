import type { KubeCall } from '../../ports/kube-api.ts';

/** Facts that could not be read. */
export interface Unread {
  /** The reason, as a clause: `the API server on cp-0 does not return the pods: ...`. */
  unread: string;
}

/** Returns an `Unread` that explains why the API server did not return the requested objects. */
export function unread({ on }: KubeCall, what: string, { message }: { message: string }): Unread {
  return { unread: `the API server on ${on} does not return ${what}: ${message}` };
}
