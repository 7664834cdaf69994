import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { defaultKubernetesVersion } from '../../../lab/bundle/versions.ts';
import { forDebian13, serveSoftware } from '../../../lab/stand-ins/software-server.ts';
import { kubernetesPath } from '../../../lab/stand-ins/stand-in.ts';
import { type ClusterYaml, createTestCluster, type TestCluster } from '../../e2e/harness.ts';
import { LAB_KUBE_PROXY, LAB_KUBELET } from '../../e2e/nodes.ts';

/** Makes four bare machines with Debian 13, and the README's cluster.yaml. The file gets only the lab's addresses, key, servers and kernel settings. */
export function createFromReadme(): Promise<TestCluster> {
  const readme = readFileSync(join(import.meta.dirname, '../../../README.md'), 'utf8');
  const { spec } = parse(/```yaml\n([^`]*)```/.exec(readme)?.[1] ?? '');
  return createTestCluster({
    name: 'defaults',
    source: 'bundle',
    content: 'cluster',
    defaults: true,
    machines: spec.hosts.map(({ name }: ClusterYaml) => ({ name, debian: 13 })),
    config: async (file, lab) => {
      const { url } = await serveSoftware(lab, forDebian13);
      file.spec = {
        ...spec,
        kubernetesVersion: defaultKubernetesVersion,
        hosts: spec.hosts.map((host: ClusterYaml) => ({ ...host, address: lab.machine(host.name).address })),
        ssh: { identityFile: lab.identityFile },
        software: { repository: { url: `${url}/${kubernetesPath(defaultKubernetesVersion)}/deb/` } },
        registries: [{ name: '*', mirrors: [url] }],
        kubelet: LAB_KUBELET,
        kubeProxy: LAB_KUBE_PROXY,
        kubeadm: { ignorePreflightErrors: ['SystemVerification'] },
      };
    },
  });
}
