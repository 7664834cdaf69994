import { flagsOn, manifestPaths, type Seen, type StaticPod } from '../facts/survey/cluster.ts';
import { type Fields, isMap } from '../model/fields.ts';
import { parsedFields } from '../render/fields.ts';
import { itemsAt, ownContainer } from './differences.ts';
import { ANY, ownFlags } from './kubeadm-defaults.ts';

/** Matches the flags that kubeadm derives from the networks, ports and addresses in cluster.yaml. Only its dry run can judge them. */
const DERIVED = /^(?:data-dir|cluster-cidr|service-cluster-ip-range|etcd-servers|.*-(?:client|peer)-urls)$/;

/**
 * Predicts the manifest of kubeadm's dry run, for commands that may not start one. It is the running manifest with kubeadm's values for its flags, and without
 * the flags and etcd's volumes that kubeadm does not write. So it hides some differences, such as a deleted flag.
 */
export function foreseenManifest({ address, seen }: Seen, pod: StaticPod): string {
  const usual = ownFlags({}, pod, address);
  const flags = flagsOn(seen, pod).flatMap(({ name, value }) => {
    const given = DERIVED.test(name) ? ANY : Object.hasOwn(usual, name) ? usual[name] : undefined;
    return given === undefined ? [] : `--${name}=${given === ANY ? value : given}`;
  });
  const running = parsedFields(seen.manifests.get(manifestPaths[pod]) ?? '') ?? {};
  const own = ownContainer(running) ?? { name: pod };
  const kept = (fields: unknown, list: string): readonly Fields[] =>
    itemsAt(fields, [list]).filter(({ name }) => pod !== 'etcd' || name === 'etcd-data' || name === 'etcd-certs');
  const container = { ...own, command: [pod, ...flags], args: undefined, volumeMounts: kept(own, 'volumeMounts') };
  const others = itemsAt(running, ['spec', 'containers']);
  const containers = others.length === 0 ? [container] : others.map((one) => (one === own ? container : one));
  const spec = { ...(isMap(running.spec) && running.spec), containers, volumes: kept(running.spec, 'volumes') };
  return JSON.stringify({ ...running, spec });
}
