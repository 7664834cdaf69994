import { dutiesOf } from '../../../../desired/upkeep.ts';
import type { View } from '../../../../facts/types.ts';
import { etcdCertificates } from '../../../../steps/etcd/etcd-certificates.ts';
import { etcdClientCertificate } from '../../../../steps/kubernetes/control-plane/etcd-client-certificate.ts';
import { awaitsCertificates, endedTimers, upkeepSchedule } from '../../../../steps/upkeep/upkeep-schedule.ts';
import type { AddStep, Candidate, StepKeys } from '../../../candidate.ts';

/** Lists the steps that enable or disable automatic maintenance on the machines. `earlier` has the steps that the plan lists before them. */
export function scheduleMaintenance(
  view: View,
  after: StepKeys,
  add: AddStep,
  earlier: readonly Candidate[],
): StepKeys {
  const hosts = view.desired.machines.map(({ id }) => id);
  const issuing = [etcdCertificates.kind, etcdClientCertificate.kind];
  const issuedOn = new Set(earlier.filter(({ kind }) => issuing.includes(kind)).map(({ on }) => on));
  const concerned = hosts.filter((on) => {
    const known = view.facts.hosts.get(on)?.files.is === 'known';
    // Skips a machine that needs new certificates but gets them only in a later plan. For each certificate, `upkeepSchedule` stores a spare that automatic
    // renewal will install. So that step belongs in the later plan too.
    if (known && !issuedOn.has(on) && awaitsCertificates(view, on)) return false;
    return dutiesOf(view.desired, on).length > 0 || (known && endedTimers(view, on).length > 0);
  });
  return concerned.map((on) => add(upkeepSchedule, on, after, 'nobody has to run keelson for it'));
}
