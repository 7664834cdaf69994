import { readFileSync, writeFileSync } from 'node:fs';
import { expect, vi } from 'vitest';
import { moveToAnotherNetwork } from '../../../lab/relocation.ts';
import { survivesOutage } from '../../e2e/in-use/index.ts';
import { kubectl } from '../../e2e/nodes.ts';
import type { Case } from '../journey.ts';
import { settled } from '../settled.ts';
import { APPLY, CONFIRMED, endsWith, hasMark, mark, statusAdvises } from './advice.ts';

/** The backup from before the move. */
const BACKUP = 'before-move.backup';

export const moveCases: readonly Case[] = [
  {
    name: 'all machines move to another network while a worker is off, which follows later; then a backup from before the move is restored',
    run: (cluster) =>
      survivesOutage(cluster, async () => {
        const prefix = () => cluster.lab.gateway.replace(/\d+$/, '');
        const old = prefix();
        await cluster.keelsonEnds(0, ['backup', 'create', '--out', BACKUP]);
        await mark(cluster, 'after-backup');
        await cluster.machine('worker-0').powerOff();
        await moveToAnotherNetwork(cluster.lab);
        writeFileSync(cluster.configFile, readFileSync(cluster.configFile, 'utf8').replaceAll(old, prefix()));

        await statusAdvises(cluster, 'change.address', 'Run keelson apply');
        await endsWith(cluster, APPLY, 'host.unreachable', 'worker-0');
        expect(await hasMark(cluster, 'after-backup')).toBe(true);

        await cluster.machine('worker-0').boot();
        // Its services start first, and the control plane needs nearly a minute to miss its kubelet.
        const named = () => statusAdvises(cluster, 'change.address', 'Run keelson apply');
        await vi.waitFor(named, { timeout: 180_000, interval: 3_000 });
        await cluster.keelsonEnds(0, APPLY);
        await settled(cluster);

        await cluster.keelsonEnds(0, ['restore', BACKUP, ...CONFIRMED]);
        expect(await hasMark(cluster, 'after-backup')).toBe(false);
        const addresses = 'jsonpath={.items[*].status.addresses[?(@.type=="InternalIP")].address}';
        const known = await kubectl(cluster.machine('cp-0'), 'get', 'nodes', '-o', addresses);
        expect(new Set(known.split(' '))).toEqual(new Set(cluster.machines().map(({ address }) => address)));
      }),
  },
];
