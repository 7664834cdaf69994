import { balancerImages } from '../../desired/load-balancer.ts';
import { lacksBundle } from '../../desired/operator-files.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { Finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { factIfKnown } from '../../state/fact.ts';

/** Returns a finding when the bundle lacks an image of the load balancer. A machine that gets its software from a bundle pulls no images. */
export function lackingImages({ desired: { software, loadBalancer, files } }: View, on: HostId): Finding | null {
  if (software.source !== 'bundle' || lacksBundle(files)) return null;
  const held = new Set(software.bundle.manifest.images.map(({ name }) => name));
  const missing = balancerImages(loadBalancer).filter((name) => !held.has(name));
  if (missing.length === 0) return null;
  return {
    code: 'load-balancer.image',
    severity: 'error',
    host: on,
    message: `the load balancer on ${on} needs the image ${missing.join(' and ')}, and the bundle does not hold ${missing.length === 1 ? 'it' : 'them'}`,
    action:
      'Add it to the bundle, name one that the bundle holds in spec.controlPlane.loadBalancer.images, or choose another kind.',
  };
}

/** Rejects if a machine of a running cluster has not imported the bundle's images of the load balancer. Its old pods would stop, and the new ones would not start. */
export function mustHaveImages(view: View, on: HostId): void {
  const { software, loadBalancer } = view.desired;
  const present = factIfKnown(view.facts, on, 'images');
  if (software.source !== 'bundle' || !present) return;
  const missing = balancerImages(loadBalancer).filter((name) => !present.includes(name));
  if (missing.length === 0) return;
  const message = `${on} has not imported ${missing.join(' and ')}, so its load balancer stays as it is`;
  const action =
    'Run keelson apply without --only, which imports them first. If the machines have new addresses, finish that change before you change the bundle or spec.controlPlane.loadBalancer.images.';
  throw new KeelsonError('load-balancer.image', message, { host: on, action });
}
