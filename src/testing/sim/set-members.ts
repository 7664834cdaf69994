import type { TlsMode } from '../../etcd-cluster/render/tls-form.ts';
import type { EtcdAdmin, EtcdEndpoint, EtcdMember, Reply } from '../../ports/etcd-admin.ts';
import { portWith } from '../world.ts';
import { failed, okay } from './etcd-admin.ts';

interface Member {
  id: string;
  /** The member's peer URL. */
  url: string;
  /** etcd lists the names of its first members from the beginning. A member that joins has no name before its first start. */
  name: string;
  hasStarted: boolean;
  isLearner: boolean;
}

/** The information about the pods that the simulated etcd needs: which ones run, and their TLS settings. */
export interface SetPods {
  readonly running: () => readonly string[];
  readonly speechOf: (pod: string) => TlsMode;
  /** Whether one pod accepts the certificate of another one. */
  readonly accepts: (pod: string, other: string) => boolean;
  /** Returns the certificate that a pod serves on a port. */
  readonly shows: (pod: string, port: 'client' | 'peer') => string;
  /** Whether keelson accepts the certificate of a pod's client port. */
  readonly isTrusted: (pod: string) => boolean;
  readonly versionOf: (pod: string) => string;
  /** Returns the environment variables from the bootstrap ConfigMaps. They determine how a member without data starts. */
  readonly bootstrap: () => Readonly<Record<string, string>>;
}

type Call = <T>(effect: () => T) => Promise<T>;

/** The log message of a member that was removed from the cluster. Such a member exits with code 0, so the pod's status does not show the message. */
export const REMOVED = 'the member has been permanently removed from the cluster';

/** Simulates the members of one etcd on Kubernetes, including etcd's rules for when a member may start. */
export class SetMembers {
  /** The safety violations that have occurred. Tests expect this list to stay empty. */
  readonly wrong: string[] = [];
  readonly #set: string;
  readonly #pods: SetPods;
  readonly #members = new Map<string, Member>();
  /** For each pod, the id of the member whose data is on its volume. */
  readonly #data = new Map<string, string>();
  /** Whether the cluster has ever had a quorum, and so may have stored data. */
  #hadQuorum = false;
  #added = 0;
  /** The token of the restore that created the current members; empty before the first restore. */
  #token = '';

  constructor(set: string, pods: SetPods) {
    this.#set = set;
    this.#pods = pods;
  }

  /** Erases the volume of a pod. */
  empty(pod: string): void {
    this.#data.delete(pod);
  }

  /** Forgets the cluster after a reset, so that the next bootstrap counts as the first one. */
  forget(): void {
    this.#members.clear();
    this.#hadQuorum = false;
  }

  /** Makes the volume of a pod appear empty until the returned function is called. */
  unmount(pod: string): () => void {
    const data = this.#data.get(pod);
    this.#data.delete(pod);
    return () => {
      if (data !== undefined) this.#data.set(pod, data);
    };
  }

  /** Replaces the data on a pod's volume with a backup. All members that are restored with the same token form one new cluster. */
  replace(pod: string, urls: ReadonlyMap<string, string>, token: string): void {
    const running = this.#pods.running();
    if (running.length > 0)
      this.wrong.push(`one-writer: ${pod} gets other data while ${running.join(' and ')} may write`);
    if (this.#token !== token) this.#members.clear();
    this.#token = token;
    const known = [...this.#members.values()].map(({ name }) => name);
    for (const [name, url] of urls)
      if (!known.includes(name)) this.#add({ url, name, hasStarted: true, isLearner: false });
    const own = [...this.#members.values()].find(({ name }) => name === pod);
    if (own !== undefined) this.#data.set(pod, own.id);
  }

  serves(pod: string): boolean {
    return this.#isUp(pod) && this.#hasQuorum(pod) && this.#on(pod)?.isLearner === false;
  }

  /** Starts etcd in a pod. Returns the error message with which etcd exits; an empty string when it keeps running. */
  start(pod: string): string {
    const settings = this.#pods.bootstrap();
    const { INITIAL_CLUSTER_STATE: state = '' } = settings;
    // etcd validates its flags before it reads its data, so invalid flags also stop a member that has data.
    if (state !== 'new' && state !== 'existing') return `invalid value "${state}" for flag -initial-cluster-state`;
    const shadowed = Object.keys(settings).find((name) => name.startsWith('ETCD_'));
    if (shadowed !== undefined)
      return `conflicting environment variable is shadowed by corresponding flag: ${shadowed}`;
    const data = this.#data.get(pod);
    if (data !== undefined) return this.#members.has(data) ? '' : REMOVED;
    const list = new Map((settings.INITIAL_CLUSTER ?? '').split(',').map((one) => one.split('=') as [string, string]));
    if (!list.has(pod))
      return `discovery failed: couldn't find local name "${pod}" in the initial cluster configuration`;
    const known = [...this.#members.values()].find(({ url }) => this.#isUrlOf(pod, url));
    if (settings.INITIAL_CLUSTER_STATE === 'new') {
      if (known?.hasStarted === false) return this.#begin(pod, known);
      if (known !== undefined && this.#anyQuorum()) return 'member has already been bootstrapped';
      if (this.#hadQuorum) this.wrong.push(`one-founding: ${pod} has founded a second cluster`);
      else this.#members.clear();
      for (const [name, url] of list) this.#add({ url, name, hasStarted: false, isLearner: false });
      const own = [...this.#members.values()].findLast(({ url }) => this.#isUrlOf(pod, url));
      return own === undefined ? 'no member' : this.#begin(pod, own);
    }
    const urls = [...this.#members.values()].map(({ url }) => url).toSorted();
    if (known === undefined || urls.join() !== [...list.values()].toSorted().join())
      return 'error validating peerURLs: unmatched member while checking PeerURLs';
    if (known.hasStarted && !known.isLearner)
      this.wrong.push(`no-write-lost: ${pod} votes without the data that it had`);
    return this.#begin(pod, known);
  }

  /** Returns the etcd client of a keelson process. Write requests go through `call`, read requests through `look`. */
  admin(call: Call, look: Call): EtcdAdmin {
    const ask = <T>({ host }: EtcdEndpoint, effect: () => T | string, by = call): Promise<Reply<T>> =>
      by((): Reply<T> => {
        if (!this.#isUp(host)) return failed('unreachable', `${host} does not answer`);
        if (!this.#pods.isTrusted(host)) return failed('tls', 'unable to get local issuer certificate');
        if (!this.#hasQuorum(host)) return failed('no-leader', 'etcdserver: no leader');
        const value = effect();
        return typeof value === 'string' ? failed('other', value) : okay(value);
      });
    const shown = (port: 'client' | 'peer') => (endpoint: EtcdEndpoint) =>
      look(() => okay({ pem: this.#pods.shows(endpoint.host, port), chain: [] }));
    return portWith<EtcdAdmin>('etcd', {
      servedCertificate: shown('client'),
      servedPeerCertificate: shown('peer'),
      members: (endpoint) => ask(endpoint, () => ({ clusterId: 'c', members: this.#listed() }), look),
      status: (endpoint) => ask(endpoint, () => this.#status(endpoint.host), look),
      memberAdd: (endpoint, url) =>
        ask(endpoint, () => {
          const voters = [...this.#members.values()].filter(({ isLearner }) => !isLearner);
          if (voters.some(({ id }) => !this.#up().some((pod) => this.#data.get(pod) === id)))
            return 'etcdserver: unhealthy cluster';
          if ([...this.#members.values()].some(({ isLearner }) => isLearner))
            return 'etcdserver: too many learner members';
          const { id } = this.#add({ url, name: '', hasStarted: false, isLearner: true });
          return { id, members: this.#listed() };
        }),
      memberPromote: (endpoint, id) => ask(endpoint, () => this.#promote(id)),
      memberRemove: (endpoint, id) => ask(endpoint, () => this.#remove(id)),
      memberUpdate: (endpoint, id, url) =>
        ask(endpoint, () => {
          const member = this.#members.get(id);
          if (member === undefined) return 'etcdserver: member not found';
          this.#members.set(id, { ...member, url });
          return true as const;
        }),
      get: (endpoint) => ask(endpoint, () => ({ value: null, revision: '1' }), look),
      moveLeader: (endpoint) => ask(endpoint, () => true as const),
    });
  }

  #on(pod: string): Member | undefined {
    return this.#members.get(this.#data.get(pod) ?? '');
  }

  #isUp(pod: string): boolean {
    return this.#pods.running().includes(pod) && this.#on(pod) !== undefined;
  }

  #up(): string[] {
    return this.#pods.running().filter((pod) => this.#isUp(pod));
  }

  #isUrlOf(pod: string, url: string): boolean {
    return url.endsWith(`://${pod}.${this.#set}:2380`);
  }

  /**
   * Whether `from` can connect to `to`. The scheme of the registered peer URL must match the one that `to` listens with. If that is https, both must accept
   * each other's certificate.
   */
  #reaches(from: string, to: string): boolean {
    const { speechOf, accepts } = this.#pods;
    const listens = speechOf(to) === 'tls' ? 'https' : 'http';
    if (this.#on(to)?.url.split(':')[0] !== listens) return false;
    return listens === 'http' || (speechOf(from) !== 'plain' && accepts(from, to) && accepts(to, from));
  }

  /** Whether a member has a quorum. It counts itself, and the voters to which it is connected in both directions. */
  #hasQuorum(pod: string): boolean {
    const voters = [...this.#members.values()].filter(({ isLearner }) => !isLearner).length;
    const connected = this.#up().filter(
      (other) => other === pod || (this.#reaches(pod, other) && this.#reaches(other, pod)),
    );
    const hasQuorum = connected.filter((other) => this.#on(other)?.isLearner === false).length > voters / 2;
    this.#hadQuorum ||= hasQuorum;
    return hasQuorum;
  }

  #anyQuorum(): boolean {
    return this.#up().some((pod) => this.#hasQuorum(pod));
  }

  #begin(pod: string, member: Member): string {
    this.#data.set(pod, member.id);
    this.#members.set(member.id, { ...member, name: pod, hasStarted: true });
    return '';
  }

  #add(added: Omit<Member, 'id'>): Member {
    const member = { id: `m${this.#added}`, ...added };
    this.#added += 1;
    this.#members.set(member.id, member);
    return member;
  }

  #promote(id: string): true | string {
    const member = this.#members.get(id);
    const host = this.#up().find((pod) => this.#on(pod)?.id === id);
    if (member === undefined || host === undefined || !this.#up().some((other) => this.#reaches(other, host)))
      return 'etcdserver: not in sync with leader';
    this.#members.set(id, { ...member, isLearner: false });
    return true;
  }

  #remove(id: string): true | string {
    const removed = this.#members.get(id);
    this.#members.delete(id);
    if (removed === undefined || this.#anyQuorum()) return true;
    this.#members.set(id, removed);
    return 'etcdserver: unhealthy cluster';
  }

  #listed(): EtcdMember[] {
    return [...this.#members.values()].map(({ id, name, url, hasStarted, isLearner }) => ({
      id,
      name,
      peerUrls: [url],
      clientUrls: hasStarted ? [url.replace(':2380', ':2379')] : [],
      isLearner,
    }));
  }

  #status(pod: string) {
    return {
      memberId: this.#on(pod)?.id ?? '',
      clusterId: 'c',
      leaderId: this.#on(this.#up()[0] ?? '')?.id ?? null,
      version: this.#pods.versionOf(pod),
      dbSizeBytes: 0,
      dbSizeInUseBytes: 0,
      raftTerm: '1',
      raftIndex: '1',
      raftAppliedIndex: '1',
      isLearner: false,
      errors: [],
    };
  }
}
