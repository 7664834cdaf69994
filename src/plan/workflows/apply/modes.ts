import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import { awaitingQuota } from '../../../state/etcd/raised-quota.ts';
import { networkChange } from '../../../state/network/network-change.ts';
import { hasOutdatedObjects } from '../../../state/network/outdated-objects.ts';
import { isRelocating } from '../../../state/network/relocation.ts';
import { situationOf } from '../../../state/situation.ts';
import { networkChangeEnded } from '../../../steps/network/replacement.ts';
import type { AddStep, Candidate, StepKeys } from '../../candidate.ts';
import { type FollowUpReason, followsWhen, leftBySteps } from '../../follow-up.ts';
import { changeAddresses } from './modes/change-addresses.ts';
import { converge } from './modes/converge.ts';
import { convertLayout } from './modes/convert-layout.ts';
import { correctEndpoint } from './modes/correct-endpoint.ts';
import { raiseEtcdQuota } from './modes/raise-etcd-quota.ts';
import { isRenewingCas, renewCas } from './modes/renew-cas.ts';
import { repairEtcdCertificates } from './modes/repair-etcd-certificates.ts';
import { replaceCni } from './modes/replace-cni.ts';
import { upgradeCluster } from './modes/upgrade.ts';

export interface ModeInput {
  readonly view: View;
  readonly after: StepKeys;
  /** The nodes that are not upgraded. */
  readonly held: ReadonlySet<HostId>;
  readonly add: AddStep;
  /** The steps that `add` has listed so far. */
  readonly listed: readonly Candidate[];
}

interface Mode {
  readonly name: string;
  readonly applies: (view: View) => boolean;
  readonly plan: (input: ModeInput) => void;
  /** The reasons why another plan follows. The user sees the first one that applies. */
  readonly followUps: readonly FollowUpReason[];
}

/** The first mode that applies makes the plan. Each does one job, and leaves the work of those below it to a follow-up plan. */
const modes: readonly Mode[] = [
  {
    name: 'renew-cas',
    applies: isRenewingCas,
    plan: renewCas,
    followUps: [followsWhen('this part of the CAs’ renewal is done')],
  },
  {
    name: 'convert-layout',
    applies: (view) => situationOf(view).layout === 'installer',
    plan: convertLayout,
    followUps: [followsWhen('the machines have kubeadm’s layout')],
  },
  {
    name: 'change-addresses',
    applies: isRelocating,
    plan: changeAddresses,
    followUps: [followsWhen('the machines use their new addresses')],
  },
  {
    name: 'repair-etcd-certificates',
    applies: (view) => situationOf(view).etcd === 'needs-certificates',
    plan: repairEtcdCertificates,
    followUps: [followsWhen('etcd answers again')],
  },
  {
    name: 'raise-etcd-quota',
    applies: (view) => awaitingQuota(view).length > 0,
    plan: raiseEtcdQuota,
    followUps: [followsWhen('etcd runs with the higher quota')],
  },
  {
    name: 'correct-endpoint',
    applies: hasOutdatedObjects,
    plan: correctEndpoint,
    followUps: [followsWhen('kube-proxy and the pod network use the endpoint')],
  },
  {
    name: 'replace-cni',
    applies: (view) => situationOf(view).api === 'answers' && networkChange(view) !== null,
    plan: replaceCni,
    followUps: [{ ...followsWhen('the new pod network runs'), after: [networkChangeEnded] }, ...leftBySteps],
  },
  {
    name: 'upgrade',
    applies: (view) => situationOf(view).goal === 'upgrade',
    plan: upgradeCluster,
    followUps: leftBySteps,
  },
];

const otherwise: Mode = { name: 'converge', applies: () => true, plan: converge, followUps: leftBySteps };

export function modeOf(view: View): Mode {
  return modes.find(({ applies }) => applies(view)) ?? otherwise;
}
