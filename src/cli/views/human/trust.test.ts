import { expect, it } from 'vitest';
import { KeelsonError } from '../../../model/errors.ts';
import { hostId } from '../../../model/ids.ts';
import type { ScannedHost } from '../../../operations/machines/trust.ts';
import { plainStyle } from './style.ts';
import { width } from './text.ts';
import { hostKeyLines } from './trust.ts';

const fingerprint = 'SHA256:E8gwE5Ztw3NcCPSTrOWoCdTzyooHEztaDI9ahAvu02M';
const scanned: ScannedHost[] = [0, 1].map((n) => ({
  host: hostId(`etcd-${n}`),
  place: `root@10.78.3.1${n}`,
  result: {
    is: 'seen',
    keys: [{ type: 'ssh-ed25519', fingerprint: `${fingerprint.slice(0, -1)}${n}`, knownHostsLine: '' }],
    recorded: 'unknown',
    matches: undefined,
  },
}));

it('shows every fingerprint whole at 80 columns, with its machine and state', () => {
  const lines = hostKeyLines({ cluster: 'lab', knownHostsFile: 'known_hosts', scanned }, plainStyle, 80);
  expect(Math.max(...lines.map(width))).toBeLessThanOrEqual(80);
  for (const [n] of scanned.entries())
    expect(lines.join('\n')).toMatch(
      new RegExp(
        `etcd-${n}\\n +address +root@10\\.78\\.3\\.1${n}\\n +key +SHA256:\\S+${n} \\(ed25519\\)\\n +state +not on record`,
      ),
    );
});

it('leaves the first error to the end of the command when no machine has shown a key', () => {
  const failed = scanned.map((host, n): ScannedHost => {
    const error = new KeelsonError('host.unreachable', `no answer from ${n}`);
    return { ...host, result: { is: 'failed', error } };
  });
  const told = (all: readonly ScannedHost[]) =>
    hostKeyLines({ cluster: 'lab', knownHostsFile: 'known_hosts', scanned: all }, plainStyle, 80).filter((line) =>
      line.includes('no answer'),
    );
  expect(told(failed)).toEqual(['✖ no answer from 1']);
  expect(told([...failed, ...scanned])).toHaveLength(2);
});
