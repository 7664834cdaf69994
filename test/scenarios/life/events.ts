import { keyWords } from '../../../src/desired/key-rotation.ts';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { Intent } from '../../../src/plan/types.ts';
import { withoutVersions } from '../../../src/testing/sim/vault-cache.ts';
import { age } from '../sim/ageing.ts';
import { apply } from '../sim/apply.ts';
import { noted, type Process, releaseLock, runOne } from '../sim/commands.ts';
import { type Fault, strike } from '../sim/fault.ts';
import { kubeadmReset } from '../sim/kubeadm-reset.ts';
import { renewing } from '../sim/renewing.ts';
import { reset } from '../sim/reset.ts';
import {
  type ApplyAct,
  applyUnderFire,
  type RestoreAct,
  restoreUnderFire,
  type UnderFire,
  underFire,
} from '../sim/under-fire.ts';
import { configOf, policy, subjectOf } from '../sim/world.ts';
import type { Takeover } from './desks.ts';
import { allListed, type Edit, edited, editLine } from './edits.ts';
import { type KeysEvent, keysKinds, withTheftOf } from './keys.ts';
import { always, type Kind, type Kinds, seconds } from './kind.ts';
import type { Life } from './life.ts';
import { checkOutage, checkOutageBackup, type OutageEvent, outageKinds } from './outage.ts';
import { checkStatus } from './status.ts';
import { beginTakingAway, goneMachines } from './take-away.ts';
import { checkUpkeep } from './use-watch.ts';
import { type UseEvent, useKinds } from './workloads.ts';
import { type WorldEvent, worldKinds } from './world.ts';

const HOURS = 12 * 3_600_000;
/** The timers fire after at most this many days: more often than certificates are due, and much less often than on real machines. */
const BETWEEN_TIMERS = 50;

/** A command that has an intent of its own. */
export interface RunAct extends UnderFire {
  is: 'run';
  intent: Exclude<Intent, { kind: 'adopt' | 'apply' | 'restore' | 'reset' | 'release' | 'revoke' | 'survivors' }>;
}

/** What an operator does, or what happens to the cluster, as plain data. */
export type LifeEvent =
  | { is: 'edit'; edit: Edit }
  | { is: 'take-back' }
  /** The operator at another computer goes on, with what he has there and what he takes over. */
  | { is: 'colleague'; at: string; takes: Takeover }
  /** The machines and the present directory become as keelson 0.3.0 leaves them, so there is no vault to fetch. */
  | { is: 'no-versions' }
  | ApplyAct
  | RestoreAct
  | RunAct
  /** `keelson certificates renew`. */
  | ({ is: 'renew' } & UnderFire)
  | { is: 'back-up' }
  | { is: 'fault'; fault: Fault }
  | { is: 'kubeadm-reset'; host: string }
  | { is: 'unlock' }
  /** `keelson restore --from-member`. */
  | { is: 'from-member' }
  /** `keelson reset` of the whole cluster, with which the life ends. */
  | ({ is: 'reset' } & UnderFire)
  | WorldEvent
  | UseEvent
  | KeysEvent
  | OutageEvent
  | { is: 'wait'; ms: number }
  | { is: 'age'; days: number };

const kinds: Kinds<LifeEvent> = {
  ...worldKinds,
  ...useKinds,
  ...keysKinds,
  ...outageKinds,
  edit: {
    // Nobody in a life installs a pod network of their own, so a cluster must begin with keelson's.
    fits: ({ shape, sim }, { edit }) =>
      isValid(edited(shape, edit)) &&
      (sim.vault.inventory !== null || !('changes' in edit) || edit.changes !== 'the pod network'),
    happens: (life, { edit }) => life.write(edited(life.shape, edit) ?? life.shape),
    line: ({ edit }) => editLine(edit),
  },
  'take-back': {
    fits: ({ shape, applied }) => shape !== applied,
    happens: (life) => life.write(life.applied),
    line: () => 'cluster.yaml is taken back to what was applied',
  },
  colleague: {
    fits: ({ sim }, { at }) => sim.desk !== at,
    happens: (life, { at, takes }) => life.changeDesk(at, takes),
    line: ({ at, takes }) =>
      `the operator at ${at} goes on, and takes over ${takes === 'cluster.yaml' ? 'cluster.yaml, but not the vault' : takes}`,
  },
  'no-versions': {
    fits: always,
    happens: ({ sim, newest }) => withoutVersions(sim, newest.vault),
    line: () => 'the vault has no versions yet',
  },
  apply: {
    fits: (life) => !isAnotherCluster(life),
    happens: async (life, act) => {
      const { sim, shape, mutation } = life;
      // A plan leaves out a worker that is down, even if it returns during the run.
      const wereUp = allListed(shape).every((host) => sim.answers(hostId(host)));
      const ended = await life.use.during(shape, () =>
        sim.clock.drive(applyUnderFire(sim, { shape }, act, mutation), HOURS),
      );
      if (wereUp && fire(act) === '' && act.rival === undefined) checkUpkeep(sim, shape, ended);
      await checkOutage(life, ended);
    },
    line: (act) => `keelson apply${(act.except ?? []).map((host) => ` --except ${host}`).join('')}${fire(act)}`,
  },
  restore: {
    fits: ({ restores }, { file }) => (file === undefined ? restores.hasBackup : restores.has(file)),
    happens: (life, act) => {
      life.hasRestored = true;
      life.backsUpSince = null;
      return restoreUnderFire(life.sim, life, { act, restores: life.restores, mutation: life.mutation });
    },
    line: (act) =>
      `keelson restore${act.file === undefined ? '' : ` ${act.file}`}${act.whole === true ? ', with its apply' : ''}${fire(act)}`,
  },
  run: {
    fits: ({ restores }, { intent }) => intent.kind !== 'put-back' || restores.begun,
    happens: async (life, act) => {
      const { sim, shape, restores, mutation, use } = life;
      const intent = act.intent.kind === 'rotate' ? await withTheftOf(life, act.intent) : act.intent;
      const run = async (process: Process, cancel: AbortSignal) => {
        const ports = (intent.kind === 'reboot' ? mutation.ofReboots?.(process.ports) : undefined) ?? process.ports;
        const options = { policy: mutation.policy ?? policy, intent, cancel };
        const ended = await noted(sim, process, intent.kind, apply({ ...process, ports }, shape, options));
        if (intent.kind === 'put-back' && ended.is === 'done') restores.over();
        const { stolen, keys } = sim.vault.keyRotation ?? {};
        const ca =
          stolen === true && ended.is === 'done' && intent.kind === 'rotate' ? keys?.get('kubernetes-ca') : undefined;
        if (ca !== undefined) life.stolenCas.add(ca.former.public);
        return ended;
      };
      await use.during(shape, () => sim.clock.drive(underFire(sim, act, mutation, run), HOURS));
    },
    line: (act) => `keelson ${commandOf(act.intent)}${fire(act)}`,
  },
  renew: {
    fits: (life) => life.sim.handedOver && !isAnotherCluster(life),
    happens: async ({ sim, shape, mutation, use }, act) => {
      const subject = renewing(sim, shape);
      const run = (process: Process, cancel: AbortSignal) =>
        runOne(sim, process, shape, { ...mutation, cancel, subject });
      await use.during(shape, () => sim.clock.drive(underFire(sim, act, mutation, run), HOURS));
    },
    line: (act) => `keelson certificates renew${fire(act)}`,
  },
  'back-up': {
    fits: always,
    happens: async (life) => {
      checkOutageBackup(life, await life.restores.save(await life.start(), life.shape));
    },
    line: () => 'keelson backup create',
  },
  'from-member': {
    fits: ({ sim }) => sim.handedOver && sim.etcd.serving().length === 0 && sim.etcd.raft.acknowledged() > 0,
    happens: async (life) => {
      const { sim, shape, restores, mutation } = life;
      const process = await life.start();
      const work = restores.run(process, shape, mutation.policy ?? policy, [...sim.destroyed], {
        file: '--from-member',
      });
      const ended = await sim.clock.drive(noted(sim, process, 'restore --from-member', work), HOURS);
      if (ended.is !== 'done' && !restores.begun) return;
      life.hasRestored = true;
      life.backsUpSince = null;
    },
    line: () => 'keelson restore --from-member',
  },
  reset: {
    fits: ({ sim }) => sim.handedOver,
    happens: async (life, act) => {
      const { sim, shape, mutation } = life;
      beginTakingAway(life);
      const command = underFire(sim, act, mutation, (process) => {
        const work = reset(process, subjectOf(shape), { hosts: [], except: goneMachines(life) });
        return noted(sim, process, 'reset', work);
      });
      await sim.clock.drive(command, HOURS);
    },
    line: (act) => `keelson reset${fire(act)}`,
  },
  unlock: {
    fits: ({ sim }) => [...sim.machines.values()].some(({ holder }) => holder !== null),
    happens: ({ sim }) => sim.clock.drive(releaseLock(sim, sim.desk)),
    line: () => 'keelson unlock',
  },
  fault: {
    fits: ({ sim, dead }, { fault }) =>
      !('host' in fault) ||
      (fault.is === 'replace'
        ? dead.includes(fault.host)
        : sim.machines.has(hostId(fault.host)) && !sim.destroyed.has(hostId(fault.host))),
    happens: (life, { fault }) => (fault.is === 'replace' ? life.replace(hostId(fault.host)) : strike(life.sim, fault)),
    line: ({ fault }) => faultLine(fault),
  },
  'kubeadm-reset': {
    fits: ({ sim, shape }, { host }) =>
      allListed(shape).includes(host) &&
      sim.machines.get(hostId(host))?.up === true &&
      !sim.destroyed.has(hostId(host)),
    happens: ({ sim }, { host }) => kubeadmReset(sim, host),
    line: ({ host }) => `${host}$ kubeadm reset --force`,
  },
  wait: { fits: always, happens: ({ sim }, { ms }) => sim.clock.advance(ms), line: ({ ms }) => `${seconds(ms)} pass` },
  age: {
    fits: always,
    happens: async (life, { days }) => {
      const { sim, watch, use, timers } = life;
      watch.end();
      use.pause();
      const step = timers.areSet ? BETWEEN_TIMERS : days;
      for (let left = days; left > 0; left -= step) await age(sim, Math.min(left, step), () => timers.renew());
      timers.backUp();
      watch.begin();
      use.resume();
      if (sim.handedOver) await checkStatus(life, false);
    },
    line: ({ days }) => `${days} days pass`,
  },
};

function kindOf<E extends LifeEvent>(event: E): Kind<E> {
  return kinds[event.is] as unknown as Kind<E>;
}

export function fits(life: Life, event: LifeEvent): boolean {
  return kindOf(event).fits(life, event);
}

export async function happens(life: Life, event: LifeEvent): Promise<void> {
  await kindOf(event).happens(life, event);
}

export function lineOf(event: LifeEvent): string {
  return kindOf(event).line(event);
}

/** Whether this checkout has no vault, and lists no machine of the cluster. It then describes another cluster, and a life has only one. */
export function isAnotherCluster({ sim, shape, newest }: Life): boolean {
  if (sim.vault.identity !== null || newest.vault.identity === null) return false;
  return !allListed(shape).some((host) => sim.machines.get(hostId(host))?.files.has(paths.record));
}

/** Whether such a cluster.yaml can be read: some fields need others. */
function isValid(shape: ReturnType<typeof edited>): boolean {
  try {
    // The simulation's bundle has only the images of the usual repository.
    const lacksImages = shape?.source === 'bundle' && shape.changed?.includes('the repository of images') === true;
    return shape !== null && !lacksImages && configOf(shape).spec.hosts.length > 0;
  } catch {
    return false;
  }
}

function commandOf(intent: RunAct['intent']): string {
  if (intent.kind === 'put-back') return 'restore --undo';
  if (intent.kind === 'discard-old') return 'restore --discard-old';
  if (intent.kind === 'prepare') return 'prepare';
  if (intent.kind === 'back-up') return 'backup create --to-targets';
  if (intent.kind === 'rotate') {
    const flags = (['undo', 'stolen'] as const).filter((flag) => intent[flag]).map((flag) => `--${flag}`);
    const alone = intent.encryption === true ? 'encryption-key' : 'etcd-ca';
    return ['rotate', ...(intent.keys?.map((name) => keyWords[name]) ?? [alone]), ...flags].join(' ');
  }
  return `reboot ${intent.which === 'named' ? intent.hosts.join(' ') : intent.which === 'all' ? '--all' : ''}`.trim();
}

function fire({ cuts, events, timed = [] }: UnderFire): string {
  const lines = [
    ...cuts.map(({ at, form, survived }) => `${form}${survived === true ? ', and it goes on,' : ''} at call ${at}`),
    ...events.map((event) => {
      const what =
        event.is === 'pause'
          ? `asleep for ${seconds(event.ms)}`
          : event.is === 'interrupt'
            ? 'Ctrl-C'
            : faultLine(event);
      return `${what} at call ${event.at}`;
    }),
    ...timed.map(({ afterMs, fault }) => `${faultLine(fault)} after ${seconds(afterMs)}`),
  ];
  return lines.length === 0 ? '' : ` (${lines.join('; ')})`;
}

function faultLine(fault: Fault): string {
  if (fault.is === 'power-off') return `${fault.host} has no power for ${seconds(fault.backMs)}`;
  if (fault.is === 'cut-off') return `${fault.host} is cut off from ${fault.from} for ${seconds(fault.ms)}`;
  if (fault.is === 'slow') return `${fault.host} is slow by ${seconds(fault.ms)}`;
  if (fault.is === 'drift') return `somebody on ${fault.host}: ${fault.drift}`;
  if (fault.is === 'kubectl') return `kubectl ${fault.verb} ${fault.host}`;
  if (fault.is === 'command-fails')
    return `${fault.builder} fails ${fault.times} times on ${fault.host} (${fault.fault})`;
  if (fault.is === 'destroy') return `${fault.host} burns down`;
  if (fault.is === 'replace')
    return `another machine takes the place of ${fault.host}, and keelson hosts trust --replace ${fault.host}`;
  if (fault.is === 'wipe') return `${fault.host} loses etcd’s data`;
  if (fault.is === 'unmount') return `the data disk of ${fault.host} is unmounted`;
  if (fault.is === 'in-kubeadm') return `${fault.what} when kubeadm on ${fault.host} comes to ${fault.place}`;
  if (fault.is === 'restart-leader') return `etcd’s leader has no power for ${seconds(fault.backMs)}`;
  return `the vault is ${fault.to}`;
}
