import { expect } from 'vitest';
import type { Machine } from '../../lab/index.ts';
import type { TestCluster } from './harness.ts';
import { expectUnchanged } from './machine-state.ts';

export const SITE = '/etc/haproxy/sites/web.cfg';
const site = `defaults
  mode http
  timeout connect 1s
  timeout client 1s
  timeout server 1s
frontend web
  bind :8081
  http-request return status 200 content-type text/plain string theirs
`;

/** Returns what a line of shell prints, also if it fails. */
export async function sh(machine: Machine, text: string): Promise<string> {
  return (await machine.exec(['sh', '-c', text], { allowFailure: true })).stdout.trim();
}

/** Makes haproxy serve a site from a directory of its own. Its usual file stays as the package brought it. */
export async function serveSite(machine: Machine): Promise<void> {
  await machine.writeFile(SITE, site);
  const options = `EXTRAOPTS="-S /run/haproxy-master.sock -f ${SITE.replace(/\/[^/]*$/, '')}"\n`;
  await machine.writeFile('/etc/default/haproxy', options);
  await machine.exec(['systemctl', 'restart', 'haproxy']);
  expect(await answer(machine)).toBe('theirs');
}

export function answer(machine: Machine): Promise<string> {
  return sh(machine, 'curl -s --max-time 3 http://127.0.0.1:8081/');
}

/** Expects check, plan and apply to refuse, and each of them to name the code and the thing. */
export async function expectRefused(cluster: TestCluster, code: string, names: string): Promise<void> {
  await expectUnchanged(cluster.machines(), async () => {
    const checked = await cluster.keelson(['check']);
    expect(checked.exitCode).not.toBe(0);
    const ran = [checked, await cluster.keelsonEnds(5, ['plan']), await cluster.keelsonEnds(5, ['apply', '--yes'])].map(
      ({ stdout, stderr }) => `${stdout}${stderr}`,
    );
    for (const output of ran) {
      expect(output).toContain(code);
      expect(output.replace(/\s+/g, ' ')).toContain(names);
    }
  });
}
