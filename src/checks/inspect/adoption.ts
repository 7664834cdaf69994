import { verdictOf } from '../../adoption/describe.ts';
import { controllerOf, listedIn } from '../../adoption/draft.ts';
import { finding } from '../../model/finding.ts';
import { holdsOf } from '../../state/adoption/holds.ts';
import { joinWords, plural } from '../text.ts';
import { hostsOf } from './common.ts';
import type { Answer, InspectInput } from './types.ts';

/** Says what `keelson adopt` would do. Its refusals are only warnings here, because they do not harm the cluster. */
export function adoption({ survey, managed, login }: InspectInput): Answer {
  const verdict = verdictOf(survey, { name: 'inspected' });
  const refusals = verdict.refusals.map((one) => ({ ...one, severity: 'warning' as const }));
  if (refusals.length > 0)
    return { summary: `it would refuse, for ${plural(refusals.length, 'reason')}`, findings: refusals, unchecked: [] };
  const holds = 'unread' in managed ? [] : holdsOf(managed.view);
  const hosts = 'unread' in managed ? [] : [...managed.view.facts.hosts];
  const unread = hosts.flatMap(([id, { traits, files }]) => (traits.is === 'known' && files.is === 'known' ? [] : id));
  const listed = new Set(listedIn(survey).map(({ id }) => id));
  const leftOut = Map.groupBy(
    survey.machines.filter(({ id }) => !listed.has(id)),
    (machine) => controllerOf(machine),
  );
  const taken = `it would take over ${plural(listed.size, 'machine')}`;
  return {
    summary: `no obstacle found; ${taken}${holds.length === 0 ? '' : `, with ${plural(holds.length, 'hold')}`}`,
    findings: [
      // The topic Backups names the image for restores.
      ...verdict.warnings.filter(({ code }) => code !== 'backup.restore-image'),
      ...holds.map(({ name, hosts: on, what, blocks, lift }) => ({
        ...finding(
          'inspect.adoption',
          'info',
          `hold ${name}${on.length === 0 ? '' : ` on ${joinWords(on)}`}: ${what}`,
          {
            action: lift,
          },
        ),
        details: [`keelson may refuse: ${blocks.join(', ')}`],
      })),
      ...[...leftOut].map(([controller, machines]) =>
        finding(
          'inspect.adoption',
          controller === null ? 'warning' : 'info',
          `keelson adopt would leave out ${hostsOf(machines)}, which ${controller === null ? 'keelson could not inspect' : `${controller} manages`}`,
          {
            action:
              controller === null
                ? 'If you want keelson to manage these machines, name them too, as you do for ssh: [USER@]ADDRESS[:PORT], or a Host of your ssh_config.'
                : `You need to do nothing: leave these machines to ${controller}.`,
          },
        ),
      ),
      finding(
        'inspect.adoption',
        'info',
        `you can try the adoption without changing a machine: keelson adopt ${[...login.hosts, ...login.flags].join(' ')}`,
        {
          action:
            'Run this command. It writes cluster.yaml, and checks with kubeadm that this file reproduces the running manifests. This check may find further obstacles.',
        },
      ),
    ],
    unchecked: [
      ...('unread' in managed ? [`holds: ${managed.unread}`] : []),
      ...(unread.length === 0 ? [] : [`holds on ${joinWords(unread)}: no answer`]),
      ...(survey.api.is === 'unknown' ? ['which other machines the cluster has: name them all for keelson adopt'] : []),
    ],
  };
}
