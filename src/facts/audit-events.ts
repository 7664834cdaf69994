import * as z from 'zod';
import type { HostId } from '../model/ids.ts';
import { OWN_USER, senderIn } from '../model/user-agent.ts';

/** One request to an API server. A field is absent if the request has no such part. */
export interface AuditEvent {
  /** When the API server received the request, in ISO 8601. */
  at: string;
  /** The control plane whose API server received it. */
  host: HostId;
  /** The event's `auditID` in the log on that machine, where the whole event is. */
  id: string;
  user: string;
  groups: readonly string[];
  /** The user whom `user` impersonated. */
  as?: string;
  verb: string;
  /** The kind of object, with its subresource if there is one: `pods/exec`. */
  resource?: string;
  apiGroup?: string;
  namespace?: string;
  name?: string;
  uri: string;
  /** The HTTP status of the answer. */
  code?: number;
  sourceIPs: readonly string[];
  userAgent?: string;
  /** The person and the computer that ran keelson: `dora@laptop`. Any client could claim this, so it is read only from keelson's own requests. */
  operator?: string;
  /** The id that `keelson runs` shows, if keelson sent the request during a run. */
  run?: string;
}

const text = z.string().optional();
const User = z.object({ username: text, groups: z.array(z.string()).default([]) });
const Logged = z.object({
  auditID: z.string(),
  requestReceivedTimestamp: z.iso.datetime(),
  requestURI: z.string(),
  verb: z.string(),
  user: User,
  impersonatedUser: User.optional(),
  sourceIPs: z.array(z.string()).default([]),
  userAgent: text,
  objectRef: z.object({ resource: text, subresource: text, apiGroup: text, namespace: text, name: text }).optional(),
  responseStatus: z.object({ code: z.number().optional() }).optional(),
});

/** Parses the lines that `auditEvents` prints. A request that was logged at several stages counts once. `damaged` counts the lines that are not events. */
export function parseAuditEvents(lines: readonly string[], host: HostId): { events: AuditEvent[]; damaged: number } {
  const events = new Map<string, AuditEvent>();
  let damaged = 0;
  for (const line of lines) {
    const event = eventOf(line, host);
    // A client may choose the id of its request, so the id alone does not identify it.
    const key = `${event?.at} ${event?.id}`;
    if (event === null) damaged += 1;
    else if (events.get(key)?.code === undefined) events.set(key, event);
  }
  return { events: [...events.values()], damaged };
}

function eventOf(line: string, host: HostId): AuditEvent | null {
  const logged = Logged.safeParse(jsonOf(line)).data;
  if (logged === undefined) return null;
  const { resource, subresource, apiGroup, namespace, name } = logged.objectRef ?? {};
  const optional = {
    as: logged.impersonatedUser?.username,
    resource: subresource === undefined ? resource : `${resource}/${subresource}`,
    apiGroup,
    namespace,
    name,
    code: logged.responseStatus?.code,
    userAgent: logged.userAgent,
    ...(logged.user.username === OWN_USER ? senderIn(logged.userAgent ?? '') : {}),
  };
  return {
    at: logged.requestReceivedTimestamp,
    host,
    id: logged.auditID,
    user: logged.user.username ?? '',
    groups: logged.user.groups,
    verb: logged.verb,
    uri: logged.requestURI,
    sourceIPs: logged.sourceIPs,
    ...Object.fromEntries(Object.entries(optional).filter(([, value]) => value !== undefined)),
  };
}

function jsonOf(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    return null;
  }
}
