import { paths } from '../../../src/desired/paths.ts';
import { hostRecordText } from '../../../src/model/host-record.ts';
import { hostId } from '../../../src/model/ids.ts';
import { control } from '../../../src/testing/sim/systemd.ts';
import { builders } from '../sim/fault.ts';
import { kubeadmReset } from '../sim/kubeadm-reset.ts';
import { allListed } from './edits.ts';
import type { Kinds } from './kind.ts';
import { seconds } from './kind.ts';
import type { Life } from './life.ts';

const ROOM = 80_000_000_000;

/** What happens to several machines at once, or to a machine beyond its power and its network. */
export type WorldEvent =
  /** All machines lose power, and come back one after the other. */
  | { is: 'power-cut'; backMs: number }
  /** Two machines do not reach each other for a while. */
  | { is: 'apart'; hosts: readonly [string, string]; ms: number }
  /** The network falls in two, and the operator is on the side of these machines. */
  | { is: 'split'; near: readonly string[]; ms: number }
  | { is: 'full-disk'; host: string }
  /** The clock of the operator's computer. */
  | { is: 'own-clock'; aheadMs: number }
  | { is: 'clock'; host: string; aheadMs: number }
  /** Somebody clears the machine, and makes it a member of another cluster of keelson's. Nobody has changed cluster.yaml. */
  | { is: 'given-away'; host: string };

const isUp = ({ sim }: Life, { host }: { host: string }): boolean => sim.machines.get(hostId(host))?.up === true;

export const worldKinds: Kinds<WorldEvent> = {
  'power-cut': {
    fits: () => true,
    happens: ({ sim }, { backMs }) => {
      for (const [n, id] of [...sim.machines.keys()].entries()) sim.powerOff(id, backMs * (1 + n));
    },
    line: ({ backMs }) => `all machines lose power, and one comes back every ${seconds(backMs)}`,
  },
  apart: {
    fits: ({ shape }, { hosts: [one, other] }) =>
      one !== other && [one, other].every((host) => allListed(shape).includes(host)),
    happens: ({ sim }, { hosts: [one, other], ms }) => {
      sim.part(hostId(one), hostId(other));
      void sim.clock.sleep(ms).then(() => sim.heal(hostId(one)));
    },
    line: ({ hosts, ms }) => `${hosts.join(' and ')} do not reach each other for ${seconds(ms)}`,
  },
  split: {
    fits: ({ shape }, { near }) => allListed(shape).some((host) => !near.includes(host)),
    happens: ({ sim }, { near, ms }) => {
      for (const far of [...sim.machines.keys()].filter((id) => !near.includes(id))) {
        sim.cutOff(far, 'operator');
        for (const host of near) sim.part(far, hostId(host));
        void sim.clock.sleep(ms).then(() => sim.heal(far));
      }
    },
    line: ({ near, ms }) =>
      `the network falls in two for ${seconds(ms)}, and the operator sees only ${near.join(', ')}`,
  },
  'own-clock': {
    fits: () => true,
    happens: ({ sim }, { aheadMs }) => {
      sim.deskAheadMs = aheadMs;
    },
    line: ({ aheadMs }) => `the operator’s clock is ${skewText(aheadMs)}`,
  },
  'full-disk': {
    fits: isUp,
    happens: ({ sim }, { host }) => {
      const machine = sim.machines.get(hostId(host));
      if (machine !== undefined) machine.freeBytes = 4096;
    },
    line: ({ host }) => `the disk of ${host} is full`,
  },
  clock: {
    fits: isUp,
    happens: ({ sim }, { host, aheadMs }) => {
      const machine = sim.machines.get(hostId(host));
      if (machine !== undefined) machine.clockSkewMs = aheadMs;
    },
    line: ({ host, aheadMs }) => `the clock of ${host} is ${skewText(aheadMs)}`,
  },
  'given-away': {
    fits: (life, event) => isUp(life, event) && allListed(life.shape).includes(event.host),
    happens: ({ sim }, { host }) => giveAway(sim, host),
    line: ({ host }) => `${host} is cleared, and belongs to another cluster`,
  },
};

function skewText(aheadMs: number): string {
  return aheadMs === 0 ? 'right' : `${seconds(Math.abs(aheadMs))} ${aheadMs < 0 ? 'behind' : 'ahead'}`;
}

function giveAway(sim: Life['sim'], host: string): void {
  const id = hostId(host);
  const machine = sim.machines.get(id);
  if (machine === undefined) return;
  kubeadmReset(sim, host);
  for (const unit of ['keepalived.service', 'haproxy.service']) control(machine, 'stop', unit, sim.clock.wallMs());
  sim.wipe(id, '/etc/keelson');
  const now = sim.clock.wallMs() / 1000;
  const record = {
    clusterUid: '5ae0ac3c-8a1c-4a0f-9d5e-6a0f8f0a7b11',
    clusterName: 'payments',
    host,
    machineId: machine.machineId,
  };
  const theirs = new Map([
    [paths.record, hostRecordText(record)],
    ['/etc/kubernetes/pki/etcd/ca.crt', 'the CA of payments\n'],
    ['/var/lib/etcd/member/wal/0.wal', 'what payments has written\n'],
  ]);
  for (const [path, text] of theirs) machine.putFile(path, text, '644', now);
  machine.foreign = new Map([...machine.foreign, ...theirs]);
  // For this cluster the machine is permanently lost, although it answers.
  sim.destroyed.add(id);
  sim.watch.gone(id);
  sim.note(`${host} belongs to payments`);
}

/** Ends what nobody but the machines' owners can end. */
export function setRight(life: Life): void {
  const { sim } = life;
  life.overloadedUntil = 0;
  sim.deskAheadMs = 0;
  for (const machine of sim.machines.values()) {
    machine.freeBytes = ROOM;
    machine.clockSkewMs = 0;
    for (const builder of builders) machine.fail(builder, 'no-fork', 0);
  }
}
