const FACTORS = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 } as const;

/** Returns a duration such as `90s`, `10m` or `1h30m` in milliseconds; null for any other text. */
export function parseDuration(text: string): number | null {
  if (!/^(?:\d+(?:ms|s|m|h))+$/.test(text)) return null;
  let total = 0;
  for (const [, digits, unit] of text.matchAll(/(\d+)(ms|s|m|h)/g)) {
    total += Number(digits) * FACTORS[unit as keyof typeof FACTORS];
  }
  // Node's timers cannot wait for 2^31 ms or longer.
  return total > 0 && total < 2 ** 31 ? total : null;
}

/** Parses a relative time (`2h` or `7d` ago), or an ISO 8601 date, which is UTC unless it has an offset. Returns null for any other text. */
export function parseMoment(text: string, now: Date): Date | null {
  const [, count, unit] = /^(\d{1,4})([dh])$/.exec(text) ?? [];
  const ago = count === undefined ? parseDuration(text) : Number(count) * FACTORS.h * (unit === 'd' ? 24 : 1);
  if (ago !== null) return new Date(now.getTime() - ago);
  const [, day, time = '00:00', zone = 'Z'] =
    /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(Z|[+-]\d\d:\d\d)?)?$/.exec(text) ?? [];
  const date = new Date(`${day}T${time}${zone}`);
  return day === undefined || Number.isNaN(date.getTime()) ? null : date;
}

/** Returns the milliseconds until the local clock next shows a time of day such as `05:00`. */
export function untilNext(time: string, now: Date): number {
  const [hours = 0, minutes = 0] = time.split(':').map(Number);
  const on = (day: number): number =>
    new Date(now.getFullYear(), now.getMonth(), day, hours, minutes).getTime() - now.getTime();
  return on(now.getDate()) > 0 ? on(now.getDate()) : on(now.getDate() + 1);
}
