import { paths } from '../../desired/paths.ts';
import { dutiesOf } from '../../desired/upkeep.ts';
import type { Finding } from '../../model/finding.ts';
import { finding } from '../../model/finding.ts';
import { factIfKnown } from '../../state/fact.ts';
import { sanitizedLine } from '../text.ts';
import type { StatusCheck } from './types.ts';

const FAILED = { maintenance: paths.maintenanceFailed, renewal: paths.renewalFailed };
const WHAT = { maintenance: 'could not maintain etcd’s database', renewal: 'could not renew its certificates' };

/** Finds machines on which one of keelson's scheduled jobs has failed. */
export const selfUpkeep: StatusCheck = ({ view }) =>
  view.desired.machines.flatMap(({ id }) => {
    const files = factIfKnown(view.facts, id, 'files');
    if (files === undefined) return [];
    return dutiesOf(view.desired, id).flatMap((name): Finding[] => {
      const text = files.text.get(FAILED[name]);
      if (text === undefined) return [];
      const [, at = ''] = /"at":"([^"]*)"/.exec(text) ?? [];
      const [, why = ''] = /"why":"([^"]*)"/.exec(text) ?? [];
      return [
        finding('status.upkeep-failed', 'warning', `${id} ${WHAT[name]} at ${at}: ${sanitizedLine(why)}`, { host: id }),
      ];
    });
  });
