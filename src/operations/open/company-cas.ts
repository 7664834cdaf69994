import type { ClusterConfig } from '../../config/schema.ts';
import { caFilesOf, companyCaNames } from '../../desired/company-ca.ts';
import type { NamedCa, OperatorFiles } from '../../desired/operator-files.ts';
import { orderedChain } from '../../model/ca-chain.ts';
import { asKeelsonError } from '../../model/errors.ts';
import { verifyPair } from '../../model/x509.ts';
import { readCertificateFile, readKeyFile } from '../../pki/ca-files.ts';
import { readPrivateKey, spkiSha256 } from '../../pki/keys.ts';
import type { CaFiles } from '../../ports/issuer.ts';
import { resolvePath } from './paths.ts';

/** Reads the company's CAs for Kubernetes. Never rejects: only a run that takes a CA into the vault needs its files. */
export async function readCompanyCas(config: ClusterConfig, folder: string): Promise<Pick<OperatorFiles, 'cas'>> {
  const cas: NonNullable<OperatorFiles['cas']> = {};
  for (const name of companyCaNames) {
    const files = caFilesOf(config, name);
    if (files !== undefined) cas[name] = await readCa(files, folder);
  }
  return Object.keys(cas).length === 0 ? {} : { cas };
}

async function readCa({ certificate, key }: CaFiles, folder: string): Promise<NamedCa> {
  const why = (error: unknown): string => asKeelsonError(error).message.replace(/\.$/, '');
  const found = await readCertificateFile(resolvePath(certificate, folder)).then(orderedChain, (error: unknown) => ({
    chain: '',
    problem: why(error),
  }));
  const keyProblem = await readKeyFile(resolvePath(key, folder)).then(
    (pem) =>
      verifyPair(found.chain, spkiSha256(readPrivateKey(pem))) ? null : `${key} is the key of another certificate`,
    why,
  );
  return keyProblem === null ? found : { ...found, keyProblem };
}
