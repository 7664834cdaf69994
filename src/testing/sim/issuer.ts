import type { Issuer, LeafSpec } from '../../ports/issuer.ts';

/** A certificate request with an issue date, such as `2026-12-01`. The date is set only after the first simulated day. */
export interface DatedLeaf extends LeafSpec {
  issuedOn?: string;
}

/** A cache of generated keys, shared by all simulations with the same issuer. The cache key is the request, and how often one cluster has made that request. */
const caches = new WeakMap<Issuer, Map<string, Promise<unknown>>>();

/**
 * Returns an issuer that caches its keys across simulations, because generating a key takes longer than a whole simulated run. Within one cluster no key is
 * returned twice. Real work is passed to `outside`. `laterDay` returns the simulated date, or undefined on the first day. A copy of a cluster gets other key pairs than its original.
 */
export function fixtureIssuer(
  real: Issuer,
  outside: <T>(work: Promise<T>) => Promise<T>,
  laterDay: () => string | undefined = () => undefined,
  isCopy = false,
): Issuer {
  const made = caches.get(real) ?? new Map<string, Promise<unknown>>();
  caches.set(real, made);
  const times = new Map<string, number>();

  function numbered<T>(wanted: string, make: () => Promise<T>): Promise<T> {
    const n = (times.get(wanted) ?? 0) + 1;
    times.set(wanted, n);
    const key = `${n} ${wanted}`;
    // The cast is safe: a cache key always belongs to the same kind of request, and so to the same result type.
    const pair = (made.get(key) as Promise<T> | undefined) ?? make();
    made.set(key, pair);
    return outside(pair);
  }

  function dated<Spec extends object>(spec: Spec): Spec & Pick<DatedLeaf, 'issuedOn'> {
    const issuedOn = laterDay();
    return issuedOn === undefined ? spec : { ...spec, issuedOn };
  }

  return {
    createCa: (spec) => numbered(`ca ${JSON.stringify(spec)}`, () => real.createCa(spec)),
    createKeyPair: (algorithm) => numbered(`key ${algorithm} ${isCopy}`, () => real.createKeyPair(algorithm)),
    crossSign: (next, former) => outside(real.crossSign(next, former)),
    renewCa: (spec, ca) => outside(real.renewCa(dated(spec), ca)),
    certify: (spec, holder, ca) => outside(real.certify(dated(spec), holder, ca)),
    encryptForUpload: real.encryptForUpload,
    issue: (spec, ca) =>
      numbered(`${ca.certificate}${ca.chain ?? ''} ${JSON.stringify(dated(spec))}`, () => real.issue(dated(spec), ca)),
    loadCa: (files, leaves) => outside(real.loadCa(files, leaves)),
  };
}
