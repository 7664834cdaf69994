import { describe, expect, it } from 'vitest';
import { kubeadmPlaces } from '../../../src/testing/sim/kubeadm-places.ts';
import { liveAsTold } from '../life/play.ts';
import { inKubeadm } from '../sim/fault.ts';
import { shapeOf } from '../sim/world.ts';

// Tests each thing that can happen at every place inside kubeadm's init and joins. keelson has to judge right what is half done, and the same command has to
// make the cluster. An invariant of the simulation checks that no learner is left, and nothing else.

const runs = [
  { title: 'init of the first control plane', host: 'cp-0', places: kubeadmPlaces.init, shape: 'stacked-1+1' },
  { title: 'the join of a worker', host: 'worker-0', places: kubeadmPlaces.join, shape: 'stacked-1+1' },
  { title: 'the join of a second control plane', host: 'cp-1', places: kubeadmPlaces.join, shape: 'stacked-3+1' },
  {
    title: 'the join beside an external etcd',
    host: 'cp-1',
    places: ['certificates', 'manifests', 'registered'],
    shape: 'external-3+2+1',
  },
] as const;
/** The places that the join of a worker never comes to. */
const NEVER: Readonly<Record<string, readonly string[]>> = {
  'worker-0': ['download', 'certificates', 'manifests'],
};

describe.each(runs)('$title', ({ host, places, shape }) => {
  const never = NEVER[host] ?? [];
  const cases = places
    .filter((place) => !never.includes(place))
    .flatMap((place) => inKubeadm.map((then) => [place, then] as const));

  it.each(cases)('is finished when at “%s” it comes to: %s', async (place, then) => {
    const { violations, trace } = await liveAsTold({ seed: 7, shape: shapeOf(shape, 'preinstalled'), isNew: true }, [
      { is: 'fault', fault: { is: 'in-kubeadm', host, place, what: then, backMs: 8_000 } },
      { is: 'apply', cuts: [], events: [] },
    ]);
    expect(trace.join('\n')).toContain(`kubeadm on ${host} has come to ${place}`);
    expect(violations).toEqual([]);
  });
});
