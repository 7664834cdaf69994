import type { EngineDeps, EngineLimits } from '../../engine/types.ts';
import { machineViews } from '../../engine/views.ts';
import type { FactRef, HostFacts, View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { RunEvent } from '../../model/events.ts';
import type { Finding } from '../../model/finding.ts';
import { type Digest, type HostId, hostId, OPERATOR, type RunId, type StepId } from '../../model/ids.ts';
import type { Plan, PlannedStep, SafetyRule } from '../../plan/types.ts';
import type { LockHolder, WriteHost } from '../../ports/host.ts';
import type { Machine } from '../../ports/machine.ts';
import type { AppliedSettings, EtcdPhase } from '../../ports/vault.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { defineStep, type Risk, type Step, type StepVerdict } from '../../steps/lib/types.ts';
import { type ManualClock, manualClock } from '../manual-clock.ts';
import { type MemoryLockMachine, memoryLockHost, memoryLockMachine, unreachable } from '../memory-lock-host.ts';
import { portWith } from '../world.ts';
import { filesFact, machineFacts } from './facts.ts';
import { answering, silent } from './members.ts';
import { kubeCluster } from './nodes.ts';
import { goodFacts, hostFacts, known, openVault, scene } from './scene.ts';

/** A minimal fake machine for engine tests. It records completed writes, and can go down and come back. */
export interface FakeMachine {
  readonly id: HostId;
  up: boolean;
  /** Whether sshd accepts connections but still refuses all logins. */
  refuses?: boolean;
  bootId: string;
  readonly done: Set<string>;
  readonly lock: MemoryLockMachine;
}

/** The simulated outcome of one write. `hangs` never answers, `deaf` ignores an abort, and `lost-reply` takes effect but loses its reply. */
export type Fate = 'ok' | 'deaf' | 'no-effect' | 'lost' | 'lost-reply' | 'fails' | 'hangs' | 'lock-lost';

export interface FakeWorld {
  readonly clock: ManualClock;
  readonly machines: ReadonlyMap<HostId, FakeMachine>;
  /** A log of everything that happened, in order. Examples: `journal step.started a`, `on disk step.started a`, `write h1 a`, `read all`, `read h1.files`. */
  readonly trace: string[];
  readonly events: RunEvent[];
  /** Decides the result of each write. `attempt` counts the tries of the same write. */
  fate: (what: string, on: HostId, attempt: number) => Fate;
  /** How long a write takes on the fake clock. */
  writeMs: number;
  phase: EtcdPhase;
  /** Whether an API server answers. If not, a step that reads `kube` is never judged as done. */
  apiAnswers: boolean;
  /** Whether writing this event to the journal fails with a full disk. */
  journalFails: (event: RunEvent) => boolean;
  readonly deps: EngineDeps;
  readonly machine: (name: string) => FakeMachine;
  readonly writes: () => string[];
}

export interface FakeStep {
  on?: string;
  needs?: readonly string[];
  risk?: Risk;
  attempts?: number;
  settleMs?: number;
  /** Facts that the step reads besides its machine's files. */
  reads?: readonly FactRef[];
  blocked?: Finding;
  riskNow?: Risk;
  noteText?: string;
  /** Whether the step catches and ignores the machine's errors. Tests use this to check that a step cannot hide the loss of the lock. */
  hidesErrors?: boolean;
  /** The number of writes that the step makes. One by default. */
  writes?: number;
  /** Makes the step sleep for this many milliseconds before it writes. */
  waitsMs?: number;
  /** Makes the step wait until no other such step works. */
  takesTurn?: boolean;
}

interface ThingParams extends FakeStep {
  name: string;
}

/**
 * Returns a fake kind of step. It writes a marker to its machine, or to the vault for a step on the operator's computer, and is satisfied once the marker
 * exists.
 */
function thingKind(params: ThingParams): Step {
  return defineStep<ThingParams>({
    kind: `thing-${params.name}`,
    risk: params.risk ?? 'safe',
    attempts: params.attempts ?? 1,
    settleMs: params.settleMs ?? 1000,
    parse: (p) => p as ThingParams,
    stops: () => [],
    title: (p, on) => `do ${p.name} on ${on}`,
    reads: (p, on) => [
      ...(on === OPERATOR ? (['vault'] as const) : [{ on, fact: 'files' } as const]),
      ...(p.reads ?? []),
    ],
    judge: (p, view, on): StepVerdict => {
      if (p.blocked !== undefined) return { is: 'blocked', finding: p.blocked };
      const seen = p.reads?.includes('kube') !== true || liveCluster(view) !== null;
      if (seen && doneIn(view, on).has(p.name)) return { is: 'satisfied' };
      const change = { summary: `${p.name} is missing` };
      return { is: 'needed', changes: [change], ...(p.riskNow === undefined ? {} : { risk: p.riskNow }) };
    },
    apply: async (p, world, _view, on) => {
      if (p.noteText !== undefined) world.note(p.noteText);
      if (p.takesTurn) await world.takeTurn(async () => ({ atOnce: 1, shares: [] }));
      if (p.waitsMs !== undefined) await world.clock.sleep(p.waitsMs, world.idle);
      if (on === OPERATOR) await world.vault.saveTold(toldOf([p.name]));
      else {
        for (let i = 0; i < (p.writes ?? 1); i++) {
          const put = world.host.putFiles([{ path: p.name, content: '', mode: '600' }], world.signal);
          await (p.hidesErrors ? put.catch(() => {}) : put);
        }
      }
    },
  });
}

/** Returns the markers that fake steps have written: file names on a machine, or names of settings in the vault for the operator. */
function doneIn({ facts }: View, on: HostId): ReadonlySet<string> {
  const fact = on === OPERATOR ? facts.vault : facts.hosts.get(on)?.files;
  if (fact?.is !== 'known') throw new Error(`asked for an unknown fact of ${on}`);
  if ('at' in fact.value) return new Set(fact.value.at.keys());
  return new Set(fact.value.is === 'open' ? Object.keys(fact.value.told?.kubelet ?? {}) : []);
}

function toldOf(names: Iterable<string>): AppliedSettings {
  return { kubelet: Object.fromEntries([...names].map((name) => [name, true])), kubeProxy: {} };
}

export const fakeLimits: EngineLimits = {
  steps: 8,
  stepsPerHost: 4,
  hostReturnMs: 60_000,
  leftoverMs: 5000,
};

const { desired } = scene().view;

export interface FakeOptions {
  /** The cluster's phase when the run begins. `handed-over` by default. */
  phase?: EtcdPhase;
  hosts?: readonly string[];
  limits?: Partial<EngineLimits>;
  rules?: readonly SafetyRule[];
  locked?: readonly string[];
}

/** Returns a plan with these steps, and a fake world to run them in. */
export function fakeRun(
  steps: Readonly<Record<string, FakeStep>>,
  options: FakeOptions = {},
): { plan: Plan; world: FakeWorld } {
  const things = Object.entries(steps).map(([name, step]) => ({ name, ...step }));
  const kinds = things.map(thingKind);
  const planned = things.map((thing, index): PlannedStep => {
    const on = thing.on === 'operator' ? OPERATOR : hostId(thing.on ?? 'h1');
    return {
      id: thing.name as StepId,
      kind: kinds[index]?.kind ?? '',
      on,
      params: thing,
      title: `do ${thing.name} on ${on}`,
      risk: thing.risk ?? 'safe',
      changes: [],
      needs: (thing.needs ?? []) as StepId[],
      why: '',
    };
  });
  const digest = 'sha256:0' as Digest;
  const plan: Plan = { digest, intent: { kind: 'apply' }, basis: { config: digest, at: '' }, steps: planned };
  return { plan, world: fakeWorld(kinds, options) };
}

function fakeWorld(kinds: readonly Step[], options: FakeOptions): FakeWorld {
  const clock = manualClock();
  const names = options.hosts ?? ['h1', 'h2', 'h3'];
  const machines = new Map(
    names.map((name): [HostId, FakeMachine] => [
      hostId(name),
      { id: hostId(name), up: true, bootId: 'boot-1', done: new Set(), lock: memoryLockMachine(name) },
    ]),
  );
  const holder: LockHolder = {
    run: 'run-1' as RunId,
    command: 'apply',
    user: 'ann',
    operator: 'desk',
    operatorMachineId: 'm',
    operatorBootId: 'b',
    pid: 1,
    pidStart: '1',
    since: '',
    fence: 5,
  };
  const locked = (options.locked ?? names).map(hostId);
  for (const id of locked) Object.assign(machines.get(id)?.lock ?? {}, { fence: holder.fence, holder });

  const trace: string[] = [];
  const tries = new Map<string, number>();
  const operatorDone = new Set<string>();
  const world: FakeWorld = {
    clock,
    machines,
    trace,
    events: [],
    fate: () => 'ok',
    writeMs: 10,
    phase: options.phase ?? 'handed-over',
    apiAnswers: true,
    journalFails: () => false,
    machine: (name) => {
      const machine = machines.get(hostId(name));
      if (machine === undefined) throw new Error(`no machine ${name}`);
      return machine;
    },
    writes: () => trace.filter((line) => line.startsWith('write ')),
    get deps() {
      return deps;
    },
  };

  async function write(on: HostId, what: string, done: Set<string>, signal: AbortSignal): Promise<void> {
    trace.push(`write ${on} ${what}`);
    const attempt = (tries.get(what) ?? 0) + 1;
    tries.set(what, attempt);
    const fate = world.fate(what, on, attempt);
    await clock.sleep(world.writeMs, fate === 'deaf' ? undefined : signal);
    if (fate === 'hangs') await new Promise<never>(() => {});
    if (fate === 'lost' || machines.get(on)?.up === false) throw unreachable(on);
    if (fate === 'lock-lost') throw new KeelsonError('lock.lost', 'the lock is bob’s', { host: on });
    if (fate === 'fails') throw new KeelsonError('host.command-failed', `${what} failed`);
    if (fate !== 'no-effect') done.add(what);
    trace.push(`done ${on} ${what}`);
    if (fate === 'lost-reply') throw unreachable(on);
  }

  function factsOf({ id, up, bootId, done }: FakeMachine): HostFacts {
    if (!up) return hostFacts({}, { is: 'unknown', because: `${id} does not answer` });
    const files = filesFact(Object.fromEntries([...done].map((path) => [path, ''])));
    return hostFacts({ ...goodFacts(id), machine: machineFacts({ bootId }), files });
  }

  function view(): View {
    const all = [...machines.values()];
    return {
      desired: { ...desired, cluster: { ...desired.cluster, phase: world.phase } },
      facts: {
        hosts: new Map(all.map((machine) => [machine.id, factsOf(machine)])),
        etcd: known({
          endpoints: new Map(all.map(({ id, up }) => [id, up ? answering(0) : silent(0, 'unreachable')])),
        }),
        vault: known(openVault('handed-over', { told: toldOf(operatorDone) })),
        kube: known({ servers: new Map(), cluster: world.apiAnswers ? kubeCluster() : null }),
      },
    };
  }

  function machinePort(machine: FakeMachine): Machine {
    const lock = memoryLockHost(machine.lock, {
      before: (call) => {
        trace.push(`${call} ${machine.id}`);
        if (machine.refuses)
          throw new KeelsonError('host.auth', `${machine.id} refuses the login`, { host: machine.id });
        if (!machine.up) throw unreachable(machine.id);
      },
    });
    const refuse = async (): Promise<never> => {
      throw new Error('not in this fake');
    };
    const read = { id: machine.id, runAll: refuse };
    const bind = (): WriteHost => ({
      ...read,
      run: refuse,
      putArtefact: refuse,
      putFiles: async (files, signal) => {
        for (const file of files) await write(machine.id, file.path, machine.done, signal);
        return files.map(() => 'written' as const);
      },
    });
    return { id: machine.id, read, lock, bind };
  }

  async function readView(refs: readonly FactRef[] | 'all', _last: View | null, signal: AbortSignal): Promise<View> {
    signal.throwIfAborted();
    trace.push(
      `read ${refs === 'all' ? 'all' : refs.map((r) => (typeof r === 'string' ? r : `${r.on}.${r.fact}`)).join(' ')}`,
    );
    return view();
  }

  const ports = new Map([...machines].map(([id, machine]) => [id, machinePort(machine)]));
  const deps: EngineDeps = {
    cluster: 'lab',
    holder,
    locks: [...ports.values()].map((m) => m.lock),
    locked,
    machines: ports,
    view: view(),
    readView,
    views: machineViews,
    kinds,
    rules: options.rules ?? [],
    etcd: portWith('etcd'),
    kube: portWith('kube'),
    pki: portWith('pki'),
    vault: portWith('vault', {
      saveTold: (told) =>
        write(OPERATOR, Object.keys(told?.kubelet ?? {}).join(), operatorDone, new AbortController().signal),
    }),
    clock,
    random: portWith('random'),
    journal: {
      append: async (event) => {
        const name = 'step' in event ? `${event.type} ${event.step}` : event.type;
        trace.push(`journal ${name}`);
        await clock.sleep(1);
        if (world.journalFails(event))
          throw new KeelsonError('vault.write-failed', 'no space left on the journal’s disk');
        trace.push(`on disk ${name}`);
      },
      close: async () => {},
    },
    emit: (event) => world.events.push(event),
    limits: { ...fakeLimits, ...options.limits },
  };
  return world;
}
