import { controllerOf, listedIn } from '../../adoption/draft.ts';
import { adoptionRefusals } from '../../adoption/refusals.ts';
import { finding } from '../../model/finding.ts';
import { holdsOf } from '../../state/holds.ts';
import { list, plural } from '../text.ts';
import { hostsOf } from './common.ts';
import type { Answer, InspectInput } from './types.ts';

/** Says what `keelson adopt` would do. Its refusals are only warnings here, because they do not harm the cluster. */
export function adoption({ survey, managed }: InspectInput, login: string): Answer {
  const refusals = adoptionRefusals(survey).map((one) => ({ ...one, severity: 'warning' as const }));
  if (refusals.length > 0)
    return { summary: `it would refuse, for ${plural(refusals.length, 'reason')}`, findings: refusals, unchecked: [] };
  const holds = 'unread' in managed ? [] : holdsOf(managed.view);
  const listed = new Set(listedIn(survey).map(({ id }) => id));
  const leftOut = Map.groupBy(
    survey.machines.filter(({ id }) => !listed.has(id)),
    (machine) => controllerOf(machine),
  );
  const taken = `it would take over ${plural(listed.size, 'machine')}`;
  return {
    summary: `no obstacle found; ${taken}${holds.length === 0 ? '' : `, with ${plural(holds.length, 'hold')}`}`,
    findings: [
      ...holds.map(({ what, blocks, lift }) =>
        finding('inspect.adoption', 'warning', `${what} keelson would keep that, and refuse: ${list(blocks, 10)}`, {
          action: lift,
        }),
      ),
      ...[...leftOut].map(([controller, machines]) =>
        finding(
          'inspect.adoption',
          controller === null ? 'warning' : 'info',
          `it would leave out ${hostsOf(machines)}: ${controller === null ? 'not seen' : `managed by ${controller}`}`,
          { action: controller === null ? 'Make the login work first, if keelson is to manage them.' : 'Keep it so.' },
        ),
      ),
      finding('inspect.adoption', 'info', `to try it, without a change to any machine: keelson adopt ${login}`, {
        action:
          'It lets kubeadm prove that cluster.yaml gives the running manifests, which may find further obstacles.',
      }),
    ],
    unchecked: 'unread' in managed ? [`holds: ${managed.unread}`] : [],
  };
}
