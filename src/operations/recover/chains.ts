import { API_SERVER_CERTIFICATE } from '../../desired/node-certificates.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { isIntermediate } from '../../model/ca-chain.ts';
import type { HostId } from '../../model/ids.ts';
import { certificatesIn } from '../../model/trusted.ts';
import { publicKeySha256 } from '../../model/x509.ts';
import type { ClusterIdentity } from '../../ports/vault.ts';
import { textOn } from '../../state/fact.ts';

/** Finds the chains and anchors of the company's Kubernetes CAs. A CA whose chain no API server sends gets it from cluster.yaml at the next run. */
export function chainsOn(view: View, hosts: readonly HostId[]): Pick<ClusterIdentity, 'chains'> {
  const filesAt = (path: string) =>
    hosts.map((on) => {
      return certificatesIn(textOn(view, on, path) ?? '');
    });
  const anchors = filesAt(paths.trustedCas).flat();
  const chains = [...new Set(filesAt(paths.kubernetesCa).flat())].filter(isIntermediate).flatMap((ca) => {
    const anchor = anchors.find((one) => one !== ca && publicKeySha256(one) === publicKeySha256(ca));
    const served = filesAt(API_SERVER_CERTIFICATE).find((sent) => sent.includes(ca)) ?? [ca];
    return anchor === undefined ? [] : [{ chain: served.slice(served.indexOf(ca)).join(''), anchor }];
  });
  return chains.length === 0 ? {} : { chains };
}
