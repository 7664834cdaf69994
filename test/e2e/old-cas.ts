import { sign } from 'node:crypto';
import { pathToFileURL } from 'node:url';
import type { Machine } from '../../lab/index.ts';
import { derChildren, readDer, readTime } from '../../src/model/der.ts';
import { readPem, writePem } from '../../src/model/pem.ts';

// Users' CAs are years old, and kubeadm copies a CA's notBefore into what it issues. Lab machines share this computer's clock, so their CAs begin earlier instead.

const CA_AGE_MS = 400 * 86_400_000;

/** The names of a cluster's first CAs. Those of a rotation end in a timestamp. */
const FIRST_CAS = ['kubernetes', 'front-proxy-ca', 'etcd-ca'];

/** The environment in which keelson makes old CAs. Its commands and plans stay as they are. */
export const WITH_OLD_CAS = {
  NODE_OPTIONS: `--import=${pathToFileURL(`${import.meta.dirname}/old-cas-preload.ts`).href}`,
} as const;

/** Moves notBefore back, in place, if `tbs` is the signed part of a cluster's first CA. Returns whether it is. */
export function backdate(tbs: Uint8Array): boolean {
  const text = (bytes?: Uint8Array): string => Buffer.from(bytes ?? []).toString('latin1');
  if (tbs[0] !== 0x30) return false;
  const [, , , issuer, validity, subject] = derChildren(readDer(tbs));
  const name = text(subject?.raw);
  if (
    validity === undefined ||
    name !== text(issuer?.raw) ||
    !FIRST_CAS.some((one) => name.endsWith(`${String.fromCharCode(one.length)}${one}`))
  )
    return false;
  const [notBefore] = derChildren(validity);
  const earlier = new Date(Date.parse(readTime(notBefore)) - CA_AGE_MS).toISOString();
  notBefore?.content.set(Buffer.from(earlier.slice(2).replaceAll(/[-:T]|\.\d+/g, '')));
  return true;
}

/** Backdates a CA that kubeadm or openssl has just made on a machine. Its key must be RSA, whose signatures all have the same length. */
export async function backdateOn(machine: Machine, path: string, keyPath = path.replace(/crt$/, 'key')): Promise<void> {
  const der = readPem(await machine.readFile(path))?.[0]?.bytes ?? new Uint8Array();
  const [tbs, , signature] = derChildren(readDer(der));
  if (tbs === undefined || signature === undefined || !backdate(tbs.raw)) throw new Error(`${path} is no first CA`);
  signature.content.set(sign('sha256', tbs.raw, await machine.readFile(keyPath)), 1);
  await machine.writeFile(path, writePem('CERTIFICATE', der));
}

/** Lets kubeadm make CAs with this configuration, and backdates them. `kubeadm init` keeps them. */
export async function makeOldCas(
  machine: Machine,
  config: string,
  directory: string,
  names: readonly string[],
): Promise<void> {
  for (const name of names) {
    await machine.exec(['kubeadm', 'init', 'phase', 'certs', name.replace('/', '-'), '--config', config]);
    await backdateOn(machine, `${directory}/${name}.crt`);
  }
}
