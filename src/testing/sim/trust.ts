import { createPublicKey } from 'node:crypto';
import { paths } from '../../desired/paths.ts';
import { excludedNames } from '../../model/authority.ts';
import type { HostId } from '../../model/ids.ts';
import { memoize } from '../../model/memoize.ts';
import { certificatesIn, isTrusted, publicHalvesIn } from '../../model/trusted.ts';
import { chainsTo, publicKeySha256, tryParseCertificate } from '../../model/x509.ts';
import { authorityIn, KUBECONFIG, KUBELET_CERTIFICATE, kubeletOf } from './kubelet.ts';
import type { SimMachine } from './machine.ts';

const PKI = '/etc/kubernetes/pki';

/** Whether a program with these CAs accepts a file with a leaf, which may be followed by the certificate of its issuer. */
export function isAccepted(shown: string, trusted: string): boolean {
  const leaf = tryParseCertificate(shown);
  // Go checks all names of a leaf against the constraints of the CA that it trusts.
  const allows = (ca: string): boolean => leaf !== null && excludedNames(ca, [leaf]).length === 0;
  if (certificatesIn(trusted).some((ca) => chainsTo(shown, ca) && allows(ca))) return true;
  const [, issuer] = certificatesIn(shown);
  return (
    issuer !== undefined &&
    chainsTo(shown, issuer) &&
    certificatesIn(trusted).some((ca) => chainsTo(issuer, ca) && allows(ca))
  );
}

/** The service accounts' keys with which an API server has started. */
export interface TokenKeys {
  /** The text of sa.pub. */
  accepts: string;
  /** The private key that signs. */
  signs: string;
}

export function tokenKeysOn({ files }: SimMachine): TokenKeys {
  return { accepts: files.get(`${PKI}/sa.pub`)?.content ?? '', signs: files.get(`${PKI}/sa.key`)?.content ?? '' };
}

/** Finds API servers and kubelets that refuse each other's certificates or tokens, in a cluster whose keys a rotation has touched. */
export function distrust(all: ReadonlyMap<HostId, SimMachine>, keys: ReadonlyMap<HostId, TokenKeys>): string[] {
  const servers = [...keys].flatMap(([id, tokens]) => {
    const machine = all.get(id);
    return machine?.files.has(paths.keyRotation) === true ? [[machine, tokens] as const] : [];
  });
  const text = ({ files }: SimMachine, path: string): string => files.get(path)?.content ?? '';
  // A file that is missing or damaged is another fault.
  const refuses = (cas: string, one: string): boolean =>
    tryParseCertificate(cas) !== null && tryParseCertificate(one) !== null && !isTrusted(one, cas);
  const found: string[] = [];
  for (const [server, { signs }] of servers) {
    for (const node of [...all.values()].filter((machine) => kubeletOf(machine) !== null)) {
      if (refuses(text(server, `${PKI}/ca.crt`), text(node, KUBELET_CERTIFICATE)))
        found.push(`the API server of ${server.id} refuses the kubelet of ${node.id}`);
      const isRefused =
        refuses(authorityIn(text(node, KUBECONFIG)), text(server, `${PKI}/apiserver.crt`)) ||
        refuses(text(node, `${PKI}/ca.crt`), text(server, `${PKI}/apiserver-kubelet-client.crt`));
      if (isRefused) found.push(`the kubelet of ${node.id} refuses the API server of ${server.id}`);
    }
    const signer = signerOf(signs);
    for (const [other, { accepts }] of servers)
      if (signer !== null && accepts !== '' && !publicHalvesIn(accepts).map(publicKeySha256).includes(signer))
        found.push(`the API server of ${other.id} refuses the tokens of that of ${server.id}`);
  }
  return found;
}

/** Returns the SHA-256 of a private key's public half; null when the text is no key. */
export const signerOf = memoize((key): string | null => {
  try {
    return publicKeySha256(createPublicKey(key).export({ type: 'spki', format: 'pem' }).toString());
  } catch {
    return null;
  }
});
