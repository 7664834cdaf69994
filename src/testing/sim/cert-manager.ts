import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeStore } from './kube-store.ts';

interface CertificateSpec {
  secretName: string;
  isCA?: boolean;
  issuerRef: { kind: string; name: string };
  secretTemplate: { labels: Readonly<Record<string, string>> };
}

const ISSUER = 'cert-manager.io/issuer-name';

/**
 * Simulates cert-manager. It reissues a certificate when its Secret is missing, when the Secret is from another issuer, or on request. Like the real one, it
 * does not reissue when the CA has changed.
 */
export class CertManager {
  readonly #store: KubeStore;
  readonly #others = new Map<string, string>();
  #made = 0;

  /** Ready-made CA certificates. Each time a new CA is needed, the next one in this list is used. */
  readonly #authorities: readonly string[];

  constructor(store: KubeStore, authorities: readonly string[]) {
    this.#store = store;
    this.#authorities = authorities;
    for (const kind of ['Issuer', 'Certificate']) store.put(definition(kind), 'somebody');
  }

  tick(): void {
    for (const certificate of this.#store.all('Certificate')) {
      const { generation, namespace = '' } = certificate.metadata;
      const spec = certificate.spec as CertificateSpec;
      const { conditions: before = [] } = (certificate.status ?? {}) as { conditions?: readonly { type: string }[] };
      const secret = this.#store.find({ apiVersion: 'v1', kind: 'Secret', name: spec.secretName, namespace });
      const isAsked = before.some(({ type }) => type === 'Issuing');
      if (isAsked || secret?.metadata.annotations?.[ISSUER] !== spec.issuerRef.name) this.#issue(certificate, spec);
      const conditions = [{ type: 'Ready', status: 'True', observedGeneration: generation }];
      this.#store.put({ ...certificate, status: { conditions } }, 'cert-manager');
    }
  }

  /** Gives an issuer of the user's another CA, and issues its certificates again. */
  renew(issuer: string, ca: string): void {
    this.#others.set(issuer, ca);
    for (const certificate of this.#store.all('Certificate')) {
      const spec = certificate.spec as CertificateSpec;
      if (spec.issuerRef.name === issuer) this.#issue(certificate, spec);
    }
  }

  #issue({ metadata }: KubeObject, { secretName, isCA, issuerRef, secretTemplate }: CertificateSpec): void {
    const namespace = metadata.namespace ?? '';
    const ca = isCA ? this.#next() : this.#caOf(issuerRef, namespace);
    const text = Buffer.from(ca).toString('base64');
    this.#store.put(
      {
        apiVersion: 'v1',
        kind: 'Secret',
        metadata: {
          name: secretName,
          namespace,
          labels: secretTemplate.labels,
          annotations: { [ISSUER]: issuerRef.name },
        },
        data: { 'ca.crt': text, 'tls.crt': text },
      },
      'cert-manager',
    );
  }

  #caOf({ kind, name }: CertificateSpec['issuerRef'], namespace: string): string {
    const issuer = this.#store.find({ apiVersion: 'cert-manager.io/v1', kind, name, namespace });
    const { ca } = (issuer?.spec ?? {}) as { ca?: { secretName: string } };
    if (ca === undefined) {
      const known = this.#others.get(name) ?? this.#next();
      this.#others.set(name, known);
      return known;
    }
    const secret = this.#store.find({ apiVersion: 'v1', kind: 'Secret', name: ca.secretName, namespace });
    const { data } = (secret ?? {}) as { data?: Readonly<Record<string, string>> };
    return Buffer.from(data?.['tls.crt'] ?? '', 'base64').toString();
  }

  #next(): string {
    this.#made += 1;
    return this.#authorities[this.#made % this.#authorities.length] ?? '';
  }
}

function definition(kind: string): KubeObject {
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${kind.toLowerCase()}s.cert-manager.io` },
    spec: { group: 'cert-manager.io', names: { kind } },
  };
}
