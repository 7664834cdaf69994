import { encryptionFile, serialOf } from '../../desired/encryption.ts';
import type { Ports } from '../../engine/types.ts';
import { parseTexts } from '../../facts/files.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { runRead } from '../../ports/answer.ts';
import { readSecretFiles } from '../../ports/commands/files/files.ts';
import type { EncryptionRecord } from '../../ports/encryption.ts';
import { factIfKnown } from '../../state/fact.ts';
import { encryptionFilesIn } from '../../state/keys/encrypting-servers.ts';
import { parseEncryptionText } from '../../vault/records.ts';

/** Returns the encryption configuration files on the control planes, the newest first. */
export function encryptionFilesOn({ desired, facts }: View): readonly { on: HostId; path: string }[] {
  const found = [...desired.controlPlanes.keys()].flatMap((on) => {
    const files = factIfKnown(facts, on, 'files');
    return files !== undefined ? encryptionFilesIn(files).map((path) => ({ on, path })) : [];
  });
  return found.toSorted((a, b) => (serialOf(b.path) ?? 0) - (serialOf(a.path) ?? 0));
}

/**
 * Reads the keys for encryption at rest from the control planes. If their configurations differ, the newest one gives the current state, because a key rotation
 * finishes one stage before it begins the next. Retired keys come from what is left of the old vault (`remains`). Backups stay usable even without the old
 * vault, because each backup contains its own keys.
 */
export async function recoverEncryption(
  view: View,
  { machines }: Ports,
  remains: EncryptionRecord | undefined,
  signal: AbortSignal,
): Promise<{ encryption?: EncryptionRecord }> {
  const files = encryptionFilesOn(view);
  const [latest] = files;
  const records: EncryptionRecord[] = [];
  for (const { on, path } of files) {
    const machine = machines.get(on);
    const stdout = machine === undefined ? '' : (await runRead(machine.read, readSecretFiles([path]), signal)).stdout;
    const record = parseEncryptionText(parseTexts(stdout).get(path) ?? '');
    if (record !== null && encryptionFile(record.state) === path) records.push(record);
  }
  if (latest === undefined) return remains === undefined ? {} : { encryption: remains };
  const [first] = records;
  if (first === undefined || first.state.serial !== serialOf(latest.path))
    throw new KeelsonError(
      'recover.key-missing',
      `the encryption configuration ${latest.path} is damaged on every control plane that has it`,
      {
        host: latest.on,
        action: `Restore that file on ${latest.on} from a backup, then run the same command again.`,
      },
    );
  const keys = new Map([...(remains === undefined ? [] : [remains]), ...records].flatMap((one) => [...one.keys]));
  const other = records.flatMap((one) =>
    [...one.keys].filter(([name, key]) => key.sha256() !== keys.get(name)?.sha256()),
  )[0];
  if (other !== undefined)
    throw new KeelsonError(
      'recover.keys-differ',
      `the control planes have different encryption keys under the same name, ${other[0]}`,
      {
        action:
          'Compare the files /etc/kubernetes/pki/encryption-*.yaml of all control planes. Replace the file that has the wrong key with a correct copy, then run the same command again.',
      },
    );
  return { encryption: { state: first.state, keys } };
}
