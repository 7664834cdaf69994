import { stringify } from 'yaml';
import type { KubeObject } from '../../model/kube-object.ts';
import { grantsIn, subjectText } from '../../model/rbac.ts';
import { joinWords } from '../../model/text.ts';
import { yaml11 } from '../../model/yaml-words.ts';
import { listAll } from '../../ports/kube-list.ts';
import { bindingNames } from '../../render/rights.ts';
import type { Context } from '../open/context.ts';
import { applicable, hasFinished, inOrder, isCustom, isMadeAgain, isSnapshot } from './objects.ts';
import { controlPlanesOf } from './place.ts';
import { type NamespaceContent, readNamespace } from './read-namespace.ts';
import { type CopyRequest, withCopy } from './serve.ts';
import { itemsOf, mapAt, type Stored, typeOf } from './stored.ts';
import { type LiveVolumes, snapshotNote, sourceOf, withVolume } from './volumes.ts';

/** `kubectl apply` copies an object into an annotation, and all annotations together may have 256 KiB. */
const ANNOTATION_BYTES = 200 * 1024;

const ROLE_BINDING = 'RoleBinding.rbac.authorization.k8s.io';

export interface BackupExport {
  /** The YAML documents for `kubectl apply`, in order. */
  manifests: readonly string[];
  /** The notes name what is left out, and what the user must know before applying the rest. */
  notes: readonly string[];
  /** The resources whose objects are missing because they could not be read, each with the reason. */
  unread: readonly string[];
}

/** Returns the manifests that bring a namespace back from a backup. It reads the claims' volumes from the live cluster, and writes nothing there. */
export async function exportNamespace(
  context: Context,
  request: CopyRequest,
  namespace: string,
): Promise<BackupExport> {
  const content = await withCopy(context, request, (client, signal) => {
    request.note(`reading the namespace ${namespace}`);
    return readNamespace((path) => client.get(path, signal), namespace);
  });
  const hasClaims = content.objects.some((one) => typeOf(one) === 'PersistentVolumeClaim');
  return exportOf(content, hasClaims ? await liveVolumes(context, request.signal) : []);
}

async function liveVolumes(context: Context, signal: AbortSignal): Promise<LiveVolumes> {
  for (const on of controlPlanesOf(context)) {
    const kind = { apiVersion: 'v1', kind: 'PersistentVolume' };
    const got = await listAll(context.ports.kube, { on, signal }, kind).catch(() => signal.throwIfAborted());
    if (got?.is === 'ok') return got.objects.map((one) => ({ ...one, ...kind }) as unknown as Stored);
  }
  return 'unknown';
}

export function exportOf(
  { objects: all, volumes, aggregated, unread }: NamespaceContent,
  live: LiveVolumes,
): BackupExport {
  const {
    kept = [],
    made = [],
    finished = [],
    restores = [],
    snapshots = [],
    rights = [],
  } = Object.groupBy(all, (one) => {
    if (isSnapshot(one)) return 'snapshots';
    if (typeOf(one) === ROLE_BINDING && bindingNames.includes(one.metadata.name)) return 'rights';
    if (isMadeAgain(one, all)) return 'made';
    if (isCustom(one) && one.kind.endsWith('Restore')) return 'restores';
    return hasFinished(one) ? 'finished' : 'kept';
  });
  const objects: Stored[] = [];
  const ofVolumes: string[] = [];
  for (const one of kept) {
    const { volumeName } = mapAt(one, 'spec');
    if (typeOf(one) !== 'PersistentVolumeClaim' || typeof volumeName !== 'string') {
      objects.push(applicable(one));
      continue;
    }
    const saved = volumes.find(({ metadata }) => metadata.name === volumeName);
    const bound = withVolume(one, saved, live);
    objects.push(...bound.objects);
    ofVolumes.push(bound.note);
  }
  const counts = [...Map.groupBy(made, ({ kind }) => kind)].map(([kind, some]) => `${kind} (${some.length})`);
  const notes = [
    ...naming('Controllers create these again, so they are left out', counts),
    ...naming('These had finished, and are left out so that they do not run again', finished.map(nameOf)),
    ...naming('These would restore old data again, so they are left out', restores.map(nameOf)),
    ...naming('keelson apply creates these from today’s cluster.yaml, so they are left out', rights.map(nameOf)),
    ...kept.flatMap(accessNote),
    ...naming('Objects of these custom kinds lose their status, so their operators may repeat work', [
      ...new Set(kept.filter(isCustom).map(({ kind }) => kind)),
    ]),
    ...naming('Other servers provide these APIs, so their objects are left out', aggregated),
    ...REMARKS.flatMap(([says, applies]) => naming(says, kept.filter(applies).map(nameOf))),
    ...kept.flatMap(addressNote),
    ...ofVolumes,
    ...snapshots.map(snapshotNote),
    'The export has no data of volumes, and no other cluster-wide objects, such as CustomResourceDefinitions and ClusterRoleBindings.',
  ];
  return { manifests: inOrder(objects).map(manifestOf), notes, unread };
}

const REMARKS: readonly (readonly [string, (object: Stored) => boolean])[] = [
  ['These were being deleted, so an earlier backup may have more', ({ metadata }) => 'deletionTimestamp' in metadata],
  ['These lose their owner references', ({ metadata }) => 'ownerReferences' in metadata],
  ['These get new tokens', ({ type }) => type === 'kubernetes.io/service-account-token'],
  ['These had not finished, and start again', (one) => typeOf(one) === 'Job.batch' && !isSuspended(one)],
  ['These are suspended, and start no pods', isSuspended],
  [
    'These are paused, and get no pods until you run kubectl rollout resume',
    (one) => typeOf(one) === 'Deployment.apps' && mapAt(one, 'spec').paused === true,
  ],
  ['These are scaled to zero, and get no pods', (one) => !isCustom(one) && mapAt(one, 'spec').replicas === 0],
  [
    'These keep their node ports, which must still be free',
    (one) => typeOf(one) === 'Service' && itemsOf(mapAt(one, 'spec').ports).some((port) => 'nodePort' in port),
  ],
  [
    'These stay pending until their data source exists',
    (one) => typeOf(one) === 'PersistentVolumeClaim' && !('volumeName' in mapAt(one, 'spec')) && sourceOf(one) !== null,
  ],
  [
    'These are large, so use kubectl apply --server-side --force-conflicts',
    (one) => Buffer.byteLength(yamlOf(applicable(one), 'json')) > ANNOTATION_BYTES,
  ],
  ['The file has these Secrets unencrypted', (one) => typeOf(one) === 'Secret' && 'data' in applicable(one)],
];

function isSuspended(object: Stored): boolean {
  return typeOf(object).endsWith('Job.batch') && mapAt(object, 'spec').suspend === true;
}

/** Names those who get a role again, although it may have been revoked since the backup. The namespace's own service accounts come and go with it. */
function accessNote(object: Stored): readonly string[] {
  const grants = (typeOf(object) === ROLE_BINDING ? grantsIn(object as unknown as KubeObject) : []).filter(
    ({ subject, namespace }) => subject.kind !== 'ServiceAccount' || (subject.namespace ?? namespace) !== namespace,
  );
  const [first] = grants;
  if (first === undefined) return [];
  const who = joinWords(grants.map(subjectText), grants.length);
  return [
    `The RoleBinding ${first.binding} gives the ${first.role.kind} ${first.role.name} to ${who}. Remove from it whoever has lost that access since the backup.`,
  ];
}

/** Only the status has the addresses that a load balancer has given to a Service, an Ingress or a Gateway. */
function addressNote(object: Stored): readonly string[] {
  const { loadBalancer, addresses } = mapAt(object, 'status');
  const given = typeOf(object) === 'Gateway.gateway.networking.k8s.io' ? addresses : mapAt(loadBalancer).ingress;
  const all = itemsOf(given).flatMap(({ ip, hostname, value }) =>
    [ip, hostname, value].filter((one) => typeof one === 'string'),
  );
  if (all.length === 0) return [];
  const had = `${all.length === 1 ? 'address' : 'addresses'} ${joinWords(all, 10)}`;
  return [
    `The ${object.kind} ${object.metadata.name} had the ${had}, and may get another. Ask its load balancer for the same, or change your DNS records.`,
  ];
}

function naming(says: string, names: readonly string[]): readonly string[] {
  return names.length === 0 ? [] : [`${says}: ${joinWords(names, 10)}.`];
}

function nameOf({ kind, metadata }: Stored): string {
  return `${kind.toLowerCase()}/${metadata.name}`;
}

/** kubectl's parser refuses these characters, or takes them for line breaks, unless they are escaped. */
const UNPRINTABLE = /[\u007f-\u009f\u2028\u2029\ufeff\ufffe\uffff]/g;

function manifestOf(object: Stored): string {
  const text = yamlOf(object, 'plain');
  // It also refuses a block of text that begins with a tab, and loses the spaces of a blank first line.
  if (text.search(UNPRINTABLE) < 0 && !/\|\d?[-+]?\n *[\t\n]/.test(text)) return text;
  return yamlOf(object, 'json').replace(UNPRINTABLE, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

function yamlOf(object: Stored, strings: 'plain' | 'json'): string {
  const quoting = strings === 'json' ? ({ defaultStringType: 'QUOTE_DOUBLE' } as const) : {};
  return stringify(object, { ...yaml11.write, ...quoting, doubleQuotedAsJSON: true });
}
