import { etcdSetObjects } from '../../../src/etcd-cluster/render/index.ts';
import { rng } from '../../../src/testing/sim/random.ts';
import { apply, configOf, found, planned, readyIn, reset, titles } from '../etcd-set/etcd-set-cases.ts';
import { happensToSet, newSetLife, restoredIn, type SetEvent, type SetLife, setFeatures } from './etcd-set-events.ts';
import { corrected, fileText, firstFile, type SetFile } from './etcd-set-file.ts';
import { endSetRotation } from './etcd-set-rotations.ts';

const MOST_COMMANDS = 10;
/** GitOps applies the rendered manifests before the first `apply` if the seed is a multiple of this number. */
const BEGUN_BY_GITOPS = 5;

/** How the life of an etcd on Kubernetes went. */
export interface SetLived {
  seed: number;
  first: SetFile;
  /** What has happened, up to the first broken invariant. */
  events: readonly SetEvent[];
  violations: readonly string[];
  /** How the commands ended with which the operator tried to repair the etcd. */
  trace: readonly string[];
}

/** Plays a seed's life. Only some features are on in each, so that rare combinations come up. */
export function liveSetSeed(seed: number): Promise<SetLived> {
  const r = rng(Math.imul(seed, 2_654_435_761) ^ 0x510e527f);
  const share = r.pick([0.2, 0.4, 0.6]);
  const on = Object.entries(setFeatures).flatMap(([name, draw]) =>
    name.startsWith('apply') || r.chance(share) ? [draw] : [],
  );
  let left = 3 + r.below(10);
  let draw = on[0];
  return live({ seed, first: firstFile(r) }, (life) => {
    left -= 1;
    // A life often repeats its last kind of event, because many faults need two of a kind.
    if (!r.chance(0.25)) draw = on[r.below(on.length)];
    return left < 0 ? undefined : draw?.(r, life);
  });
}

export function liveSetAgain(born: Pick<SetLived, 'seed' | 'first'>, events: readonly SetEvent[]): Promise<SetLived> {
  const left = [...events];
  return live(born, () => left.shift());
}

async function live(
  { seed, first }: Pick<SetLived, 'seed' | 'first'>,
  next: (life: SetLife) => SetEvent | undefined,
): Promise<SetLived> {
  const life = newSetLife(first);
  const { wrong } = life.sim;
  const events: SetEvent[] = [];
  if (seed % BEGUN_BY_GITOPS === 0) {
    life.sim.kubectlApply(etcdSetObjects(configOf(fileText(first))));
    life.sim.pass(30);
  }
  const trace = [await apply(life.sim, fileText(first))];
  for (let event = next(life); event !== undefined && wrong.length === 0; event = next(life)) {
    events.push(event);
    await happensToSet(life, event);
  }
  const stuck = wrong.length === 0 ? await heal(life, trace) : [];
  return { seed, first, events, trace, violations: [...wrong, ...stuck] };
}

/** Ends all faults, and does what the guide says until `apply` has nothing left to do. Returns what is still wrong then. */
async function heal(life: SetLife, trace: string[]): Promise<readonly string[]> {
  const { sim } = life;
  await happensToSet(life, { is: 'quota', on: false });
  await happensToSet(life, { is: 'nodes-back' });
  life.file = corrected(life.file);
  let failures = 0;
  for (let n = 0; n < MOST_COMMANDS; n += 1) {
    sim.pass(90);
    const text = fileText(life.file);
    const ended = await apply(sim, text);
    trace.push(`apply: ${ended}`);
    if (ended === 'nothing-to-do') {
      const rotation = life.file.tls.includes('keelson') ? await endSetRotation(sim, text) : null;
      if (rotation === null) return complaints(life);
      trace.push(`rotate: ${rotation}`);
      continue;
    }
    if (ended === 'done') continue;
    failures += 1;
    const hasQuorum = (await readyIn(sim)).length * 2 > life.applied[0].replicas;
    if (ended.includes('rotate.not-ready')) life.file = { ...life.file, tls: '{ issuer: keelson }' };
    // An upgrade cannot be taken back once all members have the new version.
    else if (ended.includes('set.change'))
      life.file = life.file === life.applied[0] ? { ...life.file, version: 'v3.6.8' } : life.applied[0];
    else if (ended.includes('set.volumes-gone')) trace.push(`reset: ${await reset(sim, text)}`);
    else if (ended.includes('restore.begun') || (failures > 1 && !hasQuorum)) {
      if (!life.mayNeedBackup) return [`quorum-kept: no data was lost, and only a backup helps after ${ended}`];
      trace.push(`restore: ${await restoredIn(life)}`);
    }
  }
  const [first = 'nothing'] = titles(await planned(sim, fileText(life.file)));
  return [`comes-to-its-end: ${trace.at(-1)}; the plan begins with: ${first}`];
}

/** Returns what `status` finds in an etcd that has nothing left to do. Simulated pods make no backups, so those are always late. */
async function complaints({ sim, file }: SetLife): Promise<readonly string[]> {
  const findings = await found(sim, fileText(file));
  return findings
    .filter((text) => !text.startsWith('backup.late'))
    .map((text) => `status-tells: nothing is left to do, and ${text}`);
}
