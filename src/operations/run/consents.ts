import { type Consent, flagsFor, refuseWithout } from '../../model/consent.ts';
import { KeelsonError } from '../../model/errors.ts';
import { type HostId, hostId } from '../../model/ids.ts';
import type { Plan } from '../../plan/types.ts';
import { oldNetworkRemoved } from '../../steps/network/old-objects.ts';
import type { PlanReport } from '../reports/plan-report.ts';
import { planOf } from './run.ts';
import type { Tells } from './run-and-report.ts';

/** Callbacks for the confirmations that a plan needs. The answers may come from a person, a flag or a program. */
export interface Questions {
  /** Whether to run this plan. It covers ordinary steps only, and is not called if one of the other callbacks has answered. */
  confirm: (plan: Plan) => Promise<boolean>;
  /** Asks for each {@link Consent} that the request does not name. Without this callback, such a plan is refused. */
  consent?: (consent: Consent) => Promise<boolean>;
  /** Asks whether one machine may be removed permanently, in place of `consent`. */
  name?: (host: HostId) => Promise<boolean>;
  /** Asks whether the pod network of this name may be replaced, in place of `consent`. */
  network?: (name: string) => Promise<boolean>;
}

/** The risks that the user has accepted by name. A name that the plan does not need is ignored, because an earlier run may have done that part. */
export interface Named {
  /** The machines that may leave the cluster, the pod network that may be replaced, and the objects with data that a chart may delete, as `KIND/NAMESPACE/NAME` or `KIND/NAME`. */
  remove?: readonly string[];
  /** The nodes that may be drained although no other node takes their pods. */
  allowDowntime?: readonly string[];
  /** The new names in `spec.access.editors`, who can become root on every node. */
  allowRoot?: readonly string[];
  /** The version whose failed rehearsal does not stop the upgrade. */
  ignoreRehearsal?: string;
  /** The arguments of the running command. The advice of a refusal repeats them with the missing flags. */
  invocation?: readonly string[];
}

type Request = Questions & Named & Pick<Tells, 'plan'>;

/** Returns a function that shows a plan and asks whether to run it. An answer also holds for the later plans of the same `command`. */
export function agreement(
  command: readonly string[],
  request: Request,
  hostsFile?: string,
): (report: PlanReport) => Promise<boolean> {
  const given = namedIn(request);
  const invocation = request.invocation ?? [
    ...command,
    '--yes',
    ...flagsFor(given.filter(({ risk }) => risk !== 'network')),
  ];
  return async (report) => {
    const plan = planOf(report.result);
    refuseStaying(report, request.remove ?? [], hostsFile);
    request.plan?.(report);
    const missing = neededBy(report, hostsFile).filter(
      ({ risk, name }) => !given.some((one) => one.risk === risk && one.name === name),
    );
    if (missing.length === 0) return request.confirm(plan);
    if (missing.some((one) => questionFor(one, request) === undefined)) refuseWithout(missing, invocation);
    for (const one of missing) {
      if (!(await questionFor(one, request)?.(one))) return false;
      given.push(one);
    }
    return true;
  };
}

function namedIn({
  remove = [],
  allowDowntime = [],
  allowRoot = [],
  ignoreRehearsal,
}: Named): Pick<Consent, 'risk' | 'name'>[] {
  return [
    ...remove.flatMap((name) => (['machine', 'network'] as const).map((risk) => ({ risk, name }))),
    ...allowDowntime.map((name) => ({ risk: 'downtime' as const, name })),
    ...allowRoot.map((name) => ({ risk: 'root' as const, name })),
    ...(ignoreRehearsal === undefined ? [] : [{ risk: 'rehearsal' as const, name: ignoreRehearsal }]),
  ];
}

function questionFor({ risk }: Consent, { name, network, consent }: Questions): Questions['consent'] {
  if (risk === 'machine' && name !== undefined) return (one) => name(hostId(one.name));
  return risk === 'network' && network !== undefined ? (one) => network(one.name) : consent;
}

/** A replaced machine needs no consent here, because `hosts trust --replace` has named it. */
function neededBy({ result }: PlanReport, hostsFile = 'cluster.yaml'): readonly Consent[] {
  const { leaving = [], steps, intent } = planOf(result);
  const { held = [] } = 'held' in intent ? intent : {};
  const network: string | undefined = Object(steps.find(({ kind }) => kind === oldNetworkRemoved.kind)?.params).name;
  const outage = `the pod network ${network} is replaced, and all pods lose their network for some minutes`;
  return [
    ...leaving
      .filter(({ replaced }) => !replaced)
      .map(({ host: name }): Consent => {
        return {
          risk: 'machine',
          name,
          what: `${name} leaves the cluster permanently, because ${hostsFile} does not list it`,
        };
      }),
    ...(network === undefined ? [] : [{ risk: 'network' as const, name: network, what: outage }]),
    ...result.warnings.flatMap(({ consent, host, message }) =>
      consent === undefined || held.some((one) => one === host) ? [] : [{ ...consent, what: message }],
    ),
  ];
}

function refuseStaying({ hosts, result }: PlanReport, named: readonly string[], hostsFile?: string): void {
  const { leaving = [], steps } = planOf(result);
  if (steps.some(({ kind }) => kind === oldNetworkRemoved.kind)) return;
  const stays = named.filter(
    (name) => hosts.some(({ host }) => host === name) && !leaving.some(({ host }) => host === name),
  );
  if (stays.length === 0) return;
  throw new KeelsonError(
    'usage',
    `--remove ${stays.join(', ')}: a machine cannot be removed while ${hostsFile ?? 'cluster.yaml'} lists it`,
    {
      action: `First remove the machine from ${hostsFile ?? 'spec.hosts in cluster.yaml'}. --remove only confirms that removal.`,
    },
  );
}
