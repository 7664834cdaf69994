import { expect, it } from 'vitest';
import { paths } from '../../../desired/paths.ts';
import { goodLeaf, placed, someCa } from '../../../testing/views/certificates.ts';
import { file } from '../../../testing/views/facts.ts';
import { openVault, scene } from '../../../testing/views/scene.ts';
import { changes } from './changes.ts';

function told(caCertificate: string, more: object): readonly object[] {
  const { view } = scene({ vault: openVault('founding', { caCertificate: someCa.certificate }), ...more });
  return changes({ ...view, desired: { ...view.desired, caCertificate } }, { kind: 'apply' });
}

it('lets another CA take the place of the vault’s before the founding, but not under a control plane that stands', () => {
  expect(told(goodLeaf, {})).toEqual([]);
  const files = placed();
  const at = new Map([...files.at, [paths.manifest, file()]]);
  const standing = {
    hosts: [{ name: 'cp-0', address: '10.77.0.10', role: 'control-plane' }],
    spec: '  etcd: { topology: stacked }',
    facts: { 'cp-0': { files: { ...files, at } } },
  };
  expect(told(someCa.certificate, standing)).toEqual([]);
  expect(told(goodLeaf, standing)).toMatchObject([
    { code: 'change.ca', action: expect.stringContaining('keelson reset') },
  ]);
});
