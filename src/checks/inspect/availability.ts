import { kubeadmConfigIn } from '../../adoption/draft.ts';
import { textOf } from '../../adoption/kubeadm-defaults.ts';
import { manifestCopies } from '../../adoption/refusals.ts';
import { staticPodComponents } from '../../desired/components.ts';
import { paths } from '../../desired/paths.ts';
import { nodeFact } from '../../facts/kube.ts';
import { flagsOn, isLoopback, manifestPaths, parseHostPorts, type Seen, seenIn } from '../../facts/survey/cluster.ts';
import type { Survey, SurveyedMachine } from '../../facts/survey/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { flagValue } from '../../render/flags.ts';
import { manifestWords } from '../../render/manifest.ts';
import { argumentsDigest } from '../../state/control-plane/arguments-digest.ts';
import type { Symptom } from '../causes.ts';
import { readinessOf, serverFindings } from '../common/api-servers.ts';
import { copyFindings, missingManifests } from '../common/manifests.ts';
import { nodeFindings } from '../common/nodes.ts';
import { unloadedNetwork } from '../status/cni-files.ts';
import { quoted, sanitizedLine } from '../text.ts';
import { LOGS } from './advice.ts';
import { asWarning, hostsOf, isUnchecked, unseenIn } from './common.ts';
import { etcd } from './etcd.ts';
import { machines } from './machines.ts';
import { ofStatus, withLastWords } from './of-status.ts';
import type { Answer, InspectInput } from './types.ts';

/** Says what is down, and which loss would stop the cluster. */
export function availability(input: InspectInput): Answer {
  const { survey, servers, status } = input;
  const members = etcd(survey);
  const all = survey.machines.filter(({ role }) => role === 'control-plane').length;
  const ready = [...servers.values()].filter((server) => server.is === 'ok' && server.ready).length;
  const api = servers.size === 0 ? 'the API was not checked' : `${ready} of ${all} API servers ready`;
  const found = [
    ...members.findings,
    ...apiServers(input),
    ...[unseen, machines, onlyServer, manifests, processes].flatMap((check) => check(survey)),
    ...nodes(input),
    ...endpoint(input),
  ];
  const shared = 'unread' in status ? [] : ofStatus(status);
  return {
    summary: `${members.summary}; ${api}`,
    findings:
      'unread' in status ? found : [...withLastWords(found, status), ...shared.filter((one) => !isUnchecked(one))],
    unchecked: [
      ...members.unchecked,
      ...('unread' in status ? [`disks, clocks, services, DNS and new pods: ${status.unread}`] : []),
      ...shared.filter(isUnchecked).map(({ message }) => message),
      ...unseenIn(survey, 'worker'),
      ...(survey.api.is === 'unknown' ? ['the Nodes and the endpoint: no API server answers'] : []),
    ],
  };
}

function apiServers({ survey: { api, machines: all }, servers }: InspectInput): readonly Symptom[] {
  const asked = all
    .filter(({ role }) => role === 'control-plane')
    .map(({ id, seen: { is } }) => ({
      host: id,
      isSeen: is === 'known',
      ...readinessOf(servers.get(id), is === 'known'),
    }));
  if (api.is === 'known') return serverFindings(asked, true);
  if (servers.size > 0 && !asked.some(({ ready }) => ready)) return serverFindings(asked, false);
  // keelson has no client certificate, or the API servers do not let it read.
  const renew = 'If the control planes’ certificates have expired, renew them first: see Certificates in this report.';
  const [action, part] = servers.size === 0 ? ([renew, 'sight'] as const) : ([LOGS, 'api'] as const);
  const message = `keelson cannot read the API: ${sanitizedLine(api.because)}`;
  return [{ ...finding('status.no-api-server', 'error', message, { action }), part }];
}

/** Reports an error for each control plane or etcd machine that could not be read. Without these machines, the cluster's health is unknown. */
function unseen(survey: Survey): readonly Symptom[] {
  return survey.machines.flatMap(({ id: host, role, seen }) => {
    if (role === 'worker' || seen.is === 'known') return [];
    const action = 'Check that the machine runs. If it needs another login, name it too, as you do for ssh.';
    const found = finding('status.out-of-reach', 'error', `${host} was not seen: ${sanitizedLine(seen.because)}`, {
      host,
      action,
    });
    return [{ ...found, part: seen.code === 'host.unreachable' ? 'machine' : 'sight' }];
  });
}

/**
 * Warns if a cluster with an external etcd has only one control plane. With a stacked etcd this warning is not needed, because the check of etcd's quorum
 * already reports the machine.
 */
function onlyServer(survey: Survey): readonly Finding[] {
  const [only, ...others] = survey.machines.filter(({ role }) => role === 'control-plane');
  const isExternal = survey.machines.some(({ role }) => role === 'etcd');
  if (only === undefined || others.length > 0 || !isExternal || survey.api.is === 'unknown') return [];
  const action = 'Add a control plane.';
  return [
    finding('inspect.fragile', 'warning', `${only.id} is the only control plane: if it fails, the API is down`, {
      host: only.id,
      action,
    }),
  ];
}

function manifests(survey: Survey): readonly Symptom[] {
  const action = 'Put a valid manifest back. kubeadm keeps those before each upgrade in /etc/kubernetes/tmp.';
  return [
    ...seenIn(survey, 'control-plane').flatMap(({ id: host, seen }) => {
      const pods = [...staticPodComponents, ...(lacksStackedEtcd(seen) ? (['etcd'] as const) : [])];
      const missing = pods.filter((pod) => manifestWords(seen.manifests.get(manifestPaths[pod]) ?? '').length === 0);
      const invalid = missing.filter((pod) => seen.manifests.has(manifestPaths[pod]));
      return missingManifests(missing, { host, action, invalid });
    }),
    ...seenIn(survey).flatMap((machine) => copyFindings(machine.id, manifestCopies(machine))),
  ];
}

/** Whether kubeadm has set up a stacked etcd on the machine, and none runs. */
function lacksStackedEtcd(seen: Seen['seen']): boolean {
  const [server] = parseHostPorts(flagValue(flagsOn(seen, 'kube-apiserver'), 'etcd-servers'));
  const hasCertificate = seen.certificates.has(`${paths.etcdPkiDirectory}/server.crt`);
  return seen.etcd === null && hasCertificate && isLoopback(server?.address ?? '');
}

/** Compares the components' processes with their manifests. */
function processes(survey: Survey): readonly Symptom[] {
  return seenIn(survey, 'control-plane').flatMap(({ id: host, seen }) =>
    staticPodComponents.flatMap((component): Symptom[] => {
      const running = seen.node.componentArguments.get(component) ?? [];
      const text = seen.manifests.get(manifestPaths[component]) ?? '';
      if (manifestWords(text).length === 0) return [];
      if (running.length === 0) {
        const found = finding('status.component', 'error', `${component} does not run on ${host}`, {
          host,
          action: LOGS,
        });
        return [{ ...found, part: component === 'kube-apiserver' ? 'api-server' : 'standby' }];
      }
      if (running.includes(argumentsDigest(text))) return [];
      const message = `${component} on ${host} runs with other arguments than its manifest has, so its next start may fail`;
      const action = 'Run journalctl -u kubelet there to see why the kubelet has not applied the manifest.';
      return [finding('inspect.fragile', 'warning', message, { host, action })];
    }),
  );
}

function endpoint({ survey, managed }: InspectInput): readonly Finding[] {
  const servers = survey.machines.filter(({ role }) => role === 'control-plane');
  const machineAt = (url: string | undefined): SurveyedMachine | undefined =>
    servers.find(({ id, address }) => [id, address].includes(parseHostPorts(url)[0]?.address ?? ''));
  const { kind, controlPlaneEndpoint } = kubeadmConfigIn(survey);
  const name = textOf(controlPlaneEndpoint);
  const fragile = (message: string, action: string): Finding =>
    finding('inspect.fragile', 'warning', message, { action });
  if (kind !== undefined && !name) {
    const message = 'the cluster has no controlPlaneEndpoint, so kubeadm lets no further control plane join';
    return [
      fragile(
        message,
        'Keep backups on another machine. After an adoption, keelson can add an endpoint and further control planes.',
      ),
    ];
  }
  const [place] = parseHostPorts(`https://${name}`);
  const pinnedTo = ({ id, seen }: Seen): SurveyedMachine | undefined => {
    const traits = 'unread' in managed ? undefined : managed.view.facts.hosts.get(id)?.traits;
    const [address, ...others] = new Set(traits?.is === 'known' ? traits.value?.endpointInHosts : []);
    const usesName = parseHostPorts(seen.servers.get('kubelet'))[0]?.address === place?.address;
    return usesName && others.length === 0 ? servers.find((one) => one.address === address) : undefined;
  };
  const cutOff = (serverOf: (worker: Seen) => SurveyedMachine | undefined, because: string, action: string) =>
    [...Map.groupBy(seenIn(survey, 'worker'), serverOf)].flatMap(([server, cut]) =>
      server === undefined || servers.length < 2
        ? []
        : fragile(`the loss of ${server.id} cuts ${hostsOf(cut)} off from the API, because ${because}`, action),
    );
  const bound = [
    ...cutOff(
      ({ seen }) => machineAt(seen.servers.get('kubelet')),
      'kubelet.conf names only that machine',
      'Put a load balancer in front of the API servers, add its name to their certificates, and name it in kubelet.conf.',
    ),
    ...cutOff(
      pinnedTo,
      '/etc/hosts maps the endpoint’s name to that machine',
      'Put a load balancer in front of the API servers, and map the name to its address.',
    ),
  ];
  if (place === undefined || bound.length > 0) return bound;
  const own = machineAt(`https://${name}`);
  if (own !== undefined) {
    const message = `the endpoint ${sanitizedLine(place.address)} is the machine ${own.id}: without it, no node can join, and kubeconfigs with that address stop working`;
    return [
      fragile(
        message,
        'Give your clients an address that leads to all API servers. After an adoption, loadBalancer: { kind: local } does that for the nodes.',
      ),
    ];
  }
  if (servers.length < 2) return [];
  const where = isLoopback(place.address) ? 'a load balancer on each machine' : sanitizedLine(place.address);
  const action = 'Make sure that the endpoint forwards to every API server, and does not depend on one machine.';
  return [
    finding('inspect.fragile', 'info', `clients reach the API through ${where}; keelson has not tested this endpoint`, {
      action,
    }),
  ];
}

/** These are only warnings, because the exit code of `keelson inspect` does not depend on single nodes. */
function nodes({ survey, status }: InspectInput): readonly Finding[] {
  return survey.machines.flatMap(({ id: host, node }) => {
    const fact = node && nodeFact(node);
    if (!fact) return [];
    const cause = 'unread' in status ? undefined : unloadedNetwork(status.view, host, fact.why);
    const why = `${cause ? `${cause.message}. The kubelet says: ` : ''}${quoted(fact.why)}`;
    return nodeFindings(host, { ...fact, why }, { host, action: cause?.action }).map(asWarning);
  });
}
