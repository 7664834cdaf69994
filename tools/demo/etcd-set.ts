import { writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { prepareForEtcdSets } from '../../lab/etcd-set-nodes.ts';
import { importImage } from '../../lab/extra-images.ts';
import type { Lab } from '../../lab/index.ts';
import { word } from '../../src/model/shell-word.ts';
import { keelson } from '../lib/keelson.ts';
import type { Demo } from './demos.ts';
import { placesOf, variablesOf, writeShell } from './places.ts';

/** Makes the demo's etcd on its Kubernetes cluster. From then on `keelson` and `kubectl` in the demo's shell mean that etcd. Returns the exit code. */
export async function makeEtcdSet(root: string, demo: Demo, lab: Lab): Promise<number> {
  const { bundle, folder, shell } = placesOf(demo);
  await prepareForEtcdSets(lab.machines(), 'cp-0');
  // keelson gives etcd's image only to control planes.
  await Promise.all(lab.machines().map((machine) => importImage(machine, join(bundle, 'images', 'etcd.tar'))));
  const kubeconfig = join(folder, 'kubeconfig');
  writeFileSync(kubeconfig, await lab.machine('cp-0').readFile('/etc/kubernetes/admin.conf'), { mode: 0o600 });
  const programs = join(bundle, 'files');
  const variables = variablesOf(demo, 'etcdConfig');
  writeShell(root, shell, variables, `export KUBECONFIG=${word(kubeconfig)} PATH=${word(programs)}:"$PATH"\n`);
  const env = { ...variables, KUBECONFIG: kubeconfig, PATH: `${programs}${delimiter}${process.env.PATH ?? ''}` };
  for (const args of [['apply', '--yes'], ['status']]) {
    const code = await keelson(root, args, env);
    if (code !== 0) return code;
  }
  return 0;
}
