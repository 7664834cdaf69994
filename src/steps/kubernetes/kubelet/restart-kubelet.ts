import { patienceOf } from '../../../config/patience.ts';
import { KUBELET } from '../../../desired/units.ts';
import { lastWords } from '../../../diagnosis/last-words.ts';
import { nodeWordsText } from '../../../diagnosis/node-words.ts';
import { askFact } from '../../../facts/probe.ts';
import { unitsProbe } from '../../../facts/services.ts';
import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { ifTold } from '../../../ports/answer.ts';
import { systemctl } from '../../../ports/commands/services.ts';
import type { World } from '../../../ports/world.ts';
import { factOf, isUp } from '../../../state/fact.ts';
import { restartReplacesPods } from '../../../state/pod-cgroup.ts';
import { letAnotherLead } from '../../etcd/leadership.ts';
import { must } from '../../lib/must.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { waitUntil } from '../../lib/wait.ts';
import { wordsOf } from '../kubeadm/kubeadm.ts';
import { podsReplaced } from './pods-replaced.ts';

/** How long a kubelet must run to count as started. A kubelet that rejects its configuration exits within a second. */
const STAYS_MS = 5_000;
/** After this many exits the wait ends early, so that a rollback comes before Kubernetes marks the node as NotReady. */
const EXITS = 3;
export const STARTS_MS = 60_000;
export const POLL_MS = 500;

/** Restarts a node's kubelet, which reads `config` at startup. Waits until the kubelet stays up, and until any pods that it has replaced run again. */
export async function restartKubelet(world: World, view: View, on: HostId, config: string): Promise<void> {
  const replaces = restartReplacesPods(view, on, config);
  if (replaces) await letAnotherLead(world, view, on);
  await must(world, systemctl('restart', [KUBELET]));
  await kubeletStays(world, view, on);
  if (replaces) await podsReplaced(world, view, on);
}

/**
 * Runs `restart`, which starts the kubelet with a new configuration at `path`. If that kubelet exits, the file gets its former content back, and the kubelet is
 * started with that. The function then rejects all the same.
 */
export async function withRollback(
  world: World,
  view: View,
  on: HostId,
  { path, restart }: { path: string; restart: () => Promise<void> },
): Promise<void> {
  const files = factOf(view, on, 'files');
  const [content, fact] = [files.text.get(path), files.at.get(path)];
  const wasUp = isUp(factOf(view, on, 'units').get(KUBELET));
  try {
    await restart();
  } catch (error) {
    const hasEnded = error instanceof KeelsonError && error.code === 'kubelet.ends';
    if (!hasEnded || !wasUp || content === undefined || fact?.is !== 'file') throw error;
    world.note(`restoring the previous ${path}`);
    await placeFiles(world, view, on, [{ path, content, mode: fact.mode }]);
    await must(world, systemctl('restart', [KUBELET]));
    const outcome = (await staysUp(world, view, on))
      ? 'It runs again with its previous configuration'
      : 'It exits with its previous configuration, too';
    throw new KeelsonError(error.code, `${error.message}. ${outcome}`, error.details);
  }
}

/** Rejects with `kubelet.ends` if the kubelet is known to be down, and does not come back. */
export async function refuseEndedKubelet(world: World, view: View, on: HostId): Promise<void> {
  const unit = (await ifTold(askFact(world.host, unitsProbe, view.desired, world.signal)))?.get(KUBELET);
  if (unit !== undefined && !isUp(unit)) await kubeletStays(world, view, on);
}

/**
 * Waits until a new process of the kubelet stays up. Rejects with `kubelet.ends`. A successful restart proves nothing, because a crash-looping kubelet also
 * looks healthy for a moment after each start.
 */
export async function kubeletStays(world: World, view: View, on: HostId): Promise<void> {
  if (await staysUp(world, view, on)) return;
  const words = await wordsOf(world, (text) => text);
  const said = lastWords(words?.complaints ?? []);
  const message = `the kubelet on ${on} does not stay up`;
  throw new KeelsonError('kubelet.ends', said === '' ? message : `${message}: ${said}`, {
    host: on,
    ...(words === null ? {} : { output: nodeWordsText(words) }),
  });
}

async function staysUp(world: World, view: View, on: HostId): Promise<boolean> {
  const before = factOf(view, on, 'units').get(KUBELET)?.mainPid ?? 0;
  const { starts } = patienceOf(view.desired.config);
  let runs = { pid: 0, since: 0 };
  let exits = { count: 0, isDown: false };
  world.note('waiting for the kubelet');
  const wait = { withinMs: STARTS_MS * starts, everyMs: POLL_MS, mayStop: false };
  const late = await waitUntil(world, wait, async () => {
    const units = await ifTold(askFact(world.host, unitsProbe, view.desired, world.signal));
    const unit = units?.get(KUBELET);
    const now = world.clock.monotonicMs();
    const pid = unit?.active === 'active' && unit.mainPid !== before ? unit.mainPid : 0;
    const isDown = unit?.sub === 'auto-restart';
    exits = { count: exits.count + Number(isDown && !exits.isDown), isDown };
    if (exits.count >= EXITS) return null;
    if (pid === 0 || pid !== runs.pid) runs = { pid, since: now };
    else if (now - runs.since >= STAYS_MS * starts) return null;
    return 'it does not stay up';
  });
  return late === null && exits.count < EXITS;
}
