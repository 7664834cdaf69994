import type { X509Certificate } from 'node:crypto';
import type { EtcdEndpoint, ServedCertificate } from '../ports/etcd-admin.ts';
import { type CredentialsSource, type Dial, openTls, placeOf } from './connection.ts';
import { type Failed, failed } from './failure.ts';

/** The maximum length of a certificate chain that is read. No real chain is longer. */
const CHAIN_LIMIT = 10;

/**
 * Returns the certificate that a port serves. It opens a new connection, because etcd reloads its certificate files for each handshake. keelson presents its
 * client certificate, so that the member does not log a refused connection each time.
 */
export async function lookAtCertificate(
  endpoint: EtcdEndpoint,
  from: { dial: Dial; credentials: CredentialsSource },
  signal: AbortSignal,
): Promise<{ is: 'ok'; value: ServedCertificate } | Failed> {
  const opened = await openTls(endpoint, from, 'any', signal);
  if (opened.is === 'failed') return opened;
  const leaf = opened.socket.getPeerX509Certificate();
  // The end of the handshake has not been sent yet. Without it, older members log a warning for each look.
  opened.socket.on('error', () => undefined).destroySoon();
  if (leaf === undefined) return failed('other', `${placeOf(endpoint)} shows no certificate`);
  return { is: 'ok', value: { pem: leaf.toString(), chain: chainOf(leaf).map((c) => c.toString()) } };
}

function chainOf(leaf: X509Certificate): X509Certificate[] {
  const chain: X509Certificate[] = [];
  let last = leaf;
  while (chain.length < CHAIN_LIMIT) {
    const next = last.issuerCertificate;
    if (next === undefined || next.fingerprint256 === last.fingerprint256) break;
    chain.push(next);
    last = next;
  }
  return chain;
}
