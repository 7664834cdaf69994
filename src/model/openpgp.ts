// Reads the little of OpenPGP (RFC 4880) that tells when a public key expires. No signature is verified: apt and rpm do that.

import { createHash } from 'node:crypto';

const [SIGNATURE, PUBLIC_KEY] = [2, 6];
const [CREATED, KEY_LIFETIME, ISSUER, ISSUER_FINGERPRINT] = [2, 9, 16, 33];

/** Returns when the last of the ASCII-armoured keys expires; null if one of them never does, or if the text is no key. */
export function keyExpiry(armoured: string): Date | null {
  try {
    const blocks = [...armoured.matchAll(/BLOCK-----\r?\n(?:.+:.*\r?\n)*\s*([\w+/\s]+)/g)];
    const ends = blocks.flatMap(([, text = '']) => endsOf(Buffer.from(text, 'base64')));
    return ends.length === 0 || ends.includes(Number.POSITIVE_INFINITY) ? null : new Date(Math.max(...ends) * 1000);
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
}

/** Returns the end of each primary key, in seconds since 1970. A key is extended by a newer signature of its own, so the newest of these counts. */
function endsOf(data: Buffer): number[] {
  const keys: { id: Buffer; created: number; signed: number; lifetime: number }[] = [];
  for (const { tag, body } of packetsOf(data)) {
    if (tag === PUBLIC_KEY) keys.push({ id: keyIdOf(body), created: body.readUInt32BE(1), signed: 0, lifetime: 0 });
    const key = keys.at(-1);
    // Signatures of version 4 with the types 0x10 to 0x13 certify the primary key.
    if (key === undefined || tag !== SIGNATURE || (body.readUInt16BE(0) & 0xfffc) !== 0x0410) continue;
    const hashed = subpacketsAt(body, 4);
    const unhashed = subpacketsAt(body, 6 + body.readUInt16BE(4));
    const issuer = hashed.get(ISSUER_FINGERPRINT) ?? hashed.get(ISSUER) ?? unhashed.get(ISSUER);
    if (issuer?.subarray(-8).equals(key.id) !== true) continue;
    const [signed = 0, lifetime = 0] = [CREATED, KEY_LIFETIME].map((type) => hashed.get(type)?.readUInt32BE(0));
    if (signed >= key.signed) Object.assign(key, { signed, lifetime });
  }
  return keys.map(({ created, lifetime }) => (lifetime === 0 ? Number.POSITIVE_INFINITY : created + lifetime));
}

/** Returns the id of a key of version 4: the last eight bytes of its fingerprint. */
function keyIdOf(key: Buffer): Buffer {
  const head = Uint8Array.of(0x99, key.length >> 8, key.length);
  return createHash('sha1').update(head).update(key).digest().subarray(-8);
}

function* packetsOf(data: Buffer): Generator<{ tag: number; body: Buffer }> {
  for (let next = 0; next < data.length;) {
    const head = data.readUInt8(next);
    const isNew = (head & 0x40) !== 0;
    const [at, length] = isNew ? lengthAt(data, next + 1) : oldLengthAt(data, next + 1, head & 3);
    next = at + length;
    yield { tag: isNew ? head & 0x3f : (head >> 2) & 0x0f, body: data.subarray(at, next) };
  }
}

/** Returns one of a signature's two sets of subpackets, by type. The set begins with its length. */
function subpacketsAt(signature: Buffer, from: number): ReadonlyMap<number, Buffer> {
  const found = new Map<number, Buffer>();
  const end = from + 2 + signature.readUInt16BE(from);
  for (let next = from + 2; next < end;) {
    const [at, length] = lengthAt(signature, next);
    next = at + length;
    found.set(signature.readUInt8(at) & 0x7f, signature.subarray(at + 1, next));
  }
  return found;
}

/** Reads a length of one, two or five bytes. Returns where the content begins, and its length. */
function lengthAt(data: Buffer, at: number): [number, number] {
  const first = data.readUInt8(at);
  if (first < 192) return [at + 1, first];
  return first === 255 ? [at + 5, data.readUInt32BE(at + 1)] : [at + 2, data.readUInt16BE(at) - 0xc000 + 192];
}

function oldLengthAt(data: Buffer, at: number, kind: number): [number, number] {
  if (kind === 0) return [at + 1, data.readUInt8(at)];
  return kind === 1 ? [at + 2, data.readUInt16BE(at)] : [at + 4, data.readUInt32BE(at)];
}
