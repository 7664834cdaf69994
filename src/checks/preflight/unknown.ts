import { NOT_ASKED } from '../../facts/preflight/gather.ts';
import type { Fact } from '../../facts/types.ts';
import { finding } from '../../model/finding.ts';
import { sanitizedLine } from '../text.ts';
import type { Check } from './types.ts';

/** Names of the preflight facts, for messages. Other facts need no name here: if one of them is unknown, the planner refuses and gives the reason. */
const NAMES: Readonly<Record<string, string>> = {
  clock: 'the clock',
  listeners: 'the listening ports',
  disks: 'the file systems',
  fsync: 'the speed of the disk',
  hostKeys: 'the SSH host keys',
  nodeFiles: 'whether it is already a node',
  peers: 'the connections to the other machines',
  forwarding: 'forwarding through sshd',
  ways: 'the connections to the other nodes',
  overlay: 'pod traffic from other nodes',
  routers: 'other VRRP groups on the network',
  usersEndpoint: 'the connection to the endpoint',
  packages: 'whether its packages can be installed',
  registries: 'whether its images can be pulled',
  booleansOff: 'SELinux',
  fitness: 'its CPUs, memory and networks',
};

/** Reports facts that could not be read. Machines that could not be reached at all are reported by other findings. */
export const unknown: Check = {
  code: 'check.unknown',
  judge: ({ view, preflight }) =>
    [...preflight].flatMap(([host, facts]) => {
      if (view.facts.hosts.get(host)?.machine.is !== 'known') return [];
      const missing = Object.entries(facts).filter(
        (entry): entry is [string, Extract<Fact<never>, { is: 'unknown' }>] =>
          entry[1].is === 'unknown' && entry[1] !== NOT_ASKED,
      );
      const reasons = Map.groupBy(missing, ([, fact]) => fact.because);
      return [...reasons].map(([because, names]) => {
        const what = names.map(([name]) => NAMES[name] ?? name).join(', ');
        return finding('check.unknown', 'warning', `not checked on ${host}: ${what} (${sanitizedLine(because)})`, {
          host,
        });
      });
    }),
};
