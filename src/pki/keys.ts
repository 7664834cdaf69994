import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPair,
  generateKeyPairSync,
  type KeyObject,
} from 'node:crypto';
import { promisify } from 'node:util';
import { KeelsonError } from '../model/errors.ts';
import { reveal } from '../model/reveal.ts';
import { Secret } from '../model/secret.ts';
import type { KeyAlgorithm } from '../model/x509.ts';

export interface KeyPair {
  /** DER of the SubjectPublicKeyInfo. */
  spki: Uint8Array;
  /** PEM: SEC 1 `EC PRIVATE KEY` or PKCS#1 `RSA PRIVATE KEY`, as kubeadm writes them. */
  privateKey: Secret;
}

const generate = promisify(generateKeyPair);

/**
 * Generates a key pair. An RSA key is generated in Node's thread pool, because it takes a tenth of a second. A P-256 key is generated in the main thread,
 * because that is faster than the hand-over to the pool.
 */
export async function makeKeyPair(algorithm: KeyAlgorithm): Promise<KeyPair> {
  const pair = algorithm === 'ecdsa-p256' ? makeEcdsa() : await makeRsa();
  return { spki: new Uint8Array(pair.publicKey), privateKey: new Secret(pair.privateKey) };
}

/** Parses a PEM private key, or throws `pki.key-unreadable`. Encrypted keys are refused, because nobody can enter a passphrase in the middle of a run. */
export function readPrivateKey(pem: Secret): KeyObject {
  try {
    return createPrivateKey(reveal(pem));
  } catch {
    // The cause is left out: OpenSSL's messages do not help here, and an error must never contain a key.
    throw new KeelsonError(
      'pki.key-unreadable',
      'keelson cannot read a private key: the key is not valid PEM, or it has a passphrase.',
    );
  }
}

/** Returns the key in the format that kubeadm writes, whatever format it had before. */
export function exportPrivateKey(key: KeyObject): Secret {
  const type = key.asymmetricKeyType === 'rsa' ? 'pkcs1' : key.asymmetricKeyType === 'ec' ? 'sec1' : 'pkcs8';
  return new Secret(key.export({ type, format: 'pem' }).toString());
}

/** Returns the same digest as `publicKeySpkiSha256` of a certificate with this key. */
export function spkiSha256(privateKey: KeyObject): string {
  const spki = createPublicKey(privateKey).export({ type: 'spki', format: 'der' });
  return createHash('sha256').update(spki).digest('hex');
}

function makeEcdsa(): { publicKey: Buffer; privateKey: string } {
  return generateKeyPairSync('ec', {
    namedCurve: 'P-256',
    publicKeyEncoding: { type: 'spki', format: 'der' },
    privateKeyEncoding: { type: 'sec1', format: 'pem' },
  });
}

function makeRsa(): Promise<{ publicKey: Buffer; privateKey: string }> {
  return generate('rsa', {
    modulusLength: 2048,
    publicKeyEncoding: { type: 'spki', format: 'der' },
    privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
  });
}
