import { asKeelsonError } from '../model/errors.ts';
import type { HostId } from '../model/ids.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { EtcdAdmin } from '../ports/etcd-admin.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { listFacts } from '../ports/kube-list.ts';
import { at } from '../render/fields.ts';
import { lastingIds, listTokens } from './bootstrap-tokens.ts';
import { readServer } from './kube.ts';
import { gatherGrants, type LiveGrant } from './live-grants.ts';
import { parseHostPorts, seenIn } from './survey/cluster.ts';
import type { Survey } from './survey/types.ts';
import type { Fact, KubeServerFact } from './types.ts';

/** The facts that `keelson inspect` needs in addition to the {@link Survey} of a cluster. They can be read from a cluster of any version and layout. */
export interface InspectionFacts {
  /** The state of the API server on each control plane machine that answered the survey. Empty if keelson has no client certificate for the API servers. */
  servers: ReadonlyMap<HostId, KubeServerFact>;
  /** The certificate (PEM) that each server presents; null if it has presented none. */
  served: readonly { host: HostId; server: 'kube-apiserver' | 'etcd'; pem: string | null }[];
  cronJobs: Fact<readonly BackupCronJob[]>;
  /** The subjects of each role binding; null if no API server has listed the bindings. */
  grants: readonly LiveGrant[] | null;
  /** The ids of the bootstrap tokens that never expire; null if no API server has listed them. A token's id is public. */
  lastingTokens: readonly string[] | null;
}

/** A CronJob that seems to save etcd's data. Its commands are not kept, because they may contain passwords. */
export interface BackupCronJob {
  name: string;
  isSuspended: boolean;
  lastSuccess: string | null;
}

export async function gatherInspection(
  survey: Survey,
  { kube, etcd }: { kube: KubeApi | null; etcd: EtcdAdmin | null },
  signal: AbortSignal,
): Promise<InspectionFacts> {
  const hosts = seenIn(survey, 'control-plane').map(({ id }) => id);
  const ofServer = async (host: HostId) => {
    const pem = await kube?.servedCertificate({ on: host, signal }).catch(() => null);
    return { host, server: 'kube-apiserver', pem: pem ?? null } as const;
  };
  const ofMember = async ({ host, clientUrl, status }: Survey['members'][number]) => {
    // A member that has not answered would only time out again.
    const [place] = status.is === 'ok' || status.reason === 'tls' ? parseHostPorts(clientUrl) : [];
    const reply = place && (await etcd?.servedCertificate({ host, ...place }, signal));
    return { host, server: 'etcd', pem: reply?.is === 'ok' ? reply.value.pem : null } as const;
  };
  const { api } = survey;
  const call = api.is === 'known' ? { on: api.value.through, signal } : null;
  const [servers, served, cronJobs, grants, tokens] = await Promise.all([
    Promise.all(kube === null ? [] : hosts.map(async (on) => [on, await readServer(kube, on, signal)] as const)),
    Promise.all([...hosts.map(ofServer), ...survey.members.map(ofMember)]),
    kube && call ? readCronJobs(kube, call, survey.at) : ({ is: 'unknown', because: 'no API server answers' } as const),
    kube && call && gatherGrants(kube, call),
    kube && call && listTokens(kube, call).catch(() => null),
  ]);
  signal.throwIfAborted();
  const lastingTokens = tokens?.is === 'ok' ? lastingIds(tokens.objects) : null;
  return { servers: new Map(servers), served, cronJobs, grants, lastingTokens };
}

async function readCronJobs(kube: KubeApi, call: KubeCall, now: string): Promise<InspectionFacts['cronJobs']> {
  const list = (apiVersion: string) => listFacts(kube, call, { apiVersion, kind: 'CronJob' }, {}, backupCronJob);
  try {
    // batch/v1 has CronJobs since 1.21.
    const listed = await list('batch/v1').then((found) =>
      found.is === 'unknown-kind' ? list('batch/v1beta1') : found,
    );
    return listed.is === 'ok'
      ? { is: 'known', value: listed.objects, at: now }
      : { is: 'unknown', because: listed.message };
  } catch (error) {
    return { is: 'unknown', because: asKeelsonError(error).message };
  }
}

export function backupCronJob(object: KubeObject): readonly BackupCronJob[] {
  const { namespace, name } = object.metadata;
  const text = `${name} ${JSON.stringify(at(object, ['spec', 'jobTemplate']))}`;
  if (!/etcd/i.test(text) || !/backup|snapshot/i.test(text)) return [];
  const last = at(object, ['status', 'lastSuccessfulTime']);
  const isSuspended = at(object, ['spec', 'suspend']) === true;
  return [{ name: `${namespace}/${name}`, isSuspended, lastSuccess: typeof last === 'string' ? last : null }];
}
