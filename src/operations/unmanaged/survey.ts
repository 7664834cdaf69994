import { isIP } from 'node:net';
import { API_SERVER_PORT } from '../../desired/kubeadm-cluster.ts';
import { paths } from '../../desired/paths.ts';
import {
  flagsOn,
  isLoopback,
  nodeAddress,
  parseHostPorts,
  type Seen,
  seenIn,
  surveyApi,
  surveyMember,
} from '../../facts/survey/cluster.ts';
import { surveyMachine } from '../../facts/survey/machine.ts';
import { describeMachine, furtherMachines, type Mention, runsLinux } from '../../facts/survey/machines.ts';
import type { SeenMachine, Survey, SurveyedMachine } from '../../facts/survey/types.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import { type HostId, hostId } from '../../model/ids.ts';
import type { Clock } from '../../ports/clock.ts';
import type { EtcdAdmin, EtcdEndpoint } from '../../ports/etcd-admin.ts';
import type { ReadHost } from '../../ports/host.ts';
import type { KubeApi } from '../../ports/kube-api.ts';
import { textAt } from '../../render/fields.ts';
import { flagValue } from '../../render/flags.ts';
import { type Borrowed, borrowAdmin, borrowEtcdClient } from './borrow.ts';

/**
 * The means of connecting to the machines, the API servers and etcd of a cluster that has no cluster.yaml. `reach.ts` has the real implementation, and the
 * simulation has its own.
 */
export interface Reach {
  readonly clock: Clock;
  /** The addresses or names that the user has given. An address that leads to several machines is listed with each port. */
  readonly given: readonly string[];
  /**
   * Returns read access to each machine, by its address. `named` says whether the user has named these machines. A machine is left out if the user does not
   * allow the login.
   */
  readonly logIn: (
    machines: readonly Mention[],
    named: boolean,
    signal: AbortSignal,
  ) => Promise<ReadonlyMap<string, ReadHost>>;
  /**
   * `kube` and `etcd` each return an API client that uses a machine's certificate. `places` has each machine's key in `logIn`, and the address and port of its API
   * server. The survey adds to `places` as it finds more machines.
   */
  readonly kube: (borrowed: Borrowed, places: ReadonlyMap<HostId, Place>) => KubeApi;
  readonly etcd: (borrowed: Borrowed, places: ReadonlyMap<HostId, Place>) => EtcdAdmin;
}

export interface Place {
  login: string;
  address: string;
  port: number;
}

/** A survey of a cluster, with the connections and clients through which it was read. */
export interface Surveyed {
  survey: Survey;
  /** The connection to each machine that could be read. */
  hosts: ReadonlyMap<HostId, ReadHost>;
  places: ReadonlyMap<HostId, Place>;
  /** `kube` and `etcd` log in with client certificates read from the machines. Each is null if no machine has a valid certificate. */
  kube: KubeApi | null;
  etcd: EtcdAdmin | null;
}

const ORDER = ['control-plane', 'etcd', 'worker'];
const NO_CERTIFICATE = 'no control plane has a valid certificate of an administrator in admin.conf or super-admin.conf';

/**
 * Reads a whole cluster, beginning with the machines that the user has named. Rejects only if none of them answers as a control plane. With `workers: false`,
 * it logs in to a worker only if the user has named it, or if it runs an etcd member.
 */
export async function surveyCluster(reach: Reach, signal: AbortSignal, { workers = true } = {}): Promise<Surveyed> {
  const at = reach.clock.now().toISOString();
  const [hosts, places] = [new Map<HostId, ReadHost>(), new Map<HostId, Place>()];
  const survey: Survey = {
    at,
    machines: [],
    api: { is: 'unknown', because: NO_CERTIFICATE },
    members: [],
    borrowed: [],
  };
  const found: Surveyed = { survey, hosts, places, kube: null, etcd: null };
  let next: readonly Mention[] = reach.given.map((address) => ({ id: hostId(address), address, role: 'worker' }));
  for (let named = true; next.length > 0; named = false) {
    const wanted = next.filter((one) => runsLinux(one) && (workers || named || !isOnlyWorker(survey, one)));
    const logins = wanted.length === 0 ? undefined : await reach.logIn(wanted, named, signal);
    const visits = await Promise.all(next.map((one) => visit(one, logins?.get(one.address), reach.clock, signal)));
    for (const [n, machine] of visits.entries()) {
      const login = next[n]?.address ?? '';
      // Two addresses may lead to one machine.
      if (hosts.has(machine.id)) continue;
      survey.machines = [...survey.machines.filter(({ id }) => id !== machine.id), machine];
      const host = logins?.get(login);
      if (host === undefined || machine.seen.is === 'unknown') continue;
      const port = Number(flagValue(flagsOn(machine.seen.value, 'kube-apiserver'), 'secure-port') ?? API_SERVER_PORT);
      hosts.set(machine.id, { ...host, id: machine.id });
      places.set(machine.id, { login, address: machine.address, port });
    }
    if (named) mustHaveControlPlane(survey);
    await Promise.all([askApi(found, reach, signal), askEtcd(found, reach, signal)]);
    next = furtherMachines(survey);
  }
  const nodes = new Map(
    survey.api.is === 'known' ? survey.api.value.nodes.map((node) => [node.metadata.name, node]) : [],
  );
  survey.machines = survey.machines
    .map((machine): SurveyedMachine => {
      const node = nodes.get(machine.id);
      if (node === undefined) return machine;
      // A worker that the user has named may have several addresses. Only its Node says which one the cluster uses.
      return { ...machine, node, address: (machine.role === 'worker' && nodeAddress(node)) || machine.address };
    })
    .toSorted(
      (a, b) => ORDER.indexOf(a.role) - ORDER.indexOf(b.role) || a.id.localeCompare(b.id, 'en', { numeric: true }),
    );
  return found;
}

function isOnlyWorker(survey: Survey, mention: Mention): boolean {
  const unseen = { ...mention, seen: { is: 'unknown', because: '' } } as const;
  return mention.role === 'worker' && memberEndpoint(survey, unseen) === undefined;
}

async function visit(
  mention: Mention,
  host: ReadHost | undefined,
  clock: Clock,
  signal: AbortSignal,
): Promise<SurveyedMachine> {
  if (host === undefined) {
    const because = runsLinux(mention) ? 'keelson was not allowed to log in there' : 'it does not run Linux';
    return { ...mention, seen: { is: 'unknown', because } };
  }
  try {
    const value = await surveyMachine(host, clock, signal);
    const own = describeMachine(value, mention.address);
    if (mention.node !== undefined && own.id !== mention.id)
      return {
        ...mention,
        seen: { is: 'unknown', because: `its address ${mention.address} leads to the machine ${own.id}` },
      };
    if (isNamesake(mention, own, value)) {
      const because = `the login leads to another machine than the cluster’s ${mention.id} at ${mention.address}`;
      return { ...mention, seen: { is: 'unknown', because } };
    }
    // `own` has the role and address from the machine's files, and `mention` has those from its Node object. If the files suggest a worker, the Node is the
    // better source. It reports a worker's address. It also shows the true role of a control plane that has lost its manifests.
    const known = own.role === 'worker' && mention.node !== undefined ? mention : own;
    return { ...known, seen: { is: 'known', value, at: clock.now().toISOString() } };
  } catch (error) {
    signal.throwIfAborted();
    const { message, code, action } = asKeelsonError(error);
    return { ...mention, seen: { is: 'unknown', because: message, code, action } };
  }
}

/** Whether a login has led to another machine with the same name. Names such as node1 are common, so an entry of ssh_config may belong to another cluster. */
function isNamesake({ id, address, node }: Mention, own: Mention, seen: SeenMachine): boolean {
  const lacksAddress = isIP(address) !== 0 && own.address !== address && seen.node.addresses?.has(address) === false;
  if (node === undefined) return id !== address && lacksAddress;
  const differs = (field: string, value: string) => (textAt(node, ['status', 'nodeInfo', field]) || value) !== value;
  // The boot id alone changes with a reboot. Clones of one template may share their machine id, so the address counts too.
  return differs('bootID', seen.machine.bootId) && (lacksAddress || differs('machineID', seen.machine.machineId));
}

function mustHaveControlPlane(survey: Survey): void {
  if (seenIn(survey).some(({ seen }) => seen.manifests.has(paths.apiServerManifest))) return;
  for (const { id: host, seen } of survey.machines)
    if (seen.is === 'unknown')
      throw new KeelsonError(seen.code ?? 'host.unreachable', seen.because, {
        host,
        ...(seen.action && { action: seen.action }),
      });
  const [first] = seenIn(survey);
  const [server] = parseHostPorts(first?.seen.servers.get('kubelet')).filter(({ address }) => !isLoopback(address));
  const message = `${first?.id} is no control plane of a kubeadm cluster: it has no /etc/kubernetes/manifests/kube-apiserver.yaml`;
  const hint = server === undefined ? '' : ` This machine reaches the API at ${server.address}.`;
  throw new KeelsonError('adopt.no-cluster', message, { action: `Name a control plane of the cluster.${hint}` });
}

/** Reads an existing client certificate and its key from the first machine that has a valid one. Returns null if no machine has one. */
async function lend(
  { survey, hosts }: Surveyed,
  borrow: typeof borrowAdmin,
  clock: Clock,
  signal: AbortSignal,
): Promise<Borrowed | null> {
  for (const machine of seenIn(survey)) {
    const host = hosts.get(machine.id);
    const borrowed = host === undefined ? null : await borrow(machine, host, clock.now(), signal).catch(() => null);
    signal.throwIfAborted();
    if (borrowed === null) continue;
    survey.borrowed = [...survey.borrowed, { host: borrowed.host, path: borrowed.path }];
    return borrowed;
  }
  return null;
}

async function askApi(found: Surveyed, reach: Reach, signal: AbortSignal): Promise<void> {
  const { survey, places } = found;
  if (survey.api.is === 'known') return;
  const borrowed = found.kube === null ? await lend(found, borrowAdmin, reach.clock, signal) : null;
  if (borrowed !== null) found.kube = reach.kube(borrowed, places);
  const servers = seenIn(survey, 'control-plane').map(({ id }) => id);
  if (found.kube !== null) survey.api = await surveyApi(found.kube, servers, survey.at, signal);
}

async function askEtcd(found: Surveyed, reach: Reach, signal: AbortSignal): Promise<void> {
  const { survey, places } = found;
  const borrowed = found.etcd === null ? await lend(found, borrowEtcdClient, reach.clock, signal) : null;
  if (borrowed !== null) found.etcd = reach.etcd(borrowed, places);
  const { etcd } = found;
  if (etcd === null) return;
  const endpoints = survey.machines
    .filter(({ id }) => !survey.members.some(({ host }) => host === id))
    .flatMap((machine) => memberEndpoint(survey, machine) ?? []);
  const asked = await Promise.all(endpoints.map((endpoint) => surveyMember(etcd, endpoint, signal)));
  survey.members = [...survey.members, ...asked].toSorted((a, b) => a.host.localeCompare(b.host));
}

/**
 * Returns the client endpoint of a machine's etcd member; undefined if the machine has no member. If the SSH login to the machine has failed, the endpoint is
 * looked up in the other members' member lists, and in the API servers' `--etcd-servers`.
 */
export function memberEndpoint(
  survey: Pick<Survey, 'machines' | 'members'>,
  { id, address, seen }: SurveyedMachine,
): EtcdEndpoint | undefined {
  const ofServers = (one: Seen) => flagValue(flagsOn(one.seen, 'kube-apiserver'), 'etcd-servers');
  const places =
    seen.is === 'known'
      ? parseHostPorts(flagValue(flagsOn(seen.value, 'etcd'), 'advertise-client-urls'))
      : [
          ...survey.members.flatMap(({ members }) => members.flatMap(({ clientUrls }) => clientUrls)),
          ...seenIn(survey).map(ofServers),
        ]
          .flatMap(parseHostPorts)
          .filter((place) => place.address === address);
  const [place] = places;
  return place === undefined ? undefined : { host: id, ...place };
}
