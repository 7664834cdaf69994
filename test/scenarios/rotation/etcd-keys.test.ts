import { expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { runningCluster } from '../sim/founded.ts';
import { shapeOf } from '../sim/world.ts';

it.each([
  ['3', 'etcd-0'],
  ['stacked-3+1', 'cp-0'],
  ['external-3+1', 'etcd-0'],
])(
  'an etcd that keelson has made holds no key of keelson but the one that names its cluster (%s)',
  async (text, on) => {
    const sim = await runningCluster(shapeOf(text, 'preinstalled'), 1);
    const values = new Map(sim.etcd.data(hostId(on))?.log.map(({ key, value }) => [key, value] as const));
    const left = [...values].filter(([key, value]) => key.startsWith('keelson/') && value !== '');
    expect(left.map(([key]) => key)).toEqual(['keelson/cluster']);
  },
);
