import { buffer } from 'node:stream/consumers';
import { paths } from '../../../src/desired/paths.ts';
import { tarBytes } from '../../../src/files/tar.ts';
import { backupsIn, type SimBackup } from '../../../src/testing/sim/backup-job.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { backupIdentity, CONFIGURATION, DATABASE, NOTE } from '../../../src/vault/backup.ts';
import { wantedRecipients } from '../../../src/vault/recipients.ts';
import { sealStream } from '../../../src/vault/seal.ts';

/** Turns the backups that simulated machines have made into real ones. Encryption takes real time, so it happens between commands. */
export async function encryptKeptBackups(sim: SimCluster, identityFile: string): Promise<void> {
  for (const machine of sim.machines.values())
    for (const path of backupsIn(machine, paths.keptBackups)) {
      const { content = '', mtime = 0 } = machine.files.get(path) ?? {};
      if (!content.startsWith('{')) continue;
      const { note, configuration, snapshot }: SimBackup = JSON.parse(content);
      const parts = { [NOTE]: note, [CONFIGURATION]: configuration, [DATABASE]: Buffer.from(snapshot, 'base64') };
      const archive = tarBytes(
        Object.entries(parts).map(([name, part]) => ({ type: 'file', path: name, mode: 0o600, content: part })),
      );
      const sealed = await sealStream(archive, wantedRecipients(await backupIdentity(identityFile), []));
      machine.putFile(path, (await buffer(sealed)).toString('latin1'), '600', mtime);
    }
}
