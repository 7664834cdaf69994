import { serviceAddresses } from '../../desired/service-addresses.ts';
import type { Ports } from '../../engine/types.ts';
import { clientEndpoint } from '../../facts/etcd.ts';
import type { View } from '../../facts/types.ts';
import { asKeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { Plan } from '../../plan/types.ts';
import type { Clock } from '../../ports/clock.ts';
import { liveCluster, liveNodeNamed } from '../../state/cluster-view.ts';
import type { Lookups, ProbeReport, Writes } from '../reports/probe-report.ts';

export interface Probe {
  /** Aborted when a write takes longer than allowed. */
  exceeded: AbortSignal;
  end: () => Promise<ProbeReport>;
}

/** The timeout of one attempt. Real clients also switch to another server after about this time. */
const ATTEMPT_MS = 1_000;
/** The pause between two attempts. The probe itself should add little load to a cluster that is being changed. */
const PAUSE_MS = 200;
const KEY = 'keelson/writes';
const OBJECT = { apiVersion: 'v1', kind: 'ConfigMap', namespace: 'kube-system', name: 'keelson-writes' } as const;

/** Whether the plan has disruptive steps for a cluster that is already in use. */
export function isDisturbing({ desired }: View, plan: Plan): boolean {
  return desired.cluster.phase === 'handed-over' && plan.steps.some(({ risk }) => risk !== 'safe');
}

/** Starts sending test writes and reads to the cluster, like a normal client. They continue until `end` is called. */
export function startProbe(
  ports: Pick<Ports, 'etcd' | 'kube' | 'clock' | 'dns'>,
  view: View,
  maxGapMs = Number.POSITIVE_INFINITY,
): Probe {
  const { etcd, kube, clock } = ports;
  const { desired } = view;
  const ended = new AbortController();
  const exceeded = new AbortController();
  const series = (write: Attempt, read: Read, hosts: readonly HostId[]): Promise<Writes> =>
    writeOn({ write, read, hosts, clock, until: ended.signal, waits: (ms) => ms > maxGapMs && exceeded.abort() });

  const endpointOf = (host: HostId) => {
    const member = desired.members.find((one) => one.host === host);
    if (member === undefined) throw new Error(`${host} has no member of etcd`);
    return clientEndpoint(desired, member);
  };
  const toEtcd = series(
    async (host, value, signal) => {
      const put = await etcd.put(endpointOf(host), KEY, value, signal);
      return put.is === 'ok' ? null : put.reason;
    },
    async (host, signal) => {
      const got = await etcd.get(endpointOf(host), KEY, signal, { linearizable: true });
      return got.is === 'ok' ? got.value.value : null;
    },
    desired.members.map(({ host }) => host),
  );
  const controlPlanes = [...desired.controlPlanes.keys()];
  const toApi = series(
    async (on, value, signal) => {
      const { namespace, name, ...kind } = OBJECT;
      const object: KubeObject = { ...kind, metadata: { namespace, name }, data: { value } };
      const applied = await kube.apply({ on, signal }, object, { force: true });
      return applied.is === 'ok' ? null : applied.is;
    },
    async (on, signal) => {
      const got = await kube.get({ on, signal }, OBJECT);
      return got.is === 'ok' ? ((got.object.data as { value?: string } | undefined)?.value ?? null) : null;
    },
    controlPlanes,
  );
  const toDns = lookUp(ports, view, ended.signal);
  return {
    exceeded: exceeded.signal,
    end: async () => {
      ended.abort();
      const [ofEtcd, ofApi, dns] = await Promise.all([toEtcd, toApi, toDns]);
      const tidy = AbortSignal.timeout(ATTEMPT_MS);
      const [member] = desired.members;
      if (member !== undefined) await etcd.remove(clientEndpoint(desired, member), KEY, tidy).catch(() => undefined);
      const [on] = controlPlanes;
      if (on !== undefined) await kube.remove({ on, signal: tidy }, OBJECT).catch(() => undefined);
      return { etcd: ofEtcd, ...(controlPlanes.length === 0 ? {} : { api: ofApi }), ...(dns === null ? {} : { dns }) };
    },
  };
}

/** Repeatedly queries the cluster's DNS Service from a control plane, as pods do. Returns null if no query was answered. */
async function lookUp(
  { dns, clock }: Pick<Ports, 'dns' | 'clock'>,
  view: View,
  until: AbortSignal,
): Promise<Lookups | null> {
  if (dns === undefined || (liveCluster(view)?.dns ?? null) === null) return null;
  const { config, nodes } = view.desired;
  const question = {
    server: serviceAddresses(config).dns,
    name: `kubernetes.default.svc.${config.spec.network.dnsDomain}`,
  };
  const hosts = nodes
    .filter(({ role, name }) => role === 'control-plane' && liveNodeNamed(view, name)?.ready === true)
    .map(({ host }) => host);
  const write: Attempt = (on, _value, signal) => dns({ ...question, on }, signal);
  const { writes, lost: _lost, ...rest } = await writeOn({ write, hosts, clock, until });
  return writes === 0 ? null : { lookups: writes, ...rest };
}

/** Tries one write. Returns null if it was acknowledged, and otherwise the reason for the failure. */
type Attempt = (host: HostId, value: string, signal: AbortSignal) => Promise<string | null>;
type Read = (host: HostId, signal: AbortSignal) => Promise<string | null>;

interface Series {
  write: Attempt;
  /** Reads the test value back from another server, to detect a lost write. */
  read?: Read;
  hosts: readonly HostId[];
  clock: Clock;
  until: AbortSignal;
  /** Called after each attempt, with the time that this write has already waited. */
  waits?: (ms: number) => void;
}

async function writeOn({ write, read, hosts, clock, until, waits }: Series): Promise<Writes> {
  const errors: Record<string, number> = {};
  const attempt = async (host: HostId, value: string): Promise<boolean> => {
    const limit = AbortSignal.timeout(ATTEMPT_MS);
    const why = await write(host, value, limit).catch((error: unknown) =>
      limit.aborted ? 'timeout' : asKeelsonError(error).code,
    );
    if (why !== null) errors[why] = (errors[why] ?? 0) + 1;
    return why === null;
  };
  let [at, writes, lost, longestMs] = [0, 0, 0, 0];
  let isOpen = false;
  for (let n = 1; hosts.length > 0 && !until.aborted; n += 1) {
    const began = clock.monotonicMs();
    for (let done = false; !done && !until.aborted;) {
      const host = hosts[at % hosts.length];
      if (host === undefined) break;
      done = await attempt(host, String(n));
      isOpen = !done;
      const waited = clock.monotonicMs() - began;
      longestMs = Math.max(longestMs, waited);
      waits?.(waited);
      if (done) writes += 1;
      // The client switches to the next server only after a failed write.
      else {
        at += 1;
        await clock.sleep(PAUSE_MS);
      }
    }
    // The run's last step may have repaired the cluster since the last attempt. All servers are asked at once, so that the command ends soon.
    if (isOpen && (await Promise.all(hosts.map((host) => attempt(host, String(n))))).includes(true)) {
      isOpen = false;
      writes += 1;
      longestMs = Math.max(longestMs, clock.monotonicMs() - began);
    }
    const reader = hosts[(at + 1) % hosts.length];
    const seen =
      reader === undefined || read === undefined
        ? null
        : await read(reader, AbortSignal.timeout(ATTEMPT_MS)).catch(() => null);
    if (seen !== null && Number(seen) < n && !until.aborted) lost += 1;
    await clock.sleep(PAUSE_MS);
  }
  return { writes, lost, longestMs: Math.round(longestMs), ...(isOpen ? { unanswered: true } : {}), errors };
}
