import { expect, vi } from 'vitest';
import type { ClusterYaml, TestCluster } from '../e2e/harness.ts';
import type { Case } from './journey.ts';
import { becomesHealthy } from './settled.ts';

export async function sh(cluster: TestCluster, on: string, script: string): Promise<void> {
  await cluster.machine(on).exec(['sh', '-ec', `export KUBECONFIG=/etc/kubernetes/admin.conf\n${script}`]);
}

export interface Incident {
  name: string;
  strike: (cluster: TestCluster) => Promise<unknown>;
  /** The finding that the first line has. */
  cause: { code: string; host?: string; message: RegExp };
  advice: RegExp;
  /** Does what the advice says. By default, that is the command of keelson or kubectl that `advice` has matched. */
  follow?: (cluster: TestCluster, command: string) => Promise<unknown>;
}

/** Makes a case that breaks the cluster, expects the cause in the first line of `status`, and does what the advice says. */
export function incident({ name, strike, cause: { code, host, message }, advice, follow }: Incident): Case {
  const run = async (cluster: TestCluster): Promise<void> => {
    await strike(cluster);
    const named = async (): Promise<ClusterYaml> => {
      const [first] = JSON.parse((await cluster.keelson(['status', '-o', 'json'])).stdout).findings;
      const expected = { code, host, message: expect.stringMatching(message), action: expect.stringMatching(advice) };
      expect({ host: undefined, ...first }).toMatchObject(expected);
      return first;
    };
    const { action } = await vi.waitFor(named, { timeout: 180_000, interval: 3_000 }).catch(async (error) => {
      throw new Error(`${error.message}\n${(await cluster.keelson(['status', '-v'])).stdout}`);
    });
    const [command = ''] = advice.exec(action) ?? [];
    if (follow !== undefined) await follow(cluster, command);
    else if (command.startsWith('kubectl')) await sh(cluster, 'cp-0', command);
    else {
      await cluster.keelsonEnds(0, [...command.split(' ').slice(1), ...AGREED], { timeoutMs: 600_000 });
      return;
    }
    await becomesHealthy(cluster);
  };
  return { name, run };
}

export const AGREED = ['--yes'];
export const APPLY = /keelson apply/;
