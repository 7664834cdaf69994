import { expect, it } from 'vitest';
import { parseCertificate } from '../../../src/model/x509.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { age } from '../sim/ageing.ts';
import { runningCluster } from '../sim/founded.ts';
import { applied, asked, having } from '../sim/having.ts';
import { endOf } from '../sim/kubeadm-certs.ts';
import { newCluster, shapeOf, subjectOf } from '../sim/world.ts';

const DAY_MS = 86_400_000;
const shape = shapeOf('stacked-1+1', 'preinstalled');

/** The request of `certificates renew`. Simulated certificates are issued at midnight, so those of today count as new. */
function renewing({ clock }: SimCluster) {
  const midnight = clock.wallMs() - (clock.wallMs() % DAY_MS);
  return { ...subjectOf(shape), renewal: { issuedBefore: new Date(midnight - 3_600_000).toISOString(), hosts: [] } };
}

/** Returns the days on which the leaf certificates of all machines expire. */
function expiryDays({ machines }: SimCluster): string[] {
  const ends = [...machines.values()]
    .flatMap(({ files }) => [...files])
    .filter(([path]) => /^\/etc\/kubernetes\/.*(?:(?<!ca)\.crt|\.conf)$/.test(path))
    .map(([, { content }]) => endOf(content));
  return [...new Set(ends.filter(Number.isFinite).map((end) => new Date(end).toISOString().slice(0, 10)))];
}

it('a simulated cluster is born with CAs that are over a year old', async () => {
  const sim = await runningCluster(shape, 1);
  for (const name of ['ca', 'front-proxy-ca', 'etcd/ca']) {
    const [controlPlane] = sim.machines.values();
    const { notBefore } = parseCertificate(controlPlane?.files.get(`/etc/kubernetes/pki/${name}.crt`)?.content ?? '');
    expect(sim.clock.wallMs() - Date.parse(notBefore)).toBeGreaterThan(366 * DAY_MS);
  }
});

it('certificates renew finishes under an old CA, renews nothing twice, and says why', async () => {
  const sim = await runningCluster(shape, 1);
  await age(sim, 30);
  expect(expiryDays(sim)).toEqual(['2027-01-01']);
  const notes: string[] = [];
  const renew = () => applied(sim, shape, renewing(sim), { note: (text) => notes.push(text) });
  expect(await renew()).toBe('done');
  expect(expiryDays(sim)).toEqual(['2027-01-31']);
  expect(notes.join()).not.toContain('last hour');
  expect(await renew()).toBe('nothing-to-do');
  expect(notes.at(-1)).toMatch(
    /^Nothing is renewed: the certificates on cp-0 .* in the last hour .* again in an hour\.$/,
  );
});

it('short-lived kubeconfigs under an old CA are due only in the last third of their life', async () => {
  const sim = newCluster(shape, 1);
  const subject = having(shape, { pki: { leafValidity: '216h' } });
  const expiring = async () =>
    (await asked(sim, subject, readStatus)).findings.filter(({ code }) => code === 'status.certificate-expiring');
  expect(await applied(sim, shape, subject)).toBe('done');
  await age(sim, 5);
  expect(await expiring()).toEqual([]);
  expect(await applied(sim, shape, subject)).toBe('nothing-to-do');
  await age(sim, 2);
  expect(await expiring()).toMatchObject([{ severity: 'warning' }]);
  expect(await applied(sim, shape, subject)).toBe('done');
  expect(expiryDays(sim)).toEqual(['2026-01-17']);
});
