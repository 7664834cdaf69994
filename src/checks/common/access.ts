import { paths } from '../../desired/paths.ts';
import type { LiveGrant } from '../../facts/live-grants.ts';
import { isLoopback } from '../../facts/survey/cluster.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { bindingText } from '../../model/rbac.ts';
import { commandText, lastWord } from '../../model/shell-word.ts';
import { at, parsedFields } from '../../render/fields.ts';
import { flagsOf, flagValue } from '../../render/flags.ts';
import { SYSTEM_NAMESPACE } from '../../state/control-plane/administrators.ts';
import type { Symptom } from '../causes.ts';
import { joinWords, sanitizedLine } from '../text.ts';

/** The subjects that stand for a whole class of clients, the widest first. */
const EVERYBODY: readonly (readonly [who: string, ...subjects: string[]])[] = [
  ['anybody who reaches the API', 'system:anonymous', 'system:unauthenticated'],
  ['every user and every pod', 'system:authenticated'],
  ['every service account', 'system:serviceaccounts'],
];

/** Whether the grant makes a whole class of clients administrators, or lets them become administrators. */
export function isOpenGrant({ subject, power, namespace = SYSTEM_NAMESPACE }: LiveGrant): boolean {
  const isWide = EVERYBODY.some(([, ...subjects]) => subjects.includes(subject.name));
  return isWide && power !== 'less' && namespace === SYSTEM_NAMESPACE;
}

export function openGrants(grants: readonly LiveGrant[]): readonly Symptom[] {
  return EVERYBODY.flatMap(([who, ...subjects]) => {
    const open = grants.filter((grant) => isOpenGrant(grant) && subjects.includes(grant.subject.name));
    const [first] = open;
    if (first === undefined) return [];
    const is = open.some(({ power, namespace }) => power === 'everything' && !namespace) ? 'is' : 'can become';
    const bindings = joinWords([...new Set(open.map((grant) => sanitizedLine(bindingText(grant))))]);
    const kind = first.namespace === undefined ? 'clusterrolebinding' : `-n ${first.namespace} rolebinding`;
    const action = `Give the clients that need it their own binding, and remove ${first.subject.name}: kubectl edit ${kind} ${lastWord(first.binding)}`;
    const message = `${who} ${is} an administrator, through the binding ${bindings}`;
    return finding('status.open-access', 'error', message, { action });
  });
}

/** A kubelet's arguments, and the text of its configuration file. */
export interface KubeletSettings {
  host: HostId;
  argv: readonly string[];
  config: string;
}

/** Whether the kubelet obeys anonymous requests from other machines. Its flags override its file. */
export function isOpenKubelet({ argv, config }: Omit<KubeletSettings, 'host'>): boolean {
  const [flags, fields] = [flagsOf(argv), parsedFields(config)];
  const setting = (flag: string, ...path: string[]): string => String(flagValue(flags, flag) ?? at(fields, path));
  return (
    /^true$/i.test(setting('anonymous-auth', 'authentication', 'anonymous', 'enabled')) &&
    setting('authorization-mode', 'authorization', 'mode') === 'AlwaysAllow' &&
    !isLoopback(setting('address', 'address'))
  );
}

export function openKubelets(kubelets: readonly KubeletSettings[]): readonly Symptom[] {
  const on = kubelets.filter(isOpenKubelet).map(({ host }) => host);
  if (on.length === 0) return [];
  const message = `anybody who reaches the kubelet on ${joinWords(on)} can run commands in its pods: it allows all anonymous requests`;
  const action =
    'Set authentication.anonymous.enabled: false and authorization.mode: Webhook in the kubelet’s configuration, remove the flags that override them, and restart the kubelet.';
  return [{ ...finding('status.open-access', 'error', message, { action }), on }];
}

export function lastingTokenFindings(ids: readonly string[]): readonly Finding[] {
  if (ids.length === 0) return [];
  const message = `the bootstrap token ${joinWords(ids.map(sanitizedLine))} never expires: whoever has it can join a machine to the cluster`;
  const action = `Run kubeadm token delete ${commandText(...ids)}, and create a token for each join.`;
  return [finding('inspect.credential', 'warning', message, { action })];
}

export function keysOnWorkers(workers: readonly { host: HostId; files: Iterable<string> }[]): readonly Finding[] {
  const key = `${paths.pkiDirectory}/ca.key`;
  const on = workers.filter(({ files }) => [...files].includes(key)).map(({ host }) => host);
  if (on.length === 0) return [];
  const message = `the key of the cluster’s CA is on the worker ${joinWords(on)}: whoever is root there can become an administrator`;
  const action = `Check that the control planes have this key, and delete ${key} on the workers.`;
  return [finding('inspect.credential', 'warning', message, { action })];
}

export function etcdKeysOnWorkers(on: readonly HostId[]): readonly Finding[] {
  if (on.length === 0) return [];
  const message = `Kubespray has left a client key of etcd in /etc/ssl/etcd on the worker ${joinWords(on)}: whoever is root there can read and change all Secrets`;
  const action =
    'Check that the pod network does not store its data in etcd itself. Then run keelson rotate etcd-ca on the adopted cluster, which revokes these keys.';
  return [finding('inspect.credential', 'warning', message, { action })];
}
