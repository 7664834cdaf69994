import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { baseModules, CONNTRACK } from '../src/desired/node-system.ts';
import { attempt } from './command.ts';
import { isProgram } from './prerequisites.ts';

const BRIDGE_SYSCTLS = '/proc/sys/net/bridge';

/** Loads the kernel modules that a node needs, because a container cannot load them. If one fails to load, `keelson check` names it. */
export async function loadNodeModules(progress: (line: string) => void): Promise<void> {
  const filteredBridges = existsSync(BRIDGE_SYSCTLS);
  if (isProgram('modprobe')) await attempt(['modprobe', '--all', ...baseModules, CONNTRACK]);
  if (filteredBridges || !existsSync(BRIDGE_SYSCTLS)) return;
  // br_netfilter would begin to filter this computer's own bridges. Each machine has its own copy of these sysctls.
  for (const name of readdirSync(BRIDGE_SYSCTLS))
    if (name.startsWith('bridge-nf-call-')) writeFileSync(join(BRIDGE_SYSCTLS, name), '0\n');
  progress('this computer has now loaded the kernel module br_netfilter');
}
