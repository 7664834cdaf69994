import { goDurationSeconds, parseGoDuration } from '../../config/fields/duration.ts';
import { KeelsonError } from '../../model/errors.ts';
import { parseCertificate } from '../../model/x509.ts';
import type { Clock } from '../../ports/clock.ts';

/** Returns the validity for a new certificate in seconds, from `--validity` or else from `fallback`. The certificate must not outlive its CA. */
export function validitySeconds(
  given: string | undefined,
  fallback: string,
  ca: { name: string; certificate: string },
  clock: Clock,
): number {
  const text = given ?? fallback;
  const seconds = given === undefined ? goDurationSeconds(text) : Math.floor(parseGoDuration(text) ?? 0);
  if (seconds < 60)
    throw new KeelsonError('usage', `--validity ${text} is not a duration of at least a minute, such as 24h`, {
      action: 'Write it like 30m, 24h or 8760h.',
    });
  const { notAfter } = parseCertificate(ca.certificate);
  const left = Math.floor((Date.parse(notAfter) - clock.now().getTime()) / 1000);
  if (seconds <= left) return seconds;
  // A company's CA often lasts no longer than a usual leaf. The issuer then lets the certificate expire with it.
  if (given === undefined && left >= 60) return seconds;
  throw new KeelsonError(
    'usage',
    `${ca.name} expires on ${notAfter}, so a new certificate that is valid for ${text} would outlive its CA`,
    {
      action: 'Give a shorter --validity.',
    },
  );
}
