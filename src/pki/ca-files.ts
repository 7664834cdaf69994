import { readFile } from 'node:fs/promises';
import { derChildren, derTag, expectTag, readDer } from '../model/der.ts';
import { KeelsonError } from '../model/errors.ts';
import { cannotRead } from '../model/file-error.ts';
import { readPem, writePem } from '../model/pem.ts';
import { Secret } from '../model/secret.ts';
import { exportPrivateKey, readPrivateKey } from './keys.ts';

// Windows saves certificates as DER or as PKCS #7, and text with a byte order mark or in UTF-16.

/** Reads the certificates in a file of the user, and returns them as PEM. */
export async function readCertificateFile(file: string): Promise<string> {
  const bytes = await bytesOf(file, 'pki.certificate-unreadable');
  const blocks = (readPem(textOf(bytes)) ?? []).filter(({ label }) => ['CERTIFICATE', 'PKCS7'].includes(label));
  return (blocks.length > 0 ? blocks : [{ bytes }])
    .flatMap((block) => certificatesInDer(block.bytes))
    .map((der) => writePem('CERTIFICATE', der))
    .join('');
}

/** Reads a private key of the user, and returns it as kubeadm writes keys. */
export async function readKeyFile(file: string): Promise<Secret> {
  const text = new Secret(textOf(await bytesOf(file, 'pki.key-unreadable')));
  try {
    return exportPrivateKey(readPrivateKey(text));
  } catch {
    throw new KeelsonError('pki.key-unreadable', `${file} holds no unencrypted PEM private key.`, { where: file });
  }
}

async function bytesOf(file: string, code: 'pki.certificate-unreadable' | 'pki.key-unreadable'): Promise<Buffer> {
  try {
    return await readFile(file);
  } catch (error) {
    throw new KeelsonError(code, cannotRead(file, error), { where: file, cause: error });
  }
}

/** Files that were joined may have a byte order mark in the middle, or no newline between them. */
function textOf(bytes: Buffer): string {
  const text = bytes.toString(bytes[0] === 0xff && bytes[1] === 0xfe ? 'utf16le' : 'utf8');
  return text.replaceAll('\ufeff', '').replaceAll('----------BEGIN', '-----\n-----BEGIN');
}

/** The content decides the format, because Active Directory labels a PKCS #7 chain as CERTIFICATE. */
function certificatesInDer(der: Uint8Array): readonly Uint8Array[] {
  try {
    const [first, content] = derChildren(readDer(der));
    if (first?.tag === derTag.sequence) return [der];
    const signedData = derChildren(readDer(expectTag(content, 0xa0).content));
    return signedData.flatMap((field) => (field.tag === 0xa0 ? derChildren(field) : [])).map(({ raw }) => raw);
  } catch {
    return [];
  }
}
