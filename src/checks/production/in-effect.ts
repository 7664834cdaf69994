import { ENCRYPTION_FLAG } from '../../desired/encryption.ts';
import { supportedUntil } from '../../desired/kubernetes-versions.ts';
import { metricsOn } from '../../desired/metrics.ts';
import { ownTimer } from '../../desired/own-timers.ts';
import { paths } from '../../desired/paths.ts';
import { dutiesOf } from '../../desired/upkeep.ts';
import type { HostFacts, KubeClusterFact, View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { grantedBy, grantsIn } from '../../model/rbac.ts';
import { manifestCommand } from '../../render/manifest.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { argumentsDigest } from '../../state/control-plane/arguments-digest.ts';
import { componentProblem } from '../../state/control-plane/component-health.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { encryptionLacks, noteIn, recordedEncryption } from '../../state/keys/encryption.ts';
import { backups, lastBackup } from '../status/backups.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import { NO_API } from './live.ts';
import type { ProductionInput, Verdict } from './types.ts';

/** Checks that the running cluster, and not only cluster.yaml, meets a production requirement. Returns null if it does. */
type Doubt = (input: ProductionInput) => Verdict | null;

const APPLY = 'keelson apply';
const STATUS = 'keelson status says why';

const lacks = (what: string, next = APPLY): Verdict => ({
  is: 'missing',
  found: `cluster.yaml has it, but ${what}`,
  next,
});
const unseen = (what: string): Verdict => ({ is: 'unknown', found: `cluster.yaml has it, but ${what}` });

/** Returns the most serious verdict: `missing` takes precedence over `unknown`. */
function worst(...verdicts: readonly (Verdict | null)[]): Verdict | null {
  return verdicts.find((one) => one?.is === 'missing') ?? verdicts.find((one) => one !== null) ?? null;
}

type Known = { [Name in 'files' | 'units' | 'node']: Extract<HostFacts[Name], { is: 'known' }>['value'] };

/** Evaluates `holds` for each machine. `lack` describes the problem of the machines for which it returns false. */
function onEach(
  { facts }: View,
  hosts: readonly HostId[],
  holds: (known: Known, on: HostId) => boolean,
  lack: string,
  next = APPLY,
): Verdict | null {
  const answers = hosts.map((on) => {
    const { files, units, node } = facts.hosts.get(on) ?? {};
    if (files?.is !== 'known' || units?.is !== 'known' || node?.is !== 'known') return null;
    return holds({ files: files.value, units: units.value, node: node.value }, on);
  });
  const having = (answer: boolean | null): string => joinWords(hosts.filter((_on, n) => answers[n] === answer));
  if (answers.includes(false)) return lacks(`${lack} on ${having(false)}`, next);
  return answers.includes(null) ? unseen(`${having(null)} did not answer`) : null;
}

const controlPlanesOf = ({ desired }: View): readonly HostId[] => [...desired.controlPlanes.keys()];
const membersOf = ({ desired }: View): readonly HostId[] => desired.members.map(({ host }) => host);
const coreOf = (view: View): readonly HostId[] => [...new Set([...membersOf(view), ...controlPlanesOf(view)])];

const ofCluster =
  (doubt: (cluster: KubeClusterFact, input: ProductionInput) => Verdict | null): Doubt =>
  (input) => {
    const cluster = liveCluster(input.view);
    return cluster === null ? NO_API : doubt(cluster, input);
  };

/** Requires that every API server runs with a flag. `flag` is a regular expression. */
const runsWith =
  (flag: string, purpose: string): Doubt =>
  ({ view }) => {
    const pattern = new RegExp(`^--(?:${flag})=`);
    const holds = ({ files, node }: Known): boolean => {
      const manifest = files.text.get(paths.apiServerManifest) ?? '';
      const running = node?.componentArguments.get('kube-apiserver') ?? [];
      return (
        manifestCommand(manifest).some((word) => pattern.test(word)) && running.includes(argumentsDigest(manifest))
      );
    };
    return onEach(view, controlPlanesOf(view), holds, `no API server runs with ${purpose}`);
  };

const serversWork: Doubt = ({ view }) => {
  const isReady = (_known: Known, on: HostId): boolean => componentProblem(view, on, 'kube-apiserver') === null;
  if (view.facts.kube.is === 'unknown') return NO_API;
  return onEach(view, controlPlanesOf(view), isReady, 'no API server is ready', STATUS);
};

const membersWork: Doubt = ({ view }) => {
  if (view.facts.etcd.is === 'unknown') return unseen('etcd could not be asked');
  return onEach(view, membersOf(view), (_known, on) => memberHealth(view, on) === null, 'etcd is unhealthy', STATUS);
};

const tainted = ofCluster(({ nodes }, { view }) => {
  const open = view.desired.nodes.filter(
    ({ role, name }) =>
      role === 'control-plane' && nodes.get(name)?.taints.every(({ effect }) => effect === 'PreferNoSchedule') === true,
  );
  return open.length === 0 ? null : lacks(`no taint keeps pods off ${joinWords(open.map(({ name }) => name))}`);
});

const endpointAnswers: Doubt = ({ view }) => {
  const seen = [...view.facts.hosts.values()].flatMap(({ endpoint }) =>
    endpoint.is === 'known' && endpoint.value !== null ? [endpoint.value.is] : [],
  );
  if (seen.includes('answers')) return null;
  return seen.length === 0
    ? unseen('no machine could try the endpoint')
    : lacks('no API server answers at the endpoint', STATUS);
};

const backedUp: Doubt = ({ view, now }) => {
  const isOn = ({ units }: Known): boolean => units.get(ownTimer('backup').timer)?.active === 'active';
  const timers = onEach(view, membersOf(view), isOn, 'the backup timer does not run');
  // The age of the last backup is checked only if every backup timer is known to run. A machine that did not answer may have made a later backup.
  if (timers !== null) return timers;
  const error = backups({ view, now: now.getTime() }).find(({ severity }) => severity === 'error');
  if (error !== undefined) return lacks(error.message, error.action);
  const last = lastBackup(view, now.getTime());
  if (last === null) return unseen('the first backup is not complete yet');
  if (last.targets.length === 0)
    return lacks('the last backup went to no target', 'keelson backup create --to-targets');
  const targets = joinWords(last.targets.map(({ target }) => sanitizedLine(target)));
  return { is: 'met', found: `the last backup is from ${last.at}, and has reached ${targets}` };
};

const renews: Doubt = ({ view }) => {
  const hosts = coreOf(view).filter((on) => dutiesOf(view.desired, on).includes('renewal'));
  const isOn = ({ units }: Known): boolean => units.get(ownTimer('renewal').timer)?.active === 'active';
  return worst(
    onEach(view, hosts, isOn, 'the renewal timer does not run'),
    onEach(view, hosts, ({ files }) => !files.text.has(paths.renewalFailed), 'the last renewal has failed', STATUS),
  );
};

const runsSupported = ofCluster(({ nodes }, { view: { facts }, now }) => {
  const servers = facts.kube.is === 'known' ? [...facts.kube.value.servers.values()] : [];
  const versions = new Set([
    ...servers.flatMap((server) => (server.is === 'ok' ? [server.version] : [])),
    ...[...nodes.values()].map(({ kubeletVersion }) => kubeletVersion),
  ]);
  const ended = [...versions].filter((one) => one !== '' && Date.parse(supportedUntil(one) ?? '') <= now.getTime());
  return ended.length === 0 ? null : lacks(`the cluster still runs ${joinWords(ended)}, whose support has ended`);
});

const encrypts: Doubt = (input) => {
  const { view } = input;
  const servers = runsWith(ENCRYPTION_FLAG, 'encryption keys')(input);
  if (servers !== null || view.desired.config.spec.encryption === undefined) return servers;
  if (view.facts.vault.is === 'unknown' || noteIn(view) === undefined) return unseen('etcd could not be asked');
  const state = recordedEncryption(view);
  if (state === undefined || state.writes === null || !state.resources.includes('secrets'))
    return lacks('the API servers still write Secrets unencrypted');
  const [left] = encryptionLacks(view, state);
  return left === undefined ? null : lacks(left);
};

const servesMetrics: Doubt = ({ view }) => {
  const isOpen = ({ units }: Known, on: HostId): boolean =>
    metricsOn(view.desired, on).every(({ socket }) => units.get(socket)?.active === 'active');
  return onEach(view, coreOf(view), isOpen, 'ports for metrics are closed');
};

const bound = ofCluster(({ rights }, { view }) => {
  const isGiven = grantedBy([...rights.values()]);
  const isWhole = view.desired.rights.every(({ object }) => grantsIn(object).every(isGiven));
  return isWhole ? null : lacks('the cluster lacks some of its role bindings');
});

const joinedByKeelson = ofCluster(({ nodes }, { view: { desired } }) => {
  const own = new Set<string>([...desired.nodes.map(({ name }) => name), ...desired.leaving.map(({ host }) => host)]);
  const others = [...nodes.keys()].filter((name) => !own.has(name));
  if (others.length === 0) return null;
  return { is: 'yours', found: `${joinWords(others)} joined without keelson`, next: 'check such machines yourself' };
});

/** Only the plan shows whether these settings are in effect (waiting.ts), and it is whole only if the API answers. */
const planned = ofCluster(() => null);

/**
 * Some production requirements are first checked against cluster.yaml. This table gives each of them a second check, which confirms that the setting is in
 * effect in the running cluster. All other requirements are checked against the running cluster alone.
 */
const doubts: Readonly<Record<string, Doubt>> = {
  'control-plane.apart': tainted,
  'control-plane.replicated': serversWork,
  'control-plane.load-balancer': endpointAnswers,
  'control-plane.etcd': membersWork,
  'control-plane.backups': backedUp,
  'control-plane.certificates': renews,
  'control-plane.zones': (input) => worst(membersWork(input), serversWork(input)),
  'control-plane.version': runsSupported,
  'control-plane.secrets': encrypts,
  'control-plane.audit': runsWith('audit-policy-file', 'an audit policy'),
  'control-plane.hardening': runsWith('tls-cipher-suites', 'its flags'),
  'control-plane.monitoring': servesMetrics,
  'control-plane.token-key': planned,
  'workers.reserved-memory': planned,
  'workers.graceful-shutdown': planned,
  'workers.synced-pulls': planned,
  'workers.flannel': planned,
  'workers.network-policies': planned,
  'workers.validated': joinedByKeelson,
  'people.authentication': runsWith('oidc-issuer-url|authentication-[^=]*config[^=]*', 'the login'),
  'people.authorization': bound,
  'people.admission': runsWith('admission-control-config-file', 'the admission configuration'),
};

/** Returns the verdict for the running cluster. A setting in cluster.yaml meets a requirement only when a fact confirms that it is in effect. */
export function inEffect(id: string, verdict: Verdict, input: ProductionInput): Verdict {
  return (verdict.is === 'met' ? doubts[id]?.(input) : null) ?? verdict;
}
