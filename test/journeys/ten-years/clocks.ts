import { globSync } from 'node:fs';
import { installPackages } from '../../../lab/prerequisites.ts';
import type { TestCluster } from '../../e2e/harness.ts';

const DAY_S = 86_400;
const LIBRARY = '/usr/lib/*/faketime/libfaketimeMT.so.1';

/** Sets the clocks of the machines and of the operator to this day of the cluster's life. Node and ssh follow libfaketime; this computer's clock stays. */
export async function moveToDay(cluster: TestCluster, day: number): Promise<void> {
  if (globSync(LIBRARY).length === 0) await installPackages(['libfaketime'], () => undefined);
  const [library = ''] = globSync(LIBRARY);
  Object.assign(cluster.environment, { LD_PRELOAD: library, FAKETIME: `+${day}d`, FAKETIME_DONT_FAKE_MONOTONIC: '1' });
  for (const machine of cluster.machines()) await machine.setClockAhead(day * DAY_S);
}

/** Returns the day of the cluster's life at this time, to the nearest day. */
export function dayOf(time: string): number {
  return Math.round((Date.parse(time) - Date.now()) / 1000 / DAY_S);
}
