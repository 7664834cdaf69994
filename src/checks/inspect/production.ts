import { finding } from '../../model/finding.ts';
import { OLDEST_MINOR } from '../../model/kubernetes/minors.ts';
import { minorOf } from '../../model/version.ts';
import { apart, controlPlaneDemands } from '../production/control-plane.ts';
import { limitDemands } from '../production/limits.ts';
import { peopleDemands } from '../production/people.ts';
import type { DemandCheck, ProductionInput, Verdict } from '../production/types.ts';
import { workerDemands } from '../production/workers.ts';
import { joinWords } from '../text.ts';
import { notChecked, unseenIn } from './common.ts';
import type { Answer, InspectInput } from './types.ts';

/**
 * The requirements that apply to any cluster, each with advice that needs no cluster.yaml. Those about replicas, backups and certificates are left out, because
 * other parts of the report cover them.
 */
const ACTIONS: Readonly<Record<string, string>> = {
  'control-plane.apart': 'Give them the taint node-role.kubernetes.io/control-plane:NoSchedule.',
  'control-plane.zones': 'Spread the control planes over three zones, and label them with topology.kubernetes.io/zone.',
  'control-plane.version': 'Upgrade, one minor version at a time.',
  'control-plane.secrets': 'Give all API servers the same --encryption-provider-config.',
  'control-plane.audit': 'Give all API servers --audit-policy-file and --audit-log-path.',
  'workers.enough': 'Add a worker.',
  'workers.size': 'Create a second cluster.',
  'people.authentication': 'Connect the API servers to your OIDC provider.',
  'people.pod-security': 'Label these namespaces with pod-security.kubernetes.io/enforce=baseline.',
  'people.administrators': 'Check that you know each of them, and remove the others from their bindings.',
  'limits.namespaces': 'Create a ResourceQuota in each of them.',
  'limits.dns': 'Scale the Deployment of CoreDNS.',
};

/**
 * Checks that override the usual ones in `keelson inspect`, because cluster.yaml alone cannot decide these requirements for a cluster that keelson does not
 * manage. If a function returns null, the usual check decides.
 */
const OWN: Readonly<Record<string, (input: ProductionInput) => Verdict | null>> = {
  'control-plane.apart': ({ config }) => {
    const { is, found } = apart(config);
    return is === 'yours' ? { is: 'missing', found } : null;
  },
  'control-plane.version': ({ config: { spec } }) =>
    minorOf(spec.kubernetesVersion) < OLDEST_MINOR
      ? { is: 'missing', found: `the support for ${spec.kubernetesVersion} has ended` }
      : null,
  'control-plane.zones': ({ config: { spec } }) =>
    spec.hosts.some(({ roles, zone }) => !roles.includes('worker') && zone === undefined)
      ? { is: 'yours', found: 'no label says where these machines are' }
      : null,
  'control-plane.secrets': ({ config: { spec } }) =>
    spec.controlPlane?.apiServer.extraArgs.some(({ name }) => name === 'encryption-provider-config')
      ? { is: 'yours', found: 'the API servers have an encryption configuration, which keelson does not read' }
      : null,
};

/** Compares the cluster with the Kubernetes documentation page "Production environment". */
export function production({ survey, managed, grants }: InspectInput): Answer {
  if ('unread' in managed) return notChecked(managed.unread);
  const input = { ...managed, grants, config: managed.view.desired.config, now: new Date(survey.at) };
  const judged = [...controlPlaneDemands, ...workerDemands, ...peopleDemands, ...limitDemands]
    .filter(({ id }) => id in ACTIONS)
    .map(({ id, demand, fault, judge }: DemandCheck) => ({ id, demand, fault, ...(OWN[id]?.(input) ?? judge(input)) }));
  const of = (is: Verdict['is']) => judged.filter((one) => one.is === is);
  const unknown = of('unknown').map(({ demand }) => demand);
  return {
    summary: `${of('missing').length} of ${judged.length} requirements not met`,
    findings: [...of('missing'), ...of('yours')].map(({ id, demand, fault, is, found }) =>
      finding(
        'inspect.production',
        is === 'missing' ? 'warning' : 'info',
        `${(is === 'missing' && fault) || demand}: ${found}`,
        {
          action: is === 'missing' ? ACTIONS[id] : 'Judge this yourself.',
        },
      ),
    ),
    unchecked: [
      ...(unknown.length === 0 ? [] : [`${joinWords(unknown)}: the API did not answer`]),
      ...unseenIn(survey, 'control-plane', 'etcd'),
    ],
  };
}
