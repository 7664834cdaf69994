import { describe, expect, it } from 'vitest';
import { hostId } from '../../model/ids.ts';
import { manualClock } from '../../testing/manual-clock.ts';
import { answering, silent } from '../../testing/views/members.ts';
import { nodesView, stackedConfig } from '../../testing/views/stacked.ts';
import { done, worldWith } from '../../testing/world.ts';
import { etcdStarts } from './etcd-starts.ts';

const on = hostId('cp-1');
const BACK_OFF = String.raw`pods|E0104 09:57:01.000000 812 pod_workers.go:1324] "Error syncing pod, skipping" err="failed to \"StartContainer\" for \"etcd\" with CrashLoopBackOff: \"back-off 5m0s restarting failed container=etcd\"" pod="kube-system/etcd-cp-1"`;

/** Returns the seconds that keelson waits. The member last exited 10 s before the wait; `exitsAt` and `answersAt` are seconds of the wait. */
async function waited({ exitsAt = Infinity, answersAt = Infinity, kubeletSays = BACK_OFF }): Promise<number> {
  const clock = manualClock();
  const now = () => Math.floor(clock.monotonicMs() / 1000);
  const words = () => [
    `silent|etcd|${now() - (now() >= exitsAt ? exitsAt : -10)}`,
    'log|etcd|6|open /etc/kubernetes/pki/etcd/server.key: no such file or directory',
    kubeletSays,
  ];
  const run = async ({ builder }: { builder: string }) => done(builder === 'node-words' ? words().join('\n') : '');
  const world = worldWith({
    clock,
    host: { id: on, run, runAll: (commands) => Promise.all(commands.map(run)) },
    etcd: { status: async () => (now() >= answersAt ? answering(1) : silent(1)).status },
  });
  await clock.drive(etcdStarts(world, nodesView(stackedConfig({ source: 'preinstalled' })), on));
  return now();
}

describe('a member that has crashed before the run', () => {
  it('is not blamed for the old error, and may take the longest back-off', async () => {
    expect(await waited({ answersAt: 295 })).toBe(295);
  });

  it('is named as the cause when it exits again', async () => {
    await expect(waited({ exitsAt: 290 })).rejects.toMatchObject({
      code: 'etcd.ends',
      message: expect.stringContaining('server.key: no such file'),
    });
  });

  it('is left to the step’s check after two minutes, or after seven if the kubelet reports a back-off', async () => {
    expect(await waited({ kubeletSays: '' })).toBe(120);
    expect(await waited({})).toBe(420);
  });
});
