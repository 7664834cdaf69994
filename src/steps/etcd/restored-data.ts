import { manifestImage } from '../../render/manifest.ts';
import { factOf } from '../../state/fact.ts';
import { verdictFor } from '../lib/compare.ts';
import { defineStep } from '../lib/types.ts';
import { bringData, otherVersion, revisionBump } from './bring-data.ts';
import { makeManifest } from './etcd-member.ts';
import { type BackupParams, backupParams } from './restore.ts';

/**
 * Restores a backup into a new directory on the first member's machine, next to the member's current data. etcd keeps running meanwhile. If the machine cannot
 * store the data, the step fails before anything is stopped.
 */
export const etcdDataBrought = defineStep<BackupParams, BackupParams>({
  kind: 'etcd-data-brought',
  traits: { besideEtcd: true, restores: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 5_000,
  parse: backupParams,
  title: ({ createdAt }, on) => `copy the backup of ${createdAt} to ${on}`,
  reads: (_params, on) => [
    ...(['files', 'manifests', 'etcdData', 'images'] as const).map((fact) => ({ on, fact })),
    'vault',
  ],
  judge: ({ from, etcdVersion, restore }, view, on) => {
    if (view.desired.cluster.etcdClusterId !== from) return { is: 'satisfied' };
    if (factOf(view, on, 'etcdData').restored?.includes(restore) === true) return { is: 'satisfied' };
    const finding = otherVersion(factOf(view, on, 'manifests').running, on, etcdVersion);
    if (finding !== null) return { is: 'blocked', finding };
    const { dataDir } = view.desired.config.spec.etcd;
    return verdictFor([
      { summary: `restore it to a directory of its own in ${dataDir}; nothing is stopped before that is done` },
    ]);
  },
  apply: async ({ from, file, sha256, bytes, revision, etcdVersion, restore }, ctx, view, on) => {
    const { cluster, members } = view.desired;
    const member = members.find(({ host }) => host === on);
    const image = manifestImage((await makeManifest(ctx, view, on, 'running')).text);
    if (member === undefined || image === null) throw new Error(`${on} can have no member of etcd`);
    const token = `${cluster.name}-${ctx.random.hex(8)}`;
    const bump = revisionBump(Number(revision), ctx.clock.now());
    const data = { file, sha256, sizeBytes: Number(bytes), etcdVersion, bump, token, insteadOf: from, restore };
    await bringData(ctx, view, { member, members: [member], image }, data);
  },
});
