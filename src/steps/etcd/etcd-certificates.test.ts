import { generateKeyPairSync } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { type Drift, spoil } from '../../../test/scenarios/sim/drift.ts';
import { runningCluster } from '../../../test/scenarios/sim/founded.ts';
import { policy, type Shape, START, shapeOf, subjectOf } from '../../../test/scenarios/sim/world.ts';
import { etcdCa } from '../../desired/certificates.ts';
import type { HostFacts, View } from '../../facts/types.ts';
import { hostId } from '../../model/ids.ts';
import { Secret } from '../../model/secret.ts';
import { parseCertificate } from '../../model/x509.ts';
import { makePlan } from '../../operations/run/run.ts';
import { createIssuer } from '../../pki/issuer.ts';
import { makeKeyPair } from '../../pki/keys.ts';
import { goodLeaf } from '../../testing/views/certificates.ts';
import { etcdCertificates } from './etcd-certificates.ts';

const external: Shape = { members: 3, source: 'preinstalled' };
const on = hostId('etcd-1');

async function seen(drift?: Drift, shape = external, host = on): Promise<View> {
  const sim = await runningCluster(shape, 1);
  if (drift !== undefined) spoil(sim, host, drift);
  const { ports } = sim.process();
  const made = makePlan(subjectOf(shape), ports, { kind: 'apply' }, new AbortController().signal, policy);
  return (await sim.clock.drive(made)).view;
}

function judged(view: View, host = on): { risk: string; why: readonly string[] } {
  const check = etcdCertificates.bind({}, host).judge(view);
  if (check.is !== 'needed') return { risk: check.is, why: [] };
  return { risk: check.risk ?? 'as usual', why: check.changes.map((c) => c.summary) };
}

type Files = Extract<HostFacts['files'], { is: 'known' }>['value'];

/** Returns the same view with other facts about the machine's files. */
function withFiles(view: View, change: (files: Files) => Files, host = on): View {
  const facts = view.facts.hosts.get(host);
  if (facts?.files.is !== 'known') throw new Error('the files are not known');
  const files = { ...facts.files, value: change(facts.files.value) };
  return { ...view, facts: { ...view.facts, hosts: new Map([...view.facts.hosts, [host, { ...facts, files }]]) } };
}

const withText = (view: View, path: string, text: string, host = on): View =>
  withFiles(view, (files) => ({ ...files, text: new Map([...files.text, [path, text]]) }), host);
const peer = '/etc/kubernetes/pki/etcd/peer.crt';

describe('the certificates of a running member', () => {
  it.each<Drift>([
    'spoil server.crt',
    'spoil peer.crt',
    'remove server.crt',
    'remove peer.key',
    'remove ca.crt',
    'edit ca.crt',
    'remove all certificates',
    'open server.key',
    'mode of peer.crt',
    'put ca.key',
  ])('are mended as a safe thing: %s', async (drift) => {
    expect(judged(await seen(drift)).risk).toBe('safe');
  });

  it('give way with care while somebody may rely on them', async () => {
    const view = await seen();
    const { desired } = view;
    const host = desired.hosts.get(on);
    if (host === undefined) throw new Error('no such host');
    const other = host.certificates.map((spec) => ({ ...spec, dns: [...spec.dns, 'another.name'] }));
    const wanted = { ...desired, hosts: new Map([...desired.hosts, [on, { ...host, certificates: other }]]) };
    expect(judged({ ...view, desired: wanted }).risk).toBe('disruptive');
  });

  it('give way with care when their CA is another, or the file of the CA holds one', async () => {
    const [view, stranger] = [await seen(), (await seen()).desired.caCertificate];
    const peerOf = (v: View): string => {
      const files = v.facts.hosts.get(on)?.files;
      return files?.is === 'known' ? (files.value.text.get(peer) ?? '') : '';
    };
    // The CA's file holds a leaf. This is not our CA, but a certificate that somebody has put there.
    expect(judged(withText(view, etcdCa.certPath, peerOf(view))).risk).toBe('disruptive');
    const both = `${stranger}${peerOf(view)}`;
    expect(judged(withText(view, etcdCa.certPath, both)).risk).toBe('disruptive');
  });

  it('are left alone when an earlier keelson has let them outlive their CA', async () => {
    const view = await seen();
    const spec = view.desired.hosts.get(on)?.certificates.find(({ certPath }) => certPath === peer);
    if (spec === undefined) throw new Error('no such certificate');
    const clock = { now: () => new Date(view.facts.vault.is === 'known' ? view.facts.vault.at : 0) };
    const pair = await makeKeyPair('ecdsa-p256');
    const issuer = createIssuer({
      clock: { ...clock, sleep: async () => {}, monotonicMs: () => 0 },
      makeKeyPair: async () => pair,
    });
    // Both are the same CA with two ends: each accepts what the other has signed.
    const [long, short] = await Promise.all(
      [10_000, 5_000].map((hours) =>
        issuer.createCa({ commonName: 'etcd-ca', algorithm: 'ecdsa-p256', validitySeconds: hours * 3600 }),
      ),
    );
    if (long === undefined || short === undefined) throw new Error('no CA');
    const { commonName, ekus, dns, ips } = spec;
    const asked = { commonName, ekus, dns, ips, algorithm: 'ecdsa-p256', validitySeconds: 8760 * 3600 } as const;
    const { certificate } = await issuer.issue(asked, long);
    expect(parseCertificate(certificate).notAfter > parseCertificate(short.certificate).notAfter).toBe(true);
    const { publicKeySpkiSha256 } = parseCertificate(certificate);
    const placed = withFiles(withText(view, peer, certificate), (files) => ({
      ...files,
      publicKeys: new Map([...files.publicKeys, [spec.keyPath, publicKeySpkiSha256]]),
    }));
    const { why } = judged({ ...placed, desired: { ...placed.desired, caCertificate: short.certificate } });
    expect(why.filter((text) => text.includes('server.crt'))).toHaveLength(1);
    expect(why.filter((text) => text.includes('peer.crt'))).toEqual([]);
  });

  it('stay when their RSA key, or that of the CA, is longer than 2048 bits', async () => {
    const view = await seen();
    const spec = view.desired.hosts.get(on)?.certificates.find(({ certPath }) => certPath === peer);
    if (spec === undefined) throw new Error('no peer certificate');
    const { publicKey, privateKey } = generateKeyPairSync('rsa', {
      modulusLength: 3072,
      publicKeyEncoding: { type: 'spki', format: 'der' },
      privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
    });
    const issuer = createIssuer({
      clock: { now: () => new Date(START), sleep: async () => {}, monotonicMs: () => 0 },
      makeKeyPair: async () => ({ spki: new Uint8Array(publicKey), privateKey: new Secret(privateKey) }),
    });
    const key = { algorithm: 'rsa-2048', validitySeconds: 8760 * 3600 } as const;
    const ca = await issuer.createCa({ commonName: 'etcd-ca', ...key });
    const { certificate } = await issuer.issue({ ...spec, ...key }, ca);
    const placed = withFiles(withText(view, peer, certificate), (files) => ({
      ...files,
      publicKeys: new Map([...files.publicKeys, [spec.keyPath, parseCertificate(certificate).publicKeySpkiSha256]]),
    }));
    const reasons = (algorithm: 'rsa-2048' | 'ecdsa-p256') => {
      const { config } = placed.desired;
      const own = { ...config, spec: { ...config.spec, pki: { ...config.spec.pki, algorithm } } };
      const desired = { ...placed.desired, config: own, caCertificate: ca.certificate };
      return judged({ ...placed, desired }).why.filter((text) => text.includes('peer.crt'));
    };
    expect([reasons('rsa-2048'), reasons('ecdsa-p256')]).toEqual([[], [expect.stringContaining('rsa-3072')]]);
  });

  it('are damaged when the CA’s signature on them is not right any more', async () => {
    const view = await seen();
    const files = view.facts.hosts.get(on)?.files;
    const good = files?.is === 'known' ? (files.value.text.get(peer) ?? '') : '';
    // The last bytes belong to the signature.
    const bad = good.replace(/(.)(.)(.{6})\n-----END/, (_all, a: string, b: string, rest: string) => {
      return `${a}${b === 'A' ? 'B' : 'A'}${rest}\n-----END`;
    });
    expect(bad).not.toBe(good);
    expect(judged(withText(view, peer, bad))).toEqual({
      risk: 'safe',
      why: [`replace ${peer}: the CA’s signature on it is not right`],
    });
  });

  it('show what of the CA’s file differs', async () => {
    const view = withText(await seen(), etcdCa.certPath, 'no certificate\n');
    const check = etcdCertificates.bind({}, on).judge(view);
    if (check.is !== 'needed') throw new Error(check.is);
    const [change] = check.changes;
    expect(change?.summary).toBe(`change ${etcdCa.certPath}`);
    expect(change?.diff).toContain('-no certificate');
    expect(change?.diff).toContain('+-----BEGIN CERTIFICATE-----');
  });
});

describe('the certificates of a control plane with a stacked etcd', () => {
  const cp = hostId('cp-1');
  const stacked = shapeOf('stacked-3+1', 'preinstalled');

  it('are right as they are', async () => {
    expect(judged(await seen(undefined, stacked), cp)).toEqual({ risk: 'satisfied', why: [] });
  });

  it('are issued anew when nobody can use them', async () => {
    const why = [`replace ${peer}: its private key is missing`];
    expect(judged(await seen('remove peer.key', stacked, cp), cp)).toEqual({ risk: 'safe', why });
  });

  it('are issued anew when they have expired, or are another CA’s', async () => {
    const view = await seen(undefined, stacked);
    const files = view.facts.hosts.get(cp)?.files;
    if (files?.is !== 'known') throw new Error('the files are not known');
    const later = { ...files, at: '2040-01-01T00:00:00.000Z' };
    const hosts = new Map([...view.facts.hosts].map(([id, facts]) => [id, { ...facts, files: later }]));
    const { why } = judged({ ...view, facts: { ...view.facts, hosts } }, cp);
    expect(why.map((line) => line.replace(/: it expired at .*/, ''))).toEqual(
      ['etcd/server', 'etcd/peer', 'etcd/healthcheck-client', 'apiserver-etcd-client'].map(
        (name) => `replace /etc/kubernetes/pki/${name}.crt`,
      ),
    );
    expect(judged(withText(view, peer, goodLeaf, cp), cp).why).toContain(
      `replace ${peer}: it is not signed by this cluster’s CA`,
    );
  });
});
