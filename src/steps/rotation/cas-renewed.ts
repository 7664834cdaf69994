import { goDurationSeconds } from '../../config/fields/duration.ts';
import { caTitles } from '../../desired/key-rotation.ts';
import { isIntermediate } from '../../model/ca-chain.ts';
import { parseCertificate } from '../../model/x509.ts';
import { type CaRenewal, dueCas } from '../../state/keys/ca-renewal.ts';
import { storeChain } from '../kubernetes/control-plane/company-ca.ts';
import { defineStep } from '../lib/types.ts';

const EFFECTS: Partial<Record<CaRenewal['name'], string>> = {
  'kubernetes-ca':
    'The next plans restart the kubelets, the control plane and the system pods. Afterwards, run keelson kubeconfig, and restart your own pods that use the API.',
  'etcd-ca': 'All members of etcd restart. Give its other clients new files from keelson certificates client.',
};

/** Stores new certificates for the keys of CAs in the vault. The keys stay, so all that they have signed stays valid. */
export const casRenewed = defineStep({
  kind: 'cas-renewed',
  risk: 'safe',
  title: () => 'renew the certificates of CAs in the vault',
  reads: () => ['vault'],
  judge: (_params, view) => {
    const due = dueCas(view);
    if (due.length === 0) return { is: 'satisfied' };
    const changes = due.map((one) => ({ summary: summaryOf(one, view.desired.config.spec.pki.caValidity) }));
    const effect = due.flatMap(({ name }) => EFFECTS[name] ?? []).join(' ');
    return { is: 'needed', changes, ...(effect === '' ? {} : { effect }) };
  },
  apply: async (_params, ctx, view) => {
    const validitySeconds = goDurationSeconds(view.desired.config.spec.pki.caValidity);
    for (const { name, held, named } of dueCas(view)) {
      const { key } = name === 'etcd-ca' ? await ctx.vault.etcdCa() : await ctx.vault.clusterKey(name);
      // The chain comes first, so that the vault never has a company's CA without it.
      if (name === 'kubernetes-ca' && named !== null) await storeChain(ctx, view.desired, key);
      await ctx.vault.renewCa(name, named ?? (await ctx.pki.renewCa({ validitySeconds }, { certificate: held, key })));
    }
  },
});

function summaryOf({ name, held, named }: CaRenewal, validity: string): string {
  const endOf = (ca: string): string => parseCertificate(ca).notAfter.slice(0, 10);
  if (named !== null)
    return `store the new certificate of ${caTitles[name]} from spec.pki; it expires on ${endOf(named)}`;
  const signer = isIntermediate(held) ? 'self-signed ' : '';
  return `give ${caTitles[name]} a new ${signer}certificate for the same key, valid for ${validity}; the present one is valid until ${endOf(held)}`;
}
