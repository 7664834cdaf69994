import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { memoryFolder } from '../../test/memory-folder.ts';
import { chainsTo, parseCertificate } from '../model/x509.ts';
import { createIssuer } from '../pki/issuer.ts';
import { bannedAs, NO_HISTORY } from '../ports/history.ts';
import { manualClock } from '../testing/manual-clock.ts';
import { createVault } from './vault.ts';

const home = mkdtempSync(join(memoryFolder, 'keelson-ca-renewal-'));
afterAll(() => rmSync(home, { recursive: true }));

it('the vault takes a new certificate for the key of an expired CA, and no other', async () => {
  const clock = manualClock();
  const issuer = createIssuer({ clock });
  const spec = { commonName: 'ca', algorithm: 'ecdsa-p256', validitySeconds: 60 } as const;
  const [ofEtcd, ofNodes] = [await issuer.createCa(spec), await issuer.createCa(spec)];
  const leaf = await issuer.issue({ ...spec, commonName: 'leaf', ekus: ['clientAuth'], dns: [], ips: [] }, ofNodes);
  const open = () =>
    createVault({ folder: join(home, 'lab'), cluster: 'lab', identityFile: join(home, 'id'), recipients: [], clock });
  const ids = { clusterUid: '3f9a1c52-7a53-4a39-8a8e-7c6f5a1b2c3d', clusterToken: 'token' };
  await open().create({ ...ids, createdAt: clock.now().toISOString(), etcd: { phase: 'new' } });
  await open().storeEtcdCa(ofEtcd);
  await open().storeClusterKey('kubernetes-ca', { public: ofNodes.certificate, key: ofNodes.key });
  await clock.advance(120_000);

  const [forEtcd, forNodes] = [await issuer.renewCa(spec, ofEtcd), await issuer.renewCa(spec, ofNodes)];
  expect([chainsTo(forNodes, forNodes), chainsTo(leaf.certificate, forNodes)]).toEqual([true, true]);
  expect(Date.parse(parseCertificate(forNodes).notAfter)).toBe(clock.now().getTime() + 60_000);
  await expect(open().renewCa('kubernetes-ca', forEtcd)).rejects.toThrow('does not renew');
  await open().renewCa('kubernetes-ca', forNodes);
  await open().renewCa('etcd-ca', forEtcd);
  expect(await open().read()).toMatchObject({ caCertificate: forEtcd, rotation: { outright: true } });
  await open().endRotation();

  const state = await open().read();
  const history = (state.is === 'open' && state.identity.history) || NO_HISTORY;
  expect([(await open().clusterKey('kubernetes-ca')).public, (await open().etcdCa()).certificate]).toEqual([
    forNodes,
    forEtcd,
  ]);
  expect([history.rotations.length, bannedAs(history, forNodes), bannedAs(history, forEtcd)]).toEqual([2, null, null]);
});
