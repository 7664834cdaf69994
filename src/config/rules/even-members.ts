import { memberRole } from '../members.ts';
import { hostsWith, memberCount } from './hosts.ts';
import type { ConfigRule } from './types.ts';

/** Refuses an even number of etcd members, unless `allowEvenMembers` is set. Four members, for example, tolerate no more failures than three. */
export const evenMembers: ConfigRule = (draft) => {
  const count = memberCount(draft) ?? 0;
  const etcd = draft.spec?.etcd;
  // A host with an invalid role may or may not be an etcd member, so the number of members is uncertain.
  if (count !== hostsWith(draft, memberRole(etcd)).length) return [];
  // `allowEvenMembers` counts even if its value is invalid, because the user's intention is clear.
  if (count === 0 || count % 2 === 1 || (etcd !== undefined && 'allowEvenMembers' in etcd)) return [];
  const tolerated = count / 2 - 1;
  return [
    {
      code: 'config.even-members',
      path: ['spec', 'hosts'],
      message: `has ${count} machines with the role ${memberRole(etcd)}, which tolerate ${tolerated} ${tolerated === 1 ? 'failure' : 'failures'} as ${count - 1} would`,
      action: 'use an odd number, or give the reason for the even number in spec.etcd.allowEvenMembers',
    },
  ];
};
