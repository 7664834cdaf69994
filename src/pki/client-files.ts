import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { keepOutOfGit } from '../files/git-ignore.ts';
import { replaceFile } from '../files/replace.ts';
import { reveal } from '../model/reveal.ts';
import type { CertificatePair } from '../ports/issuer.ts';

export interface ClientFiles {
  ca: string;
  certificate: string;
  key: string;
}

/** Writes the files for a TLS client to a folder: its certificate, the key, and the certificate of the CA that it trusts. */
export async function writeClientFiles(
  folder: string,
  name: string,
  client: CertificatePair,
  ca: string,
): Promise<ClientFiles> {
  const files = {
    ca: join(folder, 'ca.crt'),
    certificate: join(folder, `${name}.crt`),
    key: join(folder, `${name}.key`),
  };
  await mkdir(folder, { recursive: true, mode: 0o700 });
  await keepOutOfGit(files.key);
  await replaceFile(files.ca, ca, { mode: 0o644 });
  // The key is written first. So when another program sees the new certificate, the matching key already exists.
  await replaceFile(files.key, reveal(client.key), { forced: true });
  await replaceFile(files.certificate, client.certificate, { mode: 0o644 });
  return files;
}
