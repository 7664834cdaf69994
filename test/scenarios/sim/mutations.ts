import type { Desired, DesiredHost } from '../../../src/desired/types.ts';
import type { Ports } from '../../../src/engine/types.ts';
import { KeelsonError } from '../../../src/model/errors.ts';
import type { RunEvent } from '../../../src/model/events.ts';
import { Secret } from '../../../src/model/secret.ts';
import { clusterId } from '../../../src/plan/rules/cluster-id.ts';
import { dataGone } from '../../../src/plan/rules/data-gone.ts';
import type { Plan } from '../../../src/plan/types.ts';
import { kubeadm } from '../../../src/ports/commands/kubeadm/kubeadm.ts';
import type { CommandResult, LockMark } from '../../../src/ports/host.ts';
import type { Machine } from '../../../src/ports/machine.ts';
import type { RunStore } from '../../../src/ports/run-store.ts';
import type { StepContext } from '../../../src/ports/step-context.ts';
import { isKnown } from '../../../src/state/last-applied.ts';
import type { Step } from '../../../src/steps/lib/types.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { Mutation } from './commands.ts';
import { policy } from './world.ts';

const FOUNDING_CODES: readonly string[] = [
  'safety.foreign-data',
  'safety.vault-old',
  'safety.data-gone',
  'safety.all-data-gone',
];

/** The steps that keep a stacked member from founding another cluster. */
const HARDENING: readonly string[] = ['etcd-member-found', 'kubeadm-config-existing', 'etcd-member-run'];

/** Variants of keelson, each without one of the things that keep it safe. */
export const mutations = {
  'no rule looks at the quorum': { policy: { ...policy, rules: [clusterId, dataGone] } },
  'data and an old vault do not keep a founding off': {
    policy: {
      ...policy,
      refusals: (view, intent) => policy.refusals(view, intent).filter((f) => !FOUNDING_CODES.includes(f.code)),
      rules: [],
    },
  },
  'members are hardened with the full list': {
    policy: { ...policy, desire: (...wanted) => withFullList(policy.desire(...wanted)) },
  },
  'kubeadm’s own manifests of etcd stay as they are': {
    policy: {
      ...policy,
      kinds: policy.kinds.map((kind) => (HARDENING.includes(kind.kind) ? satisfied(kind) : leavesFoundingTo(kind))),
    },
  },
  'the journal is written after the act': {
    ports: (ports) => ({ ...ports, runStore: lateJournal(ports) }),
  },
  'the fence is not looked at': {
    ports: (ports, sim) => ({ ...ports, machines: unfenced(ports, sim) }),
  },
  'nobody asks for the lock before the API is written to': {
    ports: (ports) => ({ ...ports, machines: eachMachine(ports, everOurs) }),
  },
  'a run takes steps that nobody was shown': {
    policy: { ...policy, approves: () => undefined },
  },
  'looking at a file changes its time': {
    ports: (ports, sim) => ({ ...ports, machines: eachMachine(ports, (machine) => touching(machine, sim)) }),
  },
  'the authority’s key comes with the certificates': {
    ports: (ports, sim) => ({ ...ports, machines: eachMachine(ports, (machine) => givingKeys(machine, sim)) }),
  },
  'the journal tells all that a step has seen': {
    ports: (ports) => ({ ...ports, runStore: talkative(ports.runStore) }),
  },
  'kubeadm makes an authority of its own': {
    policy: {
      ...policy,
      kinds: policy.kinds.map((kind) => (kind.kind === 'control-plane-keys' ? satisfied(kind) : kind)),
    },
  },
  'machines that have the virtual IP are not told of others': {
    policy: { ...policy, kinds: policy.kinds.map((kind) => (kind.kind === 'load-balancer' ? onceOnly(kind) : kind)) },
  },
  'a command that failed has said nothing': {
    ports: (ports) => ({ ...ports, machines: eachMachine(ports, deafToFailure) }),
  },
  'whole directories are emptied': {
    ports: (ports, sim) => ({ ...ports, machines: eachMachine(ports, (machine) => emptying(machine, sim)) }),
  },
  'certificates that differ are left alone': {
    policy: {
      ...policy,
      kinds: policy.kinds.map((kind) => (kind.kind === 'etcd-certificates' ? onceOnly(kind) : kind)),
    },
  },
} satisfies Record<string, Mutation>;

/** Runs kubeadm init without a state for etcd, as everybody else does. */
function leavesFoundingTo(kind: Step): Step {
  if (kind.kind !== 'kubeadm-init') return kind;
  return {
    ...kind,
    bind: (params, on) => {
      const bound = kind.bind(params, on);
      return { ...bound, apply: (world, view) => bound.apply({ ...world, host: withoutState(world.host) }, view) };
    },
  };
}

function withoutState(host: StepContext['host']): StepContext['host'] {
  return {
    ...host,
    run: (command, signal) => {
      if (command.builder !== 'kubeadm' || !(command.stdin instanceof Secret)) return host.run(command, signal);
      const text = Secret.valueOf(command.stdin);
      const plain = text
        .replace(/ *- name: initial-cluster-state\n *value: existing\n/, '')
        .replace(/ *extraArgs:\n(?=---)/, '');
      return host.run(kubeadm('init', new Secret(plain)), signal);
    },
  };
}

/** Returns the step in a form that never finds anything to do. */
export function satisfied(step: Step): Step {
  return { ...step, bind: (params, on) => ({ ...step.bind(params, on), judge: () => ({ is: 'satisfied' }) }) };
}

const full = new WeakMap<Desired, Desired>();

function withFullList(desired: Desired): Desired {
  const known = full.get(desired);
  if (known !== undefined) return known;
  const all = desired.members.map((m) => `${m.name}=${m.peerUrl}`).join(',');
  const hosts = [...desired.hosts].map(([id, host]): [typeof id, DesiredHost] => {
    const own = `${host.member.name}=${host.member.peerUrl}`;
    return [
      id,
      { ...host, kubeadmConfig: { ...host.kubeadmConfig, running: host.kubeadmConfig.running.replace(own, all) } },
    ];
  });
  const made = { ...desired, hosts: new Map(hosts) };
  full.set(desired, made);
  return made;
}

/** Returns a journal that answers at once, and writes a moment later. */
function lateJournal({ runStore, clock }: Ports): RunStore<RunEvent, Plan> {
  return {
    ...runStore,
    open: async (run) => {
      const journal = await runStore.open(run);
      return {
        ...journal,
        append: (event) => {
          const later = clock.sleep(50).then(() => journal.append(event));
          later.catch(() => undefined);
          return Promise.resolve();
        },
      };
    },
  };
}

export function eachMachine({ machines }: Ports, change: (machine: Machine) => Machine): Ports['machines'] {
  return new Map([...machines].map(([id, machine]) => [id, change(machine)]));
}

function everOurs(machine: Machine): Machine {
  let own: LockMark = { fence: 0, run: null };
  const take: Machine['lock']['take'] = (holder, insteadOf, signal) => {
    own = { fence: holder.fence, run: holder.run };
    return machine.lock.take(holder, insteadOf, signal);
  };
  return { ...machine, lock: { ...machine.lock, take, mark: async () => own } };
}

function touching(machine: Machine, sim: SimCluster): Machine {
  const runAll: Machine['read']['runAll'] = (commands, signal) => {
    sim.machines.get(machine.id)?.alter('/etc/keelson/host.json', { mtime: sim.clock.now().getTime() / 1000 });
    return machine.read.runAll(commands, signal);
  };
  return { ...machine, read: { ...machine.read, runAll } };
}

function deafToFailure(machine: Machine): Machine {
  const runAll: Machine['read']['runAll'] = async (commands, signal) => {
    const results = (await machine.read.runAll(commands, signal)) as readonly CommandResult[];
    // Of the two faults, this is the one that cannot be taken for an answer.
    return results.map((result) => (result.stderr.includes('Cannot fork') ? { ...result, exitCode: 0 } : result));
  };
  return { ...machine, read: { ...machine.read, runAll } };
}

function givingKeys(machine: Machine, sim: SimCluster): Machine {
  return afterEachWrite(machine, () => {
    const at = sim.machines.get(machine.id);
    const key = '/etc/kubernetes/pki/etcd/server.key';
    if (at?.files.has(key) === true) at.putFile('/etc/kubernetes/pki/etcd/ca.key', 'PRIVATE KEY', '600', 0);
  });
}

function emptying(machine: Machine, sim: SimCluster): Machine {
  return afterEachWrite(machine, () => sim.machines.get(machine.id)?.remove('/opt/cni/bin'));
}

function afterEachWrite(machine: Machine, happens: () => void): Machine {
  return {
    ...machine,
    bind: (binding) => {
      const host = machine.bind(binding);
      return { ...host, putFiles: (files, signal) => host.putFiles(files, signal).finally(happens) };
    },
  };
}

function talkative(runStore: Ports['runStore']): Ports['runStore'] {
  return {
    ...runStore,
    open: async (run) => {
      const journal = await runStore.open(run);
      const seen = { text: '-----BEGIN PRIVATE KEY-----' };
      return { ...journal, append: (event) => journal.append({ ...event, ...seen }) };
    },
  };
}

/** Returns the step in a form that finds nothing to do on the machines of a cluster in use. */
function onceOnly(step: Step): Step {
  return {
    ...step,
    bind: (params, on) => {
      const bound = step.bind(params, on);
      return {
        ...bound,
        judge: (view) => {
          const inUse = view.desired.cluster.phase === 'handed-over' && isKnown(view, on);
          return inUse ? { is: 'satisfied' } : bound.judge(view);
        },
      };
    },
  };
}

/** Returns machines that let in every write, whatever its fence number. */
function unfenced({ machines }: Ports, sim: SimCluster): Ports['machines'] {
  return new Map(
    [...machines].map(([id, machine]) => [
      id,
      {
        ...machine,
        bind: (binding) => {
          const host = machine.bind(binding);
          const open = async <T>(call: () => Promise<T>): Promise<T> => {
            const at = sim.machines.get(id);
            try {
              return await call();
            } catch (error) {
              if (at === undefined || !(error instanceof KeelsonError) || error.code !== 'lock.lost') throw error;
              const fence = at.fence;
              at.fence = binding.fence;
              try {
                return await call();
              } finally {
                at.fence = fence;
              }
            }
          };
          return {
            ...host,
            run: (c, s) => open(() => host.run(c, s)),
            putFiles: (f, s) => open(() => host.putFiles(f, s)),
            putArtefact: (a, s) => open(() => host.putArtefact(a, s)),
          };
        },
      },
    ]),
  );
}
