import { expect, it } from 'vitest';
import { componentManifests } from '../../desired/components.ts';
import { hostId } from '../../model/ids.ts';
import { filesFact } from '../../testing/views/facts.ts';
import { scene } from '../../testing/views/scene.ts';
import { manifestChanges } from './manifest-changes.ts';

const PATH = componentManifests['kube-controller-manager'];

function removals(to: string, manifest: string): readonly string[] {
  const { view } = scene({
    hosts: [{ name: 'cp-0', address: '10.77.0.20', role: 'control-plane' }],
    spec: '  etcd: { topology: stacked }',
    facts: { all: { files: filesFact({ [PATH]: { content: manifest, mode: '600' } }) } },
  });
  return manifestChanges(view, hostId('cp-0'), to).flatMap(({ summary }) =>
    summary.startsWith('remove') ? [summary] : [],
  );
}

it('shows that the controller manager loses the directory of FlexVolume drivers with 1.36', () => {
  const mounted = '  volumes:\n  - name: flexvolume-dir\n';
  expect(removals('v1.36.3', mounted)).toEqual([expect.stringContaining(`the volume flexvolume-dir from ${PATH}`)]);
  expect([removals('v1.35.4', mounted), removals('v1.36.4', '  volumes: []\n')]).toEqual([[], []]);
});
