import { goDurationSeconds } from '../../../config/fields/duration.ts';
import { caFilesOf, namedCa } from '../../../desired/company-ca.ts';
import { keyTitles, signerOf } from '../../../desired/key-rotation.ts';
import type { Desired } from '../../../desired/types.ts';
import { isIntermediate } from '../../../model/ca-chain.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { parseCertificate, tryParseCertificate } from '../../../model/x509.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import type { ClusterKey, ClusterKeyName } from '../../../ports/vault.ts';

/** Returns the plan's line for a CA that cluster.yaml names; null if keelson creates this key. */
export function companyCaChange(desired: Desired, name: ClusterKeyName): string | null {
  const ca = tryParseCertificate(namedCa(desired, name) ?? '');
  if (ca === null) return null;
  return `use ${ca.subject.text} as ${keyTitles[name]}, its key sealed; it expires on ${ca.notAfter.slice(0, 10)}`;
}

/** Reads the CA that cluster.yaml names; null if it names none. The chain is stored at once, so that the vault never has the CA without it. */
export async function takeCa(ctx: StepContext, desired: Desired, name: ClusterKeyName): Promise<ClusterKey | null> {
  const files = caFilesOf(desired.config, name);
  if (files === undefined) return null;
  const { certificate, key } = await ctx.pki.loadCa(files);
  if (certificate !== namedCa(desired, name))
    throw new KeelsonError('plan.stale', `${files.certificate} has changed since the plan was made`);
  if (name === 'kubernetes-ca') await storeChain(ctx, desired, key);
  return { public: certificate, key };
}

/** Stores the chain of the Kubernetes CA that cluster.yaml names. An existing anchor is kept, because pods and kubeconfigs have it. */
export async function storeChain({ pki, vault }: StepContext, desired: Desired, key: ClusterKey['key']): Promise<void> {
  const certificate = namedCa(desired, 'kubernetes-ca') ?? '';
  const { chains = [], files } = desired;
  const known = chains.find(({ chain }) => chain.startsWith(certificate));
  const anchor = known?.anchor ?? (await pki.crossSign(certificate, { certificate, key }));
  const chain = files.cas?.['kubernetes-ca']?.chain ?? '';
  await vault.storeChains([...chains.filter((one) => one !== known), { chain, anchor }]);
}

/** kubeadm counts the validity from its own start, by the machine's clock. */
const MARGIN_SECONDS = 600;

/** Returns the validity of a leaf that expires with a company's CA; null if the CA outlives a usual leaf. */
export function shortValidity(ctx: StepContext, desired: Desired, issuer: ClusterKeyName): number | null {
  const ca = signerOf(desired, issuer);
  return isIntermediate(ca) ? validityUnder(ctx, desired, ca) : null;
}

/** Returns the validity of a leaf that expires with this CA; null if the CA outlives a usual leaf. */
export function validityUnder({ clock }: StepContext, desired: Desired, ca: string): number | null {
  const left = Math.floor((Date.parse(parseCertificate(ca).notAfter) - clock.now().getTime()) / 1000) - MARGIN_SECONDS;
  return left > 0 && left < goDurationSeconds(desired.config.spec.pki.leafValidity) ? left : null;
}

/** Returns kubeadm's configuration for issuing certificates. By itself, kubeadm lets a leaf outlive its issuer. */
export function issuingConfig(ctx: StepContext, desired: Desired, on: HostId, issuer: ClusterKeyName): string {
  const [config = '', seconds] = [desired.controlPlanes.get(on), shortValidity(ctx, desired, issuer)];
  return seconds === null
    ? config
    : config.replace(/^certificateValidityPeriod: .*$/m, `certificateValidityPeriod: ${seconds}s`);
}
