import { ETCD_SERVICE } from '../desired/installers.ts';
import { paths } from '../desired/paths.ts';
import { flagsOn, type Seen, seenIn } from '../facts/survey/cluster.ts';
import type { Survey } from '../facts/survey/types.ts';
import type { HostId } from '../model/ids.ts';
import { compareVersions } from '../model/version.ts';
import { flagValue } from '../render/flags.ts';
import { criSocketOf, serverVersion } from './draft.ts';
import { servicesIn } from './installers.ts';

type Obstacle = readonly [message: string, action: string];

/** The first version of etcd that answers /livez and /readyz. */
const PROBED_ETCD = '3.5.11';

const first = (action: string): string => `${action} first, with the installer that has made the cluster.`;

/** Returns why etcd's services cannot become static pods one by one; empty if they can, or if there are none. */
export function conversionObstacles(
  survey: Survey,
  isExpired: boolean,
): readonly { message: string; action: string; host?: HostId }[] {
  if (servicesIn(survey).length === 0) return [];
  const whole = ofCluster(survey, isExpired);
  if (whole !== null) return [{ message: whole[0], action: whole[1] }];
  return seenIn(survey).flatMap((machine) => {
    const found = machine.role === 'worker' ? null : (misplaced(survey, machine) ?? ofMember(survey, machine));
    return found === null ? [] : [{ message: found[0], action: found[1], host: machine.id }];
  });
}

function ofCluster(survey: Survey, isExpired: boolean): Obstacle | null {
  if (isExpired)
    return [
      'certificates have expired, and etcd is a service',
      'Run kubeadm certs renew all on each control plane, and restart its static pods.',
    ];
  if (new Set(seenIn(survey, 'control-plane').map(serverVersion)).size > 1)
    return ['the API servers have different versions, and etcd is a service', first('Finish the upgrade')];
  if (survey.members.some(({ members }) => members.length === 2))
    return ['etcd has two members, so neither may stop for its conversion', first('Add a third one')];
  return null;
}

function misplaced(survey: Survey, { id, role, node, seen }: Seen): Obstacle | null {
  const services = servicesIn(survey);
  if (seen.manifests.has(paths.manifest))
    return [
      `${id} has ${paths.manifest}, but etcd is a service on ${services[0]?.id}`,
      first('Run all members in one way'),
    ];
  if (seen.etcd === null && (role === 'etcd' || services.some((one) => one.role === role)))
    return [
      `no etcd runs on ${id}`,
      `Start ${ETCD_SERVICE} there. keelson needs a member on every control plane, or on none.`,
    ];
  if (role === 'etcd' && node !== undefined)
    return [`${id} is a worker and an etcd member`, first('Make it a control plane, or take it out of Kubernetes')];
  return null;
}

function ofMember({ members }: Survey, machine: Seen): Obstacle | null {
  const { id, role, seen } = machine;
  if (seen.etcd === null) return null;
  const status = members.find(({ host }) => host === id)?.status;
  if (status?.is !== 'ok')
    return [`etcd on ${id} does not answer`, `Repair it first: journalctl -u ${ETCD_SERVICE} shows its log.`];
  const { version } = status.value;
  if (compareVersions(version, PROBED_ETCD) < 0)
    return [
      `etcd on ${id} is ${version}, and would fail the probes of kubeadm’s pod`,
      first(`Upgrade etcd to ${PROBED_ETCD} or newer`),
    ];
  const lacking = role === 'etcd' ? ['containerd', 'kubelet', 'kubeadm'].filter((name) => !seen.tools.has(name)) : [];
  if (lacking.length > 0)
    return [
      `${id} has no ${lacking.join(', no ')}, so it cannot run etcd as a static pod`,
      'Install and start containerd, and install the kubelet and kubeadm of the cluster’s version. That does not disturb etcd.',
    ];
  if (!criSocketOf(machine).includes('containerd'))
    return [
      `the container runtime on ${id} is not containerd, so etcd’s pod cannot be tried before the service stops`,
      first('Move the machine to containerd'),
    ];
  const trusts = (flag: string) => seen.certificates.get(flagValue(flagsOn(seen, 'etcd'), flag) ?? '');
  if (trusts('trusted-ca-file') === undefined || trusts('trusted-ca-file') !== trusts('peer-trusted-ca-file'))
    return [
      `etcd on ${id} does not trust one CA for clients and peers`,
      'Issue all of etcd’s certificates from one CA first.',
    ];
  return null;
}
