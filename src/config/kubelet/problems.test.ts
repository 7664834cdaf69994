import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parseConfig } from '../parse.ts';
import { formatPath } from '../yaml/path.ts';
import { kubeletProblems } from './problems.ts';

// Each line that is not indented is a value of spec.kubelet, and its problems follow it. The kubelets of v1.36.3 and v1.37.3 have exited with each value that
// has a problem, and have started with all others.
const VERDICTS = join(import.meta.dirname, '__golden__/verdicts.txt');

function problemsOf(kubelet: string): string[] {
  const hosts = '[{ name: etcd-0, address: 10.77.0.10, roles: [etcd] }]';
  const spec = `{ kubernetesVersion: v1.36.3, kubelet: ${kubelet}, hosts: ${hosts} }`;
  const parsed = parseConfig(
    `{ apiVersion: keelson.dev/v1alpha1, kind: Cluster, metadata: { name: lab }, spec: ${spec} }`,
    'cluster.yaml',
  );
  if (!parsed.ok) throw new Error(`${kubelet}: ${JSON.stringify(parsed.problems)}`);
  return kubeletProblems(parsed.config, []).map(
    ({ path, message, action }) => `  ${formatPath(path)}: ${message}; ${action}`,
  );
}

it('refuses the settings with which a kubelet exits, and accepts their neighbours', async () => {
  const cases = readFileSync(VERDICTS, 'utf8').match(/^\{.*/gm) ?? [];
  expect(cases.length).toBeGreaterThan(100);
  await expect(`${cases.flatMap((one) => [one, ...problemsOf(one)]).join('\n')}\n`).toMatchFileSnapshot(VERDICTS);
});
