import { createCipheriv, createSecretKey, hkdfSync, type KeyObject, randomBytes } from 'node:crypto';
import { text } from 'node:stream/consumers';
import { armor, Decrypter, Encrypter } from 'age-encryption';
import { KeelsonError } from '../model/errors.ts';
import { reveal } from '../model/reveal.ts';
import { Secret } from '../model/secret.ts';
import type { AgeIdentity } from './identity.ts';

/** Throws `vault.recipient-invalid` for the first text that is not a valid recipient. */
export function checkRecipients(recipients: readonly string[]): void {
  const encrypter = new Encrypter();
  for (const recipient of recipients) {
    try {
      encrypter.addRecipient(recipient);
    } catch {
      throw new KeelsonError('vault.recipient-invalid', `${JSON.stringify(recipient)} is not an age recipient.`);
    }
  }
}

/** Returns an armored age file that any of the recipients can decrypt, with keelson or with the age tool. */
export async function seal(plaintext: Secret, recipients: readonly string[]): Promise<string> {
  const encrypter = new Encrypter();
  for (const recipient of recipients) encrypter.addRecipient(recipient);
  return armor.encode(await encrypter.encrypt(reveal(plaintext)));
}

export type Unsealed = { is: 'opened'; plaintext: Secret } | { is: 'not-for-us' } | { is: 'damaged' };

export async function unseal(armored: string, identity: AgeIdentity): Promise<Unsealed> {
  const { decrypter, reason } = decrypterOf(identity);
  try {
    // For anything but a stream, the library loads Node's whole `fetch`.
    const stream = ReadableStream.from([armor.decode(armored)]) as ReadableStream<Uint8Array>;
    return { is: 'opened', plaintext: new Secret(await text(await decrypter.decrypt(stream))) };
  } catch {
    return { is: reason() };
  }
}

/** Returns an age file that any of the recipients can decrypt. It is not armored, because it may be large. */
export async function sealStream(
  plain: AsyncIterable<Uint8Array>,
  recipients: readonly string[],
): Promise<AsyncIterable<Uint8Array>> {
  const encrypter = new Encrypter();
  for (const recipient of recipients) encrypter.addRecipient(recipient);
  let fileKey: Uint8Array = new Uint8Array();
  // This dummy recipient only captures the file key, which keelson needs to encrypt the payload itself. It adds nothing to the header.
  encrypter.addRecipient({
    wrapFileKey: (key) => {
      fileKey = key;
      return [];
    },
  });
  const empty = await encrypter.encrypt(new Uint8Array());
  return sealed(empty.subarray(0, empty.length - NONCE_BYTES - TAG_BYTES), fileKey, plain);
}

const NONCE_BYTES = 16;
const TAG_BYTES = 16;
const CHUNK_BYTES = 64 * 1024;
/** The number of encrypted parts that are joined for one write, about a megabyte, because many small writes take longer. */
const PARTS = 64;

/**
 * Encrypts as the age library does, but with OpenSSL's cipher: the library's cipher is written in JavaScript, and would take most of the time of a large
 * backup.
 */
async function* sealed(
  header: Uint8Array,
  fileKey: Uint8Array,
  plain: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const nonce = randomBytes(NONCE_BYTES);
  const encrypt = chunkCipher(createSecretKey(Buffer.from(hkdfSync('sha256', fileKey, nonce, 'payload', 32))));
  let parts: Uint8Array[] = [header, nonce];
  // The age format marks the last chunk in its nonce. So a full chunk is held back until it is clear whether more data follows.
  let chunk: Uint8Array[] = [];
  let length = 0;
  for await (const piece of plain) {
    for (let from = 0; from < piece.length;) {
      if (length === CHUNK_BYTES) {
        parts.push(...encrypt(chunk, false));
        chunk = [];
        length = 0;
      }
      const part = piece.subarray(from, from + CHUNK_BYTES - length);
      chunk.push(part);
      length += part.length;
      from += part.length;
    }
    if (parts.length < PARTS) continue;
    yield Buffer.concat(parts);
    parts = [];
  }
  yield Buffer.concat([...parts, ...encrypt(chunk, true)]);
}

/** Returns a function that encrypts the chunks one after the other. */
function chunkCipher(key: KeyObject): (chunk: readonly Uint8Array[], isLast: boolean) => Uint8Array[] {
  let count = 0;
  return (chunk, isLast) => {
    // The nonce has 11 bytes for the chunk's number, of which 6 are enough for any file, and one byte that marks the last chunk.
    const iv = Buffer.alloc(12);
    iv.writeUIntBE(count, 5, 6);
    iv[11] = isLast ? 1 : 0;
    count += 1;
    const cipher = createCipheriv('chacha20-poly1305', key, iv, { authTagLength: TAG_BYTES });
    const parts = chunk.map((part) => cipher.update(part));
    return [...parts, cipher.final(), cipher.getAuthTag()];
  };
}

/** Decrypts a file that {@link sealStream} has written. Damage after the header is detected only later: iterating over `plain` then throws. */
export async function unsealStream(
  sealed: AsyncIterable<Uint8Array>,
  identity: AgeIdentity,
): Promise<{ is: 'opened'; plain: AsyncIterable<Uint8Array> } | Exclude<Unsealed, { is: 'opened' }>> {
  const { decrypter, reason } = decrypterOf(identity);
  try {
    const stream = ReadableStream.from(sealed) as ReadableStream<Uint8Array>;
    return { is: 'opened', plain: await decrypter.decrypt(stream) };
  } catch {
    return { is: reason() };
  }
}

/** Returns a decrypter for the identity's keys. After a failed decryption, `reason` tells whether the file is for other recipients or is damaged. */
function decrypterOf(identity: AgeIdentity): { decrypter: Decrypter; reason: () => 'not-for-us' | 'damaged' } {
  const decrypter = new Decrypter();
  for (const key of identity.keys) decrypter.addIdentity(reveal(key));
  // This dummy identity detects a file for other recipients. The library tries identities in order, so it reaches this last one only if none of the user's keys
  // fits. Without it, the reason could be found only in the text of the library's error.
  let asked = false;
  decrypter.addIdentity({
    unwrapFileKey: () => {
      asked = true;
      return null;
    },
  });
  return { decrypter, reason: () => (asked ? 'not-for-us' : 'damaged') };
}
