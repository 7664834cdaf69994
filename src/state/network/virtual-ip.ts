import type { BalancerFact } from '../../facts/types.ts';
import { formatIp, parseIp } from '../../model/ip.ts';

export function hasAddress(state: BalancerFact | null, virtualIp: string): boolean {
  return state?.addresses.some(({ address }) => isSameAddress(address, virtualIp)) === true;
}

/** Whether both texts are the same IP address, in any notation. */
export function isSameAddress(a: string, b: string): boolean {
  const [x, y] = [parseIp(a), parseIp(b)];
  return x !== null && y !== null && formatIp(x) === formatIp(y);
}

export function inSubnet(ip: string, of: string, prefixLength: number): boolean {
  const [a, b] = [parseIp(ip), parseIp(of)];
  if (a === null || b === null || a.length !== b.length) return false;
  // Some clouds give a machine a /32 or /128 prefix. Such a prefix does not show which other addresses the machine can reach, so every address is accepted.
  if (prefixLength >= 8 * b.length) return true;
  return a.every((byte, index) => {
    const bits = Math.max(0, Math.min(8, prefixLength - 8 * index));
    const mask = (0xff << (8 - bits)) & 0xff;
    return (byte & mask) === ((b[index] ?? 0) & mask);
  });
}
