import { describe, expect, it } from 'vitest';
import type { View } from '../../facts/types.ts';
import { type HostId, hostId } from '../../model/ids.ts';
import { createIssuer } from '../../pki/issuer.ts';
import { manualClock } from '../../testing/manual-clock.ts';
import { nodesView, stackedConfig } from '../../testing/views/stacked.ts';
import { expiryIfRenewalDue } from './renewal.ts';

const DAY_MS = 86_400_000;
const YEAR = { notBefore: '2026-01-01T00:00:00.000Z', notAfter: '2027-01-01T00:00:00.000Z' };
const DAY = { notBefore: '2026-01-01T00:00:00.000Z', notAfter: '2026-01-02T00:00:00.000Z' };

function due(
  pki: Partial<View['desired']['config']['spec']['pki']>,
  { notBefore, notAfter } = YEAR,
  left = 0,
  ca: string | null = null,
) {
  const { desired, facts } = nodesView(stackedConfig());
  const { spec } = desired.config;
  const config = { ...desired.config, spec: { ...spec, pki: { ...spec.pki, ...pki } } };
  const view = { facts, desired: { ...desired, config } };
  return expiryIfRenewalDue(view, hostId('cp-0'), { notBefore, notAfter }, ca, Date.parse(notAfter) - left * DAY_MS);
}

describe('a certificate is to be renewed', () => {
  it('60 days before its end, or as long as cluster.yaml says', () => {
    expect(due({}, YEAR, 61)).toBeNull();
    expect(due({}, YEAR, 59)).toBe('2027-01-01');
    expect(due({ renewBefore: '240h' }, YEAR, 11)).toBeNull();
    expect(due({ renewBefore: '240h' }, YEAR, 9)).toBe('2027-01-01');
  });

  it('when a third of its life is left, if that is short', () => {
    expect(due({ leafValidity: '24h' }, DAY, 0.4)).toBeNull();
    expect(due({ leafValidity: '24h' }, DAY, 0.3)).toBe('2026-01-02');
  });

  it('at once where somebody asks for that, but for those that are newer', () => {
    const { desired, facts } = nodesView(stackedConfig());
    const asked = (issuedBefore: string, hosts: readonly HostId[] = []) => {
      const view = { facts, desired: { ...desired, renewal: { issuedBefore, hosts } } };
      return expiryIfRenewalDue(view, hostId('cp-0'), YEAR, null, Date.parse('2026-03-01'));
    };
    expect(asked('2026-03-01T00:00:00Z')).toBe('2027-01-01');
    expect(asked('2025-12-31T00:00:00Z')).toBeNull();
    expect(asked('2026-03-01T00:00:00Z', [hostId('cp-0')])).toBe('2027-01-01');
    expect(asked('2026-03-01T00:00:00Z', [hostId('cp-1')])).toBeNull();
  });

  it('and not again and again, where it ends with its CA', async () => {
    const issuer = createIssuer({ clock: manualClock() });
    const authority = async (days: number) =>
      (await issuer.createCa({ commonName: 'ca', algorithm: 'ecdsa-p256', validitySeconds: days * 86_400 }))
        .certificate;
    expect(due({}, YEAR, 30, await authority(365))).toBeNull();
    expect(due({}, YEAR, 30, await authority(3650))).toBe('2027-01-01');
  });
});
