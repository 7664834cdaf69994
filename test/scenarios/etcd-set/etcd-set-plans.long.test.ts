import { describe, expect, it } from 'vitest';
import {
  apply,
  begun,
  cases,
  founded,
  planned,
  reset,
  restored,
  textOf,
  titles,
  WITH_BACKUPS,
  warned,
} from './etcd-set-cases.ts';

describe.each(cases)('$title of an etcd on Kubernetes', ({ from, to, befalls, steps }) => {
  it('is planned, done, and then nothing is left to do', async () => {
    const sim = await begun({ from, befalls });
    expect(titles(await planned(sim, to))).toEqual(steps);
    expect(await apply(sim, to)).toBe('done');
    expect(titles(await planned(sim, to))).toEqual([]);
    expect(sim.wrong).toEqual([]);
  });
});

describe('an etcd on Kubernetes', () => {
  it('without a quorum is not changed', async () => {
    const sim = await founded();
    for (const pod of ['etcd-0', 'etcd-1']) sim.wipe(pod);
    expect(await planned(sim, textOf({}))).toEqual(['set.quorum-lost']);
    expect(sim.wrong).toEqual([]);
  });

  it('is not founded again when all volumes are lost', async () => {
    const sim = await founded();
    for (const pod of ['etcd-0', 'etcd-1', 'etcd-2']) sim.wipe(pod);
    sim.pass(60);
    expect(await apply(sim, textOf({}))).toMatch(/set\./);
    expect(sim.wrong).toEqual([]);
  });

  it('gets no volumes of a class that does not exist, and comes back from one that makes none', async () => {
    const storage = (name: string) => textOf({ storage: `{ size: 8Gi, storageClass: ${name} }` });
    const sim = await founded(storage('slow'));
    expect(await planned(sim, storage('slov'))).toEqual(['set.storage-class']);
    expect(await apply(sim, storage('empty'))).toMatch(/^failed/);
    expect(await apply(sim, storage('slow'))).toBe('done');
    expect(titles(await planned(sim, storage('slow')))).toEqual([]);
    expect(sim.wrong).toEqual([]);
  });

  it('that lost a volume before its founding had ended is whole after two runs', async () => {
    const sim = await founded();
    sim.forgetFounding();
    sim.wipe('etcd-1');
    expect(titles(await planned(sim, textOf({})))[0]).toBe('forbid members to start without data');
    await apply(sim, textOf({}));
    expect(await apply(sim, textOf({}))).toMatch(/done/);
    expect(titles(await planned(sim, textOf({})))).toEqual([]);
    expect(sim.wrong).toEqual([]);
  });

  it('gets no certificates from the vault of another one', async () => {
    const text = textOf({ tls: '{ issuer: keelson }' });
    const sim = await founded(text);
    sim.swapVault();
    expect(await planned(sim, text)).toEqual(['vault.conflict', 'vault.conflict']);
  });

  it('with more members than nodes is planned with a warning', async () => {
    const sim = await founded();
    for (const pod of ['etcd-0', 'etcd-1']) sim.cordon(pod);
    expect(await warned(sim, textOf({ replicas: 5 }))).toEqual([]);
    expect(await warned(sim, textOf({ replicas: 7 }))).toEqual(['set.too-few-nodes']);
  });

  it('whose volumes would be of a default class that there is not is planned with a warning', async () => {
    const sim = await begun({ from: null });
    expect(await warned(sim, textOf({}))).toEqual([]);
    const annotations = { 'storageclass.kubernetes.io/is-default-class': 'false' };
    const metadata = { name: 'elastic', annotations };
    sim.kubectlApply([{ apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', metadata }]);
    expect(await warned(sim, textOf({}))).toEqual(['set.no-default-class']);
    expect(await warned(sim, textOf({ storage: '{ size: 8Gi, storageClass: fast }' }))).toEqual([]);
  });

  it.each([
    ['without TLS', '{ clients: false, peers: false }'],
    ['with cert-manager', '{ clients: true, peers: true }'],
    ['with certificates of keelson', '{ issuer: keelson }'],
  ])('is removed whole, %s, and can be founded again', async (_how, tls) => {
    const text = textOf({ tls });
    const sim = await founded(text);
    expect(await reset(sim, text)).toBe('done');
    expect(titles(await planned(sim, text, 'reset'))).toEqual([]);
    expect(titles(await planned(sim, text))).toContain('create StatefulSet etcd');
  });

  it('with backups can be changed without the vault, but for the backups', async () => {
    const sim = await founded(WITH_BACKUPS);
    sim.loseVault();
    expect(titles(await planned(sim, WITH_BACKUPS.replace('replicas: 3', 'replicas: 5')))).toContain(
      'add etcd-4 to etcd',
    );
    expect(await planned(sim, WITH_BACKUPS.replace('10.0.0.9', '10.0.0.10'))).toEqual(['vault.absent']);
    expect(await planned(sim, WITH_BACKUPS.replace('6h', '12h'))).toEqual(['vault.absent']);
  });

  it('gets the data of a backup, when it has an image for that', async () => {
    const sim = await founded(WITH_BACKUPS);
    expect(await restored(sim, WITH_BACKUPS)).toBe('done');
    expect(titles(await planned(sim, WITH_BACKUPS))).toEqual([]);
    expect(await restored(sim, textOf({}))).toBe('config.backup');
    expect(await restored(sim, WITH_BACKUPS.replace('v3.6.8', 'v3.5.32'))).toBe('backup.version');
    expect(sim.wrong).toEqual([]);
  });

  it('goes up one minor version at a time, and never back', async () => {
    const sim = await founded(textOf({}).replace('v3.6.8', 'v3.5.32'));
    expect(titles(await planned(sim, textOf({})))).toContain('restart etcd-0 with the new settings');
    const tooOld = await founded(textOf({}).replace('v3.6.8', 'v3.5.31'));
    expect(await planned(tooOld, textOf({}))).toEqual(['set.change']);
    const later = await founded();
    expect(await planned(later, textOf({}).replace('v3.6.8', 'v3.5.21'))).toEqual(['set.change']);
  });
});
