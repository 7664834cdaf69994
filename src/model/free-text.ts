import { isMap } from './fields.ts';

// No pattern finds every password, so stored and shared files show only the values of a Kubernetes object that are known to be harmless. A path is the list of
// keys from the object's top to a value, without the indexes of lists.

type Path = readonly string[];

/** People put whatever a program needs below these keys. */
const FREE = new Set('args command value values parameters annotations data binaryData stringData'.split(' '));

/** The ends of the paths whose values say what runs, how often, with which resources, and with which privileges. `\S+` stands for any key. */
const STRUCTURE = new RegExp(
  `(?:^| )(?:${[
    '^(?:apiVersion|kind|type)',
    'metadata (?:name|namespace)',
    String.raw`(?:labels|matchLabels|selector|nodeSelector|limits|requests|hard|tolerations) \S+`,
    'image|imagePullPolicy|replicas|minReplicas|maxReplicas|minAvailable|maxUnavailable|maxSurge|schedule',
    'serviceAccountName|priorityClassName|storageClassName|mountPath|hostPath path|failurePolicy',
    '(?:containers|initContainers|env|volumes|volumeMounts) name',
    'ports (?:name|port|containerPort|hostPort|targetPort|nodePort|protocol)',
    '(?:spec|strategy|updateStrategy) type',
    'securityContext .+',
  ].join('|')})$`,
);

/** Whether a value of an object of this API version may stand in a file that is stored or shared. */
export function isStructural(apiVersion: string, path: Path): boolean {
  if (path.some((key) => FREE.has(key))) return false;
  // A reviewer must see who gets which permissions.
  return apiVersion.startsWith('rbac.authorization.k8s.io/') || STRUCTURE.test(path.join(' '));
}

/** Returns the arguments, environment, data and annotations of an object, as texts. */
export function freeTextIn(object: unknown): readonly string[] {
  const found: string[] = [];
  mapValues(object, (text, path) => path.some((key) => FREE.has(key)) && found.push(text));
  return found;
}

/** Returns a copy in which `change` has replaced each string and number. It gets the value as text, its path, and the value itself. */
export function mapValues(
  value: unknown,
  change: (text: string, path: Path, value: unknown) => unknown,
  path: Path = [],
): unknown {
  if (Array.isArray(value)) return value.map((one) => mapValues(one, change, path));
  if (isMap(value))
    return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, mapValues(one, change, [...path, key])]));
  return ['string', 'number', 'bigint'].includes(typeof value) ? change(String(value), path, value) : value;
}
