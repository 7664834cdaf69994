import { readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { parentPort, workerData } from 'node:worker_threads';
import { formerFaults, withFault } from '../../test/scenarios/life/former-faults.ts';
import type { Task } from './lives.ts';

// A thread of `tools/soak.ts`, which plays one life at a time. `workerData` names the fault that is planted in this thread's keelson.

const planted = workerData as string | undefined;
const former = formerFaults[planted ?? ''];
if (former !== undefined)
  registerHooks({
    load: (url, context, load) => {
      const loaded = load(url, context);
      return url.endsWith(`/src/${former.file}`)
        ? { ...loaded, source: withFault(readFileSync(new URL(url), 'utf8'), former) }
        : loaded;
    },
  });

// keelson is loaded only now, so that the hook sees its files.
const { play } = await import('./lives.ts');
parentPort?.on('message', (task: Task) => void play(task, planted).then((played) => parentPort?.postMessage(played)));
