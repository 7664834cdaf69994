import { resolve } from 'node:path';
import { memberHosts } from '../../config/members.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import { memberUrls } from '../../desired/members.ts';
import { KeelsonError } from '../../model/errors.ts';
import { cannotWrite } from '../../model/file-error.ts';
import { parseCertificate } from '../../model/x509.ts';
import { type ClientFiles, writeClientFiles } from '../../pki/client-files.ts';
import { createIssuer } from '../../pki/issuer.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Issuer } from '../../ports/issuer.ts';
import type { Vault } from '../../ports/vault.ts';
import type { OpenOptions } from '../open/context.ts';
import { systemClock } from '../open/local.ts';
import { openVault } from '../open/ports.ts';
import { locateNewest } from '../vault/with-vault.ts';
import { validitySeconds } from './validity.ts';

export interface EtcdClientRequest {
  /** The client's name in the certificate, and in the names of the files. */
  name: string;
  /** The certificate's validity, as a Go duration. By default `spec.pki.leafValidity`. */
  validity?: string;
  /** The directory for the files; by default `CLUSTER-etcd` in the working directory. */
  out?: string;
}

export interface EtcdClientReport extends ClientFiles {
  cluster: string;
  name: string;
  endpoints: readonly string[];
  /** The expiry time of the certificate, in ISO 8601. */
  expiresAt: string;
}

export interface EtcdClientSources {
  config: ClusterConfig;
  vault: Pick<Vault, 'etcdCa' | 'otherEtcdCa' | 'lentClient'>;
  issuer: Pick<Issuer, 'issue'>;
  clock: Clock;
}

/** Opens the configuration and the vault that `options` names, and calls {@link makeEtcdClient}. */
export async function openEtcdClient(options: OpenOptions, request: EtcdClientRequest): Promise<EtcdClientReport> {
  const located = await locateNewest(options);
  const clock = systemClock;
  return makeEtcdClient(
    { config: located.config, vault: openVault(located), issuer: createIssuer({ clock }), clock },
    request,
  );
}

/** Issues a certificate for a client of etcd, and writes it with its key and the CA's certificate. */
export async function makeEtcdClient(
  { config, vault, issuer, clock }: EtcdClientSources,
  { name, validity, out }: EtcdClientRequest,
): Promise<EtcdClientReport> {
  if (!/^[A-Za-z0-9](?:[A-Za-z0-9._-]{0,62}[A-Za-z0-9])?$/.test(name))
    throw new KeelsonError('usage', `${JSON.stringify(name)} is not a valid name for a client`, {
      action: 'Use up to 64 letters and digits, with . _ - only between them.',
    });
  const { pki, etcd } = config.spec;
  const trusted = await vault.etcdCa();
  // If the key of etcd's old CA is lost, the new CA issues the certificate. etcd members accept it after pass 1 of the CA rotation.
  const ca = ((await vault.lentClient())?.signs === true ? await vault.otherEtcdCa() : null) ?? trusted;
  const authority = { name: 'etcd’s CA', certificate: ca.certificate };
  const pair = await issuer.issue(
    {
      commonName: name,
      ekus: ['clientAuth'],
      dns: [],
      ips: [],
      algorithm: pki.algorithm,
      validitySeconds: validitySeconds(validity, pki.leafValidity, authority, clock),
    },
    ca,
  );
  const cluster = config.metadata.name;
  const folder = resolve(out ?? `${cluster}-etcd`);
  const files = await writeClientFiles(folder, name, pair, trusted.certificate).catch((error: unknown) => {
    if (error instanceof KeelsonError) throw error;
    throw new KeelsonError('usage', cannotWrite(folder, error), {
      where: folder,
      action: 'Choose a directory with --out where you may write.',
      cause: error,
    });
  });
  const endpoints = memberHosts(config).map(({ address }) => memberUrls(address, etcd.ports).clientUrl);
  return { cluster, name, ...files, endpoints, expiresAt: parseCertificate(pair.certificate).notAfter };
}
