import { kubeadmConfigIn } from '../../adoption/draft.ts';
import { installerOf } from '../../adoption/refusals.ts';
import { ZONE } from '../../desired/nodes.ts';
import { nodeFact } from '../../facts/kube.ts';
import { flagsOn } from '../../facts/survey/cluster.ts';
import type { Survey, SurveyedMachine } from '../../facts/survey/types.ts';
import type { HostId } from '../../model/ids.ts';
import { rankByCause } from '../causes.ts';
import { sortFindings } from '../finding.ts';
import { sanitizedLine } from '../text.ts';
import { access } from './access.ts';
import { adoption } from './adoption.ts';
import { withAdviceByHand } from './advice.ts';
import { availability } from './availability.ts';
import { backups } from './backups.ts';
import { certificates, certificatesIn, type InspectedCertificate } from './certificates.ts';
import { serverVersions } from './common.ts';
import { type DroppedSetting, dropped, droppedSettings } from './dropped.ts';
import { production } from './production.ts';
import type { Answer, InspectedFinding, InspectInput, Topic, TopicId } from './types.ts';
import { upgrade } from './upgrade.ts';

export interface InspectedMachine {
  name: HostId;
  address: string;
  role: SurveyedMachine['role'];
  /** Whether the machine runs an etcd member; null if keelson could not inspect the machine. */
  isMember: boolean | null;
  zone: string | null;
  kubelet: string | null;
  os: string | null;
  /** The reason why the machine was not seen; null if it was seen. */
  unseen: string | null;
}

/** The report of `keelson inspect`. It contains no secret of the cluster. */
export interface Inspection {
  /** kubeadm's `clusterName`; null if it could not be read. */
  cluster: string | null;
  /** The time of the report, in ISO 8601. */
  at: string;
  /** False if the topic `certificates`, `availability` or `access` has an error. The command then exits with code 3. */
  healthy: boolean;
  /** The versions of the API servers, the oldest first. */
  versions: readonly string[];
  /** The installer that has left its marks, such as `Kubespray`. */
  installer: string | null;
  /** The three causes that do most harm, the worst first. Their topics list them too. */
  worst: readonly InspectedFinding[];
  topics: readonly Topic[];
  machines: readonly InspectedMachine[];
  /** False if no API server has listed the Nodes, so that `machines` may lack some. */
  hasAllMachines: boolean;
  certificates: readonly InspectedCertificate[];
  dropped: readonly DroppedSetting[];
  /** The client certificates that keelson has borrowed from the machines. keelson kept their private keys only in memory. */
  borrowed: Survey['borrowed'];
}

/** Only these topics decide `healthy`. The others concern future problems, and would make a cron job that runs this check fail for months. */
const URGENT: readonly TopicId[] = ['certificates', 'availability', 'access'];

/** Judges a cluster that keelson does not manage. */
export function inspectionOf(input: InspectInput): Inspection {
  const { survey } = input;
  const hosts = survey.machines.map(({ id }) => id);
  const answers: readonly (readonly [TopicId, Answer])[] = [
    ['certificates', certificates(input)],
    ['availability', availability(input)],
    ['access', access(input)],
    ['backups', backups(input)],
    ['dropped', dropped(survey)],
    ['upgrade', upgrade(input)],
    ['production', production(input)],
    ['adoption', adoption(input)],
  ];
  const found = answers.flatMap(([topic, { findings }]) =>
    sortFindings(findings, hosts).map((one, n) => ({
      ...(topic === 'adoption' ? one : withAdviceByHand(one)),
      topic,
      n,
    })),
  );
  const ranked = rankByCause(found, hosts);
  const plain = ({ topic: _topic, n: _n, ...one }: (typeof ranked)[number]): InspectedFinding => one;
  const topics = answers.map(([id, { summary, unchecked }]): Topic => {
    const findings = ranked
      .filter(({ topic }) => topic === id)
      .toSorted((a, b) => a.n - b.n)
      .map(plain);
    const worst = findings[0]?.severity ?? 'info';
    const is = worst !== 'info' ? worst : unchecked.length > 0 ? 'unknown' : 'good';
    return { id, is, summary, findings, unchecked };
  });
  const healthy = !topics.some(({ id, is }) => URGENT.includes(id) && is === 'error');
  const causes = ranked.filter(({ cause, severity }) => cause === undefined && severity !== 'info');
  // Present failures come first, and obstacles to an upgrade or an adoption come last.
  const turnOf = ({ topic, severity, effects }: (typeof ranked)[number]): number => {
    if (!healthy && URGENT.includes(topic) && (severity === 'error' || effects !== undefined)) return 0;
    return topic === 'upgrade' || topic === 'adoption' ? 2 : 1;
  };
  const { clusterName } = kubeadmConfigIn(survey);
  return {
    cluster: typeof clusterName === 'string' ? sanitizedLine(clusterName) : null,
    at: survey.at,
    healthy,
    versions: serverVersions(survey),
    installer: installerOf(survey),
    worst: causes
      .toSorted((a, b) => turnOf(a) - turnOf(b))
      .slice(0, 3)
      .map(plain),
    topics,
    machines: survey.machines.map(machineOf),
    hasAllMachines: survey.api.is === 'known',
    certificates: certificatesIn(input),
    dropped: droppedSettings(survey),
    borrowed: survey.borrowed,
  };
}

function machineOf({ id, address, role, node, seen }: SurveyedMachine): InspectedMachine {
  const { kubeletVersion, labels } = node === undefined ? { kubeletVersion: '', labels: {} } : nodeFact(node);
  return {
    name: id,
    address,
    role,
    isMember: seen.is === 'known' ? flagsOn(seen.value, 'etcd').length > 0 : null,
    zone: (labels as Readonly<Record<string, string>>)[ZONE] ?? null,
    kubelet: kubeletVersion || null,
    os: seen.is === 'known' ? sanitizedLine(seen.value.machine.os.name) : null,
    unseen: seen.is === 'unknown' ? sanitizedLine(seen.because) : null,
  };
}
