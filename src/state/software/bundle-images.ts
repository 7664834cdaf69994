import type { Role } from '../../config/schema.ts';
import type { Bundle } from '../../desired/bundle.ts';
import { balancerImages } from '../../desired/load-balancer.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';

/** Returns the bundle's images that this machine needs. */
export function imagesOf({ desired }: View, on: HostId, { manifest }: Bundle): Bundle['manifest']['images'] {
  const role = desired.machines.find((machine) => machine.id === on)?.role ?? 'etcd';
  const balancer = balancerImages(desired.loadBalancer);
  return manifest.images.filter(({ name }) => {
    if (balancer.includes(name)) return role === 'control-plane';
    return !BALANCERS.has(imageName(name)) && runsOn(imageName(name), role, desired.config.spec.etcd.topology);
  });
}

/** Returns the bundle with only the images that every node needs. */
export function nodeImages({ directory, manifest }: Bundle): Bundle {
  const images = manifest.images.filter(({ name }) => runsOn(imageName(name), 'worker', 'stacked'));
  return { directory, manifest: { ...manifest, images } };
}

/** Images in a bundle for load balancers that run as pods. */
const BALANCERS = new Set(['haproxy', 'keepalived', 'kube-vip']);

const CONTROL_PLANE = new Set(['kube-apiserver', 'kube-controller-manager', 'kube-scheduler']);

/** Whether a machine of this role runs the image. `image` is a result of {@link imageName}. */
export function runsOn(image: string, role: Role, topology: 'external' | 'stacked'): boolean {
  if (image === 'pause') return true;
  if (role === 'etcd') return image === 'etcd';
  if (image === 'etcd') return role === 'control-plane' && topology === 'stacked';
  return role === 'control-plane' || !CONTROL_PLANE.has(image);
}

/** Returns an image's name without registry and tag, for example `kube-proxy` for `registry.k8s.io/kube-proxy:v1.36.3`. */
export function imageName(reference: string): string {
  return reference.slice(reference.lastIndexOf('/') + 1).replace(/[:@].*$/, '');
}
