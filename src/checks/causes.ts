import type { ErrorCode } from '../model/codes.ts';
import type { Finding } from '../model/finding.ts';
import type { HostId } from '../model/ids.ts';
import { joinWords } from '../model/text.ts';
import { sortFindings } from './finding.ts';

// `status` and `inspect` rank their findings here: causes before effects, and independent causes by harm.

/** The parts of a cluster that can fail. The one whose failure does most harm comes first. */
const BY_HARM = [
  'vault',
  'quorum',
  'quota',
  'api',
  'endpoint',
  'access',
  'admission',
  'controllers',
  'pod-network',
  'services',
  'dns',
  'data',
  'member',
  'api-server',
  'standby',
  'node',
  'pressure',
  'machine',
  'disk',
  'runtime',
  'kubelet',
  'manifest',
  'certificate',
  'clock',
  'load-balancer',
  'workload',
  'sight',
  'disk-space',
  'next-boot',
  'support',
] as const;

export type Part = (typeof BY_HARM)[number];

/** The needs of each part, and the words for its failure as an effect. `HOSTS` stands for the machines. */
const PARTS: Readonly<Record<Part, { needs?: readonly Part[]; effect?: string }>> = {
  vault: {},
  machine: {},
  clock: {},
  'disk-space': {},
  /** Something works now, and would not start again. */
  'next-boot': {},
  quota: {},
  support: {},
  /** Permissions: an API or pods that are open to all, or an API that is closed to its administrators. */
  access: {},
  disk: { needs: ['machine'] },
  data: { needs: ['disk'] },
  manifest: { needs: ['disk'] },
  certificate: { needs: ['disk', 'clock'] },
  runtime: { needs: ['disk'], effect: 'containerd does not work on HOSTS' },
  kubelet: { needs: ['runtime', 'certificate'], effect: 'the kubelet does not work on HOSTS' },
  'load-balancer': { needs: ['disk'] },
  member: { needs: ['kubelet', 'manifest', 'data', 'vault'], effect: 'etcd does not work on HOSTS' },
  quorum: { needs: ['member'], effect: 'etcd cannot write' },
  'api-server': { needs: ['quorum', 'quota'], effect: 'the API server is not ready on HOSTS' },
  api: { needs: ['api-server'], effect: 'no API server is ready' },
  endpoint: { needs: ['api', 'load-balancer'], effect: 'the API’s endpoint does not answer' },
  /** keelson cannot tell whether something works, or it only waits for the others. */
  sight: { needs: ['api'] },
  /** The scheduler or the controller manager of one machine. */
  standby: { needs: ['endpoint'] },
  controllers: { needs: ['standby'], effect: 'pods are not scheduled or replaced' },
  pressure: { needs: ['disk', 'disk-space'], effect: 'pods are evicted from HOSTS' },
  node: { needs: ['endpoint'], effect: 'Kubernetes cannot use HOSTS' },
  services: { needs: ['node', 'controllers'], effect: 'Services do not work' },
  'pod-network': { needs: ['services'], effect: 'the pod network does not work' },
  admission: { needs: ['pod-network'], effect: 'no pod can be created' },
  dns: { needs: ['pod-network'], effect: 'DNS lookups fail' },
  workload: { needs: ['dns', 'admission'], effect: 'some pods do not run' },
};

/** The part whose failure a code reports. A check names the part itself if the code does not tell. Other findings are neither causes nor effects. */
const PART_OF: Readonly<Partial<Record<ErrorCode, Part>>> = {
  'safety.vault-old': 'vault',
  'vault.diverged': 'vault',
  'vault.identity-wrong': 'vault',
  'status.open-access': 'access',
  'status.policies-ignored': 'access',
  'check.next-boot': 'next-boot',
  'check.swap': 'next-boot',
  'safety.not-mounted': 'data',
  'safety.data-gone': 'data',
  'safety.all-data-gone': 'data',
  'status.alarm-corrupt': 'data',
  'etcd.corrupt': 'data',
  'status.cluster-split': 'data',
  'status.container-runtime': 'runtime',
  'status.kubelet': 'kubelet',
  'status.manifest-missing': 'manifest',
  'status.certificate-invalid': 'certificate',
  'status.certificate-damaged': 'certificate',
  'status.kubeconfig-missing': 'certificate',
  'status.member-down': 'member',
  'status.member-missing': 'member',
  'status.member-unknown-health': 'member',
  'status.quorum-lost': 'quorum',
  'status.no-leader': 'quorum',
  'status.alarm-nospace': 'quota',
  'status.out-of-reach': 'sight',
  'status.api-server-unknown': 'sight',
  'status.api-server': 'api-server',
  'status.no-api-server': 'api',
  'status.load-balancer': 'load-balancer',
  'endpoint.name': 'load-balancer',
  'status.virtual-ip': 'endpoint',
  'status.endpoint': 'endpoint',
  'status.component': 'standby',
  'status.no-lease-holder': 'controllers',
  'status.node-not-ready': 'node',
  'status.node-missing': 'node',
  'status.node-pressure': 'pressure',
  'status.disk-full': 'disk-space',
  'status.admission': 'admission',
  'status.kubernetes-support': 'support',
  'node.network': 'pod-network',
};

/** A finding, with what a check knows about its place among the others. */
export interface Symptom extends Finding {
  part?: Part;
  /** The machines on which its cause may lie. By default this is `host`, or any machine. */
  on?: readonly HostId[];
  /** Set if the finding names its own cause, such as a wrong flag. Nothing else explains it, and it explains the other failures of its part. */
  isOwn?: true;
  /** Set if a certificate's files exist, and their content is wrong. */
  isGarbled?: true;
}

/** Sorts findings: first the causes, the most harmful first, and then their effects. An effect gets `cause`, and a cause gets `effects`. */
export function rankByCause<T extends Symptom>(all: readonly T[], hosts: readonly HostId[]): Ranked<T>[] {
  const sorted = sortFindings(all, hosts);
  const failures = sorted.filter((one) => partOf(one) !== undefined);
  const byPart = Map.groupBy(failures, partOf);
  const causesOf = (effect: T): readonly T[] => {
    const part = partOf(effect);
    if (part === undefined || effect.isOwn) return [];
    const own = byPart.get(part)?.filter(({ isOwn }) => isOwn) ?? [];
    return [...below(part).flatMap((one) => byPart.get(one) ?? []), ...own].filter((one) => meets(one, effect));
  };
  const direct = new Map(failures.map((one) => [one, causesOf(one)]));
  const known = new Map<T, readonly T[]>();
  const rootsOf = (one: T): readonly T[] => {
    const causes = direct.get(one) ?? [];
    const roots = known.get(one) ?? (causes.length === 0 ? [one] : [...new Set(causes.flatMap(rootsOf))]);
    known.set(one, roots);
    return roots;
  };
  // A root is as harmful as the worst failure that it helps to explain.
  const explained = new Map<T, T[]>(sorted.filter((one) => rootsOf(one)[0] === one).map((root) => [root, []]));
  for (const one of failures) for (const root of rootsOf(one)) if (root !== one) explained.get(root)?.push(one);
  const harm = new Map([...explained].map(([root, effects]) => [root, Math.min(...[root, ...effects].map(harmOf))]));
  const roots = [...explained.keys()].toSorted((a, b) => (harm.get(a) ?? 0) - (harm.get(b) ?? 0));
  const ranked = roots.map((root) => {
    // A wrong vault only makes the cluster seem down.
    const effects = partOf(root) === 'vault' ? '' : effectsText(explained.get(root) ?? [], root);
    return { ...plain(root), ...(effects === '' ? {} : { effects }) };
  });
  const following = failures.flatMap((one) => {
    const [{ code, host } = one] = rootsOf(one);
    return explained.has(one) ? [] : [{ ...plain(one), cause: { code, ...(host && { host }) } }];
  });
  return [...ranked, ...following];
}

type Ranked<T> = Omit<T, 'part' | 'on' | 'isOwn' | 'isGarbled'> & Finding;

function plain<T extends Symptom>({
  part: _part,
  on: _on,
  isOwn: _isOwn,
  isGarbled: _isGarbled,
  ...found
}: T): Ranked<T> {
  return found as Ranked<T>;
}

function partOf({ part, code, severity }: Symptom): Part | undefined {
  return severity === 'info' ? undefined : (part ?? PART_OF[code]);
}

/** Returns all parts that this one needs, the deepest first. */
function below(part: Part): readonly Part[] {
  return [...new Set((PARTS[part].needs ?? []).flatMap((needed) => [...below(needed), needed]))];
}

/** Whether a failure reaches the machines of an effect. One without a machine reaches all, and so does the endpoint's, from wherever it was seen. */
function meets(cause: Symptom, { host, on = host && [host] }: Symptom): boolean {
  return cause.host === undefined || on === undefined || on.includes(cause.host) || partOf(cause) === 'endpoint';
}

/** Returns a rank, the worst first. Severity counts most. */
function harmOf(one: Symptom): number {
  const part = partOf(one);
  // The end of a version's support lasts for months, so it would hide every other warning.
  const place = part === undefined ? BY_HARM.indexOf('support') - 0.5 : BY_HARM.indexOf(part);
  return ['error', 'warning', 'info'].indexOf(one.severity) * (BY_HARM.length + 1) + place;
}

/** The failure of a part on single machines goes without saying if the whole part has failed. */
const WITHIN: Readonly<Partial<Record<Part, Part>>> = { member: 'quorum', 'api-server': 'api', endpoint: 'api' };

function effectsText(effects: readonly Symptom[], root: Symptom): string {
  const byPart = Map.groupBy(effects, partOf);
  const phrases = BY_HARM.flatMap((part) => {
    const [same, whole] = [byPart.get(part), WITHIN[part]];
    if (same === undefined || (whole !== undefined && byPart.has(whole))) return [];
    // The cause has already said that its own part fails on its machine.
    if (part === partOf(root) && PARTS[part].effect?.includes('HOSTS')) return [];
    const hosts = joinWords([...new Set(same.flatMap(({ host, on }) => host ?? on ?? []))], 3);
    return PARTS[part].effect?.replace('HOSTS', hosts || 'some machines') ?? [];
  });
  const [last, ...first] = phrases.slice(0, 3).toReversed();
  return first.length === 0 ? (last ?? '') : `${first.toReversed().join(', ')}, and ${last}`;
}
