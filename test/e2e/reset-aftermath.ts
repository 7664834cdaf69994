import { readdirSync } from 'node:fs';
import { expect } from 'vitest';
import type { Machine } from '../../lab/index.ts';
import { parseEvent } from './events.ts';
import type { TestCluster } from './harness.ts';
import type { Ran } from './keelson-process.ts';
import { networkOf, type Tree, treeOf } from './machine-state.ts';

const FOLDERS = ['/etc', '/usr', '/opt', '/var', '/srv'];
/** `NOISE` matches what a running system writes by itself. `FENCE` are the numbers that keep old runs out, which a reset leaves. */
const NOISE =
  /^\/(?:var\/log\/(?!pods|containers)|var\/lib\/(?:systemd|dpkg|apt|dbus|private)(?:\/|$)|var\/cache|var\/tmp|etc\/(?:resolv\.conf|mtab|\.pwd\.lock))/;
export const FENCE = ['/var/lib/keelson', '/var/lib/keelson/.flock', '/var/lib/keelson/fence', '/var/lib/keelson/last'];

export async function lookAt(machine: Machine): Promise<Tree> {
  return treeOf(machine, FOLDERS, ['/etc']);
}

/** Returns the paths that appeared, disappeared or changed. */
export function differences(before: Tree, after: Tree): string[] {
  const found: string[] = [];
  for (const path of new Set([...before.keys(), ...after.keys()])) {
    if (NOISE.test(path)) continue;
    const [old, now] = [before.get(path), after.get(path)];
    if (old === undefined) found.push(`${path} is left`);
    else if (now === undefined) found.push(`${path} is gone`);
    else if (old.type !== now.type || old.mode !== now.mode || old.owner !== now.owner || old.sha256 !== now.sha256)
      found.push(`${path} is not as it was`);
  }
  return found.sort();
}

/** Returns what is left of containers, their processes and mounts, and of the units. */
export async function stillThere(machine: Machine): Promise<string[]> {
  const script = [
    `ps -eo comm= | grep -E '^(etcd|kubelet|containerd|pause|runc)' | sort -u | sed 's/^/process /'`,
    `grep -E ' /(run/containerd|var/lib/(kubelet|containerd|etcd))' /proc/mounts | cut -d' ' -f2 | sed 's/^/mount /'`,
    `systemctl list-units --all --plain --no-legend 'keelson-2*' kubelet.service containerd.service | sed 's/ .*//; s/^/unit /'`,
  ].join('\n');
  const { stdout } = await machine.exec(['sh', '-c', script], { allowFailure: true });
  return stdout.split('\n').filter((line) => line !== '');
}

/**
 * Files that others make. Debian's scripts and units of haproxy and keepalived make some when they are switched on and off. The runtime makes the directory of
 * kernel modules where a machine has none, because kube-proxy's pod mounts it.
 */
const BY_OTHERS = /^\/(?:etc\/rc\d\.d\/[KS]01(?:haproxy|keepalived)|var\/lib\/haproxy\/dev\/log|usr\/lib\/modules) /;

/** The files and the network of each machine before keelson has touched it. */
export type Bare = readonly {
  readonly name: string;
  readonly address: string;
  readonly tree: Tree;
  readonly network: readonly string[];
}[];

export function lookAtBare(cluster: TestCluster): Promise<Bare> {
  return Promise.all(
    cluster.machines().map(async (one) => ({
      name: one.name,
      address: one.address,
      tree: await lookAt(one),
      network: await networkOf(one),
    })),
  );
}

/** Expects that a reset has left nothing of a Kubernetes cluster with a virtual IP, on the machines or in the vault. */
export async function expectBare(cluster: TestCluster, bare: Bare): Promise<void> {
  for (const { name, address, tree, network } of bare) {
    const machine = cluster.machine(name);
    const left = FENCE.map((path) => `${path} is left`);
    // Debian's own example configuration does not come back.
    const gone = name.startsWith('cp') ? ['/etc/haproxy/haproxy.cfg is gone'] : [];
    const found = differences(tree, await lookAt(machine)).filter((line) => !BY_OTHERS.test(line));
    expect(found, name).toEqual([...gone, ...left].sort());
    expect(await stillThere(machine), name).toEqual([]);
    expect(await networkOf(machine), name).toEqual(
      network.map((line) => line.replace(` ${address}/`, ` ${machine.address}/`)),
    );
  }
  expect(readdirSync(cluster.vault).filter((name) => name.endsWith('.age'))).toEqual([]);
}

/** Runs a reset, and kills it as soon as it has told this many lines about machines. */
export async function killedReset(cluster: TestCluster, lines: number): Promise<Ran> {
  let told = 0;
  const running = cluster.start(['reset', '--confirm', 'lab', '-o', 'json'], {
    onLine: (line) => {
      if (parseEvent(line)?.type !== 'step.note') return;
      told += 1;
      if (told === lines) running.kill('SIGKILL');
    },
  });
  return running.done;
}
