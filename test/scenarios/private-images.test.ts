import { expect, it, onTestFinished, vi } from 'vitest';
import { SimMachine } from '../../src/testing/sim/machine.ts';
import { bareMachines } from '../../tools/tour/simulation.ts';
import { apply } from './sim/apply.ts';
import { shapeOf, subjectOf } from './sim/world.ts';

it('machines pass on public images, and get a private one only through SSH', async () => {
  const shape = shapeOf('stacked-1+1', 'bundle');
  const usual = subjectOf(shape);
  if (usual.software.source !== 'bundle') throw new Error('the shape has no bundle');
  const { directory, manifest } = usual.software.bundle;
  const shop = { name: 'ghcr.io/example/shop:1', version: '1', path: 'images/shop.tar', sha256: '5'.repeat(64) };
  const images = [...manifest.images, { ...shop, sizeBytes: 1000 }];
  const software = { ...usual.software, bundle: { directory, manifest: { ...manifest, images } } };
  const subject = { ...usual, software };
  const sim = bareMachines(subject);
  const placed = vi.spyOn(SimMachine.prototype, 'placeArtefact');
  onTestFinished(() => placed.mockRestore());

  await sim.clock.drive(apply(sim.process(), shape, { subject }));

  const sent = placed.mock.calls.map(([artefact]) => artefact).filter(({ path }) => path.endsWith('.tar'));
  const throughSsh = sent.filter((one) => !('peerAddress' in one) || one.peerAddress === undefined);
  expect(throughSsh.map(({ sha256 }) => sha256)).toEqual([shop.sha256, shop.sha256]);
  expect(sent.length).toBeGreaterThan(2);
});
