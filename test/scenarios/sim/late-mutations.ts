import { Readable } from 'node:stream';
import { paths } from '../../../src/desired/paths.ts';
import type { Ports } from '../../../src/engine/types.ts';
import type { View } from '../../../src/facts/types.ts';
import type { ErrorCode } from '../../../src/model/codes.ts';
import type { Policy } from '../../../src/plan/policy.ts';
import type { Intent } from '../../../src/plan/types.ts';
import { writeCommand } from '../../../src/ports/command.ts';
import { removePaths } from '../../../src/ports/commands/files/files.ts';
import { endStaticPod } from '../../../src/ports/commands/reset/reset.ts';
import type { Machine } from '../../../src/ports/machine.ts';
import { isToJoin } from '../../../src/state/etcd/new-member.ts';
import type { Step } from '../../../src/steps/lib/types.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { args } from '../../../src/testing/sim/handler.ts';
import type { Mutation } from './commands.ts';
import { eachMachine, satisfied } from './mutations.ts';
import { policy, START } from './world.ts';

/** Variants of keelson that are not safe when backups are restored, members of etcd replaced, or certificates renewed. */
export const lateMutations = {
  'a restore stops no other members': {
    policy: { ...policy, kinds: policy.kinds.map((kind) => (kind.kind === 'restore-stop' ? satisfied(kind) : kind)) },
  },
  'each restore makes the same etcd cluster': {
    ports: (ports) => ({ ...ports, machines: eachMachine(ports, withOneToken) }),
  },
  'a backup lacks the last writes': {
    ports: (ports, sim) => ({ ...ports, etcd: lagging(ports.etcd, sim) }),
  },
  'a new member joins before the dead one goes': {
    policy: {
      ...policy,
      kinds: policy.kinds.map((kind) => (kind.kind === 'etcd-member-remove' ? afterJoins(kind) : kind)),
    },
    ports: (ports, sim) => ({ ...ports, etcd: addingAnyway(ports.etcd, sim) }),
  },
  'machines join without a record': {
    ports: (ports) => ({ ...ports, vault: { ...ports.vault, saveJoining: () => Promise.resolve() } }),
  },
  'the timers do nothing, and the operator’s clock stands still': {
    ports: (ports) => ({ ...ports, clock: { ...ports.clock, now: () => new Date(START) } }),
    script: () => 'exit 0',
  },
  'workers get a new version before control planes': {
    policy: {
      ...policy,
      kinds: policy.kinds.map((kind) => (kind.kind === 'control-plane-upgraded' ? satisfied(kind) : kind)),
    },
  },
  'an upgrade goes on after a failed control plane': {
    policy: {
      ...policy,
      kinds: policy.kinds.map((kind) => (kind.kind === 'control-plane-upgraded' ? heedless(kind) : kind)),
      rules: [],
    },
  },
  'new certificates restart all members at once': {
    policy: {
      ...policy,
      kinds: policy.kinds.map((kind) => (kind.kind === 'etcd-certificates' ? restarting(kind) : kind)),
    },
  },
  'a restore does not count the members that it cannot see': unrefused('restore', 'restore.may-live'),
  'a restore does not ask whose the machines are': unrefused('restore', 'safety.foreign-host', 'change.name'),
  'a restore deletes the data that it replaces': {
    ports: (ports) => ({ ...ports, machines: eachMachine(ports, deletingAside) }),
  },
  'new keys sign before they are trusted': {
    policy: { ...policy, kinds: policy.kinds.map((kind) => (kind.kind === 'keys-moved' ? unproved(kind) : kind)) },
  },
  'certificates come from the other CA during a rotation': {
    ports: ({ vault, ...ports }) => ({
      ...ports,
      vault: { ...vault, etcdCa: async () => (await vault.otherEtcdCa()) ?? vault.etcdCa() },
    }),
  },
  'a backup from the future stands for all later ones': without('[ "$2" -le $(($(date +%s) + 300)) ]'),
  'the lock of a killed run stops renewals for ever': without('[ "${age#-}" -lt $limit ]'),
} satisfies Record<string, Mutation>;

/** Returns the step in a form that begins a rotation with its second pass. */
function unproved(step: Step): Step {
  return {
    ...step,
    bind: (params, on) => {
      const bound = step.bind(params, on);
      const apply: typeof bound.apply = async (world, view) => {
        await bound.apply(world, view);
        if (view.desired.keyRotation === undefined) await world.vault.moveKeyRotation({ pass: 'issue' });
      };
      return { ...bound, apply };
    },
  };
}

/** Returns a keelson in which one command lacks these refusals. */
export function unrefused(kind: Intent['kind'], ...codes: readonly ErrorCode[]): Mutation {
  const refusals: Policy['refusals'] = (view, intent) =>
    policy.refusals(view, intent).filter((found) => intent.kind !== kind || !codes.includes(found.code));
  return { policy: { ...policy, refusals } };
}

/** Returns a keelson whose scripts take this condition for true. */
function without(condition: string): Mutation {
  return { script: (text) => text.replace(condition, 'true') };
}

/** Returns a machine on which data that was put aside is removed at once. */
function deletingAside(machine: Machine): Machine {
  return {
    ...machine,
    bind: (binding) => {
      const host = machine.bind(binding);
      const run: typeof host.run = async (command, signal) => {
        const result = await host.run(command, signal);
        const [directory, from] = args(command);
        if (command.builder === 'put-aside') await host.run(removePaths([`${directory}/.etcd-before-${from}`]), signal);
        return result;
      };
      return { ...host, run };
    },
  };
}

/** Returns the step in a form that asks nobody else, and counts as done on a machine when it has been tried there. */
function heedless(step: Step): Step {
  const tried = new Set<string>();
  return {
    ...step,
    bind: (params, on) => {
      const bound = step.bind(params, on);
      const turn = JSON.stringify([params, on]);
      return {
        ...bound,
        judge: (view) => (tried.has(turn) ? { is: 'satisfied' } : bound.judge(view)),
        apply: (world, view) => {
          tried.add(turn);
          const { desired } = view;
          const members = desired.members.filter(({ host }) => host === on);
          const controlPlanes = new Map([...desired.controlPlanes].filter(([host]) => host === on));
          return bound
            .apply(world, { ...view, desired: { ...desired, members, controlPlanes } })
            .catch(() => undefined);
        },
      };
    },
  };
}

/** Returns a machine on which restored data always gets the same token, from which its ids follow. */
function withOneToken(machine: Machine): Machine {
  return {
    ...machine,
    bind: (binding) => {
      const host = machine.bind(binding);
      const run: typeof host.run = (command, signal) => {
        if (command.builder !== 'restore-member') return host.run(command, signal);
        const [program, ...rest] = command.argv;
        const argv = [program, ...rest.map((arg) => arg.replace(/^lab-[0-9a-f]+$/, 'lab'))] as const;
        const { mayBeLong, timeoutMs } = command;
        return host.run(writeCommand('restore-member', argv, { mayBeLong, timeoutMs }), signal);
      };
      return { ...host, run };
    },
  };
}

/** Returns an etcd whose snapshots are older than its last answers. */
function lagging(etcd: Ports['etcd'], sim: SimCluster): Ports['etcd'] {
  return {
    ...etcd,
    snapshot: async ({ host }) => {
      const data = sim.etcd.data(host);
      if (data === undefined) return { is: 'failed', reason: 'refused', message: 'there is no member' };
      const { bytes } = sim.etcd.snapshot({ ...data, log: data.log.slice(0, -3) });
      const content = Readable.from([bytes]);
      return { is: 'ok', value: { sizeBytes: bytes.length, content }, tookMs: 1 };
    },
  };
}

/** Returns the step in a form that has nothing to do as long as a member is to join. */
function afterJoins(step: Step): Step {
  return {
    ...step,
    bind: (params, on) => {
      const bound = step.bind(params, on);
      const waits = (view: View): boolean => view.desired.members.some(({ host }) => isToJoin(view, host));
      return { ...bound, judge: (view) => (waits(view) ? { is: 'satisfied' } : bound.judge(view)) };
    },
  };
}

/** Returns an etcd that takes a member although another one is missing, as it does with `--strict-reconfig-check=false`. */
function addingAnyway(etcd: Ports['etcd'], sim: SimCluster): Ports['etcd'] {
  return {
    ...etcd,
    memberAdd: async (endpoint, peerUrl, signal) => {
      const reply = await etcd.memberAdd(endpoint, peerUrl, signal);
      if (reply.is === 'ok' || reply.reason !== 'unhealthy-cluster') return reply;
      const id = sim.etcd.addLearner(endpoint.host, peerUrl);
      const listed = await etcd.members(endpoint, signal, { linearizable: true });
      if (id === null || listed.is === 'failed') return reply;
      return { ...listed, value: { id, members: listed.value.members } };
    },
  };
}

/** Returns the step in a form that starts etcd again, as if that disturbed nobody. */
function restarting(step: Step): Step {
  return {
    ...step,
    bind: (params, on) => {
      const bound = step.bind(params, on);
      return {
        ...bound,
        judge: (view) => {
          const check = bound.judge(view);
          return check.is === 'needed' ? { ...check, risk: 'safe' } : check;
        },
        apply: async (world, view) => {
          await bound.apply(world, view);
          const files = view.facts.hosts.get(on)?.files;
          const content = files?.is === 'known' ? files.value.text.get(paths.manifest) : undefined;
          if (content === undefined) return;
          await world.host.run(endStaticPod(paths.manifest, '/var/lib/etcd'), world.signal);
          await world.host.putFiles([{ path: paths.manifest, content, mode: '600' }], world.signal);
        },
      };
    },
  };
}
