import { isMap } from '../model/fields.ts';
import type { HostId, RunId } from '../model/ids.ts';
import type { KubeKind, KubeObject } from '../model/kube-object.ts';
import { FIELD_MANAGER } from '../model/managed-fields.ts';
import { userAgentOf } from '../model/user-agent.ts';
import type { CallLimits } from '../net/deadline.ts';
import type {
  KubeApi,
  KubeApplied,
  KubeCall,
  KubeDeprecatedUse,
  KubeGot,
  KubePage,
  KubePatched,
  KubePodRef,
  KubeRef,
  KubeRefused,
  KubeUnknownKind,
} from '../ports/kube-api.ts';
import { budgetMessage, isBudget, jsonOf, objectOf, refused, retryAfter, saidBy, warningsIn } from './answers.ts';
import { applyWhole, previewWhole } from './apply-with-ownership.ts';
import { createAsking } from './asking.ts';
import { type Body, bodyOf } from './body.ts';
import { deprecatedIn, writtenIn } from './deprecated.ts';
import { answerFault } from './faults.ts';
import { patchBetween } from './field-owners.ts';
import { createKinds, unknownKind } from './kinds.ts';
import type { Answer, Ask } from './link.ts';
import type { LinksOptions } from './links.ts';
import { readChecks } from './readyz.ts';
import { collectionPath, objectPath, queryOf, type Resource } from './resources.ts';

export interface KubeApiOptions extends LinksOptions, CallLimits {
  /** The maximum size of an answer's body. 64 MiB when absent. */
  maxAnswerBytes?: number;
  /** Who runs keelson, and on which computer: `dora@laptop`. Each request includes this in its User-Agent header. */
  operator?: string | undefined;
}

export interface OpenKubeApi extends KubeApi {
  /** Closes all connections at once. Running and later calls fail. */
  readonly close: () => void;
  /** Makes later calls request new credentials, because the signing CA has changed. */
  readonly renewCredentials: () => void;
}

const MAX_ANSWER_BYTES = 64 * 1024 * 1024;
const LOG_BYTES = 1024 * 1024;
/** The number of bytes by which a log may exceed `limitBytes`, because the server stops only at the end of the block that it is reading. */
const LOG_SLACK_BYTES = 64 * 1024;

const METADATA_ONLY = 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1, application/json';

const podKind: KubeKind = { apiVersion: 'v1', kind: 'Pod' };
const pods: Resource = { plural: 'pods', namespaced: true };

type Changed = Omit<Ask, 'maxBytes' | 'body'> & { body: Body };

export function createKubeApi(options: KubeApiOptions): OpenKubeApi {
  let run: RunId | undefined;
  const asking = createAsking(options, () => userAgentOf({ operator: options.operator, run }));
  const maxBytes = options.maxAnswerBytes ?? MAX_ANSWER_BYTES;
  const kinds = createKinds((call, request) => asking.ask(call, { ...request, repeatable: true }));

  function read(call: KubeCall, path: string, headers: Ask['headers'] = {}): Promise<Answer> {
    return asking.ask(call, { method: 'GET', path, headers, maxBytes, repeatable: true });
  }

  function change(call: KubeCall, request: Changed, { repeatable = false } = {}): Promise<Answer> {
    return asking.ask(call, { ...request, maxBytes, repeatable });
  }

  /**
   * `use` describes requests to a deprecated API. If that API is due for removal, returns `use` with the field `written`: the objects written through that API,
   * and their field managers. Only the first 500 objects are read.
   * Subresources are skipped. keelson would have to list the parent resource, and the API server would record that as another use of a deprecated API.
   */
  async function withWritten(call: KubeCall, use: KubeDeprecatedUse): Promise<KubeDeprecatedUse> {
    const { apiVersion, resource: plural, removedIn } = use;
    if (removedIn === '' || plural.includes('/')) return use;
    const path = collectionPath(apiVersion, { plural, namespaced: false }, undefined) + queryOf({ limit: 500 });
    const answer = await read(call, path).catch(() => null);
    call.signal.throwIfAborted();
    return answer?.status === 200 ? { ...use, written: writtenIn(answer.text, apiVersion) } : use;
  }

  /** Returns the result for a kind that the API server does not serve. The server reports this with a 404 response that names no object. */
  function notServed(kind: KubeKind): KubeUnknownKind {
    kinds.forget(kind);
    return unknownKind(kind);
  }

  /** Returns the result when a request about one object is answered with 404. */
  function missing(kind: KubeKind, answer: Answer): { is: 'absent' } | KubeUnknownKind {
    return saidBy(answer).about.name === '' ? notServed(kind) : { is: 'absent' };
  }

  /** Returns the result when a request to create an object is answered with 404: the namespace is missing, or the server does not serve the kind. */
  function homeless(kind: KubeKind, answer: Answer): KubeRefused | KubeUnknownKind {
    return saidBy(answer).about.name === '' ? notServed(kind) : refused(answer);
  }

  async function applied(
    call: KubeCall,
    object: KubeObject,
    options: { force: boolean; dryRun?: 'All' },
  ): Promise<KubeApplied> {
    const resolved = await kinds.resolve(call, object);
    if (resolved.is !== 'ok') return resolved;
    // The body is JSON, which is also valid YAML. It is sent as YAML, because some older servers do not know the media type for a JSON apply patch.
    const body = bodyOf('application/apply-patch+yaml', object, object.kind);
    const query = queryOf({ fieldManager: FIELD_MANAGER, ...options });
    const path = objectPath(object.apiVersion, resolved.resource, object.metadata) + query;
    const answer = await change(call, { method: 'PATCH', path, body }, { repeatable: true });
    if (answer.status === 404) return homeless(object, answer);
    if (answer.status === 409) return conflict(answer, body);
    if (answer.status !== 200 && answer.status !== 201) return refused(answer, body.mask);
    const made = answer.status === 201;
    return { is: 'ok', object: objectIn(call.on, answer, object), made, ...warningsIn(answer, body.mask) };
  }

  async function get(call: KubeCall, ref: KubeRef): Promise<KubeGot> {
    const resolved = await kinds.resolve(call, ref);
    if (resolved.is !== 'ok') return resolved;
    const answer = await read(call, objectPath(ref.apiVersion, resolved.resource, ref));
    if (answer.status === 404) return missing(ref, answer);
    if (answer.status !== 200) return refused(answer);
    return { is: 'ok', object: objectIn(call.on, answer, ref) };
  }

  async function patched(
    call: KubeCall,
    ref: KubeRef,
    patch: Readonly<Record<string, unknown>>,
    { subresource, dryRun }: { subresource?: 'status' | 'scale'; dryRun?: 'All' } = {},
  ): Promise<KubePatched> {
    const resolved = await kinds.resolve(call, ref);
    if (resolved.is !== 'ok') return resolved;
    const body = bodyOf('application/merge-patch+json', patch, ref.kind);
    const below = subresource === undefined ? '' : `/${subresource}`;
    const query = queryOf({ fieldManager: FIELD_MANAGER, dryRun });
    const path = `${objectPath(ref.apiVersion, resolved.resource, ref)}${below}${query}`;
    const answer = await change(call, { method: 'PATCH', path, body });
    if (answer.status === 404) return missing(ref, answer);
    if (answer.status === 409) return conflict(answer, body);
    if (answer.status !== 200) return refused(answer, body.mask);
    return { is: 'ok', object: objectIn(call.on, answer, ref), ...warningsIn(answer, body.mask) };
  }

  const wholePorts = (call: KubeCall, options: { dryRun?: 'All' }) => ({
    get,
    patch: (ref: KubeRef, patch: Readonly<Record<string, unknown>>) => patched(call, ref, patch, options),
    manager: FIELD_MANAGER,
  });

  return {
    get,

    list: async (call, kind, query) => {
      const resolved = await kinds.resolve(call, kind);
      if (resolved.is !== 'ok') return resolved;
      const path = collectionPath(kind.apiVersion, resolved.resource, query.namespace);
      const { labels: labelSelector, fields: fieldSelector, limit, continue: next } = query;
      // API servers compress answers above 128 KiB.
      const headers = { 'accept-encoding': 'gzip', ...(query.metadataOnly === true ? { accept: METADATA_ONLY } : {}) };
      const answer = await read(call, path + queryOf({ labelSelector, fieldSelector, limit, continue: next }), headers);
      if (answer.status === 404) return notServed(kind);
      if (answer.status === 410) return { is: 'expired', message: saidBy(answer).message };
      if (answer.status !== 200) return refused(answer);
      return pageIn(call.on, answer, kind);
    },

    apply: (call, object, { force = false, whole = false } = {}) => {
      const apply = (one: KubeObject) => applied(call, one, { force });
      return whole ? applyWhole(wholePorts(call, {}), call, object, apply) : apply(object);
    },
    preview: async (call, object, { whole = false, replacing } = {}) => {
      const dryRun = { dryRun: 'All' } as const;
      if (replacing !== undefined) {
        const ref = { apiVersion: object.apiVersion, kind: object.kind, ...object.metadata };
        const tried = await patched(call, ref, Object(patchBetween(replacing, object)), dryRun);
        if (tried.is !== 'absent') return tried.is === 'ok' ? { ...tried, made: false } : tried;
      }
      const made = await applied(call, object, { force: true, ...dryRun });
      return whole ? previewWhole(wholePorts(call, dryRun), call, object, made) : made;
    },

    mergePatch: patched,

    create: async (call, object, { dryRun = false } = {}) => {
      const resolved = await kinds.resolve(call, object);
      if (resolved.is !== 'ok') return resolved;
      const { namespace = 'default' } = object.metadata;
      const body = bodyOf('application/json', object, object.kind);
      const query = queryOf({ fieldManager: FIELD_MANAGER, ...(dryRun ? { dryRun: 'All' } : {}) });
      const path = collectionPath(object.apiVersion, resolved.resource, namespace) + query;
      const answer = await change(call, { method: 'POST', path, body });
      if (answer.status === 404) return homeless(object, answer);
      if (answer.status === 409) {
        return saidBy(answer).reason === 'AlreadyExists' ? { is: 'exists' } : conflict(answer, body);
      }
      if (answer.status !== 201) return refused(answer, body.mask);
      return { is: 'ok', object: objectIn(call.on, answer, object) };
    },

    remove: async (call, ref, { uid, propagation = 'Background' } = {}) => {
      const resolved = await kinds.resolve(call, ref);
      if (resolved.is !== 'ok') return resolved;
      const wish = { apiVersion: 'v1', kind: 'DeleteOptions', propagationPolicy: propagation, ...onlyIf(uid) };
      const body = bodyOf('application/json', wish, wish.kind);
      const path = objectPath(ref.apiVersion, resolved.resource, ref);
      const answer = await change(call, { method: 'DELETE', path, body });
      if (answer.status === 404) return missing(ref, answer);
      if (answer.status === 409) return conflict(answer, body);
      if (answer.status !== 200 && answer.status !== 202) return refused(answer);
      return { is: 'ok', pending: isPending(call.on, answer) };
    },

    evict: async (call, pod, { uid, gracePeriodSeconds } = {}) => {
      const grace = gracePeriodSeconds === undefined ? {} : { gracePeriodSeconds };
      const deleteOptions = { ...grace, ...onlyIf(uid) };
      const metadata = { name: pod.name, namespace: pod.namespace };
      const wish = { apiVersion: 'policy/v1', kind: 'Eviction', metadata, deleteOptions };
      const body = bodyOf('application/json', wish, wish.kind);
      const answer = await change(call, { method: 'POST', path: podPath(pod, 'eviction'), body });
      if (answer.status === 404 && saidBy(answer).about.name !== '') return { is: 'absent' };
      if (answer.status === 409) return conflict(answer, body);
      if (answer.status === 429) {
        const said = saidBy(answer);
        if (isBudget(said)) return { is: 'blocked', message: budgetMessage(said), ...retryAfter(answer) };
      }
      return answer.status === 200 || answer.status === 201 ? { is: 'ok' } : refused(answer);
    },

    podLog: async (call, pod, { container, tailLines, limitBytes = LOG_BYTES, previous }) => {
      const path = podPath(pod, 'log') + queryOf({ container, tailLines, limitBytes, previous });
      const bound = limitBytes + LOG_SLACK_BYTES;
      const answer = await asking.ask(call, { method: 'GET', path, maxBytes: bound, repeatable: true });
      if (answer.status === 404 && saidBy(answer).about.name !== '') return { is: 'absent' };
      return answer.status === 200 ? { is: 'ok', text: answer.text } : refused(answer);
    },

    kubeletHealth: async (call, node) => {
      const answer = await read(call, `/api/v1/nodes/${encodeURIComponent(node)}/proxy/healthz/ping`);
      return answer.status === 200 ? { is: 'ok' } : refused(answer);
    },

    readyz: async (call) => {
      const answer = await read(call, '/readyz?verbose');
      const checks = answer.status === 200 || answer.status === 500 ? readChecks(answer.text) : null;
      if (checks !== null) return { is: 'ok', ready: answer.status === 200, status: answer.status, ...checks };
      if (answer.status === 200) throw answerFault(call.on, 'names no checks');
      return refused(answer);
    },

    deprecatedUses: async (call) => {
      const answer = await read(call, '/metrics');
      if (answer.status !== 200) return refused(answer);
      return { is: 'ok', uses: await Promise.all(deprecatedIn(answer.text).map((use) => withWritten(call, use))) };
    },

    version: async (call) => {
      const answer = await read(call, '/version');
      if (answer.status !== 200) return refused(answer);
      const { gitVersion, major, minor } = jsonOf(answer.text) ?? {};
      if (typeof gitVersion !== 'string' || typeof major !== 'string' || typeof minor !== 'string') {
        throw answerFault(call.on, 'names no version');
      }
      return { is: 'ok', gitVersion, major, minor };
    },

    tokenKeys: async (call) => {
      const answer = await read(call, '/openid/v1/jwks');
      if (answer.status !== 200) return refused(answer);
      const { keys } = jsonOf(answer.text) ?? {};
      if (!Array.isArray(keys)) throw answerFault(call.on, 'lists no keys');
      return { is: 'ok', ids: keys.flatMap((key) => (isMap(key) && typeof key.kid === 'string' ? [key.kid] : [])) };
    },

    installChart: async (call, request) =>
      (await import('./helm-upgrade.ts')).helmUpgrade(options, call, request, false),
    previewChart: async (call, request) =>
      (await import('./helm-upgrade.ts')).helmUpgrade(options, call, request, true),

    servedCertificate: asking.look,
    accepts: asking.accepts,
    nameRun: (id) => {
      run = id;
    },
    renewCredentials: asking.renew,

    close: asking.close,
  };
}

function podPath(pod: KubePodRef, subresource: string): string {
  return `${objectPath(podKind.apiVersion, pods, pod)}/${subresource}`;
}

function onlyIf(uid: string | undefined): { preconditions?: { uid: string } } {
  return uid === undefined ? {} : { preconditions: { uid } };
}

function conflict(answer: Answer, body: Body): { is: 'conflict'; message: string } {
  return { is: 'conflict', message: saidBy(answer, body.mask).message };
}

function objectIn(on: HostId, answer: Answer, asked: KubeKind): KubeObject {
  const object = objectOf(jsonOf(answer.text), asked);
  if (object === null) throw answerFault(on, 'is not a Kubernetes object');
  return object;
}

function pageIn(on: HostId, answer: Answer, kind: KubeKind): KubePage {
  const list = jsonOf(answer.text);
  // The server may send null for an empty list.
  const items = list?.items ?? [];
  if (!isMap(list?.metadata) || !Array.isArray(items)) throw answerFault(on, 'is not a list of objects');
  const objects = items.map((item) => objectOf(item, kind)).filter((object) => object !== null);
  if (objects.length !== items.length) throw answerFault(on, 'lists an item that is not a Kubernetes object');
  const { resourceVersion, continue: next } = list.metadata;
  return {
    is: 'ok',
    objects: objects.map((object) =>
      object.kind === 'PartialObjectMetadata' ? { ...object, apiVersion: kind.apiVersion, kind: kind.kind } : object,
    ),
    resourceVersion: typeof resourceVersion === 'string' ? resourceVersion : '',
    continue: typeof next === 'string' && next !== '' ? next : null,
  };
}

/**
 * Whether the answer to a DELETE shows that the object still exists and is waiting for its deletion. For some kinds the server also returns an object that is
 * already deleted, but that object has no deletionTimestamp.
 */
function isPending(on: HostId, answer: Answer): boolean {
  const said = jsonOf(answer.text);
  if (said === null) throw answerFault(on, 'is not a Kubernetes object');
  return said.kind !== 'Status' && isMap(said.metadata) && said.metadata.deletionTimestamp !== undefined;
}
